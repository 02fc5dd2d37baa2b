// An election is *orphaned* if it has no candidate and was not retired: its last leader died without releasing it, or the
// only members that want it are drained. An election that its last leader has released is *retired*, and is not reported.
// This concerns only the status, never who leads. See docs/operations/health.md.

/** How long the elections of a dead leader are reported. A bucket keeps the key of its session for as long. */
export const ORPHANED_FOR_MS: number = 7 * 86_400_000;

/** The maximum number of orphaned elections that a status names. */
export const MAX_ORPHANED = 100;

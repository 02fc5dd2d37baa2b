import { GraftError } from '../base/errors.js';
import { describe } from '../base/names.js';
import { memberAt } from '../core/membership/configuration.js';
import { timePassed, untilAborted } from '../runtime/timeouts.js';
import type { GroupCopy } from './group-copy.js';
import type { HostShell } from './host-shell.js';

const POLL_MS = 100;

/** See `ReplicaHost.refill`. It waits for the new copy, or a loop over all hosts would delete every copy of the group. */
export async function refill<Group>(
  host: HostShell<Group>,
  name: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { groups, finder, clock, settings } = host;
  const { timeoutMs } = settings.catalogue;
  const copy = await finder.find(name, { signal });
  if (!isDispensable(host, copy)) {
    const text = `group ${describe(name)} would have no quorum without this copy, so nobody could fill it again`;
    throw new GraftError('UNSAFE_CHANGE', `${text}. Restore the group from a backup instead`);
  }
  await groups.discard(copy, signal);
  const endsAtMs = clock.nowMs() + timeoutMs;
  // There is no new copy if the group has been removed or moved away meanwhile.
  for (let next = groups.copies.get(copy.number); next !== undefined; next = groups.copies.get(copy.number)) {
    if (next.failure !== undefined) throw next.failure;
    if (isFullMember(next)) return;
    if (clock.nowMs() >= endsAtMs || !host.isOpen) {
      const text = `the new copy of group ${describe(name)} has not caught up within ${timeoutMs} ms`;
      throw new GraftError('OUTCOME_UNKNOWN', `${text}. Refill no other copy for as long as status() names this one`);
    }
    await untilAborted(timePassed(clock, POLL_MS), signal);
  }
}

function isDispensable<Group>({ id, catalogue, log }: HostShell<Group>, { name, number }: GroupCopy<Group>): boolean {
  const listing = catalogue.machine.listings.get(name);
  const others = [...(listing ? catalogue.placementOf(listing) : [])].filter(
    ([host, role]) => host !== id && role === 'voter',
  );
  // After a move or a restore, the placement names hosts that have nothing of the group yet.
  const seats = log.votersOf(number)?.seats ?? [];
  return others.length >= 2 && (seats.length >= 3 || !seats.some(({ voter }) => voter === id));
}

function isFullMember<Group>({ replica }: GroupCopy<Group>): boolean {
  const { saved, own } = replica?.group.replicator?.configuration ?? {};
  const role = saved && own && memberAt(saved, own)?.role;
  return role === 'voter' || role === 'learner';
}

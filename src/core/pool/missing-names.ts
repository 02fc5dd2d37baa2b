import type { ElectionName } from './ids.js';
import type { ReportedMember, WorkFailure } from './profile.js';

/** A list normally arrives after one request. Both limits must be reached, so that neither a pause nor a burst counts. */
const OVERDUE_MS = 3_000;
const MIN_REQUESTS = 5;

/**
 * Detects that a voter keeps asking a member for a list of shard names, as it does if the list needs fragments and
 * either runs release 0.3. The voter knows no such group, so the pool would look healthy. Both sides watch for this,
 * since either may be the old one.
 */
export class MissingNames {
  #wait: { readonly group: ElectionName; readonly sinceMs: number; lastMs: number; requests: number } | undefined;

  /** Takes the `neededNames` of each response of one voter to one member. */
  observe(group: ElectionName | undefined, nowMs: number): void {
    if (group !== this.#wait?.group) this.#wait = group && { group, sinceMs: nowMs, lastMs: nowMs, requests: 0 };
    if (this.#wait === undefined) return;
    this.#wait.lastMs = nowMs;
    this.#wait.requests += 1;
  }

  /** The entry for the member's profile, once the list is overdue. */
  get failure(): WorkFailure | undefined {
    const wait = this.#wait;
    if (wait === undefined || wait.requests < MIN_REQUESTS || wait.lastMs < wait.sinceMs + OVERDUE_MS) return undefined;
    const error =
      'the list of shard names does not reach a voter: raise max_payload to 1MB on all NATS servers, or upgrade ' +
      'members and voters to 0.4';
    return { election: wait.group, error, agoMs: 0, isFailing: true };
  }
}

/** Adds an overdue list to a voter's report of the member. */
export function withMissingNames(member: ReportedMember, missing: MissingNames | undefined): ReportedMember {
  const failure = missing?.failure;
  if (failure === undefined) return member;
  const { profile = { metadata: '', isDraining: false, failures: [] } } = member;
  return { ...member, profile: { ...profile, failures: [failure, ...profile.failures] } };
}

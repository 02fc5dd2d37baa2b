import type { ElectionName, PoolName, Session } from '../core/ids.ts';
import type { Frame } from '../core/messages.ts';
import { isOfLiveGroup, ORPHANED_FOR_MS } from '../core/orphans.ts';
import type { PoolStatus } from '../core/status.ts';
import type { VoterRules } from '../core/voter/voter-rules.ts';

/**
 * Finds the orphaned elections of each pool. The rules forget an election together with its last candidate, so this
 * remembers, in memory, which elections were granted and never released.
 */
export class OrphanTracker {
  readonly #rules: Pick<VoterRules, 'directoryOf'>;
  readonly #maxElections: number;
  readonly #pools = new Map<PoolName, UnreleasedElections>();

  constructor(rules: Pick<VoterRules, 'directoryOf'>, maxElections: number) {
    this.#rules = rules;
    this.#maxElections = maxElections;
  }

  /** Call it after the rules have handled the heartbeat. */
  receive(pool: PoolName, { session, claims }: Frame, nowMs: number): void {
    const directory = this.#rules.directoryOf(pool);
    if (directory === undefined) return;
    const unreleased = this.#pools.get(pool) ?? new UnreleasedElections(this.#maxElections);
    this.#pools.set(pool, unreleased);
    unreleased.renew(session, nowMs);
    if (claims.length === 0) return;
    for (const { election, kind } of claims) if (kind === 'leaves') unreleased.release(election, session);
    // The claims alone do not tell, since the rules may have declined them or found the heartbeat out of date.
    const granted = directory.leaders(claims.map(({ election }) => election)).find((each) => each.session === session);
    for (const { election } of granted?.elections ?? []) unreleased.grant(election, session, nowMs);
  }

  addTo(status: PoolStatus, nowMs: number): PoolStatus {
    const members = this.#rules.directoryOf(status.pool)?.members(nowMs) ?? [];
    const dead = this.#pools.get(status.pool)?.ofDeadSessions(new Set(members.map(({ session }) => session)), nowMs);
    const orphaned = new Set([
      ...members.flatMap(({ profile }) => profile?.suspended ?? []),
      ...(dead ?? []).filter((election) => !isOfLiveGroup(election, status.spreads)),
    ]);
    if (orphaned.size > 0) for (const { election } of status.elections) orphaned.delete(election);
    // Sorted, so that all voters report the same ones if there are too many.
    return orphaned.size === 0 ? status : { ...status, orphaned: [...orphaned].sort() };
  }
}

interface Holder {
  readonly elections: Set<ElectionName>;
  lastHeartbeatMs: number;
}

/** The last holder of each election of one pool, until it releases the election. */
class UnreleasedElections {
  readonly #limit: number;
  readonly #sessions = new Map<ElectionName, Session>();
  /** In the order of their last heartbeats. */
  readonly #holders = new Map<Session, Holder>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  renew(session: Session, nowMs: number): void {
    const holder = this.#holders.get(session);
    if (holder === undefined) return;
    holder.lastHeartbeatMs = nowMs;
    this.#holders.delete(session);
    this.#holders.set(session, holder);
  }

  grant(election: ElectionName, session: Session, nowMs: number): void {
    const former = this.#sessions.get(election);
    if (former === session) return;
    if (former !== undefined) this.release(election, former);
    const holder = this.#holders.getOrInsertComputed(session, () => ({ elections: new Set(), lastHeartbeatMs: nowMs }));
    holder.elections.add(election);
    this.#sessions.set(election, session);
    this.#evict(nowMs);
  }

  release(election: ElectionName, session: Session): void {
    const holder = this.#holders.get(session);
    if (holder?.elections.delete(election) !== true) return;
    this.#sessions.delete(election);
    if (holder.elections.size === 0) this.#holders.delete(session);
  }

  ofDeadSessions(live: ReadonlySet<Session>, nowMs: number): readonly ElectionName[] {
    this.#evict(nowMs);
    return [...this.#holders].flatMap(([session, { elections }]) => (live.has(session) ? [] : [...elections]));
  }

  #evict(nowMs: number): void {
    for (const [session, { elections, lastHeartbeatMs }] of this.#holders) {
      if (this.#sessions.size <= this.#limit && nowMs < lastHeartbeatMs + ORPHANED_FOR_MS) return;
      for (const election of elections) this.release(election, session);
    }
  }
}

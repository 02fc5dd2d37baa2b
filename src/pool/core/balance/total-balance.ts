import type { ElectionName, Session } from '../ids.ts';
import { shardRank } from './division.ts';
import type { Band, GroupLedger, HandOverPlan, RemainderOwners } from './group-ledger.ts';
import { candidateCost, placeRemainders, type Remainder, type RemainderSolution } from './remainders.ts';

/** Above this sum of the groups' member counts, each group is balanced alone: planning would delay heartbeats. */
const MAX_MEMBERSHIPS = 2_000;
/** Long enough for another shard to drain. A process that starts meanwhile may plan differently until then. */
const RELEASE_KEPT_MS = 15_000;

/** The groups for which a process keeps no ledger. Only members on JetStream have such. */
export interface OutsideGroups {
  readonly loads: ReadonlyMap<Session, number>;
  readonly failing: ReadonlySet<Session>;
  readonly memberships: number;
  /** Until then, shards may still be moving there. */
  readonly steadyFromMs: number;
}

export const NO_OUTSIDE_GROUPS: OutsideGroups = Object.freeze({
  loads: new Map(),
  failing: new Set<Session>(),
  memberships: 0,
  steadyFromMs: Number.NEGATIVE_INFINITY,
});

export interface PoolShares {
  readonly ledgers: readonly GroupLedger[];
  /** The same object for as long as nothing changes. */
  readonly outside: OutsideGroups;
}

interface CachedPlan extends PoolShares {
  readonly versions: readonly number[];
  readonly plan: HandOverPlan;
}

/**
 * Evens out the members' totals over all shard groups (rules P12 and J9, fair share). It only chooses who gets the
 * remainder of each group, so every group stays balanced. Its methods return `undefined` if groups are balanced alone.
 */
export class TotalBalance {
  #cached: CachedPlan | undefined;
  /** The two differ while a member has not settled. */
  readonly #solutions = new Map<'assignment' | 'handOver', RemainderSolution>();
  /** The group of each member's latest release. */
  readonly #releases = new Map<Session, { readonly group: ElectionName; readonly untilMs: number }>();

  /** The member's total is made up from another group, or `stepDown()` would get the same shard straight back. */
  noteRelease(session: Session, group: ElectionName, atMs: number): void {
    const untilMs = atMs + RELEASE_KEPT_MS;
    if (untilMs < (this.#releases.get(session)?.untilMs ?? untilMs)) return;
    if (!this.#releases.has(session)) this.#expireReleases(atMs);
    this.#releases.set(session, { group, untilMs });
    this.#cached = undefined;
  }

  /** Returns when the next one expires. */
  #expireReleases(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [session, { untilMs }] of this.#releases) {
      if (nowMs >= untilMs) this.#releases.delete(session);
      else nextMs = Math.min(nextMs, untilMs);
    }
    return nextMs;
  }

  /** For free shards, which also go to members that have not settled. */
  planAssignment(shares: PoolShares, nowMs: number): RemainderOwners | undefined {
    if (!needsPlan(shares)) return undefined;
    for (const ledger of shares.ledgers) ledger.expireFailures(nowMs);
    this.#expireReleases(nowMs);
    return this.#place('assignment', shares, Number.POSITIVE_INFINITY);
  }

  /** Returns the same object for as long as nothing changes. */
  planHandOver(shares: PoolShares, nowMs: number): HandOverPlan | undefined {
    if (!needsPlan(shares)) {
      this.#cached = undefined;
      return undefined;
    }
    if (this.#cached !== undefined && isCurrent(this.#cached, shares, nowMs)) return this.#cached.plan;
    const { ledgers, outside } = shares;
    const steadyFromMs = Math.max(outside.steadyFromMs, ...ledgers.map((ledger) => ledger.steadyFromMs));
    const isSteady = nowMs >= steadyFromMs;
    const changesMs = ledgers.map((ledger) => Math.min(ledger.expireFailures(nowMs), ledger.nextSettledMs(nowMs)));
    const untilMs = Math.min(
      ...changesMs,
      this.#expireReleases(nowMs),
      isSteady ? Number.POSITIVE_INFINITY : steadyFromMs,
    );
    const settledByMs = Math.max(...ledgers.map((ledger) => ledger.batchSettledMs(nowMs)));
    const plan = { owners: this.#place('handOver', shares, settledByMs), settledByMs, isSteady, untilMs };
    this.#cached = { ...shares, versions: ledgers.map(({ version }) => version), plan };
    return plan;
  }

  #place(purpose: 'assignment' | 'handOver', { ledgers, outside }: PoolShares, settledByMs: number): RemainderOwners {
    const loads = new Map(outside.loads);
    const failing = new Set([...outside.failing, ...ledgers.flatMap((ledger) => ledger.failingMembers())]);
    const remainders = new Map<Band, Remainder>();
    for (const ledger of ledgers) {
      for (const [band, { stakes, level, extra }] of ledger.divisions(settledByMs)) {
        const costs = new Map<Session, number>();
        for (const { sharer, held, cap } of stakes) {
          const { session } = sharer;
          loads.set(session, (loads.get(session) ?? 0) + Math.min(level, cap));
          if (extra === 0 || cap <= level) continue;
          const rank = shardRank(sharer, band.size + session);
          const hasReleased = this.#releases.get(session)?.group === ledger.group;
          costs.set(
            session,
            candidateCost({ isHolder: held > level, isFailing: failing.has(session), hasReleased, rank }),
          );
        }
        if (extra > 0) remainders.set(band, { count: extra, costs });
      }
    }
    const solution = placeRemainders({ remainders: [...remainders.values()], loads }, [...this.#solutions.values()]);
    this.#solutions.set(purpose, solution);
    return new Map([...remainders.keys()].map((band, index) => [band, solution.owners[index] ?? new Set()]));
  }
}

function needsPlan({ ledgers, outside }: PoolShares): boolean {
  if (ledgers.length < (outside.memberships === 0 ? 2 : 1)) return false;
  return ledgers.reduce((sum, { size }) => sum + size, outside.memberships) <= MAX_MEMBERSHIPS;
}

function isCurrent(cached: CachedPlan, { ledgers, outside }: PoolShares, nowMs: number): boolean {
  if (nowMs >= cached.plan.untilMs || outside !== cached.outside) return false;
  if (ledgers.length !== cached.ledgers.length) return false;
  return ledgers.every(
    (ledger, index) => ledger === cached.ledgers[index] && ledger.version === cached.versions[index],
  );
}

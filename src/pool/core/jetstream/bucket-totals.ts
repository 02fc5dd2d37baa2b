import type { GroupLedger, HandOverPlan, RemainderOwners } from '../balance/group-ledger.ts';
import { NO_OUTSIDE_GROUPS, type OutsideGroups, type PoolShares, TotalBalance } from '../balance/total-balance.ts';
import type { ElectionName, Session } from '../ids.ts';
import type { BucketElection } from './bucket-election.ts';
import type { BucketMemberSettings } from './bucket-member-io.ts';
import type { OtherSession } from './other-sessions.ts';
import type { ShardCount } from './records.ts';

/** For how many `promiseMs` the loads in other groups must be unchanged. After a crash they rise one member at a time. */
const STEADY_AFTER = 1 / 3;

type OwnLoads = ReadonlyMap<ElectionName, Pick<ShardCount, 'load' | 'isFailing'>>;

interface PresentMembers {
  readonly own: Session;
  readonly others: readonly OtherSession[];
}

/**
 * The {@link TotalBalance} of a member on JetStream (rule J9, fair share). A member reads only the keys of its own groups,
 * so presence notices tell it what the others hold in the rest.
 */
export class BucketTotals {
  readonly #steadyAfterMs: number;
  readonly #balance = new TotalBalance();
  #shares: PoolShares = { ledgers: [], outside: NO_OUTSIDE_GROUPS };
  /** The assignment of the current pass. */
  #owners: RemainderOwners | undefined;
  #loads: OwnLoads = new Map();
  #announced: OwnLoads = new Map();
  /** Whether a member shares only some of this one's groups, and so depends on its notices. */
  #hasPartialPeer = false;

  constructor({ promiseMs }: BucketMemberSettings) {
    this.#steadyAfterMs = STEADY_AFTER * promiseMs;
  }

  get hasNews(): boolean {
    return this.#hasPartialPeer && JSON.stringify([...this.#loads]) !== JSON.stringify([...this.#announced]);
  }

  announce(): OwnLoads {
    this.#announced = this.#loads;
    return this.#loads;
  }

  /** Call it at the start of a pass, when the ledgers are up to date. */
  update(ledgers: readonly GroupLedger[], { own, others }: PresentMembers, nowMs: number): void {
    this.#owners = undefined;
    this.#loads = new Map(
      ledgers.map((ledger) => {
        const isFailing = ledger.failingMembers().includes(own);
        return [ledger.group, { load: ledger.loadOf(own), ...(isFailing && { isFailing }) }];
      }),
    );
    this.#hasPartialPeer = others.some(({ groups }) => {
      const shared = groups.filter(({ group }) => this.#loads.has(group)).length;
      return shared > 0 && shared < ledgers.length;
    });
    // A member announces no load before its first pass. It would claim shards that were released for another.
    const lacksLoad = others.some(({ groups }) => groups.some(({ load }) => load === undefined));
    this.#shares = { ledgers: lacksLoad ? [] : ledgers, outside: this.#outsideGroups(others, nowMs) };
  }

  noteStepDown({ shard, entry: { record }, changedMs }: BucketElection): void {
    if (shard !== undefined && record !== undefined)
      this.#balance.noteRelease(record.session, shard.own.group, changedMs);
  }

  planAssignment(nowMs: number): RemainderOwners | undefined {
    this.#owners ??= this.#balance.planAssignment(this.#shares, nowMs);
    return this.#owners;
  }

  planHandOver(nowMs: number): HandOverPlan | undefined {
    return this.#balance.planHandOver(this.#shares, nowMs);
  }

  #outsideGroups(others: readonly OtherSession[], nowMs: number): OutsideGroups {
    const [loads, failing] = [new Map<Session, number>(), new Set<Session>()];
    let memberships = 0;
    for (const { session, groups } of others) {
      for (const { group, load = 0, isFailing, isDraining } of groups) {
        if (this.#loads.has(group)) continue;
        memberships += 1;
        loads.set(session, (loads.get(session) ?? 0) + (isDraining === true ? 0 : load));
        if (isFailing === true) failing.add(session);
      }
    }
    const known = this.#shares.outside;
    const isSame = [...loads].every(([session, load]) => {
      return load === known.loads.get(session) && failing.has(session) === known.failing.has(session);
    });
    if (isSame && memberships === known.memberships) return known;
    return { loads, failing, memberships, steadyFromMs: nowMs + this.#steadyAfterMs };
  }
}

import { parseNodeId } from '../../../src/base/names.ts';
import { parseElectionName, parsePoolName } from '../../../src/pool/core/ids.ts';
import type { PoolMessage, VoterList } from '../../../src/pool/core/messages.ts';
import type { VoterStatus } from '../../../src/pool/core/status.ts';
import { VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import type { MembershipStatus } from '../../../src/pool/member/status.ts';
import type { PoolInvariant, PoolWorldEvent, PoolWorldView } from '../../../src/testing/pools/events.ts';
import { calmPoolPlan, type PoolPlan, type VoterChange } from '../../../src/testing/pools/plan.ts';

const POOL = parsePoolName('simulated');
const A = parseElectionName('a');
const MEMBERS = ['m1', 'm2'] as const;
const VOTERS = ['v1', 'v2', 'v3'] as const;
const REMOVAL: VoterChange = { kind: 'removeVoter', voter: 'v3' };

export type MemberId = (typeof MEMBERS)[number];
export type VoterId = (typeof VOTERS)[number];

/**
 * Two members, in the sessions 1 and 2, that want to lead election `a`, and three voters: made up before one invariant.
 */
export class HandMadePoolWorld implements PoolWorldView {
  plan: PoolPlan = calmPoolPlan({ members: MEMBERS, voters: VOTERS });
  readonly elections = new Set(['a']);
  readonly members = new Map(MEMBERS.map((id, index) => [id, this.#member(id, index + 1)]));
  readonly voters = new Map(VOTERS.map((id) => [id, this.#voter(id)]));
  nowMs = 0;
  pendingChange: VoterChange | undefined;
  quietSinceMs = Number.POSITIVE_INFINITY;
  /** The first breach that the invariant reported. */
  breach: string | undefined;
  readonly #invariant: PoolInvariant;
  readonly #leaders = new Set<string>();
  /** The first and the last shard that each member leads. */
  readonly #shards = new Map<string, readonly [first: number, last: number]>();
  /** The member that each voter stands by; `waits` for a voter that may not vote yet. */
  readonly #standsBy = new Map<string, MemberId | 'waits'>();
  readonly #lists = new Map<string, VoterList>();

  constructor(invariant: PoolInvariant) {
    this.#invariant = invariant;
  }

  at(nowMs: number): this {
    this.nowMs = nowMs;
    return this;
  }

  /** Nothing goes wrong from this instant on. */
  quiet(): this {
    this.quietSinceMs = this.nowMs;
    return this;
  }

  tells(event: PoolWorldEvent): this {
    const { hears } = this.#invariant;
    if (hears === 'all' || hears.includes(event.kind)) this.breach ??= this.#invariant.observe(event, this);
    return this;
  }

  /** These members lead from now on, and nobody else. */
  led(...ids: readonly MemberId[]): this {
    this.#leaders.clear();
    for (const id of ids) this.#leaders.add(id);
    return this;
  }

  /** The members lead so many of the shards from now on. */
  spread(shards: number, m1: number, m2: number): this {
    this.plan = { ...this.plan, shards };
    this.#shards.set('m1', [0, m1 - 1]).set('m2', [m1, m1 + m2 - 1]);
    return this;
  }

  stoodBy(whom: Partial<Record<VoterId, MemberId | 'waits'>>): this {
    this.#standsBy.clear();
    for (const [voter, member] of Object.entries(whom)) this.#standsBy.set(voter, member);
    return this;
  }

  /** A person begins to remove v3. These voters have taken over the list without it. */
  removesV3(...knowing: readonly VoterId[]): this {
    const seats = VOTERS.map((id, index) => ({ voter: parseNodeId(id), journal: index + 1 }));
    for (const id of VOTERS) {
      this.#lists.set(id, knowing.includes(id) ? { number: 2, seats: seats.slice(0, 2) } : { number: 1, seats });
    }
    this.voters.set('v3', this.#voter('v3', { isRetired: true }));
    this.pendingChange = knowing.length < 2 ? REMOVAL : undefined;
    return this.tells({ kind: 'changeBegun', change: REMOVAL, voters: 3 });
  }

  looks(): this {
    return this.tells({ kind: 'step' });
  }

  elects(by: MemberId, term: number, election = 'a'): this {
    return this.tells({ kind: 'elected', by, election, term });
  }

  deposes(by: MemberId, term: number, reason: 'gaveUp' | 'leaseExpired' = 'gaveUp', election = 'a'): this {
    return this.tells({ kind: 'deposed', by, election, term, reason });
  }

  /** The disk of a voter holds this vote, or none; and this floor. */
  holds(by: VoterId, vote: { readonly term: number; readonly session: number } | undefined, floor = 0): this {
    const state = new VoterDurableState({ id: 1, createdMs: 1 });
    if (floor > 0) state.apply({ kind: 'floor', pool: POOL, floor });
    if (vote !== undefined) state.apply({ kind: 'vote', pool: POOL, election: A, ...vote });
    return this.tells({ kind: 'durable', by, state });
  }

  /** Session 1 asks for votes in `term`, with that frame. */
  asks(number: number, term: number): this {
    const claims = [{ election: A, kind: 'stands', term }] as const;
    return this.#says('m1', 'v1', {
      ...{ kind: 'frame', session: 1, member: parseNodeId('m1'), number },
      ...{ epochs: [], claims },
    });
  }

  /** v1 stands by session 1, in answer to that frame. */
  grants(frame: number, term: number): this {
    const stances = [{ election: A, kind: 'standsBy', term }] as const;
    return this.#says('v1', 'm1', {
      ...{ kind: 'answer', voter: parseNodeId('v1'), session: 1, frame, epoch: 1, list: { number: 1, seats: [] } },
      ...{ promiseMs: 500, idleMs: 300, stances },
    });
  }

  #says(from: string, to: string, message: PoolMessage): this {
    return this.tells({ kind: 'sent', from, to, message });
  }

  #member(id: MemberId, session: number) {
    const isLeader = (election = 'a') => {
      if (election === 'a') return this.#leaders.has(id);
      const [first, last] = this.#shards.get(id) ?? [0, -1];
      const shard = Number(election.slice('shard.'.length));
      return shard >= first && shard <= last;
    };
    const status = (): MembershipStatus => ({
      ...{ pool: POOL, name: parseNodeId(id), session, voters: [], leaseMs: 452, version: '', errors: {} },
      elections: [
        {
          ...{ election: A, role: isLeader() ? 'leading' : 'waiting', term: undefined, leaseLeftMs: 0 },
          ...{ standingBy: [], work: 'none' },
        },
      ],
    });
    return { id, life: 1, condition: 'running', session, status, isLeader } as const;
  }

  #voter(id: VoterId, { isRetired = false } = {}) {
    const status = (): VoterStatus => {
      const whom = this.#standsBy.get(id);
      const known = whom === undefined || whom === 'waits' ? undefined : this.members.get(whom);
      const standsBy = known && {
        member: parseNodeId(known.id),
        session: known.session,
        leads: true,
        promiseLeftMs: 9,
      };
      return {
        ...{
          id: parseNodeId(id),
          list: this.#lists.get(id),
          membership: 'listed',
          waitsFor: [],
          votes: whom !== 'waits',
          inStepMs: undefined,
        },
        pools: [{ pool: POOL, sessions: 2, elections: [{ election: A, standsBy, term: 1 }], spreads: [] }],
      };
    };
    return { id, life: 1, condition: 'running', journal: VOTERS.indexOf(id) + 1, isRetired, status } as const;
  }
}

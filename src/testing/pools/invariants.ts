import type { GraftErrorCode } from '../../base/errors.ts';
import { quorumSize } from '../../base/quorum.ts';
import { MAX_FITNESS_BACKOFF_MS } from '../../pool/core/fitness.ts';
import { type ElectionName, parsePoolName, type Session } from '../../pool/core/ids.ts';
import type { Answer, Frame } from '../../pool/core/messages.ts';
import { givenElection } from '../../pool/core/shard-names.ts';
import { electionOf, parseShards } from '../../pool/core/shards.ts';
import type { VoterStatus } from '../../pool/core/status.ts';
import type { VoterDurableState } from '../../pool/core/voter/journal.ts';
import { instant } from '../engine/report.ts';
import type { PoolInvariant, PoolMemberView, PoolVoterView, PoolWorldEvent, PoolWorldView } from './events.ts';
import type { PoolPlan } from './plan.ts';

/** Creates all invariants for one world of a pool. */
export function everyPoolInvariant(plan: PoolPlan): readonly PoolInvariant[] {
  return [
    new OneLeaderAtATime(),
    new AQuorumIsBound(),
    new PoolTokensRise(),
    new VotesAreKept(),
    new VotesAreDurable(),
    new ElectedThenDeposed(),
    new NoImpossibleReport(),
    new AllIsWellAfterHealing(plan),
    new ShardsAreSpread(),
  ];
}

/**
 * At no instant of true time do two members lead one election. A stopped member counts too, since it could resume at
 * that instant. Time alone can only end leases, so a check after each event misses nothing.
 *
 * Source: rules P4 and P5.
 */
class OneLeaderAtATime implements PoolInvariant {
  readonly name = 'one leader at a time';
  readonly source = 'rules P4, P5';
  readonly kind = 'safety';
  readonly hears = ['elected', 'step'] as const;

  observe(_event: PoolWorldEvent, { elections, members, nowMs }: PoolWorldView): string | undefined {
    for (const election of elections) {
      let leader: PoolMemberView | undefined;
      for (const member of members.values()) {
        if (!member.isLeader(election)) continue;
        if (leader !== undefined) {
          const both = [leader, member].map(({ id, condition }) => `${id} (${condition})`).join(' and ');
          return `${both} lead ${election} at ${instant(nowMs)}`;
        }
        leader = member;
      }
    }
    return undefined;
  }
}

/**
 * While a member leads, no quorum could elect another one at this very instant. Too many voters have granted it a
 * lease, or cannot vote. This finds a bug before it produces a second leader, even if no other member campaigns.
 *
 * Source: rules P4 and P5.
 */
class AQuorumIsBound implements PoolInvariant {
  readonly name = 'a quorum is bound to the leader';
  readonly source = 'rules P4, P5';
  readonly kind = 'safety';
  readonly hears = ['elected', 'step', 'changeBegun'] as const;
  #haveVotersChanged = false;

  observe(event: PoolWorldEvent, { elections, members, voters, nowMs }: PoolWorldView): string | undefined {
    if (event.kind === 'changeBegun') this.#haveVotersChanged = true;
    // A status is the most expensive part of a step, so each voter's is read once.
    let seen: readonly SeenVoter[] | undefined;
    for (const election of elections) {
      for (const member of members.values()) {
        if (!member.isLeader(election)) continue;
        seen ??= [...voters.values()].map((voter) => ({ voter, status: voter.status() }));
        const session = member.session ?? 0;
        const free = seen.filter(({ status }) => isFree(status, election, session));
        const isBound = this.#haveVotersChanged
          ? !isQuorumOfSomeList(free, seen)
          : seen.length - free.length >= quorumSize(seen.length);
        if (isBound) continue;
        const names = free.map(({ voter }) => voter.id).join(', ');
        return `${member.id} leads ${election} at ${instant(nowMs)}, and ${names} could elect another one`;
      }
    }
    return undefined;
  }
}

interface SeenVoter {
  readonly voter: PoolVoterView;
  readonly status: VoterStatus | undefined;
}

/**
 * Whether these voters are a quorum of any configuration that a voter uses (rule P9, list of voters). A voter with a
 * newer configuration does not count for an older one, since its response would give the member the newer one.
 */
function isQuorumOfSomeList(free: readonly SeenVoter[], all: readonly SeenVoter[]): boolean {
  return all.some((each) => {
    const list = each.status?.list;
    if (list === undefined) return false;
    const counted = free.filter(({ voter, status }) => {
      return (status?.list?.number ?? 0) <= list.number && list.seats.some(({ journal }) => journal === voter.journal);
    });
    return counted.length >= quorumSize(list.seats.length);
  });
}

/** Whether the voter could vote for another session now. */
function isFree(status: VoterStatus | undefined, election: string, session: Session): boolean {
  if (status === undefined || !status.votes) return false;
  const standsBy = status.pools[0]?.elections.find((each) => givenElection(each.election) === election)?.standsBy;
  return standsBy?.session !== session || standsBy.promiseLeftMs <= 0;
}

/**
 * Every leadership of an election has a greater term than all earlier ones. So a resource that compares fencing tokens
 * rejects all former leaders.
 *
 * Source: rules P1 and P2.
 */
class PoolTokensRise implements PoolInvariant {
  readonly name = 'fencing tokens rise';
  readonly source = 'rules P1, P2';
  readonly kind = 'safety';
  readonly hears = ['elected'] as const;
  readonly #newest = new Map<string, { readonly by: string; readonly term: number }>();

  observe(event: PoolWorldEvent, { nowMs }: PoolWorldView): string | undefined {
    if (event.kind !== 'elected') return undefined;
    const { by, election, term } = event;
    const before = this.#newest.get(election);
    this.#newest.set(election, { by, term });
    if (before === undefined || term > before.term) return undefined;
    return `${by} leads ${election} with token ${term} at ${instant(nowMs)}, after ${before.by} with ${before.term}`;
  }
}

/**
 * A voter casts at most one vote per term of an election. Its disk never names another session for the same term, and
 * never goes back to an older term. An election may be forgotten once the floor covers its term.
 *
 * Source: rules P1 and P2.
 */
class VotesAreKept implements PoolInvariant {
  readonly name = 'votes are kept';
  readonly source = 'rules P1, P2';
  readonly kind = 'safety';
  readonly hears = ['durable', 'diskLost'] as const;
  /** The last state of each disk. */
  readonly #held = new Map<string, VoterDurableState>();

  observe(event: PoolWorldEvent, { nowMs }: PoolWorldView): string | undefined {
    if (event.kind === 'diskLost') this.#held.delete(event.by);
    if (event.kind !== 'durable') return undefined;
    const { by, state } = event;
    const before = this.#held.get(by);
    this.#held.set(by, state);
    const violation = before === undefined ? undefined : findViolation(before, state);
    return violation === undefined ? undefined : `${by} ${violation}, at ${instant(nowMs)}`;
  }
}

function findViolation(before: VoterDurableState, state: VoterDurableState): string | undefined {
  for (const pool of before.pools()) {
    if (state.floor(pool) < before.floor(pool)) return `lowers the floor to ${state.floor(pool)}`;
    for (const election of before.electionsOf(pool)) {
      const old = before.vote(pool, election);
      const vote = state.vote(pool, election);
      if (old === undefined) continue;
      if (vote === undefined) {
        if (state.floor(pool) < old.term) return `forgets its vote of term ${old.term} in ${election}`;
      } else if (vote.term < old.term) {
        return `goes back from term ${old.term} to ${vote.term} in ${election}`;
      } else if (vote.term === old.term && vote.session !== old.session) {
        return `votes twice in term ${vote.term} of ${election}`;
      }
    }
  }
  return undefined;
}

/** The number of heartbeats that are remembered per session. A candidacy has fewer. */
const MAX_FRAMES = 100;

/**
 * A vote is on the disk of its voter before the response that grants it is sent.
 *
 * Source: rule P1, votes.
 */
class VotesAreDurable implements PoolInvariant {
  readonly name = 'durable before shown';
  readonly source = 'rule P1';
  readonly kind = 'safety';
  readonly hears = ['durable', 'sent'] as const;
  readonly messages = ['frame', 'answer'] as const;
  readonly #disks = new Map<string, VoterDurableState>();
  /** The terms in which votes are requested, by session and heartbeat. */
  readonly #requested = new Map<Session, Map<number, ReadonlyMap<ElectionName, number>>>();

  observe(event: PoolWorldEvent, world: PoolWorldView): string | undefined {
    if (event.kind === 'durable') this.#disks.set(event.by, event.state);
    if (event.kind !== 'sent') return undefined;
    if (event.message.kind === 'frame') this.#note(event.message);
    return event.message.kind === 'answer' ? this.#check(event.from, event.message, world) : undefined;
  }

  #note({ session, number, claims }: Frame): void {
    const terms = claims.flatMap(({ election, kind, term }) => (kind === 'stands' ? [[election, term] as const] : []));
    if (terms.length === 0) return;
    const frames = this.#requested.get(session) ?? new Map<number, ReadonlyMap<ElectionName, number>>();
    this.#requested.set(session, frames.set(number, new Map(terms)));
    const [oldest] = frames.keys();
    if (frames.size > MAX_FRAMES && oldest !== undefined) frames.delete(oldest);
  }

  #check(voter: string, { session, frame, stances }: Answer, { nowMs, plan }: PoolWorldView): string | undefined {
    const requested = this.#requested.get(session)?.get(frame);
    if (requested === undefined) return undefined;
    for (const { election, kind } of stances) {
      const term = requested.get(election);
      if (kind !== 'standsBy' || term === undefined) continue;
      const [disk, pool] = [this.#disks.get(voter), parsePoolName(plan.pool)];
      const vote = disk?.vote(pool, election);
      // The election may have been forgotten while the response was held back. The floor then keeps the term used up
      // (rule P2).
      if (disk !== undefined && vote === undefined && disk.floor(pool) >= term) continue;
      // A newer vote may have replaced this one.
      if (vote !== undefined && (vote.term > term || (vote.term === term && vote.session === session))) continue;
      return `${voter} gives its vote in term ${term} of ${election} at ${instant(nowMs)}, and its disk does not hold it`;
    }
    return undefined;
  }
}

/**
 * The leaderships that a process reports fit together. In each election, `elected` and `deposed` alternate, and both
 * carry the same term. A process that dies reports no loss.
 *
 * Source: rule P5.
 */
class ElectedThenDeposed implements PoolInvariant {
  readonly name = 'elected and deposed alternate';
  readonly source = 'rule P5';
  readonly kind = 'safety';
  readonly hears = ['started', 'elected', 'deposed'] as const;
  /** The term that each member leads, by member and election. */
  readonly #reported = new Map<string, Map<string, number>>();

  observe(event: PoolWorldEvent, { nowMs }: PoolWorldView): string | undefined {
    if (event.kind === 'started') this.#reported.set(event.by, new Map());
    if (event.kind !== 'elected' && event.kind !== 'deposed') return undefined;
    const { kind, by, election, term } = event;
    const reported = this.#reported.get(by);
    const before = reported?.get(election);
    const expected = kind === 'elected' ? undefined : term;
    if (kind === 'elected') reported?.set(election, term);
    else reported?.delete(election);
    if (before === expected) return undefined;
    return `${by} is ${kind} in term ${term} of ${election} at ${instant(nowMs)}, having led ${before ?? 'none'}`;
  }
}

/**
 * Errors that nothing in a world can cause. Voters with a lost disk may rejoin, all voters are configured alike, and no
 * limit is reached. Only a voter that was really replaced or removed may say so.
 */
const NEVER: ReadonlySet<GraftErrorCode> = new Set([
  'VOTER_DISK_LOST',
  'VOTER_REPLACED',
  'VOTERS_DIFFER',
  'POOL_FULL',
  'TERM_EXHAUSTED',
  'MALFORMED_MESSAGE',
  'LOG_CORRUPT',
  'HANDLER_FAILED',
  'INTERNAL',
]);

/**
 * Members and voters report only what is really wrong.
 *
 * Source: rules P9 and P11.
 */
class NoImpossibleReport implements PoolInvariant {
  readonly name = 'nothing impossible is reported';
  readonly source = 'rules P9, P11';
  readonly kind = 'safety';
  readonly hears = ['error'] as const;

  observe(event: PoolWorldEvent, { nowMs, voters }: PoolWorldView): string | undefined {
    if (event.kind !== 'error' || !NEVER.has(event.code)) return undefined;
    if (event.code === 'VOTER_REPLACED' && voters.get(event.by)?.isRetired === true) return undefined;
    return `${event.by} reports ${event.code} at ${instant(nowMs)}: ${event.text}`;
  }
}

/** The longest time that a healed world may need, in multiples of `promiseMs`. */
const HEALING_PROMISES = 8;
/** Leases from before the healing have expired after this many `promiseMs`, unless they were renewed. */
export const LEASE_PROMISES = 1.1;

/** How often the world is checked while it has not recovered. */
export const POLL_INTERVAL_MS = 10;

/** The longest time that a healed world with this plan may need until all is well, in milliseconds. */
function poolHealingMs({ promiseMs, network, disk }: PoolPlan): number {
  return HEALING_PROMISES * (promiseMs + network.delayMs[1] + disk.stepMs);
}

/**
 * Once no fault is left, every election that a member has joined gets a leader in time, and every voter grants it a
 * lease. A voter that does not would be missing for good, and nobody would notice. From then on the leader stays. A
 * lease that the last fault had kept from being renewed may still expire.
 *
 * Source: rules P6 and P7.
 */
class AllIsWellAfterHealing implements PoolInvariant {
  readonly name = 'all is well after healing';
  readonly source = 'rules P6, P7';
  readonly kind = 'liveness';
  readonly hears = ['deposed', 'step', 'end'] as const;
  readonly #withinMs: number;
  #isWell = false;
  #nextPollMs = 0;

  constructor(plan: PoolPlan) {
    this.#withinMs = poolHealingMs(plan);
  }

  observe(event: PoolWorldEvent, world: PoolWorldView): string | undefined {
    const { nowMs, quietSinceMs } = world;
    const tookMs = nowMs - quietSinceMs;
    if (tookMs < LEASE_PROMISES * world.plan.promiseMs) return undefined;
    if (event.kind === 'deposed') {
      const { by, election, reason } = event;
      if (!this.#isWell || reason === 'gaveUp') return undefined;
      return `${by} loses ${election} at ${instant(nowMs)} (${reason}), though nothing is wrong`;
    }
    if (this.#isWell || (nowMs < this.#nextPollMs && event.kind !== 'end')) return undefined;
    this.#nextPollMs = nowMs + POLL_INTERVAL_MS;
    const problem = findProblem(world);
    this.#isWell = problem === undefined;
    if (problem === undefined || (tookMs <= this.#withinMs && event.kind !== 'end')) return undefined;
    return `${problem} at ${instant(nowMs)}, ${instant(tookMs)} after the last fault`;
  }
}

/** Describes the first thing that is wrong; `undefined` when all is well. */
export function findProblem({ members, voters, pendingChange }: PoolWorldView): string | undefined {
  if (pendingChange !== undefined) return `${pendingChange.kind} ${pendingChange.voter} is not over`;
  const statuses = [...members.values()].flatMap((member) => member.status() ?? []);
  const wanted = new Set(statuses.flatMap(({ elections }) => elections.map(({ election }) => election)));
  for (const election of wanted) {
    const leader = statuses.find((status) =>
      status.elections.some((each) => each.election === election && each.role === 'leading'),
    );
    if (leader === undefined) return `nobody leads ${election}`;
    for (const voter of voters.values()) {
      if (voter.isRetired) continue;
      const known = voter.status()?.pools[0]?.elections.find((each) => givenElection(each.election) === election);
      if (known?.standsBy?.session === leader.session && known.standsBy.leads) continue;
      return `${voter.id} grants a lease to ${known?.standsBy?.member ?? 'nobody'} in ${election}, and ${leader.name} leads`;
    }
  }
  return undefined;
}

/** The delay before shards move to new members, plus time for them to notice, in multiples of `promiseMs`. */
const SETTLING_PROMISES = 10;
/** The longest time that one shard may need to move, in the same unit. Shards move one at a time. */
const MOVING_PROMISES = 2;
/** How long the shards must be balanced before none may move any more, in the same unit. Transfers finish meanwhile. */
const CALM_PROMISES = 4;

/**
 * Once no fault is left, the members share the shards evenly: each leads as many as any other, or one more or less. After a
 * while no shard changes its leader any more.
 *
 * Source: rule P12.
 */
class ShardsAreSpread implements PoolInvariant {
  readonly name = 'shards are spread evenly';
  readonly source = 'rule P12';
  readonly kind = 'liveness';
  readonly hears = ['sent', 'deposed', 'step', 'end'] as const;
  #hasSeenBackoff = false;
  /** The time since which the shards have been spread evenly; `undefined` while they are not. */
  #evenSinceMs: number | undefined;
  #nextPollMs = 0;

  observe(event: PoolWorldEvent, world: PoolWorldView): string | undefined {
    const { nowMs, quietSinceMs, plan } = world;
    const { shards = 0, promiseMs } = plan;
    if (event.kind === 'sent') {
      const offers = event.message.kind === 'frame' ? event.message.groups : undefined;
      this.#hasSeenBackoff ||= offers?.some(({ isUnsteady }) => isUnsteady) === true;
      return undefined;
    }
    if (shards === 0 || nowMs < quietSinceMs) return undefined;
    if (event.kind === 'deposed') {
      if (!event.election.startsWith('shard.')) return undefined;
      const evenForMs = nowMs - (this.#evenSinceMs ?? nowMs);
      this.#evenSinceMs = undefined;
      if (evenForMs < promiseMs * CALM_PROMISES) return undefined;
      return `${event.by} gives ${event.election} up at ${instant(nowMs)}, though the shards were spread evenly`;
    }
    if (nowMs < this.#nextPollMs && event.kind !== 'end') return undefined;
    this.#nextPollMs = nowMs + POLL_INTERVAL_MS;
    const problem = findImbalance(world);
    this.#evenSinceMs = problem === undefined ? (this.#evenSinceMs ?? nowMs) : undefined;
    const tookMs = nowMs - quietSinceMs;
    // Without voters, no heartbeat shows the backoffs.
    const mayBackOff = this.#hasSeenBackoff || plan.voters.length === 0;
    // Each backoff of a member exceeds the settling delay by the sum of those that it has completed (rule P15).
    const backoffMs = mayBackOff ? Math.min(quietSinceMs, MAX_FITNESS_BACKOFF_MS) : 0;
    const withinMs = backoffMs + promiseMs * (SETTLING_PROMISES + MOVING_PROMISES * shards);
    if (problem === undefined || (tookMs <= withinMs && event.kind !== 'end')) return undefined;
    return `${problem} at ${instant(nowMs)}, ${instant(tookMs)} after the last fault`;
  }
}

/** Describes how unevenly the shards are spread; `undefined` if each member has its share, or if there are no shards. */
export function findImbalance({ plan, members }: PoolWorldView): string | undefined {
  const { shards = 0 } = plan;
  if (shards === 0) return undefined;
  const { group } = parseShards({ shards });
  const names = Array.from({ length: shards }, (_, shard) => electionOf(group, shard));
  const counts = [...members.values()].map((member) => names.filter((name) => member.isLeader(name)).length);
  const led = counts.reduce((sum, count) => sum + count, 0);
  if (led === shards && Math.max(...counts) - Math.min(...counts) <= 1) return undefined;
  return `the members lead ${counts.join(', ')} of ${shards} shards`;
}

import type { HeartbeatResponse, Message, VoteResponse } from '../../../../src/base/messages.ts';
import { noted } from '../../../../src/testing/engine/coverage.ts';
import { type PlanTimings, timingsOf } from '../../../../src/testing/engine/process-timings.ts';
import { LONGER_WAIT, RESTART_COVERAGE, SHORTER_GRANT } from './plan.ts';

export const GRANT_INVARIANTS = {
  /**
   * A quorum of the leader's newest configuration has given grants that last until the lease ends. Once a leader has
   * slept, any answered beat counts as a grant.
   */
  'a quorum backs every lease': { kind: 'safety', source: 'rules 8, 35 and G7' },
  /**
   * A directory gives no pre-vote while the grant of one of its heartbeat responses lasts, whichever process sent that.
   */
  'grants are kept': { kind: 'safety', source: 'rule 7' },
} as const;

export const GRANT_COVERAGE = [...RESTART_COVERAGE, noted(SHORTER_GRANT, 'rule 8'), noted(LONGER_WAIT, 'rule 7')];

interface GrantWorld {
  readonly nowMs: number;
  readonly plan: PlanTimings & { readonly machines: readonly { readonly id: string; readonly rate: number }[] };
  machine(id: string): { readonly id: string; readonly life: number };
  violate(invariant: keyof typeof GRANT_INVARIANTS, text: string): void;
  note(text: string): void;
}

/** A lease that a leader claims, in true time. */
interface Lease {
  readonly leader: string;
  readonly term: number;
  readonly voters: readonly string[];
  readonly untilMs: number;
  /** Whether it may rest on beats. */
  readonly hasSlept?: boolean;
}

const EPSILON_MS = 0.01;

/**
 * Recomputes the lease grants of replicas and hosts in true time, from their messages and from the timings that the plan
 * gives each process. It ignores the durations in the messages. A stand-alone replica or a catalogue is group 0.
 */
export class GrantWatch {
  readonly #world: GrantWorld;
  /** By group, leader, term and round. */
  readonly #heartbeatsAtMs = new Map<string, number>();
  /** The latest end of a grant, by voter and leader, and for other grants than those of beats also by group and term. */
  readonly #grantsUntilMs = new Map<string, number>();
  /** By group and voter: until when its heartbeat responses bind its current directory. */
  readonly #bound = new Map<
    string,
    { readonly storageId: number | undefined; readonly term: number; readonly atMs: number; readonly untilMs: number }
  >();

  constructor(world: GrantWorld) {
    this.#world = world;
  }

  onSent(group: number, from: string, to: string, message: Message): void {
    const { nowMs } = this.#world;
    if (message.kind === 'heartbeat') {
      const key = `${group} ${from} ${message.term} ${message.round}`;
      if (!this.#heartbeatsAtMs.has(key)) this.#heartbeatsAtMs.set(key, nowMs);
    } else if (message.kind === 'heartbeatResponse') this.#onHeartbeatResponse(group, to, message);
    else if (message.kind === 'voteResponse') {
      if (message.standsBy) this.#grant(from, `${to} ${group} ${message.term}`, nowMs);
      // A transfer overrides a grant for a vote, but never for a pre-vote.
      if (message.preVote) this.#onPreVote(group, from, message);
    }
  }

  onBeatAnswer(from: string, to: string): void {
    this.#grant(from, to, this.#world.nowMs);
  }

  checkLease(group: number, { leader, term, voters, untilMs, hasSlept }: Lease): void {
    const lasts = (key: string): boolean => (this.#grantsUntilMs.get(key) ?? 0) >= untilMs - EPSILON_MS;
    const backers = voters.filter(
      (id) => id === leader || lasts(`${id} ${leader} ${group} ${term}`) || (hasSlept && lasts(`${id} ${leader}`)),
    );
    if (2 * backers.length > voters.length) return;
    const text = `${leader} leads group ${group} in term ${term} until ${untilMs} ms, backed by ${backers} of ${voters}`;
    this.#world.violate('a quorum backs every lease', text);
  }

  #onHeartbeatResponse(group: number, leader: string, { voter, term, round, storageId }: HeartbeatResponse): void {
    const sentAtMs = this.#heartbeatsAtMs.get(`${group} ${leader} ${term} ${round}`) ?? Number.NEGATIVE_INFINITY;
    const untilMs = this.#grant(voter, `${leader} ${group} ${term}`, sentAtMs);
    const known = this.#bound.get(`${group} ${voter}`);
    if (known === undefined || known.storageId !== storageId || known.untilMs < untilMs) {
      this.#bound.set(`${group} ${voter}`, { storageId, term, atMs: this.#world.nowMs, untilMs });
    }
    if (round === 1 && this.#timeoutMs(voter) < this.#timeoutMs(leader)) this.#world.note(SHORTER_GRANT);
  }

  #onPreVote(group: number, voter: string, { granted, term }: VoteResponse): void {
    const bound = this.#bound.get(`${group} ${voter}`);
    // This one was given before the leader was elected, and has waited for the same write as the heartbeat response.
    if (granted && term === bound?.term && bound.atMs === this.#world.nowMs) return;
    const leftMs = (bound?.untilMs ?? 0) - this.#world.nowMs - EPSILON_MS;
    if (granted && leftMs > 0) {
      this.#world.violate('grants are kept', `${voter} gives a pre-vote in group ${group}, ${leftMs} ms too early`);
    } else if (leftMs > this.#grantMs(voter)) this.#world.note(LONGER_WAIT);
  }

  /** Records a grant of the voter's current process, and returns its end. */
  #grant(voter: string, holder: string, fromMs: number): number {
    const [key, untilMs] = [`${voter} ${holder}`, fromMs + this.#grantMs(voter)];
    this.#grantsUntilMs.set(key, Math.max(untilMs, this.#grantsUntilMs.get(key) ?? 0));
    return untilMs;
  }

  /** A voter rounds its grant up to a whole millisecond of its own clock. */
  #grantMs(voter: string): number {
    return Math.ceil(this.#timeoutMs(voter)) / this.#world.plan.machines.find(({ id }) => id === voter).rate;
  }

  #timeoutMs(id: string): number {
    return timingsOf(this.#world.plan, this.#world.machine(id)).electionTimeoutMinMs;
  }
}

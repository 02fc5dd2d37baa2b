import type { GraftErrorCode } from '../../../base/errors.ts';
import type { State } from '../../../base/states.ts';
import { shortestMs } from '../../engine/process-timings.ts';
import { instant } from '../../engine/report.ts';
import type { Invariant, WorldEvent, WorldView } from '../events.ts';
import type { Fault, Plan } from '../plan.ts';
import { type GroundRules, quorumsOverlap } from './ground-rules.ts';

/** The last change that a process has reported. */
interface Reported {
  state: State;
  /** The term that it leads, if it leads. */
  leads: number | undefined;
}

/**
 * The changes that a process reports fit together. Each change begins with the state that the last one ended with.
 * Gains and losses of leadership alternate, and a loss carries the term of the gain. Nothing is reported after CLOSED.
 * A process that dies reports no loss.
 *
 * Source: rule 8; docs/internals/election.md, section 2: loss comes first, and no gain has to be taken back.
 */
export class GainedThenLost implements Invariant {
  readonly name = 'gained and lost alternate';
  readonly source = 'rule 8; docs/internals/election.md, section 2';
  readonly kind = 'safety';
  readonly hears = ['started', 'crashed', 'closed', 'stateChange'] as const;
  readonly #reported = new Map<string, Reported>();

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    switch (event.kind) {
      case 'started':
        // Changes may be reported before the call that starts the process has returned.
        if (!this.#reported.has(event.by)) this.#reported.set(event.by, { state: 'FOLLOWER', leads: undefined });
        return undefined;
      case 'crashed':
      case 'closed':
        this.#reported.delete(event.by);
        return undefined;
      case 'stateChange': {
        const violation = this.#change(event);
        return violation === undefined ? undefined : `${event.by} ${violation}, at ${instant(nowMs)}`;
      }
      default:
        return undefined;
    }
  }

  #change({ by, from, to, term }: Extract<WorldEvent, { kind: 'stateChange' }>): string | undefined {
    let reported = this.#reported.get(by);
    if (reported === undefined) {
      reported = { state: 'FOLLOWER', leads: undefined };
      this.#reported.set(by, reported);
    }
    const { state, leads } = reported;
    reported.state = to;
    reported.leads = to === 'LEADER' ? term : undefined;
    if (state === 'CLOSED') return `reports ${to} after CLOSED`;
    if (from !== state) return `leaves ${from}, and has shown ${state}`;
    if (from === to) return `reports ${to} twice in a row`;
    if (leads !== undefined && leads !== term) return `loses term ${term}, and leads term ${leads}`;
    return undefined;
  }
}

/**
 * The time until surplus voters must be noticed, in maximum election timeouts. By then a leader that reaches all others
 * has had a response from each.
 */
const TIMEOUTS = 2;

/**
 * No node stays leader while more voters are alive than the cluster's size and can reach each other, because two
 * quorums need not overlap then. A node may still be elected briefly, since silent surplus voters are forgotten after a
 * while.
 *
 * Source: rule 3.
 */
export class NobodyLeadsSurplusVoters implements Invariant {
  readonly name = 'nobody leads surplus voters';
  readonly source = 'rule 3';
  readonly kind = 'safety';
  readonly hears = ['started', 'resumed', 'stateChange', 'step', 'end'] as const;
  readonly #size: number;
  readonly #graceMs: number;
  /** The time since which nothing has changed: the same node leads, and the same voters run. */
  #sinceMs = 0;

  constructor({ size, timings }: GroundRules) {
    this.#size = size;
    this.#graceMs = TIMEOUTS * timings.electionTimeoutMaxMs;
  }

  holdsIn(plan: Plan): boolean {
    return !quorumsOverlap(plan);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    const { nowMs, quietSinceMs, members } = world;
    if (event.kind === 'stateChange' ? event.to === 'LEADER' : event.kind === 'started' || event.kind === 'resumed') {
      this.#sinceMs = nowMs;
    }
    if (event.kind !== 'step' && event.kind !== 'end') return undefined;
    if (nowMs < Math.max(this.#sinceMs, quietSinceMs) + this.#graceMs) return undefined;
    let alive = 0;
    let leader: string | undefined;
    for (const member of members.values()) {
      if (!member.observer && member.condition === 'running') alive += 1;
      if (member.isLeader()) leader = member.id;
    }
    if (leader === undefined || alive <= this.#size) return undefined;
    return `${leader} leads at ${instant(nowMs)}, and ${alive} voters are alive where the size is ${this.#size}`;
  }
}

/**
 * An observer sends nothing, and never campaigns.
 *
 * Source: rule 12; diss. 4.2.1, of learners.
 */
export class ObserversAreSilent implements Invariant {
  readonly name = 'observers are silent';
  readonly source = 'rule 12';
  readonly kind = 'safety';
  readonly hears = ['sent', 'stateChange'] as const;

  observe(event: WorldEvent, { members, nowMs }: WorldView): string | undefined {
    if (event.kind === 'sent') {
      const { from, to, message } = event;
      if (members.get(from)?.observer !== true) return undefined;
      return `the observer ${from} sends a ${message.kind} to ${to} at ${instant(nowMs)}`;
    }
    if (event.kind !== 'stateChange' || event.to === 'FOLLOWER' || event.to === 'CLOSED') return undefined;
    if (members.get(event.by)?.observer !== true) return undefined;
    return `the observer ${event.by} shows ${event.to} at ${instant(nowMs)}`;
  }
}

/**
 * A voter with priority 0 votes, but never campaigns and never leads.
 *
 * Source: rule 10.
 */
export class WitnessesNeverCampaign implements Invariant {
  readonly name = 'witnesses never stand';
  readonly source = 'rule 10';
  readonly kind = 'safety';
  readonly hears = ['stateChange'] as const;
  readonly #witnesses: ReadonlySet<string>;

  constructor({ voters }: GroundRules) {
    this.#witnesses = new Set(voters.filter(({ priority }) => priority === 0).map(({ id }) => id));
  }

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    if (event.kind !== 'stateChange' || (event.to !== 'CANDIDATE' && event.to !== 'LEADER')) return undefined;
    if (!this.#witnesses.has(event.by)) return undefined;
    return `the witness ${event.by} shows ${event.to} of term ${event.term} at ${instant(nowMs)}`;
  }
}

/**
 * Errors that nothing in a world can cause. No process is misconfigured, no unknown host sends messages, and no hook
 * throws. `WORK_FAILED` is missing: it is right to report work that still runs when its node leads again.
 */
const NEVER: ReadonlySet<GraftErrorCode> = new Set([
  'DUPLICATE_ID',
  'UNLISTED_VOTER',
  'PLAIN_GRAFT_PEER',
  'MALFORMED_MESSAGE',
  'TERM_EXHAUSTED',
  'HANDLER_FAILED',
  'INTERNAL',
]);

/**
 * Nodes report only what is really wrong. A second leader of a term, and too many voters, are reported only where there
 * are too many voters.
 *
 * Source: rules 3, 4 and 14.
 */
export class NothingImpossibleReported implements Invariant {
  readonly name = 'nothing impossible is reported';
  readonly source = 'rules 3, 4, 14';
  readonly kind = 'safety';
  readonly hears = ['error'] as const;
  readonly #hasSurplusVoters: boolean;

  constructor({ hasSurplusVoters }: GroundRules) {
    this.#hasSurplusVoters = hasSurplusVoters;
  }

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    if (event.kind !== 'error' || !this.#isImpossible(event.code)) return undefined;
    return `${event.by} reports ${event.code} at ${instant(nowMs)}: ${event.text}`;
  }

  #isImpossible(code: GraftErrorCode): boolean {
    if (code === 'SECOND_LEADER' || code === 'TOO_MANY_VOTERS') return !this.#hasSurplusVoters;
    return NEVER.has(code);
  }
}

/**
 * The maximum number of frames from one node to another per request interval: two requests, two responses, and
 * heartbeats.
 */
const FRAMES_PER_INTERVAL = 8;
/**
 * The maximum number of timers per machine. A process has one for its rules, one turn of the event loop, one for a
 * write, and one for its driver.
 */
const TIMERS_PER_MACHINE = 16;
/** The timers of one fault: one for its end, and one for its consequences. */
const TIMERS_PER_FAULT = 2;
/**
 * Faults during which messages pile up: in a frozen network, before a stopped process, or in a node that waits for a
 * write and then responds to everything at once.
 */
const HOLDING: ReadonlySet<Fault['kind']> = new Set<Fault['kind']>(['freeze', 'pause', 'suspend', 'hangWrites']);
/** The timers of the world itself, for its next fault and its end. */
const TIMERS_OF_THE_WORLD = 16;

/**
 * The numbers of frames and timers are bounded: frames by what nodes may send while the slowest one is in flight, and
 * timers by the frames. So retries and their responses never multiply.
 *
 * The bound depends on the faults that were injected: on the maximum delay so far, and on the time for which messages
 * piled up.
 *
 * Source: rule 15, "nor grow its memory without bound"; TigerBeetle's TIGER_STYLE, a limit on everything.
 */
export class MemoryIsBounded implements Invariant {
  readonly name = 'memory is bounded';
  readonly source = 'rule 15';
  readonly kind = 'safety';
  readonly hears = ['fault', 'step'] as const;
  readonly #machines: number;
  readonly #requestIntervalMs: number;
  #slowestMs: number;
  /** The number of active faults that hold messages back, since when they have, and for how long earlier ones did. */
  #holds = 0;
  #heldSinceMs = 0;
  #heldMs = 0;
  #faults = 0;

  constructor(plan: Plan) {
    const { machines, network } = plan;
    this.#machines = machines.length;
    this.#requestIntervalMs = shortestMs(plan, 'requestIntervalMs');
    this.#slowestMs = network.delayMs[1];
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    const { inFlight, pendingTimers, nowMs } = world;
    if (event.kind === 'fault') {
      this.#widen(event, nowMs);
      return undefined;
    }
    const maxFrames = this.#maxFrames(nowMs);
    if (inFlight > maxFrames) {
      return `${inFlight} frames are in flight at ${instant(nowMs)}, and at most ${maxFrames} should be`;
    }
    // Messages for a stopped process are no longer in flight. They wait in its event loop.
    const maxTimers =
      maxFrames + this.#machines * TIMERS_PER_MACHINE + this.#faults * TIMERS_PER_FAULT + TIMERS_OF_THE_WORLD;
    if (pendingTimers <= maxTimers) return undefined;
    const timers = pendingTimers - world.serviceTimers;
    if (timers <= maxTimers) return undefined;
    return `${timers} timers wait at ${instant(nowMs)}, and at most ${maxTimers} should`;
  }

  #widen({ begins, ends }: Extract<WorldEvent, { kind: 'fault' }>, nowMs: number): void {
    if (begins !== undefined) this.#faults += 1;
    if (begins?.kind === 'storm') this.#slowestMs = Math.max(this.#slowestMs, begins.network.delayMs[1]);
    if (begins !== undefined && HOLDING.has(begins.kind)) {
      if (this.#holds === 0) this.#heldSinceMs = nowMs;
      this.#holds += 1;
    }
    if (ends !== undefined && HOLDING.has(ends.kind)) {
      this.#holds -= 1;
      if (this.#holds === 0) this.#heldMs += nowMs - this.#heldSinceMs;
    }
  }

  #maxFrames(nowMs: number): number {
    const heldMs = this.#heldMs + (this.#holds > 0 ? nowMs - this.#heldSinceMs : 0);
    const intervals = 1 + (this.#slowestMs + heldMs) / this.#requestIntervalMs;
    // Every frame may be repeated once. A process also sends to its own id (rule 4, identity).
    return Math.ceil(2 * this.#machines ** 2 * FRAMES_PER_INTERVAL * intervals);
  }
}

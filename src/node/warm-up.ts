import type { Message, Term } from '../base/messages.js';
import { type NodeId, parseNodeId } from '../base/names.js';
import type { Timings } from '../base/timings.js';
import type { Effect, Sending } from '../core/election/effects.js';
import { Elector } from '../core/election/elector.js';
import type { Input } from '../core/election/inputs.js';
import { settle } from '../core/election/options.js';
import { type Deadline, StepLoop } from '../runtime/step-loop.js';
import { SteppedClock } from '../runtime/warm-up.js';
import { LogWriter, type WriteEnd } from './log-writer.js';

/** Short timings with few heartbeats and retransmissions between elections, which keeps the warm-up short. */
const TIMINGS: Partial<Timings> = {
  electionTimeoutMinMs: 30,
  electionTimeoutMaxMs: 60,
  heartbeatIntervalMs: 10,
  requestIntervalMs: 30,
};

/** A warm-up needs a fraction of this. */
const MAX_STEPS = 200;

interface Phase {
  readonly begin: () => void;
  readonly isOver: () => boolean;
}

/**
 * Runs the election code, so that V8 has compiled it when a real election comes. See `WarmUpSchedule`.
 *
 * Three private electors elect a leader, lose it in a crash, and transfer leadership. They run in memory on their own
 * clock. Nothing is written, sent or reported.
 */
export class WarmUp {
  readonly #clock = new SteppedClock();
  readonly #firstTerm: Term;
  readonly #warmUpMessage: (message: Message) => void;
  #nodes: readonly WarmUpNode[];

  /**
   * @param firstTerm V8 compiles different code for terms above 2^31 than for small ones.
   * @param warmUpMessage called with each message, once per receiver. Must not throw.
   */
  constructor(firstTerm: Term, warmUpMessage: (message: Message) => void) {
    this.#firstTerm = firstTerm;
    this.#warmUpMessage = warmUpMessage;
    const ids = ['a', 'b', 'c'].map((id) => parseNodeId(id));
    this.#nodes = ids.map((id, index) => this.#makeNode(id, ids, index));
  }

  /**
   * Runs the warm-up. May be called once.
   * @param pause is awaited between steps, and resolves with false to cancel. A step takes less than a tenth of a
   *   millisecond, or 3 ms if its code has to be compiled.
   * @returns whether the warm-up completed.
   */
  async run(pause: () => Promise<boolean>): Promise<boolean> {
    const phases: readonly Phase[] = [
      { begin: () => this.#start(), isOver: () => this.#leader?.elector.heir !== undefined },
      { begin: () => this.#crash(), isOver: () => this.#leader?.elector.mayHandOver() === true },
      { begin: () => this.#leader?.loop.post({ kind: 'stepDown' }), isOver: () => this.#leader !== undefined },
    ];
    let steps = 0;
    for (const { begin, isOver } of phases) {
      begin();
      await this.#settled();
      while (!isOver()) {
        if (steps === MAX_STEPS || !(await pause())) return false;
        steps += 1;
        this.#clock.step();
        await this.#settled();
      }
    }
    return true;
  }

  /** The clock must not advance while a write is pending, since the writes of a warm-up take no time. */
  async #settled(): Promise<void> {
    for (const { writer } of this.#nodes) await writer.flushed();
  }

  get #leader(): WarmUpNode | undefined {
    const instant = { nowMs: this.#clock.nowMs(), wallMs: this.#clock.wallMs() };
    return this.#nodes.find(({ elector }) => elector.isLeader(instant));
  }

  #start(): void {
    for (const { loop } of this.#nodes) loop.post({ kind: 'start' });
  }

  #crash(): void {
    const crashed = this.#leader;
    crashed?.writer.stop();
    crashed?.loop.stop();
    this.#nodes = this.#nodes.filter((node) => node !== crashed);
  }

  #makeNode(id: NodeId, voters: readonly NodeId[], index: number): WarmUpNode {
    const elector = new Elector({
      settings: settle(id, { cluster: { name: 'warm-up', voters }, timings: TIMINGS }),
      // A different number for each, so that no two campaign at once.
      rng: { next: () => index / voters.length },
      incarnation: index + 1,
      recovered: { term: this.#firstTerm - 1, votedFor: undefined, isNew: false },
    });
    // If a step throws, the warm-up runs out of steps. The real election reports the same fault if it meets it.
    const loop = new StepLoop<WarmUpInput, Effect>(this.#clock, {
      handle: (input) => elector.handle(this.#withContext(input)),
      perform: (effect) => {
        if (effect.kind === 'send' || effect.kind === 'broadcast') writer.sendWhenDurable(effect);
        else if (effect.kind === 'persist') writer.write(effect);
      },
      timeoutAtMs: () => elector.electionTimeoutAtMs,
      failed: () => undefined,
    });
    const writer = new LogWriter({
      persist: async () => undefined,
      send: (sending) => this.#deliver(id, sending),
      held: () => undefined,
      ended: (end) => loop.post(end),
      timers: loop.timer,
      report: () => undefined,
    });
    return { id, elector, loop, writer };
  }

  /** Builds inputs of the same shapes as `ElectorShell` does, since V8 specialises code for the shapes that it sees. */
  #withContext(input: WarmUpInput | Deadline): Input {
    const [nowMs, wallMs] = [this.#clock.nowMs(), this.#clock.wallMs()];
    if (input.kind !== 'message') return { nowMs, wallMs, position: undefined, ...input };
    return { kind: 'message', message: input.message, grantVote: true, nowMs, wallMs, position: undefined };
  }

  #deliver(from: NodeId, sending: Sending): void {
    const { message } = sending;
    for (const node of this.#nodes) {
      if (sending.kind === 'send' ? node.id !== sending.to : node.id === from) continue;
      this.#warmUpMessage(message);
      node.loop.post({ kind: 'message', message });
    }
  }
}

interface WarmUpNode {
  readonly id: NodeId;
  readonly elector: Elector;
  readonly loop: StepLoop<WarmUpInput, Effect>;
  readonly writer: LogWriter;
}

type WarmUpInput =
  | { readonly kind: 'start' | 'stepDown' }
  | { readonly kind: 'message'; readonly message: Message }
  | WriteEnd;

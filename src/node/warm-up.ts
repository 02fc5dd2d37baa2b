import type { Message, Term } from '../base/messages.js';
import { type NodeId, parseNodeId } from '../base/names.js';
import type { Timings } from '../base/timings.js';
import { Elector } from '../core/election/elector.js';
import { settle } from '../core/election/options.js';
import { SteppedClock } from '../runtime/warm-up.js';
import { Loop } from './elector-shell.js';

/**
 * Short timings, with few heartbeats and few questions between one election and the next, so that little has to be
 * played.
 */
const TIMINGS: Partial<Timings> = {
  electionTimeoutMinMs: 30,
  electionTimeoutMaxMs: 60,
  heartbeatIntervalMs: 10,
  requestIntervalMs: 30,
};

/** A limit for all steps together. A warm-up needs a fraction of it. */
const MOST_STEPS = 200;

interface Phase {
  readonly begin: () => void;
  readonly isOver: () => boolean;
}

/**
 * Runs the code of elections, so that V8 has compiled it when a real one comes. See `WarmUpSchedule` for the
 * reason.
 *
 * Three electors of its own elect a leader, lose it in a crash, and hand leadership over. They run in memory and on a
 * clock of their own. Nothing is written, sent or reported.
 */
export class WarmUp {
  readonly #clock = new SteppedClock();
  readonly #firstTerm: Term;
  readonly #warmUpMessage: (message: Message) => void;
  #nodes: readonly WarmUpNode[];

  /**
   * @param firstTerm the first term that is led. V8 compiles other code for terms above 2^31 than for small ones.
   * @param warmUpMessage receives each message before it arrives, once for each node that hears it. Must not throw.
   */
  constructor(firstTerm: Term, warmUpMessage: (message: Message) => void) {
    this.#firstTerm = firstTerm;
    this.#warmUpMessage = warmUpMessage;
    const ids = ['a', 'b', 'c'].map((id) => parseNodeId(id));
    this.#nodes = ids.map((id, index) => this.#makeNode(id, ids, index));
  }

  /**
   * Runs the warm-up. May be called once.
   * @param pause is awaited between two steps, and resolves with false to break off. A step takes less than a tenth of
   *   a millisecond, or 3 ms if its code has to be compiled.
   * @returns whether the warm-up came to its end.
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
        if (steps === MOST_STEPS || !(await pause())) return false;
        steps += 1;
        this.#clock.step();
        await this.#settled();
      }
    }
    return true;
  }

  /**
   * Waits until all electors have finished their inputs. The clock must stand still meanwhile, since the writes of a
   * warm-up take no time.
   */
  async #settled(): Promise<void> {
    for (const { loop } of this.#nodes) await loop.finished();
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
    const loop = new Loop(elector, this.#clock, {
      persist: async () => undefined,
      broadcast: (message) => this.#deliver(message, (node) => node.id !== id),
      send: (to, message) => this.#deliver(message, (node) => node.id === to),
      held: () => undefined,
      tell: () => undefined,
      grantVote: () => true,
      position: () => undefined,
      report: () => undefined,
      taken: () => undefined,
      delayed: () => undefined,
      before: () => undefined,
      after: () => undefined,
      // The warm-up then runs out of steps. The real election reports the same fault if it meets it.
      failed: () => undefined,
    });
    return { id, elector, loop };
  }

  #deliver(message: Message, hears: (node: WarmUpNode) => boolean): void {
    for (const node of this.#nodes) {
      if (!hears(node)) continue;
      this.#warmUpMessage(message);
      node.loop.post({ kind: 'message', message });
    }
  }
}

interface WarmUpNode {
  readonly id: NodeId;
  readonly elector: Elector;
  readonly loop: Loop;
}

import type { Replica } from '../replica/replica.js';
import { MAX_LATENESS_MS } from '../replica/requests/leader-date.js';
import { type Clock, calendarMs } from '../runtime/clock.js';
import type { MapCommand, MapOutcome } from './commands.js';
import type { MapMachine } from './map-machine.js';

interface DateProbeDeps<Value> {
  readonly clock: Clock;
  readonly machine: MapMachine<Value>;
  readonly replica: Pick<Replica<MapCommand<Value>, MapOutcome, MapMachine<Value>>, 'propose' | 'read' | 'election'>;
}

/**
 * Proposes a command without writes, at most once for each leader, if keys have deadlines and this replica's date is far from the
 * log's time (docs/internals/replication.md, rule 49, expiry).
 *
 * - A follower learns from the command's timestamp whether its date is ahead, or the map has only been quiet.
 * - A new leader whose date is behind records the time since the last command, which its date would not count.
 */
export class DateProbe<Value> {
  readonly #deps: DateProbeDeps<Value>;
  #hasProbed = false;
  #isProbing = false;
  /** Whether this replica's date was behind the log's time when a deadline was last set. */
  #wasBehind = false;

  constructor(deps: DateProbeDeps<Value>) {
    this.#deps = deps;
  }

  leaderChanged(): void {
    this.#hasProbed = false;
    this.update();
  }

  deadlineSet(): void {
    this.#wasBehind = this.#aheadMs < -MAX_LATENESS_MS;
    this.update();
  }

  protected update(): void {
    if (!this.#isProbing && this.#isNeeded) void this.#probe();
  }

  /** How far this replica's date is ahead of the log's time. */
  get #aheadMs(): number {
    return calendarMs(this.#deps.clock) - this.#deps.machine.clock.logMs;
  }

  get #isNeeded(): boolean {
    const { machine, replica } = this.#deps;
    if (this.#hasProbed || machine.nextExpiryMs === undefined) return false;
    return replica.election.state === 'LEADER' ? this.#wasBehind : this.#aheadMs > MAX_LATENESS_MS;
  }

  async #probe(): Promise<void> {
    const { replica } = this.#deps;
    this.#isProbing = true;
    try {
      // The caller may be inside `apply`, and the rest of the log may have a recent command.
      await Promise.resolve();
      await replica.read(() => undefined);
      if (!this.#isNeeded) return;
      this.#hasProbed = true;
      await replica.propose({ expire: [] });
    } catch {
      // The next leader is a reason to try again.
    } finally {
      this.#isProbing = false;
    }
  }
}

import type { Replica } from '../replica/replica.ts';
import { type Clock, calendarMs } from '../runtime/clock.ts';
import type { MapCommand, MapOutcome } from './commands.ts';
import type { MapMachine } from './map-machine.ts';

interface DateProbeDeps<Value> {
  readonly clock: Clock;
  readonly machine: MapMachine<Value>;
  readonly replica: Pick<Replica<MapCommand<Value>, MapOutcome, MapMachine<Value>>, 'propose' | 'read' | 'election'>;
}

/** A command is recent if the log's time is this close to the date. A wrong date can only add or omit a probe. */
const RECENT_MS = 1_000;

/**
 * Proposes a command without writes, at most once for each leader, if keys have deadlines and the last command is not recent
 * (docs/internals/replication.md, rule 49, expiry).
 *
 * - A follower that has restarted or was cut off does not know the age of the last command, and would lose that time if it
 *   took over. The leader records it in the new command.
 * - A new leader moves the log's time to its own date, by which its timer finds the keys that are due.
 */
export class DateProbe<Value> {
  readonly #deps: DateProbeDeps<Value>;
  #hasChecked = false;

  constructor(deps: DateProbeDeps<Value>) {
    this.#deps = deps;
  }

  leaderChanged(): void {
    this.#hasChecked = false;
    this.update();
  }

  /** Call it when a key may have got a deadline. */
  update(): void {
    const { machine, replica } = this.#deps;
    if (this.#hasChecked || machine.nextExpiryMs === undefined || replica.election.leader === undefined) return;
    this.#hasChecked = true;
    if (this.#isNeeded) void this.#probe();
  }

  get #isNeeded(): boolean {
    const { clock, machine } = this.#deps;
    return machine.nextExpiryMs !== undefined && Math.abs(calendarMs(clock) - machine.clock.logMs) > RECENT_MS;
  }

  async #probe(): Promise<void> {
    const { replica } = this.#deps;
    try {
      // The caller may be inside `apply`, and the rest of the log may have a recent command.
      await Promise.resolve();
      await replica.read(() => undefined);
      if (this.#isNeeded) await replica.propose({ expire: [] });
    } catch {
      // The leader's timer records the time soon enough to limit the loss.
    }
  }
}

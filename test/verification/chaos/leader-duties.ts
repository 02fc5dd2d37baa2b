import type { Leadership } from '../../../src/index.ts';
import { nowUs } from '../processes/clock.ts';
import { FileRegister } from './file-register.ts';
import type { HistoryFile } from './history-file.ts';
import { KvRegister } from './kv-register.ts';
import type { LeaderSettings, RegisterSettings } from './member-settings.ts';
import type { Register } from './register.ts';
import { Writer } from './writer.ts';

/** The time between two questions whether this process leads, in milliseconds. */
const ASK_INTERVAL_MS = 5;

/**
 * The duties of a process that may lead. It asks itself over and over whether it leads, writes the answers to its history, and
 * writes to the register while it leads.
 */
export class LeaderDuties {
  readonly #history: HistoryFile;
  readonly #leads: () => number | undefined;
  readonly #asked: () => void;
  readonly #writer: Writer;
  readonly #asking: NodeJS.Timeout;
  #led: number | undefined;

  private constructor(settings: LeaderSettings, register: Register, parts: LeaderDutiesParts) {
    const { history, leads, asked = () => undefined } = parts;
    this.#history = history;
    this.#leads = leads;
    this.#asked = asked;
    this.#writer = new Writer({ name: `${settings.id}:${process.pid}`, register, history, leads });
    this.#asking = setInterval(() => this.#ask(), ASK_INTERVAL_MS);
  }

  static async begin(settings: LeaderSettings, parts: LeaderDutiesParts): Promise<LeaderDuties> {
    return new LeaderDuties(settings, await openRegister(settings.register), parts);
  }

  /** Work for `lead()`. */
  readonly work = (leadership: Leadership): Promise<void> => this.#writer.lead(leadership);

  /** Asks once more, and ends. */
  async end(): Promise<void> {
    clearInterval(this.#asking);
    this.#ask();
    await this.#writer.close();
  }

  #ask(): void {
    const atUs = nowUs();
    const term = this.#leads();
    this.#history.say({ kind: 'answer', atUs, untilUs: nowUs(), ...(term !== undefined && { term }) });
    if (term !== this.#led) process.send?.({ leads: term });
    this.#led = term;
    this.#asked();
  }
}

export interface LeaderDutiesParts {
  readonly history: HistoryFile;
  /** Returns the term that this process believes to lead. */
  readonly leads: () => number | undefined;
  /** Called after each question. */
  readonly asked?: () => void;
}

function openRegister(register: RegisterSettings): Promise<Register> | Register {
  if (register.kind === 'kv') return KvRegister.open(register.url, register);
  return new FileRegister(register.path, register);
}

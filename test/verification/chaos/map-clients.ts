import { setTimeout as sleep } from 'node:timers/promises';
import type { ReplicatedMap } from '../../../src/replica/index.js';
import { nowUs } from '../processes/clock.js';
import type { HistoryFile } from './history-file.js';

/** The time after which clients go on to new keys. So no key has more calls than can be judged in a short time. */
const KEY_LASTS_US = 2_000_000;
const CLIENTS = 3;
/** The longest pause between two calls of a client, in milliseconds. */
const PAUSE_MS = 40;
/** The share of a client's turns in which it makes three calls at once. Their commands share an entry. */
const BURST_SHARE = 0.1;

/** Clients of a replicated map. They write each call and its result to the history of their process. */
export class MapClients {
  readonly #map: ReplicatedMap<string>;
  readonly #history: HistoryFile;
  readonly #working: readonly Promise<void>[];
  readonly #beganUs: number;
  #calls = 0;
  #isEnding = false;

  /** @param beganUs the time when the first keys of the run were new. */
  constructor(map: ReplicatedMap<string>, history: HistoryFile, beganUs: number) {
    this.#map = map;
    this.#history = history;
    this.#beganUs = beganUs;
    this.#working = Array.from({ length: CLIENTS }, () => this.#work());
  }

  /** Resolves when the last calls have returned. */
  async end(): Promise<void> {
    this.#isEnding = true;
    await Promise.all(this.#working);
  }

  async #work(): Promise<void> {
    while (!this.#isEnding) {
      const length = Math.random() < BURST_SHARE ? 3 : 1;
      await Promise.all(Array.from({ length }, () => this.#call()));
      await sleep(Math.random() * PAUSE_MS);
    }
  }

  async #call(): Promise<void> {
    this.#calls += 1;
    const number = this.#calls;
    const operation = (['read', 'read', 'write', 'compareAndSet'] as const)[Math.floor(Math.random() * 4)] ?? 'read';
    // A read may be of any key since the beginning, so that nothing may ever be forgotten.
    const sinceUs = operation === 'read' && Math.random() < 0.5 ? this.#beganUs : nowUs();
    const atUs = sinceUs + Math.random() * (nowUs() - sinceUs);
    const key = `${Math.floor(atUs / KEY_LASTS_US)}-${Math.floor(Math.random() * 2)}`;
    const value = `${process.pid}-${number}`;
    this.#history.say({ kind: 'call', number, operation, key, value });
    try {
      const result = (await this.#carryOut(operation, key, value)) ?? null;
      this.#history.say({ kind: 'return', number, result });
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? String(error.code) : 'UNKNOWN';
      this.#history.say({ kind: 'failure', number, code, message: String(error) });
    }
  }

  /** Resolves with the value that was read or replaced. */
  async #carryOut(
    operation: 'read' | 'write' | 'compareAndSet',
    key: string,
    value: string,
  ): Promise<string | undefined> {
    if (operation === 'read') return await this.#map.get(key);
    if (operation === 'write') {
      await this.#map.set(key, value);
      return undefined;
    }
    let replaced: string | undefined;
    await this.#map.update(key, (now) => {
      replaced = now;
      return value;
    });
    return replaced;
  }
}

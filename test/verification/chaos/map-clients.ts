import { setTimeout as sleep } from 'node:timers/promises';
import type { ReplicatedMap } from '../../../src/replica/index.ts';
import type { MapAnswer, MapCall } from '../histories/map-history.ts';
import { carryOut, operateOn } from '../histories/map-workload.ts';
import { nowUs } from '../processes/clock.ts';
import type { HistoryFile } from './history-file.ts';
import { codeOf } from './run-process.ts';

/** The time after which clients go on to new keys. So no key has more calls than can be judged in a short time. */
const KEY_LASTS_US = 2_000_000;
const CLIENTS = 3;
/** The longest pause between two calls of a client, in milliseconds. */
const PAUSE_MS = 40;
/** The share of a client's turns in which it makes three calls at once. Their commands share an entry. */
const BURST_SHARE = 0.1;
/** The share of turns that use expiry, transactions and listing. Their keys begin with {@link GROUPS}. */
const FEATURE_SHARE = 0.5;
const GROUPS = 'g';

/** Clients of a replicated map. They write each call and its result to the history of their process. */
export class MapClients {
  readonly #map: ReplicatedMap<string>;
  readonly #history: HistoryFile;
  readonly #working: readonly Promise<void>[];
  readonly #beganUs: number;
  readonly #ending = new AbortController();
  #calls = 0;
  #values = 0;

  /** @param beganUs the time when the first keys of the run were new. */
  constructor(map: ReplicatedMap<string>, history: HistoryFile, beganUs: number) {
    this.#map = map;
    this.#history = history;
    this.#beganUs = beganUs;
    this.#working = [this.#watch(), ...Array.from({ length: CLIENTS }, () => this.#work())];
  }

  /** Resolves when the last calls have returned. */
  async end(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#working);
  }

  async #work(): Promise<void> {
    while (!this.#ending.signal.aborted) {
      const length = Math.random() < BURST_SHARE ? 3 : 1;
      await Promise.all(Array.from({ length }, () => (Math.random() < FEATURE_SHARE ? this.#operate() : this.#call())));
      await sleep(Math.random() * PAUSE_MS);
    }
  }

  /** Lists the groups and follows their changes. It resumes after a failure, and lists again if its version is too old. */
  async #watch(): Promise<void> {
    const { signal } = this.#ending;
    let after: number | undefined;
    while (!signal.aborted) {
      try {
        if (after === undefined) {
          const listing = await this.#map.list({ prefix: GROUPS, limit: 10_000, signal });
          this.#history.say({ kind: 'mapListing', prefix: GROUPS, listing });
          after = listing.version;
        }
        for await (const batch of this.#map.watch({ prefix: GROUPS, after, signal })) {
          this.#history.say({ kind: 'mapChanges', batch });
          after = batch.version;
        }
      } catch (error) {
        if (codeOf(error) === 'VERSION_TOO_OLD') after = undefined;
      }
      await sleep(PAUSE_MS);
    }
  }

  async #operate(): Promise<void> {
    // Some calls go to earlier groups, in which no key may come back.
    const agoUs = Math.random() < 0.1 ? Math.random() * (nowUs() - this.#beganUs) : 0;
    await operateOn(`${GROUPS}${Math.floor((nowUs() - agoUs) / KEY_LASTS_US)}/`, {
      random: { next: Math.random },
      newValue: () => `${process.pid}.${++this.#values}`,
      call: (call) => this.#record(call),
    });
  }

  async #record(call: MapCall): Promise<MapAnswer | undefined> {
    const number = ++this.#calls;
    this.#history.say({ kind: 'mapCall', number, call });
    try {
      const answer = await carryOut(this.#map, call);
      this.#history.say({ kind: 'mapAnswer', number, answer });
      return answer;
    } catch (error) {
      this.#history.say({ kind: 'failure', number, code: codeOf(error), message: String(error) });
      return undefined;
    }
  }

  async #call(): Promise<void> {
    this.#calls += 1;
    const number = this.#calls;
    const operation = drawOperation();
    // A read may be of any key since the beginning, so that nothing may ever be forgotten.
    const sinceUs = operation === 'read' && Math.random() < 0.5 ? this.#beganUs : nowUs();
    const atUs = sinceUs + Math.random() * (nowUs() - sinceUs);
    const key = `${Math.floor(atUs / KEY_LASTS_US)}-${Math.floor(Math.random() * 2)}`;
    const value = `${process.pid}-${number}`;
    this.#history.say({ kind: 'call', number, operation, key, value });
    try {
      const result = (await operateOnRegister(this.#map, { operation, key, value })) ?? null;
      this.#history.say({ kind: 'return', number, result });
    } catch (error) {
      this.#history.say({ kind: 'failure', number, code: codeOf(error), message: String(error) });
    }
  }
}

export type Operation = 'read' | 'write' | 'compareAndSet';

export function drawOperation(): Operation {
  return (['read', 'read', 'write', 'compareAndSet'] as const)[Math.floor(Math.random() * 4)] ?? 'read';
}

/** Resolves with the value that was read or replaced. */
export async function operateOnRegister(
  map: ReplicatedMap<string>,
  { operation, key, value }: { readonly operation: Operation; readonly key: string; readonly value: string },
): Promise<string | undefined> {
  if (operation === 'read') return await map.get(key);
  if (operation === 'write') {
    await map.set(key, value);
    return undefined;
  }
  let replaced: string | undefined;
  await map.update(key, (now) => {
    replaced = now;
    return value;
  });
  return replaced;
}

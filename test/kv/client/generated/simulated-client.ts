// Runs a client of this code or of release 3.0 in simulated time, while its requests reach real nodes. Time stands still during each of those
// requests, and only one is in flight, so a seed decides the order of everything.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { builtRelease } from '../../../../scripts/build/built-release.mjs';
import { KvClient } from '../../../../src/kv/client/kv-client.ts';
import { kvClock } from '../../../../src/kv/client/kv-clock.ts';
import { KvTransport } from '../../../../src/kv/client/kv-transport.ts';
import { hasSettled, SimulatedClock } from '../../../../src/testing/clock/simulated-clock.ts';

/** For a whole seed. */
const LIMIT_MS = 1_000_000;

export const CURRENT = { KvClient, kvClock, KvTransport };
export type ClientCode = typeof CURRENT;

/** Loads the source, since the bundle of a release hides the clock and the transport. */
export async function releasedClient(): Promise<ClientCode> {
  const source = pathToFileURL(join(builtRelease(), 'src/')).href;
  const modules = ['client', 'clock', 'transport'].map((name) => import(`${source}kv/client/kv-${name}.ts`));
  return Object.assign({}, ...(await Promise.all(modules)));
}

export class SteppedClock extends SimulatedClock {
  #request: Promise<unknown> | undefined;

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.setTimer(ms, resolve));
  }

  /** Calls `send` after `delayMs`, and stops the time until its promise has settled. */
  request<Result>(delayMs: number, send: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.setTimer(delayMs, () => {
        this.#request = send().then(resolve, reject);
      });
    });
  }

  async run<Result>(work: Promise<Result>): Promise<Result> {
    const isDone = hasSettled(work);
    while (!isDone()) {
      await this.advanceUntil(() => isDone() || this.#request !== undefined, LIMIT_MS - this.nowMs());
      await this.#request;
      this.#request = undefined;
    }
    return await work;
  }
}

interface Surroundings {
  readonly clock: SteppedClock;
  readonly random: () => number;
  readonly send: KvTransport['send'];
}

/** Replaces the time, the randomness and the network of these clients. Returns a function that restores them. */
export function simulate(clients: readonly ClientCode[], { clock, random, send }: Surroundings): () => void {
  const undo: (() => void)[] = [];
  const replace = (object: object, name: string, value: unknown): void => {
    const own = Object.getOwnPropertyDescriptor(object, name);
    undo.unshift(() => (own ? Object.defineProperty(object, name, own) : delete object[name]));
    Object.defineProperty(object, name, { value, configurable: true, writable: true });
  };
  replace(performance, 'now', () => clock.nowMs());
  replace(Math, 'random', random);
  for (const { kvClock, KvTransport } of clients) {
    for (const name of ['setTimer', 'afterPendingInput']) replace(kvClock, name, clock[name].bind(clock));
    replace(kvClock, 'setBackgroundTimer', clock.setTimer.bind(clock));
    replace(KvTransport.prototype, 'send', send);
  }
  return () => {
    for (const step of undo) step();
  };
}

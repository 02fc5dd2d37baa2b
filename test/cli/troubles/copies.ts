import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { vi } from 'vitest';
import type { GraftProcess } from '../graft-process.ts';
import { type Life, Stamps } from '../live/lives.ts';
import { LIMIT_MS } from './duration.ts';

export const VOTERS = ['a', 'b', 'c'] as const;

/** An order to the work of one copy, for one time. program.mjs and service.mjs carry it out. */
export type Order = 'fail' | 'finish' | 'block';

/** Returns the machine's monotonic time in milliseconds, as {@link Stamps} have it. */
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Three copies of one service. One of them works at a time. */
export class Copies implements AsyncDisposable {
  readonly stamps: Stamps;
  readonly #orders: string;
  readonly #launch: (id: string, stamps: string) => Promise<GraftProcess>;
  readonly #running = new Map<string, GraftProcess>();

  private constructor(stamps: Stamps, { orders, launch }: CopiesStart) {
    this.stamps = stamps;
    this.#orders = orders;
    this.#launch = launch;
  }

  static async start(start: CopiesStart): Promise<Copies> {
    const copies = new Copies(await Stamps.create(), start);
    for (const id of VOTERS) await copies.#start(id);
    return copies;
  }

  of(id: string): GraftProcess {
    const found = this.#running.get(id);
    if (found === undefined) throw new Error(`${id} was not started`);
    return found;
  }

  /** The copies that have ended by themselves, with what they said. */
  get ended(): readonly string[] {
    return VOTERS.filter((id) => this.of(id).hasEnded).map((id) => `${id}: ${this.of(id).stderr}`);
  }

  /** Waits until a copy works for which `isMeant` holds. Resolves with that run. */
  async atWork(isMeant: (life: Life) => boolean = () => true): Promise<Life> {
    const sinceMs = nowMs();
    return await vi.waitFor(
      async () => {
        const life = (await this.stamps.lives()).at(-1);
        if (life !== undefined && life.toMs > sinceMs && isMeant(life)) return life;
        throw new Error(`no such copy works:\n${VOTERS.map((id) => this.of(id).stderr).join('\n')}`);
      },
      { timeout: LIMIT_MS, interval: 100 },
    );
  }

  async order(id: string, order: Order): Promise<void> {
    await writeFile(join(this.#orders, `${id}.${order}`), '');
  }

  /**
   * Ends a copy and starts it again, as a supervisor does. `meanwhile` runs in between.
   * @returns the exit code, or the signal that ended it.
   */
  async replace(
    id: string,
    signal: NodeJS.Signals,
    meanwhile: () => Promise<void> = async () => undefined,
  ): Promise<number | string | null> {
    const how = await this.of(id).end(signal);
    await meanwhile();
    await this.#start(id);
    return how;
  }

  async #start(id: string): Promise<void> {
    this.#running.set(id, await this.#launch(id, this.stamps.folder));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((copy) => copy[Symbol.asyncDispose]()));
    await this.stamps[Symbol.asyncDispose]();
  }
}

export interface CopiesStart {
  /** The folder where orders are left. */
  readonly orders: string;
  readonly launch: (id: string, stamps: string) => Promise<GraftProcess>;
}

/** The longest time without any work between the first of these runs and the last. Milliseconds. */
export function longestPauseMs(lives: readonly Life[]): number {
  const pauses = lives.slice(1).map(({ fromMs }, index) => {
    const before = lives.slice(0, index + 1);
    return fromMs - Math.max(...before.map(({ toMs }) => toMs));
  });
  return Math.round(Math.max(0, ...pauses));
}

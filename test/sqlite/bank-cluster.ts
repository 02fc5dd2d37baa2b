import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, vi } from 'vitest';
import { freePort } from '../../scripts/harness/ports.mjs';
import { initAsShown } from '../docs/graft-init.ts';
import { RunningService } from '../docs/running-service.ts';
import { REPEATED_SIGNALS } from '../support/repeated-signals.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { copyExample, Database } from './example-copy.ts';

export const IDS = ['a', 'b', 'c'];
const ACCOUNTS = ['bank', 'ada', 'bob', 'eve'];
const CLIENTS = 8;
const WAIT = { timeout: 60_000, interval: 100 };

/** Three processes of examples/sqlite/bank.mjs that compact their logs all the time, and clients that transfer money. */
export class BankCluster implements AsyncDisposable {
  readonly folder = copyExample({
    bank: [
      ['import { SqliteStateMachine', "import './probe.mjs';\n$&"],
      ['CREATE TABLE IF NOT EXISTS accounts', 'CREATE TABLE applied (command); $&'],
      ['Replica.start({', '$& snapshotAfterBytes: 4096,'],
      ['return [404', "if (route === 'GET /compact') return [200, await replica.takeSnapshot()]; $&"],
    ],
  });
  readonly acknowledged: string[] = [];
  readonly #ports: number[];
  readonly #services = new Map<string, RunningService>();
  readonly #exits = new Map<string, unknown>();
  readonly #random = seededRandom(1);
  #clients: Promise<void>[] = [];
  #load = new AbortController();
  #transfers = 0;

  static async create(): Promise<BankCluster> {
    const bank = new BankCluster(await Promise.all([...IDS, ...IDS].map(() => freePort())));
    await initAsShown('examples/README.md', bank.folder, 'bank-a-log bank-b-log bank-c-log');
    return bank;
  }

  private constructor(ports: number[]) {
    this.#ports = ports;
  }

  peerUrl(id: string): string {
    return `http://127.0.0.1:${this.#ports[IDS.indexOf(id)]}`;
  }

  start(id: string, environment = {}): void {
    const args = [id, this.#ports.slice(0, 3).join(), String(this.#apiPort(id))];
    const service = new RunningService('bank.mjs', args, this.folder, { ...environment, ...REPEATED_SIGNALS });
    this.#services.set(id, service);
    this.#exits.delete(id);
    void service.end().then((exit) => this.#exits.set(id, exit));
  }

  end(id: string, signal: NodeJS.Signals) {
    return this.#services.get(id)?.end(signal);
  }

  output(id: string): string {
    return this.#services.get(id)?.output ?? '';
  }

  /** The points are in probe.mjs and fault-points.mjs. */
  arm(id: string, point: string): void {
    writeFileSync(join(this.folder, `${id} at ${point}`), '');
  }

  lose(id: string, ...parts: ('log' | 'db')[]): void {
    for (const part of parts) rmSync(join(this.folder, `bank-${id}-${part}`), { recursive: true });
  }

  fetch(id: string, path: string, signal?: AbortSignal): Promise<Response> {
    const method = path.startsWith('/transfer') ? 'POST' : 'GET';
    return fetch(`http://127.0.0.1:${this.#apiPort(id)}${path}`, { method, signal });
  }

  async request(id: string, path: string, signal?: AbortSignal): Promise<string> {
    const response = await this.fetch(id, path, signal);
    return `${response.status} ${(await response.text()).trim()}`;
  }

  until<Found>(condition: () => Found | Promise<Found>): Promise<Found> {
    return vi.waitFor(condition, WAIT).catch((cause) => {
      throw new Error(IDS.map((id) => `--- ${id}\n${this.output(id).slice(-2_000)}`).join('\n'), { cause });
    });
  }

  async untilExit(id: string, exit: number | string, provoke?: () => Promise<unknown>): Promise<void> {
    await this.until(async () => {
      await provoke?.().catch(() => undefined);
      expect(this.#exits.get(id)).toBe(exit);
    });
  }

  /** Waits until every replica votes and reads. The first total that each one gives must be right. */
  async untilHealthy(): Promise<void> {
    for (const id of IDS) {
      const total = await this.until(async () => {
        const { replica } = await (await fetch(`${this.peerUrl(id)}/cluster/status`)).json();
        expect(replica.counts).toBe(true);
        const answer = await this.request(id, '/total');
        expect(answer).toMatch(/^200/);
        return answer;
      });
      expect(total).toBe('200 1000000');
    }
  }

  async untilTransfers(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count;
    await this.until(() => expect(this.acknowledged.length).toBeGreaterThanOrEqual(wanted));
  }

  /** Needs the load. A log keeps the entries since its last checkpoint but one. */
  async compact(ids: string[]): Promise<void> {
    for (let round = 0; round < 3; round++) {
      await this.untilTransfers(CLIENTS + 1);
      for (const id of ids) expect(await this.request(id, '/compact')).toMatch(/^200/);
    }
  }

  startLoad(): void {
    this.#load = new AbortController();
    this.#clients = Array.from({ length: CLIENTS }, () => this.#transferUntil(this.#load.signal));
  }

  async stopLoad(): Promise<void> {
    this.#load.abort();
    await Promise.all(this.#clients);
  }

  /** Stops the load, and checks the database files. */
  async audit(): Promise<void> {
    await this.stopLoad();
    await this.untilHealthy();
    // An abandoned request may still be on its way to some replicas.
    const { integrity, accounts, transfers, applied } = await this.until(() => {
      const [first, ...others] = IDS.map((id) => this.#tables(id));
      expect(others).toEqual([first, first]);
      return first;
    });
    expect(integrity).toBe('ok');
    expect(new Set(applied.flat()).size).toBe(applied.length);
    const balances = { bank: 1_000_000 };
    for (const [, from, to, amount] of transfers) {
      balances[from] -= amount;
      balances[to] = (balances[to] ?? 0) + amount;
    }
    expect(Object.fromEntries(accounts)).toEqual(balances);
    const ids = new Set<string>(transfers.map(([id]) => id));
    expect(this.acknowledged.filter((id) => !ids.has(id))).toEqual([]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopLoad();
    for (const service of this.#services.values()) await service[Symbol.asyncDispose]();
    rmSync(this.folder, { recursive: true });
  }

  #apiPort(id: string): number {
    return this.#ports[3 + IDS.indexOf(id)];
  }

  #tables(id: string) {
    const db = new Database(join(this.folder, `bank-${id}-db/state.db`), { readonly: true }).exec('BEGIN');
    try {
      const rows = (table: string) => db.prepare(`SELECT * FROM ${table}`).raw().all();
      const integrity = db.pragma('integrity_check', { simple: true });
      return { integrity, accounts: rows('accounts'), transfers: rows('transfers'), applied: rows('applied') };
    } finally {
      db.close();
    }
  }

  /** The amounts are so large that some transfers are rejected. */
  async #transferUntil(signal: AbortSignal): Promise<void> {
    const pick = (list: string[]) => list[Math.floor(this.#random() * list.length)];
    while (!signal.aborted) {
      const [id, amount] = [`load-${this.#transfers++}`, 1 + Math.floor(this.#random() * 100_000)];
      const path = `/transfer?id=${id}&from=${pick(ACCOUNTS)}&to=${pick(ACCOUNTS)}&amount=${amount}`;
      const answer = await this.request(pick(IDS), path, AbortSignal.any([signal])).catch(() => 'no answer');
      if (answer.startsWith('200')) this.acknowledged.push(id);
      // Backing off leaves processor time for a replica that is starting.
      await sleep(answer === 'no answer' ? 800 : 80, undefined, { signal }).catch(() => undefined);
    }
  }
}

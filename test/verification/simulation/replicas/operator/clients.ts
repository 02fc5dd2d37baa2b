import { GraftError } from '../../../../../src/base/errors.ts';
import { verifySnapshot } from '../../../../../src/replica/index.ts';
import type { Clock } from '../../../../../src/runtime/clock.ts';
import { timePassed } from '../../../../../src/runtime/timeouts.ts';
import type { Verdicts } from './invariants.ts';
import type { Ledger } from './ledger.ts';
import type { Server } from './server.ts';
import { keysIn } from './volume.ts';

/** A replica may be busy for a moment while it installs a snapshot or prepares other backups. */
const STALE_BACKUP = { attempts: 4, backoffMs: 400 } as const;

/** Writes, reads and takes backups, and checks each result against the ledger. The methods reject as the calls do. */
export class Clients {
  /** The backups that have succeeded, the oldest first. */
  readonly backups: Buffer[] = [];
  readonly #ledger: Ledger;
  readonly #verdicts: Verdicts;
  #writes = 0;

  constructor(ledger: Ledger, verdicts: Verdicts) {
    this.#ledger = ledger;
    this.#verdicts = verdicts;
  }

  async write({ program: map, volume }: Server, ttlMs?: number): Promise<void> {
    this.#writes += 1;
    const key = `<${ttlMs === undefined ? 'key' : 'ttl'} ${this.#writes}>`;
    const calledAtMs = this.#verdicts.nowMs;
    await map.set(key, '', { ttlMs });
    this.#verdicts.note(`${map.replica.id} acknowledges ${key}`);
    this.#ledger.acknowledged(volume.clusterId, { key, calledAtMs, ttlMs });
  }

  async read({ program: map, volume }: Server): Promise<void> {
    const check = this.#ledger.beginRead();
    const { entries } = await map.list();
    check(volume.clusterId, map.replica.id, new Set(entries.map(({ key }) => key)));
  }

  async backUp({ program: map, volume }: Server, signal?: AbortSignal): Promise<void> {
    const check = this.#ledger.beginRead();
    const keys = await this.#save(await map.snapshot({ signal }));
    check(volume.clusterId, `the backup of ${map.replica.id}`, keys, 'backup');
  }

  /** A stale backup must have what the replica had applied. */
  async backUpStale({ program: map }: Server, clock: Clock, signal?: AbortSignal): Promise<void> {
    const { id } = map.replica;
    const applied = map.peekAll().flatMap(([key]) => (key.startsWith('<key') ? key : []));
    for (let attempt = 1; ; attempt++) {
      try {
        const keys = await this.#save(await map.snapshot({ stale: true, signal }));
        const lost = applied.find((key) => !keys.has(key));
        if (lost !== undefined)
          this.#verdicts.violate('a backup is complete', `the stale backup of ${id} lacks ${lost}`);
        return;
      } catch (error) {
        if (!(error instanceof GraftError) || error.code === 'NODE_CLOSED' || applied.length === 0) throw error;
        if (attempt === STALE_BACKUP.attempts)
          return this.#verdicts.violate('a stale backup needs no disk', error.message);
      }
      await timePassed(clock, STALE_BACKUP.backoffMs);
    }
  }

  async #save(stream: AsyncIterable<Uint8Array>): Promise<ReadonlySet<string>> {
    const parts: Uint8Array[] = [];
    for await (const part of stream) parts.push(part);
    const bytes = Buffer.concat(parts);
    await verifySnapshot(bytes).catch(({ message }) => this.#verdicts.violate('a backup is complete', message));
    this.backups.push(bytes);
    return keysIn(bytes);
  }
}

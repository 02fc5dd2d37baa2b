// A naive model of a shared log, and a random workload that compares the real one with it.
import assert from 'node:assert';
import type { GroupNumber } from '../../../src/base/names.ts';
import type { SharedLog } from '../../../src/host/storage/host-storage.ts';
import type { LogRecord } from '../../../src/replica/core/replication/log.ts';
import type { StoredLog } from '../../../src/replica/storage/log-storage.ts';
import { SimulatedHostStorage, seededRng } from '../../../src/testing/index.ts';
import { entry, hardState, shown } from '../../../src/testing/log-storage-suite/bench.ts';
import { owner, Ports, quiet } from './hosts.ts';

interface ModelCopy {
  readonly storageId: number;
  readonly term: number;
  readonly votersVersion: number;
  readonly first: number;
  readonly entries: readonly string[];
}

interface ModelState {
  readonly mark: GroupNumber;
  readonly copies: Readonly<Record<GroupNumber, ModelCopy>>;
}

const GROUPS = [1, 2, 3, 4, 5];
/** It is written once and never opened again, except to check it. */
const COLD = 6;

function applied(copy: ModelCopy, records: readonly LogRecord[]): ModelCopy {
  let { term, votersVersion, first, entries } = copy;
  for (const record of records) {
    if (record.kind === 'hardState') term = record.term;
    if (record.kind === 'voters') votersVersion = record.version;
    if (record.kind === 'entry') entries = [...entries, ...shown([record])];
    if (record.kind === 'truncate') entries = entries.slice(0, record.from - first);
    if (record.kind === 'restart') [first, entries] = [record.next, []];
  }
  return { ...copy, term, votersVersion, first, entries };
}

export type Disaster = 'power cut' | 'kill' | 'failed write';

/**
 * The log must always hold one of the states in `history`: that of the last acknowledged change, or a later one. The
 * workload does not wait for the disk, so changes are queued while cleaning runs.
 */
export class Workload {
  readonly storage: SimulatedHostStorage;
  readonly ports = new Ports();
  /** The number of steps that the disk has performed. */
  steps = 0;
  /** The step at which {@link disaster} strikes. */
  disasterAt = Number.POSITIVE_INFINITY;
  disaster: Disaster = 'power cut';
  hasStruck = false;
  readonly #rng;
  #shared: SharedLog | undefined;
  #views = new Map<GroupNumber, StoredLog>();
  #history: ModelState[] = [{ mark: 0, copies: {} }];
  #acknowledged = 0;
  /** The index of the newest acknowledged snapshot, by the storage id of its copy. */
  readonly #snapshots = new Map<number, number>();
  /** The failures of changes on a healthy disk. */
  readonly #unexpected: unknown[] = [];
  #serial = 0;

  constructor(seed: number) {
    this.#rng = seededRng(seed);
    const passage = async (_step: unknown, land: () => void): Promise<void> => {
      for (let turn = this.#below(6); turn >= 0; turn--) await Promise.resolve();
      this.steps += 1;
      if (this.steps !== this.disasterAt) return land();
      this.hasStruck = true;
      if (this.#below(2) === 0) land();
      if (this.disaster === 'failed write') throw Object.assign(new Error('EIO'), { code: 'EIO' });
      if (this.disaster === 'kill') this.storage.kill();
      else this.storage.cutPower();
    };
    const cleaning = { afterBytes: 32_768, pieceBytes: 700 };
    this.storage = new SimulatedHostStorage({ owner, rng: seededRng(seed + 1), passage, cleaning });
  }

  /** The files on the disk. */
  names(): Promise<readonly string[]> {
    return this.storage.disk.mount(async () => undefined).readdir('/');
  }

  /** Makes changes until there are enough, or the disaster has struck. */
  async run(changes: number): Promise<void> {
    const work = async (): Promise<void> => {
      this.#shared ??= await this.storage.open(this.ports);
      if (this.#now.copies[COLD] === undefined) this.#create(this.#shared, COLD);
      for (let change = 0; change < changes && !this.hasStruck; change++) {
        await this.#change(this.#shared, GROUPS[this.#below(GROUPS.length)] ?? 1);
        // The erasure of removed copies waits for a timer.
        if (change % 16 === 15 && !this.hasStruck) this.ports.runTimers();
        for (let turn = this.#below(3) * this.#below(30); turn > 0; turn--) await Promise.resolve();
      }
    };
    // A process that has died never settles its promises.
    const failure = await Promise.race([work().catch((error: unknown) => error), quiet()]);
    await quiet();
    if (failure !== undefined && !this.hasStruck) throw failure;
  }

  /** Recovers from the disaster, if there was one, and compares the log with the model. */
  async check(): Promise<void> {
    this.disasterAt = Number.POSITIVE_INFINITY;
    if (this.hasStruck && this.disaster !== 'failed write') this.#shared = undefined;
    else for (const view of this.#views.values()) await view.close();
    [this.hasStruck, this.#views] = [false, new Map()];
    this.ports.runTimers();
    this.#shared ??= await this.storage.open(this.ports);
    await this.#shared.ready();
    assert.deepEqual([...this.ports.corruptions, ...this.#unexpected], []);
    const found = await this.#read(this.#shared);
    const allowed = this.#history.slice(this.#acknowledged).map((state) => JSON.stringify(state));
    if (!allowed.includes(JSON.stringify(found))) assert.deepEqual(found, this.#history[this.#acknowledged]);
    [this.#history, this.#acknowledged] = [[found], 0];
    await quiet();
  }

  /** Restarts the host in an orderly way. */
  async restart(): Promise<void> {
    await this.#shared?.close();
    [this.#shared, this.#views] = [undefined, new Map()];
    await this.check();
    for (const name of await this.names()) {
      const group = /^group-(\d+)/.exec(name)?.[1];
      assert.ok(group === undefined || this.#now.copies[Number(group)], `${name} has outlived its group`);
    }
  }

  get #now(): ModelState {
    return this.#history.at(-1) ?? { mark: 0, copies: {} };
  }

  #below(limit: number): number {
    return Math.floor(this.#rng.next() * limit);
  }

  /** Adds a state to the history, and returns its position. */
  #record(group: GroupNumber, copy: ModelCopy | undefined, mark = 0): number {
    const { [group]: _old, ...others } = this.#now.copies;
    const copies = copy === undefined ? others : { ...others, [group]: copy };
    return this.#history.push({ mark: Math.max(mark, this.#now.mark), copies }) - 1;
  }

  #acknowledge(position: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, position);
  }

  #track(position: number, call: Promise<void>): void {
    call.then(
      () => this.#acknowledge(position),
      (error: unknown) => this.hasStruck || this.#unexpected.push(error),
    );
  }

  #create(shared: SharedLog, group: GroupNumber, raisesMark = false): void {
    const storageId = ++this.#serial;
    const records = [hardState(storageId), entry(1, storageId)];
    const copy = applied({ storageId, term: 0, votersVersion: 0, first: 1, entries: [] }, records);
    const position = this.#record(group, copy, raisesMark ? group : 0);
    this.#track(position, shared.create([{ group, label: `${storageId}`, storageId, records, raisesMark }]));
  }

  async #change(shared: SharedLog, group: GroupNumber): Promise<void> {
    const copy = this.#now.copies[group];
    const choice = this.#below(20);
    if (choice === 0) {
      // A group that comes and goes leaves only the mark.
      const passing = 100 + this.#serial;
      this.#create(shared, passing, true);
      return this.#track(this.#record(passing, undefined), shared.remove(passing));
    }
    if (copy === undefined) return this.#create(shared, group, choice < 10);
    if (choice === 1) {
      await this.#views.get(group)?.close();
      this.#views.delete(group);
      if (!this.hasStruck) this.#track(this.#record(group, undefined), shared.remove(group));
      return;
    }
    const view = this.#views.get(group) ?? (await this.#open(shared, group));
    if (view === undefined || this.hasStruck) return;
    if (choice === 2) {
      const index = ++this.#serial;
      await view.saveSnapshot({ term: 1, index, state: Buffer.from(`${copy.storageId}`) });
      this.#snapshots.set(copy.storageId, index);
    } else if (choice < 5 && copy.entries.length > 0) {
      const count = 1 + this.#below(copy.entries.length);
      if (copy.first + count - 1 < view.firstIndex) return;
      const position = this.#record(group, { ...copy, first: copy.first + count, entries: copy.entries.slice(count) });
      this.#track(position, view.dropPrefix(copy.first + count - 1));
    } else {
      const records = this.#drawRecords(copy);
      view.write(this.#record(group, applied(copy, records)), records);
    }
  }

  async #open(shared: SharedLog, group: GroupNumber): Promise<StoredLog | undefined> {
    const label = shared.copies().find((copy) => copy.group === group)?.label;
    if (label !== `${this.#now.copies[group]?.storageId}`) return undefined;
    const written = (position: number): void => this.#acknowledge(position);
    const view = await shared.storageOf(group).open({ createStorageId: () => 0, written, failed: () => undefined });
    this.#views.set(group, view);
    return view;
  }

  #drawRecords({ first, entries }: ModelCopy): readonly LogRecord[] {
    const term = ++this.#serial;
    const records: LogRecord[] = [];
    let next = first + entries.length;
    const choice = this.#below(12);
    if (choice < 3) next = first + this.#below(entries.length + 1);
    if (choice < 3) records.push({ kind: 'truncate', from: next });
    if (choice === 3) next = Math.max(1, next + this.#below(10) - 5);
    if (choice === 3) records.push({ kind: 'restart', next });
    if (this.#below(3) === 0) records.push(hardState(term));
    if (this.#below(6) === 0) records.push({ kind: 'voters', version: term, seats: [], isInForce: true });
    for (let count = this.#below(4); count > 0; count--)
      records.push(entry(next++, term, 'x'.repeat(this.#below(300))));
    return records;
  }

  async #read(shared: SharedLog): Promise<ModelState> {
    const copies: Record<GroupNumber, ModelCopy> = {};
    for (const { group, label } of shared.copies()) {
      const ports = { createStorageId: () => 0, written: () => undefined, failed: () => undefined };
      const view = await shared.storageOf(group).open(ports);
      const { storageId, firstIndex: first, nextIndex } = view;
      const entries = shown(await view.read({ from: first, maxBytes: Number.POSITIVE_INFINITY }));
      assert.equal(first + entries.length, nextIndex);
      assert.equal(label, `${storageId}`);
      const snapshot = await view.readSnapshot();
      assert.ok((snapshot?.index ?? 0) >= (this.#snapshots.get(storageId) ?? 0), 'a snapshot is lost');
      if (snapshot) assert.equal(Buffer.from(snapshot.state).toString(), label, 'the snapshot of another copy');
      copies[group] = {
        storageId,
        term: view.hardState.term,
        votersVersion: view.voters?.version ?? 0,
        first,
        entries,
      };
      await view.close();
    }
    return { mark: shared.mark, copies };
  }
}

/** Runs a workload through six disasters at random steps, with a restart after each. */
export async function runSeed(seed: number): Promise<Workload> {
  const workload = new Workload(seed);
  const rng = seededRng(seed + 2);
  for (const disaster of ['power cut', 'failed write', 'kill', 'power cut', 'failed write', 'power cut'] as const) {
    workload.disaster = disaster;
    workload.disasterAt = workload.steps + 1 + Math.floor(rng.next() * 150);
    await workload.run(60);
    await workload.check();
    await workload.run(15);
    await workload.restart();
  }
  return workload;
}

import { onTestFinished, vi } from 'vitest';
import { PersistentStateMachine, Replica } from '../../../src/replica/index.ts';

/** The file of a simulated database: its states since the last sync, of which a power cut leaves the first. */
export class DatabaseFile {
  states = [{ rows: [], bookmark: undefined }];

  get current() {
    return this.states.at(-1);
  }

  cutPower(): void {
    this.states.length = 1;
  }

  copy(): DatabaseFile {
    return Object.assign(new DatabaseFile(), { states: [this.current] });
  }
}

/** Finds or creates the file of an id. */
export function fileIn(files: Map<string, DatabaseFile>) {
  return (id: string) => files.get(id) ?? files.set(id, new DatabaseFile()).get(id);
}

/** Appends a row for each command, so a command that is lost or applied twice shows. It rejects the command `bad`. */
export class Ledger extends PersistentStateMachine<string, number> {
  /** What its own connection sees, including uncommitted rows. */
  rows = [];
  calls = [];
  openSnapshots = 0;
  /** By the name of a call: a function that runs first, and may throw. */
  before = {};

  constructor(file = new DatabaseFile()) {
    super();
    this.fileOf = typeof file === 'function' ? file : () => file;
  }

  get commands(): string[] {
    return this.rows.map(({ command }) => command);
  }

  count(call: string): number {
    return this.calls.filter((each) => each === call).length;
  }

  #note(call: string, argument?: unknown) {
    this.calls.push(call);
    return this.before[call]?.(argument);
  }

  async open(id) {
    await this.#note('open');
    this.file = this.fileOf(id);
    this.rows = this.file.current.rows;
    return this.file.current.bookmark;
  }

  transaction(applyBatch) {
    try {
      const bookmark = applyBatch();
      this.#note('commit');
      this.file.states.push({ rows: this.rows, bookmark });
    } finally {
      this.rows = this.file.current.rows;
    }
  }

  apply(command, entry) {
    this.#note('apply', command);
    if (command === 'bad') throw new RangeError('rejected');
    this.rows = [...this.rows, { command, ...entry }];
    return this.rows.length;
  }

  isRejection(error) {
    return error instanceof RangeError;
  }

  recovered(entry) {
    this.rows = [...this.rows, { command: 'recovered', ...entry }];
  }

  stateChecksum() {
    this.before.stateChecksum?.();
    return this.rows.length;
  }

  async sync() {
    const older = this.file.states.length - 1;
    await this.#note('sync');
    this.file.states.splice(0, older);
  }

  snapshot() {
    this.#note('snapshot');
    const { rows } = this.file.current;
    this.openSnapshots += 1;
    return { read: (signal) => this.read(rows, signal), close: () => void this.openSnapshots-- };
  }

  async *read(rows, signal) {
    for (const row of rows) {
      await this.#note('read', signal);
      yield Buffer.from(JSON.stringify(row));
    }
  }

  async restore(chunks, bookmark) {
    this.#note('restore');
    const rows = [];
    for await (const chunk of chunks) {
      await this.#note('chunk');
      rows.push(JSON.parse(Buffer.from(chunk).toString()));
    }
    this.rows = rows;
    this.file.states.push({ rows, bookmark });
  }

  close() {
    this.#note('close');
  }
}

/** The same machine in memory, with the same snapshots. */
export function inMemory(ledger = new Ledger()) {
  return {
    ledger,
    apply: (command, entry) => ledger.apply(command, entry),
    recovered: (entry) => ledger.recovered(entry),
    stateChecksum: () => ledger.stateChecksum(),
    snapshot: () => ledger.rows.map((row) => Buffer.from(JSON.stringify(row))),
    restore(chunks) {
      ledger.rows = [...chunks].map((chunk) => JSON.parse(Buffer.from(chunk).toString()));
    },
  };
}

/** The options with which a `Cluster` runs this machine in place of a map. */
export function memberWith(machine) {
  async function start(options) {
    const replica = await Replica.start(options);
    return { replica, set: (command) => replica.propose(command) };
  }
  return { release: { start }, machine };
}

export function diskFull(): never {
  throw new Error('database or disk is full');
}

/** Replaces a method of a class for the current test. */
export function mutate(type, method: string, replacement): void {
  const spy = vi.spyOn(type.prototype, method).mockImplementation(replacement);
  onTestFinished(() => spy.mockRestore());
}

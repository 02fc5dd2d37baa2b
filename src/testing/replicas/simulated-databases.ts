import { randomUUID } from 'node:crypto';
import { fullCauseText } from '../../base/errors.ts';
import type { Rng } from '../../base/random.ts';
import {
  type PersistentSnapshot,
  PersistentStateMachine,
} from '../../replica/machine/persistent/persistent-state-machine.ts';
import { describeRefused, type Entry, isThenable } from '../../replica/state-machine.ts';
import { never } from '../disk/write-faults.ts';
import type { InvariantLabel } from '../engine/monitor.ts';
import {
  canonical,
  type StateMachineChecker,
  type TestedMachine,
  type TrackedMachine,
} from './state-machine-checker.ts';

// Crashes for the user's real database. The simulator cannot reach into its files, so it journals the writes, and loses the
// unsynced ones by building another database from a prefix of the journal.

const SURVIVES: InvariantLabel = {
  name: 'a database survives a crash',
  kind: 'safety',
  source: 'PersistentStateMachine',
};
const CRASH = 'a simulated crash';

type Persistent<Command, Machine> = PersistentStateMachine<Command, unknown> & Machine;

/** A transaction with the indexes of its commands, or a restore. `index` is the last command in the resulting state. */
type Write = { readonly bookmark: string; readonly index: number } & (
  | { readonly commands: readonly number[] }
  | { readonly chunks: readonly Uint8Array[] }
);

interface Journal {
  /** What the user's `open` is given. */
  id: string;
  readonly writes: Write[];
  /** How many of the writes are durable. */
  synced: number;
}

interface DatabasesDeps<Command, Machine extends TestedMachine<Command>> {
  readonly checker: StateMachineChecker<Command, Machine>;
  readonly create: () => Persistent<Command, Machine>;
  readonly rng: Rng;
  readonly fail: (invariant: InvariantLabel, text: string) => void;
}

/** The databases of one world. */
export class SimulatedDatabases<Command, Machine extends TestedMachine<Command>> {
  readonly deps: DatabasesDeps<Command, Machine>;
  /** Set while the user's async code runs. It may do real I/O, so simulated time has to be paused. */
  pending: Promise<unknown> | undefined;
  /** The last restore on any replica. */
  lastRestore: Write | undefined;
  /** By the id of the log, so a lost disk loses its database too. */
  readonly #journals = new Map<string, Journal>();
  /** The machine of each replica's latest process. */
  readonly #open = new Map<string, CheckedDatabase<Command, Machine>>();

  constructor(deps: DatabasesDeps<Command, Machine>) {
    this.deps = deps;
  }

  /** Runs the user's async code, one call at a time, so that the order does not depend on real I/O. */
  run<Result>(by: string, call: () => Result | Promise<Result>): Promise<Result> {
    const done = Promise.resolve(this.pending).then(call);
    const pending = done
      .catch((cause) => this.deps.fail(SURVIVES, `the database of ${by} failed: ${fullCauseText(cause)}`))
      .then(() => {
        if (this.pending === pending) this.pending = undefined;
      });
    this.pending = pending;
    return done;
  }

  /** Opens what the previous process has left, and checks it. */
  async open(machine: CheckedDatabase<Command, Machine>, logId: string): Promise<Journal> {
    const { by, inner } = machine;
    await this.#open.get(by)?.release();
    // The ids are not from the seed, since the files of an earlier run may still exist.
    const journal = this.#journals.get(logId) ?? { id: randomUUID(), writes: [], synced: 0 };
    const when = this.#journals.has(logId) ? await this.#crash(journal) : 'at its first start';
    this.#journals.set(logId, journal);
    const [found, last] = [await inner.open(journal.id), journal.writes.at(-1)];
    this.#open.set(by, machine);
    machine.index = last?.index ?? 0;
    if (found !== last?.bookmark) {
      const text = `${when}, open() on ${by} returned ${canonical(found)} instead of ${canonical(last?.bookmark)}`;
      this.deps.fail(SURVIVES, `${text}. Keep one database for each id, with the bookmark of its last commit`);
    }
    this.deps.checker.checkState(machine, when, SURVIVES);
    return journal;
  }

  async close(): Promise<void> {
    while (this.pending !== undefined) await this.pending;
    for (const machine of this.#open.values()) await machine.release();
  }

  /** Performs a write on the user's machine. `beforeCommit` may throw. */
  async write(inner: Persistent<Command, Machine>, write: Write, beforeCommit?: () => void): Promise<void> {
    const { checker } = this.deps;
    if ('commands' in write) {
      return inner.transaction(() => {
        for (const index of write.commands) checker.reapply(inner, index);
        beforeCommit?.();
        return write.bookmark;
      });
    }
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      for (const chunk of write.chunks) yield chunk.slice();
      beforeCommit?.();
    };
    await inner.restore(chunks(), write.bookmark, checker.entryOf(write.index));
  }

  /** Loses some unsynced writes, and interrupts one more. @returns a description. */
  async #crash(journal: Journal): Promise<string> {
    const { checker, create, rng } = this.deps;
    const { writes, synced } = journal;
    const kept = rng.next() < 0.5 ? writes.length : synced + Math.floor(rng.next() * (writes.length - synced));
    const lost = writes.splice(kept).length;
    if (lost > 0) journal.id = randomUUID();
    const index = writes.at(-1)?.index ?? 0;
    const next = (rng.next() < 0.5 && this.lastRestore) || { index, commands: checker.indexesAfter(index).slice(0, 3) };
    const inner = create();
    await inner.open(journal.id);
    try {
      if (lost > 0) for (const write of writes) await this.write(inner, write);
      await this.write(inner, { ...next, bookmark: CRASH }, () => {
        throw new Error(CRASH);
      }).catch(() => undefined);
    } finally {
      await inner.close();
    }
    return `after a crash inside ${'chunks' in next ? 'restore' : 'transaction'}() that lost ${lost} unsynced writes`;
  }
}

/** A user's persistent machine in one process. */
export class CheckedDatabase<Command, Machine extends TestedMachine<Command>>
  extends PersistentStateMachine<Command, unknown>
  implements TrackedMachine<Machine>
{
  override readonly machineVersion: number | undefined;
  readonly by: string;
  readonly inner: Persistent<Command, Machine>;
  index = 0;
  readonly #databases: SimulatedDatabases<Command, Machine>;
  /** Ends each open snapshot. */
  readonly #closers = new Set<() => Promise<void>>();
  /** Undefined unless the database is open. The last promises of a dead process may still call this object. */
  #journal: Journal | undefined;
  #commands: number[] = [];

  constructor(databases: SimulatedDatabases<Command, Machine>, by: string, inner = databases.deps.create()) {
    super();
    this.#databases = databases;
    this.by = by;
    this.inner = inner;
    this.machineVersion = inner.machineVersion;
    if (typeof inner.stateChecksum === 'function') this.stateChecksum = inner.stateChecksum.bind(inner);
  }

  open(logId: string): Promise<string | undefined> {
    return this.#databases.run(this.by, async () => {
      this.#journal = await this.#databases.open(this, logId);
      return this.#journal.writes.at(-1)?.bookmark;
    });
  }

  transaction(applyBatch: () => string): void {
    if (this.#journal === undefined) throw new Error(CRASH);
    let bookmark = '';
    this.#commands = [];
    const returned: unknown = this.inner.transaction(() => (bookmark = applyBatch()));
    this.#journal.writes.push({ bookmark, index: this.index, commands: this.#commands });
    if (isThenable(returned)) throw new TypeError(`it returned ${describeRefused(returned)}, and must not be async`);
  }

  apply(command: Command, entry: Entry): void {
    this.#commands.push(entry.index);
    this.#databases.deps.checker.apply(this, command, entry);
  }

  async sync(): Promise<void> {
    const synced = this.#journal?.writes.length ?? 0;
    await this.#ifOpen(async (journal) => {
      await this.inner.sync();
      journal.synced = synced;
    });
  }

  snapshot(): { read(): AsyncIterable<Uint8Array>; close(): Promise<void> } {
    const snapshot = this.inner.snapshot();
    const close = async (): Promise<void> => (this.#closers.delete(close) ? await snapshot.close() : undefined);
    // Reading takes no simulated time, so there is nothing to abort.
    const { signal } = new AbortController();
    const readAll = (): Promise<Uint8Array[]> => this.#ifOpen(() => collect(snapshot.read(signal)));
    this.#closers.add(close);
    return {
      async *read() {
        yield* await readAll();
      },
      close: () => this.#ifOpen(close),
    };
  }

  async restore(chunks: ReturnType<PersistentSnapshot['read']>, bookmark: string, { index }: Entry): Promise<void> {
    const write = { bookmark, index, chunks: await collect(chunks) };
    await this.#ifOpen(async (journal) => {
      await this.#databases.write(this.inner, write);
      journal.writes.push(write);
      this.#databases.lastRestore = write;
      this.#databases.deps.checker.restored(this, index);
    });
  }

  close(): Promise<void> {
    return this.#ifOpen(() => this.release());
  }

  /**
   * Restores a snapshot of this machine into another database, and crashes that.
   * @param meanwhile runs between capturing and reading. The snapshot must not reflect what it writes.
   */
  async checkCopy(meanwhile?: () => void): Promise<void> {
    const [snapshot, entry] = [this.snapshot(), this.#databases.deps.checker.entryOf(this.index)];
    meanwhile?.();
    const by = `a copy of ${this.by}`;
    const copy = new CheckedDatabase(this.#databases, by);
    await copy.open(by);
    await copy.restore(snapshot.read(), 'a bookmark', entry);
    await snapshot.close();
    await new CheckedDatabase(this.#databases, by).open(by);
  }

  /** Frees the files and locks, as the end of a process does. */
  async release(): Promise<void> {
    if (this.#journal === undefined) return;
    this.#journal = undefined;
    for (const close of this.#closers) await close();
    await this.inner.close();
  }

  /** Never resolves in a process that has ended. */
  async #ifOpen<Result>(call: (journal: Journal) => Promise<Result>): Promise<Result> {
    const done = await this.#databases.run(this.by, async () => this.#journal && { result: await call(this.#journal) });
    return done === undefined ? await never() : done.result;
  }
}

async function collect(chunks: ReturnType<PersistentSnapshot['read']>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(new Uint8Array(chunk));
  return all;
}

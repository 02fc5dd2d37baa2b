// What SqliteStateMachine promises, checked on real files. Each rule lists edits of the example that must break it.
import { cpSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect } from 'vitest';
import { copyExample, Database, type Edit } from './example-copy.js';

export const insert = (value: number, bytes = 0) => `INSERT INTO numbers VALUES (${value}, zeroblob(${bytes}))`;

/** Loads a copy of the example, with a machine whose commands are lists of SQL statements. */
export function loadMachine(...edits: Edit[]) {
  const folder = copyExample({ machine: edits });
  const load = createRequire(join(folder, 'bank.mjs'));
  const { SqliteStateMachine, Rejection } = load('./sqlite-state-machine.mjs');

  class Numbers extends SqliteStateMachine {
    execute(statements: string[]): void {
      for (const text of statements) {
        if (text === 'reject') throw new Rejection('rejected');
        this.sql(text).run();
      }
    }

    /** Applies a batch as a replica does. */
    commit(bookmark: string, ...commands: string[][]): void {
      this.transaction(() => {
        for (const command of commands) {
          try {
            this.apply(command);
          } catch (error) {
            if (!this.isRejection(error)) throw error;
          }
        }
        return bookmark;
      });
    }

    values(): number[] {
      return this.sql('SELECT value FROM numbers ORDER BY value').pluck().all();
    }
  }

  const machines: Numbers[] = [];
  const create = (name?: string) => {
    const machine = new Numbers({
      folderOf: (id: string) => join(folder, name ?? id),
      schema: 'CREATE TABLE numbers (value INTEGER PRIMARY KEY, padding)',
    });
    machines.push(machine);
    return machine;
  };
  let images = 0;
  return {
    folder,
    create,
    faults: load('./fault-points.mjs').faults,
    /** Opens a machine that has one value, and its name as the bookmark. */
    async filled(name: string, value: number, bytes = 0) {
      const machine = create(name);
      await machine.open();
      machine.commit(name, [insert(value, bytes)]);
      return machine;
    },
    /** Copies the files as `kill -9` would leave them. */
    crashImage(name: string): string {
      cpSync(join(folder, name), join(folder, `image-${++images}`), { recursive: true });
      return `image-${images}`;
    },
    async stateOf(name: string): Promise<string> {
      const machine = create(name);
      return await machine
        .open()
        .then((bookmark) => `${bookmark}: ${machine.values()}`)
        .catch(String);
    },
    scratchOf: (name: string) => readdirSync(join(folder, name, 'state.db-scratch')),
    async [Symbol.asyncDispose]() {
      for (const machine of machines) await machine.close();
      rmSync(folder, { recursive: true });
    },
  };
}

async function drain(snapshot, signal = new AbortController().signal): Promise<Uint8Array[]> {
  const chunks = [];
  try {
    for await (const chunk of snapshot.read(signal)) chunks.push(chunk);
  } finally {
    await snapshot.close();
  }
  return chunks;
}

interface Rule {
  readonly title: string;
  readonly mutants: readonly Edit[];
  check(example: ReturnType<typeof loadMachine>): Promise<void>;
}

export const MACHINE_RULES: readonly Rule[] = [
  {
    title: 'a rejected command is undone, and the rest of its batch is stored',
    mutants: [['ROLLBACK TO command; ', '']],
    async check({ filled, crashImage, stateOf }) {
      const machine = await filled('a', 1);
      machine.commit('next', [insert(2)], [insert(3), 'reject'], [insert(4), insert(1)], [insert(5)]);
      expect(await stateOf(crashImage('a'))).toBe('next: 1,2,5');
    },
  },
  {
    title: 'a full database, a bug and a rollback by SQLite each fail the whole batch',
    mutants: [
      ['^SQLITE_CONSTRAINT', '^SQLITE_'],
      ['return this.#db.inTransaction && ', 'return '],
      ["exec('ROLLBACK')", "exec('COMMIT')"],
    ],
    async check({ filled, crashImage, stateOf }) {
      const machine = await filled('a', 1);
      machine.sql('PRAGMA max_page_count = 10').get();
      const failures = {
        full: insert(3, 1e6),
        syntax: 'nonsense',
        UNIQUE: insert(1).replace('INTO', 'OR ROLLBACK INTO'),
      };
      for (const [message, text] of Object.entries(failures)) {
        expect(() => machine.commit('next', [insert(2)], [text], [insert(4)])).toThrow(message);
        expect(await stateOf(crashImage('a'))).toBe('a: 1');
      }
    },
  },
  {
    title: 'a batch has the write lock before its first read',
    mutants: [['BEGIN IMMEDIATE', 'BEGIN']],
    async check({ filled, folder }) {
      const machine = await filled('a', 1);
      const other = new Database(join(folder, 'a/state.db'), { timeout: 0 });
      try {
        machine.transaction(() => {
          expect(() => other.exec('BEGIN IMMEDIATE')).toThrow('locked');
          return 'next';
        });
      } finally {
        other.close();
      }
    },
  },
  {
    title: 'a write outside a command is refused',
    mutants: [['!statement.readonly', 'false']],
    async check({ filled }) {
      const machine = await filled('a', 1);
      expect(() => machine.sql(insert(2)).run()).toThrow('only a command may write');
    },
  },
  {
    title: 'overlapping snapshots each keep the state of their capture, while commits continue',
    mutants: [['BEGIN; SELECT * FROM graft', 'BEGIN']],
    async check({ filled, scratchOf }) {
      const [source, target] = [await filled('a', 1, 3e6), await filled('b', 0)];
      const first = source.snapshot();
      source.commit('second', [insert(2)]);
      const second = source.snapshot();
      let next = 3;
      const write = () => {
        source.commit('later', [insert(next++)]);
        if (next < 100) writer = setImmediate(write);
      };
      let writer = setImmediate(write);
      for await (const _ of first.read(new AbortController().signal)) break;
      const states = [];
      for (const chunks of await Promise.all([drain(first), drain(second)]).finally(() => clearImmediate(writer))) {
        await target.restore(chunks, 'new');
        states.push(target.values());
      }
      expect(states).toEqual([[1], [1, 2]]);
      expect([...scratchOf('a'), ...scratchOf('b')]).toEqual([]);
    },
  },
  {
    title: 'a WAL that has grown during a snapshot is checkpointed before the next commit',
    mutants: [
      ['await checkpointInThread(this.#file)', ''],
      ['--this.#runningCopies === 0', 'false'],
    ],
    async check({ filled, folder }) {
      const machine = await filled('a', 1, 9e6);
      const snapshot = machine.snapshot();
      machine.commit('later', [insert(2, 5e6)]);
      await drain(snapshot);
      expect(statSync(join(folder, 'a/state.db')).size).toBeGreaterThan(14e6);
      expect(machine.sql('PRAGMA wal_autocheckpoint').pluck().get()).toBe(1000);
    },
  },
  {
    title: 'an I/O error or an abort ends the copy of a snapshot, and commits continue',
    mutants: [
      ['if (failure) throw failure;', ''],
      ['signal.throwIfAborted();', ''],
    ],
    async check({ filled, faults, scratchOf }) {
      const machine = await filled('a', 1, 9e6);
      faults.at = () => Promise.reject(new Error('EIO'));
      const outcome = (signal?: AbortSignal) => drain(machine.snapshot(), signal).then(() => 'complete', String);
      expect([await outcome(), await outcome(AbortSignal.abort('closing'))]).toEqual(['Error: EIO', 'closing']);
      machine.commit('later', [insert(2)]);
      expect([machine.values(), scratchOf('a')]).toEqual([[1, 2], []]);
    },
  },
  {
    title: 'a restore syncs around its rename, and a crash at any step leaves the old state or the new one',
    mutants: [
      ['removeWal(this.#db);\n      await this.close();', 'await this.#wal.close();'],
      ["db.prepare('UPDATE graft SET bookmark = ?').run(bookmark);", ''],
      ['return this.#wal.datasync();', ''],
    ],
    async check({ filled, faults, crashImage, stateOf, scratchOf }) {
      const chunks = await drain((await filled('source', 2, 1.2e6)).snapshot());
      const target = await filled('old', 1);
      const images: string[][] = [];
      faults.at = (point: string) => images.push([point, crashImage('old')]);
      await target.restore(chunks, 'new');
      await target.sync();
      faults.at = () => undefined;
      const steps = [];
      for (const [point, image] of images) steps.push([point, await stateOf(image), ...scratchOf(image)]);
      expect(steps).toEqual([
        ['write scratch file', 'old: 1'],
        ['write scratch file', 'old: 1'],
        ['sync scratch file', 'old: 1'],
        ['sync scratch file', 'old: 1'],
        ['sync folder', 'old: 1'],
        ['before rename', 'old: 1'],
        ['after rename', 'new: 2'],
        ['sync folder', 'new: 2'],
        ['sync folder', 'new: 2'],
        ['sync state.db-wal', 'new: 2'],
      ]);
    },
  },
  {
    title:
      'a broken stream, a snapshot of something else and an open reader each fail a restore, and keep the old state',
    mutants: [['removeWal(this.#db);', '']],
    async check({ filled, folder, crashImage, stateOf, scratchOf }) {
      const chunks = await drain((await filled('source', 2, 1.2e6)).snapshot());
      const target = await filled('old', 1);
      const restore = (stream) => target.restore(stream, 'new').then(() => 'restored', String);
      function* broken() {
        yield chunks[0];
        throw new Error('cut off');
      }
      expect(await restore(broken())).toContain('cut off');
      expect(await restore([Buffer.from('["a map"]')])).toContain('not a database');
      const reader = new Database(join(folder, 'old/state.db')).exec('SELECT * FROM numbers');
      expect(await restore(chunks).finally(() => reader.close())).toContain('locked');
      expect([await stateOf(crashImage('old')), scratchOf('old')]).toEqual(['old: 1', []]);
    },
  },
  {
    title: "another program's database is refused, and a WAL without its database counts as empty",
    mutants: [["!names.includes('graft')", 'false']],
    async check({ filled, folder, crashImage, stateOf }) {
      mkdirSync(join(folder, 'other'));
      new Database(join(folder, 'other/state.db')).exec('CREATE TABLE precious (data)').close();
      expect(await stateOf('other')).toContain('was not created by a replica');
      await filled('a', 1);
      const image = crashImage('a');
      rmSync(join(folder, image, 'state.db'));
      expect(await stateOf(image)).toBe('undefined: ');
    },
  },
];

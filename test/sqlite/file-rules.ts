// What SqliteStateMachine promises about batches and files. Each rule lists edits of the built code that must break it.
import fs, { closeSync, mkdirSync, openSync, renameSync, rmSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect, vi } from 'vitest';
import { Database } from './example-copy.ts';
import { drain, insert, type Rule } from './machines.ts';

export const FILE_RULES: readonly Rule[] = [
  {
    title: 'a rejected command is undone, and the rest of its batch is stored',
    mutants: [['ROLLBACK TO graft_command; ', '']],
    async check({ filled, crashImage, stateOf }) {
      const machine = await filled('a', 1);
      machine.commit('next', [insert(2)], [insert(3), 'reject'], [insert(4), insert(1)], [insert(5)]);
      expect(await stateOf(crashImage('a'))).toBe('next: 1,2,5');
    },
  },
  {
    title: 'a full database fails the whole batch, even if the command catches or wraps the error',
    mutants: [
      ['!DETERMINISTIC_CODES.test(code)', 'false'],
      ['if (this.db.inTransaction) this.db.exec("ROLLBACK")', 'if (this.db.inTransaction) this.db.exec("COMMIT")'],
    ],
    async check({ filled, faults, crashImage, stateOf }) {
      const machine = await filled('a', 1);
      faults.writer.pragma('max_page_count = 10');
      const fill = (onError) => () => {
        try {
          machine.sql(`${insert(3, 1e6)}, (9, 0)`).run();
        } catch (error) {
          onError(error);
        }
      };
      const wrap = () => {
        throw new Error('invalid request');
      };
      for (const command of [[insert(3, 1e6)], fill(() => undefined), fill(wrap)]) {
        expect(() => machine.commit('next', [insert(2)], command, [insert(4)])).toThrow('full');
        expect(await stateOf(crashImage('a'))).toBe('a: 1');
      }
    },
  },
  {
    title: 'a corrupt page fails the snapshot and the batch, in a small database and in a large one',
    mutants: [['await untilAborted(checked, signal);', '']],
    async check({ filled, folder, scratchOf }) {
      for (const bytes of [1e5, 1e6]) {
        const machine = await filled(`${bytes}`, 1, bytes);
        // This column fails for the existing row, which must neither prevent a snapshot nor hide the corruption.
        machine.commit('next', ["ALTER TABLE numbers ADD field TEXT AS (('{' || value) ->> 'a')"]);
        await drain(machine.snapshot());
        await machine.close();
        const file = openSync(join(folder, `${bytes}/state.db`), 'r+');
        writeSync(file, Buffer.alloc(4_096), 0, 4_096, 10 * 4_096);
        closeSync(file);
        await machine.open();
        expect(await drain(machine.snapshot()).then(() => 'complete', String)).toContain('the database is corrupt');
        expect(() => machine.commit('next', ['SELECT hex(padding) FROM numbers'])).toThrow('malformed');
        expect(scratchOf(`${bytes}`)).toEqual([]);
      }
    },
  },
  {
    title: 'a WAL that a failed sync has left only in the page cache is written again, also beside an outside reader',
    mutants: [
      ['rewriteWal(db, wal.fd);', ''],
      ['db.exec("BEGIN IMMEDIATE")', 'db.exec("BEGIN")'],
    ],
    async check({ filled, create, folder, crashImage, stateOf }) {
      await filled('a', 1, 3e6);
      const name = crashImage('a');
      const onDisk = Buffer.alloc(statSync(join(folder, name, 'state.db-wal')).size);
      const reader = new Database(join(folder, name, 'state.db'), { readonly: true });
      reader.exec('BEGIN; SELECT * FROM numbers');
      const otherWriter = new Database(join(folder, name, 'state.db'), { timeout: 0 });
      const write = fs.writeSync;
      const spy = vi.spyOn(fs, 'writeSync').mockImplementation((fd, bytes, offset, length, position) => {
        // A commit at this point would be overwritten with the bytes that were read before it.
        if (position === 0) expect(() => otherWriter.exec('BEGIN IMMEDIATE; ROLLBACK')).toThrow('locked');
        if (Number.isInteger(position)) bytes.copy(onDisk, position, offset, offset + length);
        return write(fd, bytes, offset, length, position);
      });
      syncBuiltinESMExports();
      try {
        const machine = create(name);
        await machine.open();
        machine.commit('next', [insert(2)]);
        await machine.sync();
      } finally {
        spy.mockRestore();
        syncBuiltinESMExports();
        otherWriter.close();
        reader.close();
      }
      const afterPowerCut = crashImage(name);
      writeFileSync(join(folder, afterPowerCut, 'state.db-wal'), onDisk, { flag: 'r+' });
      expect(await stateOf(afterPowerCut)).toBe('next: 1,2');
    },
  },
  {
    title:
      'a failed sync of a checkpoint is an error, and a restart also writes the pages of the partial one before it',
    mutants: [
      ['this.#walKeeper.exec("SELECT * FROM graft");', ''],
      ['Object(cause).code !== "SQLITE_IOERR_FSYNC"', 'true'],
    ],
    async check({ filled, faults, folder }) {
      const machine = await filled('a', 1, 1e6);
      const file = join(folder, 'a/state.db');
      const rows = machine.sql('SELECT value FROM numbers').iterate();
      rows.next();
      machine.commit('partial', [insert(2, 5e6)]);
      rows.return();
      // The sync fails, and loses what the partial checkpoint has written. Closing this descriptor would release SQLite's locks.
      const fd = openSync(file, 'r+');
      vi.spyOn(faults.writer, 'pragma').mockImplementationOnce(() => {
        writeSync(fd, Buffer.alloc(500_000, 255), 0, 500_000, 10 * 4_096);
        throw new Database.SqliteError('disk I/O error', 'SQLITE_IOERR_FSYNC');
      });
      const outcomes = machine.outcomes([insert(3)]);
      await machine.close();
      closeSync(fd);
      await machine.open();
      await machine.close();
      await machine.open();
      expect(await drain(machine.snapshot()).then(() => 'intact', String)).toBe('intact');
      expect([outcomes, machine.values()]).toEqual([['closed by STATE_MACHINE_FAILED'], [1, 2, 3]]);
    },
  },
  {
    title: "a failed sync in a snapshot's checkpoint fails the snapshot, and the next batch",
    mutants: [['throw this.#syncFailure;', ';']],
    async check({ filled }) {
      const machine = await filled('a', 1, 9e6);
      const { emit } = Worker.prototype;
      const spy = vi.spyOn(Worker.prototype, 'emit').mockImplementation(function (name, ...args) {
        const failure = { rows: [], error: { code: 'SQLITE_IOERR_FSYNC', message: 'disk I/O error' } };
        return emit.call(this, name, ...(name === 'message' ? [failure] : args));
      });
      const outcome = await drain(machine.snapshot()).then(() => 'complete', String);
      spy.mockRestore();
      expect(outcome).toContain('could not be synced');
      expect(machine.outcomes([insert(2)])).toEqual(['closed by STATE_MACHINE_FAILED']);
    },
  },
  {
    title: 'a full disk delays a checkpoint, and commits continue',
    mutants: [['Object(cause).code !== "SQLITE_IOERR_FSYNC"', 'false']],
    async check({ filled, faults, folder }) {
      const machine = await filled('a', 1);
      vi.spyOn(faults.writer, 'pragma').mockImplementationOnce(() => {
        throw new Database.SqliteError('database or disk is full', 'SQLITE_FULL');
      });
      expect(machine.outcomes([insert(2, 5e6)])).toEqual([1]);
      machine.commit('next', [insert(3)]);
      expect(statSync(join(folder, 'a/state.db')).size).toBeGreaterThan(5e6);
    },
  },
  {
    title: 'a deleted database cannot be synced, so its log is not compacted',
    mutants: [['inodeAt(this.#file) !== inode', 'false']],
    async check({ filled, folder }) {
      const machine = await filled('a', 1);
      rmSync(join(folder, 'a/state.db'));
      expect(await machine.sync().then(() => 'synced', String)).toContain('state.db was deleted or replaced');
    },
  },
  {
    title: 'a deleted WAL cannot be synced either',
    mutants: [['=== walInode', '!== null']],
    async check({ filled, folder }) {
      const machine = await filled('a', 1);
      rmSync(join(folder, 'a/state.db-wal'));
      expect(await machine.sync().then(() => 'synced', String)).toContain('state.db-wal was deleted');
    },
  },
  {
    title: 'nor can a WAL that was replaced and keeps its link count, as a deleted one does on FUSE',
    mutants: [['=== walInode', '!== null']],
    async check({ filled, folder }) {
      const machine = await filled('a', 1);
      renameSync(join(folder, 'a/state.db-wal'), join(folder, 'a/hidden'));
      writeFileSync(join(folder, 'a/state.db-wal'), '');
      expect(await machine.sync().then(() => 'synced', String)).toContain('state.db-wal was deleted');
    },
  },
  {
    title: 'nor can a database that another file has replaced',
    mutants: [['inodeAt(this.#file) !== inode', 'false']],
    async check({ filled, folder }) {
      const machine = await filled('a', 1);
      rmSync(join(folder, 'a/state.db'));
      writeFileSync(join(folder, 'a/state.db'), '');
      expect(await machine.sync().then(() => 'synced', String)).toContain('state.db was deleted or replaced');
    },
  },
  {
    title: 'a replica whose WAL was deleted closes at its next commit, and has all rows after a restart',
    mutants: [['=== walInode', '!== null']],
    async check({ create, start, folder, reports }) {
      const replica = await start('a', create('a'), { voters: ['a'] });
      await replica.propose([insert(1)]);
      for (const suffix of ['wal', 'shm']) rmSync(join(folder, `a/state.db-${suffix}`));
      await replica.propose([insert(2)]).catch(() => undefined);
      expect(reports).toContain('a: STATE_MACHINE_FAILED');
      await replica.close();
      const restarted = await start('a', create('a'), { voters: ['a'] });
      expect(await restarted.read((machine) => machine.values())).toEqual([1, 2]);
    },
  },
  {
    title: 'temporary data stays in memory only if no folder for it is writable',
    mutants: [['db.exec("PRAGMA temp_store = MEMORY")', 'db']],
    async check({ filled, faults }) {
      const storesOf = (machine) => [
        faults.writer.pragma('temp_store', { simple: true }),
        machine.sql('SELECT * FROM pragma_temp_store').pluck().get(),
      ];
      expect(storesOf(await filled('a', 1))).toEqual([0, 0]);
      faults.isRootReadOnly = true;
      expect(storesOf(await filled('b', 1))).toEqual([2, 2]);
    },
  },
  {
    title: 'a batch has the write lock before its first read',
    mutants: [['#own("BEGIN IMMEDIATE")', '#own("BEGIN")']],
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
      ['await checkpointInThread(this.#deps.driver, this.#file)', 'undefined'],
      ['this.#runningCopies -= 1;', ''],
    ],
    async check({ filled, folder }) {
      const machine = await filled('a', 1, 9e6);
      const snapshot = machine.snapshot();
      machine.commit('later', [insert(2, 9e6)]);
      await drain(snapshot);
      expect(statSync(join(folder, 'a/state.db')).size).toBeGreaterThan(18e6);
      machine.commit('last', [insert(3, 9e6)]);
      expect(statSync(join(folder, 'a/state.db')).size).toBeGreaterThan(27e6);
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
      ['removeWal(writer.db);\n\t\t\tawait this.close();', 'await this.connections.wal.close();'],
      ['db.prepare("UPDATE graft SET bookmark = ?").run(bookmark);', ''],
      ['await this.connections.wal.datasync();', ''],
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
    mutants: [['removeWal(writer.db);', '']],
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
    mutants: [['!names.includes("graft")', 'false']],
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

import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Replica } from '../../src/replica/index.ts';
import { jsonCodec } from '../../src/replica/machine/json-codec.ts';
import {
  encodeMigration,
  managedCodec,
  managedDatabaseOf,
} from '../../src/replica/machine/persistent/managed-database.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { FIXTURES } from '../compatibility/stored-data-fixtures.ts';
import { copyExample, type Edit } from './example-copy.ts';

export const NUMBERS = 'CREATE TABLE numbers (value INTEGER PRIMARY KEY, padding)';
export const NOW = '2024-02-29T12:34:56.789Z';
export const insert = (value: number, bytes = 0) => `INSERT INTO numbers VALUES (${value}, zeroblob(${bytes}))`;
export const migration = (position: number, sql: string) =>
  managedCodec(jsonCodec()).decode(encodeMigration({ position, sql }));

export interface Rule {
  readonly title: string;
  /** Edits of the built code, each of which must make the check fail. */
  readonly mutants: readonly Edit[];
  check(example: ReturnType<typeof loadMachine>): Promise<void>;
}

/** Loads a copy of graft-election/sqlite, with a machine whose commands are lists of statements, or functions. */
export function loadMachine(...edits: Edit[]) {
  const folder = copyExample({ machine: edits });
  const load = createRequire(join(folder, 'bank.mjs'));
  const { SqliteStateMachine } = load('./sqlite.mjs');

  class Numbers extends SqliteStateMachine {
    index = 0;
    nowMs = 0;

    execute(command) {
      if (typeof command === 'function') return command();
      return command
        .map((statement) => {
          if (statement === 'reject') throw new Error('rejected');
          return super.execute(typeof statement === 'string' ? [statement] : statement);
        })
        .at(-1);
    }

    /** Applies a batch as a replica does. Returns the results, and the text of each rejection. */
    commit(bookmark: string, ...commands) {
      const outcomes = [];
      this.transaction(() => {
        for (const command of commands) {
          try {
            outcomes.push(this.apply(command, { index: ++this.index, timeMs: Date.parse(NOW) + this.nowMs }));
          } catch (error) {
            if (!this.isRejection(error)) throw error;
            outcomes.push(String(error));
          }
        }
        return bookmark;
      });
      return outcomes;
    }

    /** Like {@link commit}, but an error that would close the replica is returned too. */
    outcomes(...commands) {
      try {
        return this.commit('next', ...commands);
      } catch (error) {
        return [`closed by ${error?.code}`];
      }
    }

    values(): number[] {
      return this.sql('SELECT value FROM numbers ORDER BY value').pluck().all();
    }
  }

  const [machines, replicas, reports, timers, network] = [[], [], [], new Set(), new MemoryNetwork()];
  const create = (name?: string, options = { schema: NUMBERS }, Machine = Numbers) => {
    const machine = new Machine({ folderOf: (id: string) => join(folder, name ?? id), ...options });
    // A replica or the simulator replaces this owner.
    managedDatabaseOf(machine).attach({
      clock: {
        nowMs: () => machine.nowMs,
        setTimer: (_ms, fire) => timers.add(fire) && { cancel: () => timers.delete(fire) },
      },
      position: { proposer: 7, bookmarkBefore: () => 'before', bookmarkAfter: () => 'after' },
    });
    machines.push(machine);
    return machine;
  };
  let images = 0;
  return {
    folder,
    create,
    SqliteStateMachine,
    /** Unpacks an archive of test/fixtures into the folder. */
    unpack: (file: string) => execFileSync('tar', ['-xzf', join(FIXTURES, file), '--no-same-owner', '-C', folder]),
    /** Removes the database and the log of a closed replica. */
    loseDisk(id: string): void {
      for (const name of [id, `${id}-log`]) rmSync(join(folder, name), { recursive: true });
    },
    reports,
    faults: load('./fault-points.mjs').faults,
    fireTimers() {
      for (const fire of [...timers]) timers.delete(fire) && fire();
      return timers.size;
    },
    /** Opens a machine that has one value, and its name as the bookmark. */
    async filled(name: string, value: number, bytes = 0) {
      const machine = create(name);
      await machine.open();
      machine.commit(name, [insert(value, bytes)]);
      return machine;
    },
    /** Starts a real replica on real files. */
    async start(id: string, machine, { voters = ['a', 'b', 'c'], ...options } = {}) {
      const replica = await Replica.start({
        ...{ id, machine, cluster: { name: 'sql', voters }, rpc: new MockRpcDriver(network), timeoutMs: 30_000 },
        initialClusterState: 'new',
        directory: join(folder, `${id}-log`),
        handler: { asyncError: ({ code }) => void reports.push(`${id}: ${code}`) },
        ...options,
      });
      replicas.push(replica);
      return replica;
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
      await Promise.all(replicas.map((replica) => replica.close()));
      for (const machine of machines) await machine.close();
      rmSync(folder, { recursive: true, maxRetries: 5 });
    },
  };
}

export async function drain(snapshot, signal = new AbortController().signal): Promise<Uint8Array[]> {
  const chunks = [];
  try {
    for await (const chunk of snapshot.read(signal)) chunks.push(chunk);
  } finally {
    await snapshot.close();
  }
  return chunks;
}

// What SqliteStateMachine promises when the code and the schema are of different releases.
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { Replica, ReplicaHost } from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { Database } from './example-copy.ts';
import { migration, type Rule } from './machines.ts';

const TODOS = 'CREATE TABLE todos (title TEXT NOT NULL, legacy NOT NULL)';
const ADD_COLUMN = 'ALTER TABLE todos ADD due';
const OLD_INSERT = "INSERT INTO todos (title, legacy) VALUES ('x', 0)";
const NEW_INSERT = "INSERT INTO todos (title, legacy, due) VALUES ('x', 0, NULL)";
const STOPPED = ['closed by STATE_MACHINE_FAILED'];
const rejected = (part) => [expect.stringContaining(part)];

/** Opens a machine with the list `own`, on a database that has the list `applied`. */
async function openBetween(create, { own, applied }) {
  const machine = create(crypto.randomUUID(), { migrations: own });
  await machine.open();
  machine.commit('migrated', ...applied.map((sql, position) => migration(position, sql)));
  return { machine, run: (text) => machine.outcomes(() => machine.sql(text).run().changes) };
}

export const DEPLOY_RULES: readonly Rule[] = [
  {
    title: 'SQL of execute() that needs a pending migration stops the replica, even if the error is caught',
    mutants: [
      ['this.#checkFailure = check;', ''],
      ['"SQLITE_CONSTRAINT_NOTNULL"', '""'],
      ['own !== void 0 && failsAlike', 'own === void 0 || failsAlike'],
    ],
    async check({ create }) {
      for (const [script, text] of [
        [ADD_COLUMN, NEW_INSERT],
        [ADD_COLUMN, "INSERT INTO todos VALUES ('x', 0, NULL)"],
        ['ALTER TABLE todos DROP legacy', "INSERT INTO todos (title) VALUES ('x')"],
        ['ALTER TABLE todos RENAME TO tasks', "INSERT INTO tasks VALUES ('x', 0)"],
        ['CREATE UNIQUE INDEX titles ON todos (title)', `${OLD_INSERT} ON CONFLICT (title) DO NOTHING`],
      ]) {
        const { machine, run } = await openBetween(create, { own: [TODOS, script], applied: [TODOS] });
        expect(run(text), text).toEqual(STOPPED);
        expect(machine.outcomes(() => void expect(() => machine.sql(text).run()).toThrow())).toEqual(STOPPED);
        machine.commit('next', migration(1, script));
        expect(run(text), text).toEqual([1]);
      }
      const misspelled = await openBetween(create, { own: [TODOS, 'ALTR TABLE todos ADD due'], applied: [TODOS] });
      expect(misspelled.run(NEW_INSERT)).toEqual(STOPPED);
    },
  },
  {
    title: "SQL of execute() that another release's migration has broken stops the replica",
    mutants: [['isPrefix && applied.length ===', 'applied.length >=']],
    async check({ create }) {
      const applied = [TODOS, 'ALTER TABLE todos RENAME title TO name'];
      for (const own of [[TODOS], [TODOS, ADD_COLUMN]]) {
        expect((await openBetween(create, { own, applied })).run(OLD_INSERT)).toEqual(STOPPED);
      }
    },
  },
  {
    title: 'a command that every release rejects stops no replica, during a deploy or after a rollback',
    mutants: [
      ['own !== void 0 && failsAlike', 'false && failsAlike'],
      ['if (containsText(command, text)) return;', ''],
    ],
    async check({ create }) {
      const first = `${TODOS}; CREATE UNIQUE INDEX titles ON todos (title); CREATE VIRTUAL TABLE words USING fts5(word); ${OLD_INSERT}; ANALYZE`;
      const deploying = await openBetween(create, { own: [first, ADD_COLUMN], applied: [first] });
      const rolledBack = await openBetween(create, { own: [first], applied: [first, ADD_COLUMN] });
      for (const { machine, run } of [deploying, rolledBack]) {
        expect(run('UPDATE todos SET colour = 1')).toEqual(rejected('no such column'));
        expect(run('UPDATE todos SET title = NULL')).toEqual(rejected('NOT NULL'));
        expect(run(OLD_INSERT)).toEqual(rejected('UNIQUE'));
        expect(run('SELEKT 1')).toEqual(rejected('syntax error'));
        expect(machine.outcomes(['reject'])).toEqual(rejected('rejected'));
      }
      expect(deploying.machine.outcomes([NEW_INSERT])).toEqual(rejected('no column named'));
      deploying.run('CREATE TABLE unlisted (a NOT NULL)');
      expect(deploying.run('INSERT INTO unlisted VALUES (NULL)')).toEqual(rejected('NOT NULL'));
    },
  },
  {
    title: 'after a rollback, only the first wrong command runs the migrations again',
    mutants: [],
    async check({ create }) {
      const { run } = await openBetween(create, { own: [TODOS], applied: [TODOS, ADD_COLUMN] });
      using exec = vi.spyOn(Database.prototype, 'exec');
      for (const values of ['NULL, 0', "'x', NULL"]) {
        expect(run(`INSERT INTO todos (title, legacy) VALUES (${values})`)).toEqual(rejected('NOT NULL'));
      }
      expect(exec.mock.calls.filter(([text]) => text === TODOS)).toHaveLength(1);
    },
  },
  {
    title: "a migration that fails for one tenant is reported once with the group's name, and its advice works",
    mutants: [],
    async check({ create, folder, SqliteStateMachine }) {
      const [migrations, errors] = [[TODOS, 'CREATE UNIQUE INDEX titles ON todos (title)'], []];
      const deploy = (listOf) =>
        ReplicaHost.start({
          deleteDatabase: () => {},
          id: 'a',
          cluster: { name: 'shop', voters: ['a'] },
          rpc: new MockRpcDriver(new MemoryNetwork()),
          initialClusterState: 'new',
          directory: join(folder, 'log'),
          timeoutMs: 30_000,
          handler: { asyncError: (error) => void errors.push(error) },
          start: (options, name) =>
            Replica.start({ ...options, machine: create(undefined, { migrations: listOf(name) }, SqliteStateMachine) }),
        });
      const run = async (host, name, text) => await (await host.open(name)).propose([[text]]);
      await using first = await deploy(() => [TODOS]);
      for (const name of ['acme', 'globex', 'globex']) await run(first, name, OLD_INSERT);
      await first.close();

      await using failing = await deploy(() => migrations);
      await run(failing, 'acme', 'SELECT 1');
      for (const text of ['SELECT 1', 'DELETE FROM todos']) {
        await expect(run(failing, 'globex', text)).rejects.toThrow('migrations.slice(0, 1)');
      }
      await failing.close();

      await using repairing = await deploy((name) => (name === 'globex' ? migrations.slice(0, 1) : migrations));
      await run(repairing, 'globex', 'DELETE FROM todos WHERE rowid > 1');
      await repairing.close();

      await using last = await deploy(() => migrations);
      for (const name of ['acme', 'globex']) expect(await run(last, name, 'UPDATE todos SET legacy = 1')).toEqual([1]);
      const messages = errors.filter(({ code }) => code === 'INVALID_OPTION').map(({ message }) => message);
      expect(messages).toEqual([expect.stringMatching(/globex.*migrations\[1\] has failed/)]);
    },
  },
];

// The statements that a script's transaction replaces, such as BEGIN, must not take other SQL with them.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, vi } from 'vitest';
import { Replica, ReplicaHost, restoreSnapshot } from '../../src/replica/index.ts';
import { managedDatabaseOf } from '../../src/replica/machine/persistent/managed-database.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { recordWarnings } from '../support/warnings.ts';
import { insert, migration, NUMBERS, type Rule } from './machines.ts';

const ALONE = { voters: ['a'] };
const TABLES = `${NUMBERS}; CREATE TABLE archive (value); ${insert(1)}`;
const archiving = (begin: string) => `${begin}
  INSERT INTO archive SELECT value FROM numbers WHERE value > 1 AND 'secret' != '';
  DELETE FROM numbers WHERE value > 1;
  COMMIT;`;
const [BROKEN, CORRECT] = [archiving('BEGIN TRANSACTION'), archiving('BEGIN TRANSACTION;')];
const allValues = (replica) =>
  replica.read((db) => db.sql('SELECT value FROM numbers UNION ALL SELECT * FROM archive').pluck().all());

const REPAIRS_BROKEN = `-- repairs migrations[1]\n${CORRECT}`;

const USERS = 'CREATE TABLE users (email)';
const INDEX = 'CREATE UNIQUE INDEX emails ON users (email);';
const SWALLOWS_INDEX = `BEGIN\n${INDEX}\nCOMMIT;`;
/** It shares no text with the statement that it makes up for. */
const REPAIR = `DELETE FROM users WHERE rowid NOT IN (SELECT min(rowid) FROM users GROUP BY email);
  CREATE UNIQUE INDEX IF NOT EXISTS one_for_each ON users (email)`;
const FAULTY = [
  { name: 'migrations[1]', scripts: { migrations: [USERS, SWALLOWS_INDEX] } },
  { name: 'schema', scripts: { schema: `${USERS}; ${SWALLOWS_INDEX}`, migrations: [] } },
];
const addUser = (replica) => replica.propose(["INSERT INTO users VALUES ('ada')"]);
const countUsers = (replica) => replica.read((db) => db.sql('SELECT count(*) FROM users').pluck().get());
const refusalOf = (name) => ({
  code: 'INVALID_OPTION',
  message: expect.stringContaining(`${name}: the statement BEGIN CREATE UNIQUE ... is not valid SQL`),
});

/** Makes a machine propose its scripts without a check, which leaves the log that release 1.2 stored for a new database. */
function unchecked(machine, { migrations }) {
  vi.spyOn(managedDatabaseOf(machine), 'missingMigrations').mockReturnValue(
    migrations.map((sql, position) => ({ position, sql })),
  );
  return machine;
}

const NEW_DATABASE_RULES: readonly Rule[] = [
  {
    title: 'a new database refuses a last migration that would skip a statement, and applies none of the list',
    mutants: [['if (!this.#isRepaired(name, position))', 'if (false)']],
    async check({ create, start, reports }) {
      for (const _restart of [1, 2]) {
        await using replica = await start('a', create('a', FAULTY[0].scripts), ALONE);
        const outcomes = await Promise.allSettled([addUser(replica), countUsers(replica)]);
        expect(outcomes).toMatchObject(Array(2).fill({ reason: refusalOf('migrations[1]') }));
      }
      expect(reports).toEqual(Array(2).fill('a: INVALID_OPTION'));
      const corrected = await start('a', create('a', { migrations: [`${USERS}; BEGIN; ${INDEX} COMMIT;`] }), ALONE);
      await addUser(corrected);
      await expect(addUser(corrected)).rejects.toThrow('UNIQUE');
    },
  },
  {
    title: 'a schema that has skipped a statement gets no first command, also after a restart, until a repair follows',
    mutants: [['this.#assertSchemaComplete(commandIndex);', '']],
    async check({ create, start }) {
      const { scripts } = FAULTY[1];
      for (const _restart of [1, 2]) {
        await using replica = await start('a', create('a', scripts), ALONE);
        expect(await addUser(replica).catch((error) => error)).toMatchObject(refusalOf('schema'));
      }
      const repaired = await start(
        'a',
        create('a', { ...scripts, migrations: [`-- repairs schema\n${INDEX}`] }),
        ALONE,
      );
      await addUser(repaired);
      await expect(addUser(repaired)).rejects.toThrow('UNIQUE');
    },
  },
  {
    title: 'a machine with an async execute() is refused',
    mutants: [],
    async check({ create }) {
      class Async extends create('a').constructor {
        async execute() {}
      }
      expect(() => new Async({ folderOf: () => 'unused' })).toThrow('execute() is async');
    },
  },
  {
    title: 'a new database accepts invalid SQL that hides no statement',
    mutants: [],
    async check({ create, start }) {
      const script = `BEGIN TRAN; ${USERS}; COMMIT GO;`;
      for (const [id, scripts] of Object.entries({ a: { schema: script }, b: { migrations: [script] } })) {
        await using replica = await start(id, create(id, scripts), { voters: [id] });
        expect(await addUser(replica)).toBe(1);
      }
    },
  },
  ...FAULTY.flatMap(({ name, scripts }): Rule[] => [
    {
      title: `a new database refuses such a script as ${name} until a later one says that it is repaired`,
      mutants: [],
      async check({ create, start }) {
        const startWith = (...later) =>
          start('a', create('a', { ...scripts, migrations: [...scripts.migrations, ...later] }), ALONE);
        for (const later of [
          'CREATE TABLE orders (item)',
          REPAIR,
          '-- repairs migrations[0]',
          '-- repairs schema_log',
        ]) {
          await using replica = await startWith(later);
          const error = await addUser(replica).catch((error) => error);
          expect(error, later).toMatchObject(refusalOf(name));
          expect(error.message).toContain(`"-- repairs ${name}"`);
        }
        const repaired = await startWith(REPAIR, `-- repairs ${name}`);
        await addUser(repaired);
        await expect(addUser(repaired)).rejects.toThrow('UNIQUE');
      },
    },
    {
      title: `a database that has run such a script as ${name} takes later migrations without that comment`,
      mutants: [],
      async check({ create, start }) {
        await using first = await start('a', unchecked(create('a', scripts), scripts), ALONE);
        await addUser(first);
        await first.close();
        const later = await start('a', create('a', { ...scripts, migrations: [...scripts.migrations, REPAIR] }), ALONE);
        await expect(addUser(later)).rejects.toThrow('UNIQUE');
      },
    },
    {
      title: `a database that has run such a script as ${name} opens, and is replayed, refilled and restored alike`,
      mutants: [],
      async check({ create, start, folder, loseDisk, reports }) {
        const ids = ['a', 'b', 'c'];
        const first = await Promise.all(ids.map((id) => start(id, unchecked(create(id, scripts), scripts))));
        for (const replica of first) await addUser(replica);
        for (const replica of first) expect(await countUsers(replica)).toBe(3);
        await Promise.all(first.map((replica) => replica.close()));

        rmSync(join(folder, 'b'), { recursive: true });
        loseDisk('c');
        const replicas = await Promise.all(ids.map((id) => start(id, create(id, scripts))));
        for (const replica of replicas) expect(await countUsers(replica)).toBe(3);
        for (const replica of replicas) await addUser(replica);

        const file = await buffer(await replicas[0].snapshot());
        await Promise.all(replicas.map((replica) => replica.close()));
        await restoreSnapshot({ file, directory: join(folder, 'd-log'), id: 'd' });
        const restored = await start('d', create('d', scripts), { voters: ['d'] });
        await addUser(restored);
        expect(await countUsers(restored)).toBe(7);
        expect(reports.filter((report) => report.includes('INVALID_OPTION'))).toEqual([]);
      },
    },
    {
      title: `a host with such a script as ${name} serves its tenants, and creates new ones once a repair is appended`,
      mutants: [],
      async check({ create, folder }) {
        const deploy = (machineOf) =>
          ReplicaHost.start({
            deleteDatabase: () => {},
            ...{
              id: 'a',
              cluster: { name: 'sql', ...ALONE },
              initialClusterState: 'new',
              directory: join(folder, 'host'),
              timeoutMs: 30_000,
            },
            rpc: new MockRpcDriver(new MemoryNetwork()),
            handler: { asyncError: () => undefined },
            start: (options) => Replica.start({ ...options, machine: machineOf() }),
          });
        await using first = await deploy(() => unchecked(create(undefined, scripts), scripts));
        await addUser(await first.open('old'));
        await first.close();

        await using faulty = await deploy(() => create(undefined, scripts));
        expect(await addUser(await faulty.open('old'))).toBe(1);
        await expect(addUser(await faulty.open('refused'))).rejects.toMatchObject(refusalOf(name));
        await faulty.close();

        const migrations = [...scripts.migrations, `${REPAIR}; -- repairs ${name}`];
        await using repaired = await deploy(() => create(undefined, { ...scripts, migrations }));
        for (const tenant of ['refused', 'new']) await addUser(await repaired.open(tenant));
        for (const tenant of ['old', 'refused', 'new']) {
          await expect(addUser(await repaired.open(tenant))).rejects.toThrow('UNIQUE');
          expect(await countUsers(await repaired.open(tenant))).toBe(1);
        }
      },
    },
  ]),
];

export const SCRIPT_RULES: readonly Rule[] = [
  ...NEW_DATABASE_RULES,
  {
    title: 'a migration whose BEGIN lacks its semicolon is refused, and runs whole once it is corrected',
    mutants: [['this.#assertNothingSkipped(db, missing);', '']],
    async check({ create, start }) {
      const deploy = async (migrations, use) => {
        await using replica = await start('a', create('a', { migrations }), ALONE);
        return await use(replica).catch(({ code, message }) => `${code}: ${message}`);
      };
      await deploy([TABLES], (replica) => replica.propose([insert(2)]));
      const refusal = await deploy([TABLES, BROKEN], allValues);
      expect(await deploy([TABLES], allValues)).toEqual([1, 2]);
      expect(refusal).toMatch(/^INVALID_OPTION: migrations\[1\].*BEGIN TRANSACTION INSERT.*Add the missing semicolon/);
      expect(refusal).not.toMatch(/secret|skipped/);
      expect(await deploy([TABLES, CORRECT], allValues)).toEqual([1, 2]);
    },
  },
  {
    title: 'such a script is replayed as it was applied, and is proposed only where it can lose no data',
    mutants: [],
    async check({ create }) {
      const missingAfter = async (migrations, commands, { restarts = false } = {}) => {
        const name = crypto.randomUUID();
        let machine = create(name, { migrations });
        await machine.open();
        machine.commit('applied', ...commands);
        if (restarts) {
          await machine.close();
          machine = create(name, { migrations });
          await machine.open();
        }
        return [managedDatabaseOf(machine).missingMigrations().length, machine.values()];
      };
      const [created, written] = [migration(0, TABLES), [insert(2)]];
      expect(await missingAfter([TABLES, BROKEN, 'SELECT 1'], [created, written, migration(1, BROKEN)])).toEqual([
        1,
        [1],
      ]);
      // Another instance is migrating this new database, or has been interrupted.
      expect(await missingAfter([TABLES, BROKEN, REPAIRS_BROKEN], [created])).toEqual([2, [1]]);
      expect(
        await missingAfter([NUMBERS, BROKEN, REPAIRS_BROKEN], [migration(0, NUMBERS)], { restarts: true }),
      ).toEqual([2, []]);
      // A later migration cannot bring back the rows that the script deletes.
      await expect(missingAfter([TABLES, BROKEN, REPAIRS_BROKEN], [created, written])).rejects.toThrow('semicolon');
      const onData = (begin) => missingAfter([TABLES, archiving(begin)], [created, written]);
      for (const begin of [
        'BEGIN TRAN;',
        'COMMIT GO;',
        'PRAGMA foreign_keys=OFF BEGIN TRANSACTION;',
        'COMMIT PRAGMA foreign_keys=ON;',
      ])
        expect(await onData(begin), begin).toEqual([1, [1, 2]]);
      // Without the pragma, a DELETE would cascade.
      for (const begin of [
        'BEGIN',
        'BEGIN PRAGMA foreign_keys=OFF;',
        'PRAGMA foreign_keys OFF;',
        "BEGIN '; DROP TABLE x';",
        'BEGIN TRANSACTION SELECT * INTO old FROM numbers;',
        'BEGIN TRANSACTION INSRT INTO archive SELECT * FROM numbers;',
      ])
        await expect(onData(begin), begin).rejects.toThrow('semicolon');
      const unreadable = `${NUMBERS}; CREATE VIRTUAL TABLE words USING fts5(text, content='', columnsize=0)`;
      await expect(
        missingAfter([unreadable, BROKEN, REPAIRS_BROKEN], [migration(0, unreadable)], { restarts: true }),
      ).rejects.toThrow('semicolon');
    },
  },
  {
    title: 'a host warns once about each such script, and creates tenants without a warning once they are repaired',
    mutants: [],
    async check({ create, folder }) {
      const warnings = recordWarnings();
      const scripts = {
        schema: 'PRAGMA cache_size = -2000 CREATE TABLE lost (x);',
        migrations: [TABLES, BROKEN, CORRECT, 'BEGIN TRAN; COMMIT;'],
      };
      const deploy = (...later) => {
        const repaired = { ...scripts, migrations: [...scripts.migrations, ...later] };
        return ReplicaHost.start({
          deleteDatabase: () => {},
          ...{
            id: 'a',
            cluster: { name: 'sql', ...ALONE },
            initialClusterState: 'new',
            directory: join(folder, 'host'),
            timeoutMs: 30_000,
          },
          rpc: new MockRpcDriver(new MemoryNetwork()),
          handler: { asyncError: () => undefined },
          start: (options) => Replica.start({ ...options, machine: create(undefined, repaired) }),
        });
      };
      await using faulty = await deploy();
      for (const name of ['ada', 'bob']) await expect(allValues(await faulty.open(name))).rejects.toThrow('semicolon');
      await faulty.close();
      await using host = await deploy('-- repairs schema\n-- repairs migrations[1]');
      for (const name of ['ada', 'eve']) expect(await allValues(await host.open(name))).toEqual([1]);
      expect((await warnings()).filter(({ code }) => code === 'INVALID_OPTION').map(({ message }) => message)).toEqual([
        expect.stringMatching(/^schema.*PRAGMA CACHE_SIZE.*leave it as it is/),
        expect.stringMatching(/^migrations\[1\].*BEGIN TRANSACTION INSERT/),
      ]);
    },
  },
];

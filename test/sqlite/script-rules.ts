// The statements that a script's transaction replaces, such as BEGIN, must not take other SQL with them.

import { join } from 'node:path';
import { expect } from 'vitest';
import { Replica, ReplicaHost } from '../../src/host/index.js';
import { managedDatabaseOf } from '../../src/replica/machine/persistent/managed-database.js';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.js';
import { recordWarnings } from '../support/warnings.js';
import { insert, migration, NUMBERS, type Rule } from './machines.js';

const ALONE = { voters: ['a'] };
const TABLES = `${NUMBERS}; CREATE TABLE archive (value); ${insert(1)}`;
const archiving = (begin: string) => `${begin}
  INSERT INTO archive SELECT value FROM numbers WHERE value > 1 AND 'secret' != '';
  DELETE FROM numbers WHERE value > 1;
  COMMIT;`;
const [BROKEN, CORRECT] = [archiving('BEGIN TRANSACTION'), archiving('BEGIN TRANSACTION;')];
const allValues = (replica) =>
  replica.read((db) => db.sql('SELECT value FROM numbers UNION ALL SELECT * FROM archive').pluck().all());

export const SCRIPT_RULES: readonly Rule[] = [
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
      expect(await missingAfter([TABLES, BROKEN], [created])).toEqual([1, [1]]);
      expect(await missingAfter([NUMBERS, BROKEN], [migration(0, NUMBERS)], { restarts: true })).toEqual([1, []]);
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
      await expect(missingAfter([unreadable, BROKEN], [migration(0, unreadable)], { restarts: true })).rejects.toThrow(
        'semicolon',
      );
    },
  },
  {
    title: 'a host with such scripts creates tenants, and warns once about each script',
    mutants: [],
    async check({ create, folder }) {
      const warnings = recordWarnings();
      const scripts = {
        schema: 'PRAGMA cache_size = -2000 CREATE TABLE lost (x);',
        migrations: [TABLES, BROKEN, CORRECT],
      };
      await using host = await ReplicaHost.start({
        ...{ id: 'a', cluster: { name: 'sql', ...ALONE }, directory: join(folder, 'host'), timeoutMs: 30_000 },
        rpc: new MockRpcDriver(new MemoryNetwork()),
        start: (options) => Replica.start({ ...options, machine: create(undefined, scripts) }),
      });
      for (const name of ['ada', 'bob']) expect(await allValues(await host.open(name))).toEqual([1]);
      expect((await warnings()).filter(({ code }) => code === 'INVALID_OPTION').map(({ message }) => message)).toEqual([
        expect.stringMatching(/^schema.*PRAGMA CACHE_SIZE/),
        expect.stringMatching(/^migrations\[1\].*BEGIN TRANSACTION INSERT/),
      ]);
    },
  },
];

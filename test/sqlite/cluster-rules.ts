// What SqliteStateMachine promises on real replicas.
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { restoreSnapshot } from '../../src/replica/index.ts';
import { Database } from './example-copy.ts';
import { insert, NUMBERS, type Rule } from './machines.ts';

const FIXTURES = join(import.meta.dirname, '../fixtures');
const IDS = ['a', 'b', 'c'];
const ALONE = { voters: ['a'] };
const WAIT = { timeout: 30_000 };
const DRIZZLE = readdirSync(join(FIXTURES, 'drizzle-migrations'))
  .filter((name) => name.endsWith('.sql'))
  .sort()
  .map((name) => readFileSync(join(FIXTURES, 'drizzle-migrations', name), 'utf8'));

const rows = (replica, text) => replica.read((db) => db.sql(text).raw().all());

/** Writes a driver that claims another version of SQLite, and has one more function. */
function driverOfVersion(folder: string, version: string): string {
  const program = `module.exports = function (...args) {
    return require('better-sqlite3')(...args).function('sqlite_version', () => '${version}').function('novel', () => 7);
  };`;
  writeFileSync(join(folder, `${version}.cjs`), program);
  return join(folder, `${version}.cjs`);
}

export const CLUSTER_RULES: readonly Rule[] = [
  {
    title: 'a rolling restart completes the writes in flight',
    mutants: [],
    async check({ create, start, SqliteStateMachine }) {
      const open = (id) => start(id, create(id, { migrations: [NUMBERS] }, SqliteStateMachine), { timings: 'relaxed' });
      const replicas = await Promise.all(IDS.map(open));
      for (const [round, isLeader] of [false, true].entries()) {
        await Promise.all(replicas.map((replica) => rows(replica, 'SELECT 1')));
        const at = replicas.findIndex((replica) => replica.election.isLeader() === isLeader);
        const writes = [1, 2, 3].map((value) => replicas[at].propose([insert(10 * round + value)]).catch(String));
        await replicas[at].close();
        expect(await Promise.all(writes)).toEqual([1, 1, 1]);
        replicas[at] = await open(IDS[at]);
      }
    },
  },
  {
    title: "drizzle-kit's migrations keep all rows through a rolling deploy, a failed one and a rollback",
    mutants: [],
    async check({ create, start }) {
      const deploy = (id, migrations) => start(id, create(id, { migrations }));
      const replicas = await Promise.all(IDS.map((id) => deploy(id, DRIZZLE.slice(0, 1))));
      const purchase = [
        "INSERT INTO customers (name) VALUES ('ada')",
        'INSERT INTO orders (customer) VALUES (last_insert_rowid())',
        'INSERT INTO items ("order", quantity) VALUES (last_insert_rowid(), 1)',
      ];
      const buyOnAll = () => Promise.all(replicas.map((replica) => replica.propose(purchase)));
      await buyOnAll();
      await replicas[0].close();
      replicas[0] = await deploy('a', [DRIZZLE[0], 'DELETE FROM items; CREATE UNIQUE INDEX one ON customers (name)']);
      await expect(replicas[0].propose(purchase)).rejects.toThrow(/migrations\[1\] has failed.*UNIQUE/);
      for (const [at, migrations] of [
        [0, DRIZZLE],
        [1, DRIZZLE],
        [0, DRIZZLE.slice(0, 1)],
      ]) {
        await replicas[at].close();
        replicas[at] = await deploy(IDS[at], migrations);
        await buyOnAll();
      }
      const joined =
        'SELECT city, * FROM items JOIN orders ON "order" = orders.id JOIN customers ON customer = customers.id';
      const [first, ...others] = await Promise.all(replicas.map((replica) => rows(replica, joined)));
      expect([first.length, ...others]).toEqual([12, first, first]);
      await expect(replicas[2].propose(['UPDATE items SET quantity = 0'])).rejects.toThrow('CHECK');
    },
  },
  {
    title: 'a crash between the commits of a split batch neither loses nor repeats a command',
    mutants: [
      ['position.bookmarkBefore()', 'position.bookmarkAfter(1)'],
      ['position.bookmarkAfter(result)', 'position.bookmarkBefore()'],
    ],
    async check({ create, start, crashImage, folder }) {
      const migrations = [NUMBERS, 'CREATE TABLE late (a REFERENCES numbers DEFERRABLE INITIALLY DEFERRED)'];
      const [machine, images] = [create('a', { migrations }), []];
      for (const method of ['execute', 'apply']) {
        const original = machine[method].bind(machine);
        machine[method] = (...args) => [original(...args), images.push(crashImage('a'))][0];
      }
      const stateOf = async (replica, name) => {
        const values = await replica.read((db) => db.values());
        await replica.close();
        const db = new Database(join(folder, name, 'state.db'));
        const checksum = db.prepare('SELECT bookmark FROM graft').pluck().get().split(':').at(-2);
        db.close();
        return { values, checksum };
      };
      const first = await start('a', machine, ALONE);
      await Promise.all([1, 2].map(() => first.propose([insert('NULL')])));
      const expected = await stateOf(first, 'a');
      const restart = async (image) => {
        const directory = join(folder, `${image}-log`);
        cpSync(join(folder, 'a-log'), directory, { recursive: true });
        return await stateOf(await start('a', create(image, { migrations }), { ...ALONE, directory }), image);
      };
      expect([images.length, expected.values]).toEqual([6, [1, 2]]);
      for (const image of images.reverse()) expect(await restart(image)).toEqual(expected);
    },
  },
  {
    title: 'another version of SQLite is reported, and a replica closes if that changes an outcome',
    mutants: [],
    async check({ create, start, folder, reports }) {
      expect(() => create('a', { driver: driverOfVersion(folder, '3.51.2') })).toThrow('WAL-reset');
      expect(() => create('a', { driver: join(folder, 'missing') })).toThrow('npm install better-sqlite3');
      const driverOf = (id) => (id === 'c' ? undefined : driverOfVersion(folder, '3.100.0'));
      const [a] = await Promise.all(IDS.map((id) => start(id, create(id, { schema: NUMBERS, driver: driverOf(id) }))));
      await a.propose([insert(1)]);
      await vi.waitFor(
        () => expect(reports).toEqual(expect.arrayContaining(IDS.map((id) => `${id}: REPLICAS_DIFFER`))),
        WAIT,
      );
      await a.propose([insert('novel()')]);
      await vi.waitFor(() => expect(reports).toContain('c: REPLICA_DIVERGED'), WAIT);
    },
  },
  {
    title: 'it opens the databases and backups of the example of 0.4, and agrees with them when it replays their log',
    mutants: [],
    async check({ create, start, folder, unpack }) {
      unpack('stored-sqlite-example/replicas.tar.gz');
      const [file, directory] = [join(folder, 'backup'), join(folder, 'restored-log')];
      const [a, b, c] = await Promise.all(IDS.map((id) => start(id, create(id === 'b' ? 'empty' : id))));
      await c.propose([insert(4)]);
      const { appliedIndex } = c.status().replica;
      await vi.waitFor(() => expect(c.status().replica.verifiedIndex).toBeGreaterThanOrEqual(appliedIndex), WAIT);
      for (const replica of [a, b, c])
        expect(await rows(replica, 'SELECT value FROM numbers')).toEqual([[1], [2], [4]]);
      await Promise.all([a, b, c].map((replica) => replica.close()));
      await restoreSnapshot({ file, directory, id: 'a' });
      const machine = create('restored', { schema: NUMBERS, migrations: [insert(3)] });
      expect(await (await start('a', machine, { ...ALONE, directory })).read((db) => db.values())).toEqual([1, 3]);
    },
  },
  {
    title: 'a database of 0.5 opens, and its log alone gives the same times and random values',
    mutants: [['shake128', 'shake256']],
    async check({ create, start, unpack }) {
      unpack('stored-sqlite/replica.tar.gz');
      const { migrations, notes } = JSON.parse(readFileSync(join(FIXTURES, 'stored-sqlite/expected.json'), 'utf8'));
      for (const name of ['a', 'empty']) {
        await using replica = await start('a', create(name, { migrations }), ALONE);
        expect(await rows(replica, 'SELECT * FROM notes')).toEqual(notes);
      }
    },
  },
];

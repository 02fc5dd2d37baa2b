// graft-election/sqlite and its example on real SQLite. It is one file, so that a fresh checkout compiles better-sqlite3 only once.
// The variable GRAFT_SQLITE_KILLS sets how many processes are killed.
import { mkdir, stat, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { ensureDrizzle } from '../../scripts/ensure-sqlite.mjs';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { Replica, ReplicaHost, restoreSnapshot } from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver, simulateStateMachine } from '../../src/testing/index.ts';
import { createImage, editProgram, LIMIT } from '../deploy/kubernetes/pods.ts';
import { startStorePod, visit } from '../deploy/kubernetes/store.ts';
import { codeBlocks } from '../docs/code-blocks.ts';
import { initAsShown } from '../docs/graft-init.ts';
import { isReleasedManual, readPage } from '../docs/pages.ts';
import { RunningService } from '../docs/running-service.ts';
import { UserProject } from '../docs/user-project.ts';
import { BankCluster, IDS } from './bank-cluster.ts';
import { CLUSTER_RULES } from './cluster-rules.ts';
import { COMMAND_RULES } from './command-rules.ts';
import { DEPLOY_RULES } from './deploy-rules.ts';
import { Database, packages } from './example-copy.ts';
import { FILE_RULES } from './file-rules.ts';
import { GENERATED_DEPLOYS } from './generated-deploys.ts';
import { GENERATED_SCRIPTS, GENERATED_SQL } from './generated-sql.ts';
import { followRunbook, HOOK_RULES } from './hook-rules.ts';
import { LIST_RULES } from './list-rules.ts';
import { insert, loadMachine, migration, NUMBERS } from './machines.ts';
import { SCRIPT_RULES } from './script-rules.ts';
import './tenant-folders.ts';

const pages = [
  await readPage('docs/guide/sqlite.md'),
  await readPage('docs/guide/sqlite-execute.md'),
  await readPage('docs/operations/sqlite.md'),
];
const blocks = pages.flatMap(({ path, text }) => codeBlocks(path, text));
const shown = (mark: string) => blocks.find((block) => block.mark === mark).code;
const load = createRequire(import.meta.url);
const ALONE = { voters: ['a'] };

const RULES = [
  ...FILE_RULES,
  ...COMMAND_RULES,
  ...CLUSTER_RULES,
  ...LIST_RULES,
  ...DEPLOY_RULES,
  ...HOOK_RULES,
  ...SCRIPT_RULES,
  ...GENERATED_SQL,
  ...GENERATED_SCRIPTS,
  ...GENERATED_DEPLOYS,
];

// The run with the manual of the last release is for the listings and examples below.
describe.each(isReleasedManual ? [] : RULES)('the state machine', ({ title, check, mutants }) => {
  test(title, async () => {
    await using example = loadMachine();
    await check(example);
  });

  test.each(mutants)('mutant: %j replaced by %j is caught', async (from, to) => {
    await using example = loadMachine([from, to]);
    await expect(check(example)).rejects.toMatchObject({ name: 'AssertionError' });
  });
});

test('the state machine passes simulateStateMachine', async () => {
  await using example = loadMachine();
  const { seeds } = await simulateStateMachine({
    machine: () => example.create(undefined, { migrations: [NUMBERS] }),
    command: (random) => [insert(Math.floor(random.next() * 200)), insert(Math.floor(random.next() * 200))],
    state: (machine) => machine.values(),
    check: (machine) => expect(machine.values().length % 2).toBe(0),
    seeds: 1,
  });
  expect(seeds).toBe(1);
});

test("the guide's first program runs on three processes", async () => {
  await using example = loadMachine();
  const { folder } = example;
  const code = shown('runs: three databases');
  await using server = await NatsServer.start();
  await writeFile(join(folder, 'todos.mjs'), code.replace('nats://127.0.0.1:4222', server.url));
  await initAsShown('docs/guide/sqlite.md', folder, 'todos-a-log todos-b-log todos-c-log');
  const run = (id) => new RunningService('todos.mjs', [id], folder, { NODE_PATH: join(packages.sqlite, '..') });
  await using a = run('a');
  await using b = run('b');
  await using c = run('c');
  await Promise.all([a, b, c].map((service, at) => service.prints(new RegExp(`hello from ${IDS[at]}`))));
  expect(await a.end('SIGTERM'), a.output).toBe(0);
});

test("the guide's lists check before they write, and its deposit is safe to repeat", async () => {
  await using example = loadMachine();
  await using project = await UserProject.create();
  const { migrations, order, transfer, deposit } = load(await project.program('shop', shown('runs: shop')));
  const shop = await example.start('a', example.create('a', { migrations }, example.SqliteStateMachine), ALONE);
  await shop.propose([["INSERT INTO stock VALUES ('tea', 1)"], ["INSERT INTO accounts VALUES ('ada', 5), ('bob', 0)"]]);
  expect((await Promise.all([order(shop, 'tea'), order(shop, 'tea')])).map(String)).toEqual(['1,1', '0,0']);
  await transfer(shop, '1', 'ada', 'bob', 3);
  await expect(transfer(shop, '1', 'ada', 'bob', 1)).rejects.toThrow('UNIQUE');
  await expect(transfer(shop, '2', 'eve', 'bob', 1)).rejects.toThrow('FOREIGN KEY');
  await expect(transfer(shop, '2', 'ada', 'bob', 3)).rejects.toThrow('CHECK');
  expect(await shop.read((db) => db.sql('SELECT balance FROM accounts').pluck().all())).toEqual([2, 3]);
  expect(await deposit(shop, '3', 'ada', 4)).toEqual([1, 1]);
  expect(await deposit(shop, '3', 'ada', 4)).toEqual([0, 0]);
  expect(await shop.read((db) => db.sql('SELECT balance FROM accounts').pluck().all())).toEqual([6, 3]);
});

test("the guide's drizzle example compiles, and gives three replicas the same ids, blobs and big integers", async () => {
  await using example = loadMachine();
  await using project = await UserProject.create();
  await symlink(await ensureDrizzle(), join(project.folder, 'node_modules/drizzle-orm'));
  expect(await project.complaints(new Map([['orm.ts', shown('runs: drizzle')]]))).toBe('');
  const { connect, files, replaceFiles } = load(await project.program('orm', shown('runs: drizzle')));
  const migrations = ['CREATE TABLE files (id TEXT PRIMARY KEY, content BLOB, hash BLOB)'];
  const start = (id) => example.start(id, example.create(id, { migrations }, example.SqliteStateMachine));
  const replicas = await Promise.all(IDS.map(start));
  const [db, content, hash] = [connect(replicas[0]), Buffer.of(0, 255), 2n ** 64n + 1n];
  expect(await db.select().from(files).get()).toBeUndefined();
  expect(await db.insert(files).values({ hash }).returning().get()).toMatchObject({ content: null, hash });
  expect(await replicas[1].propose([db.insert(files).values({ content }).toSQL()])).toEqual([1]);
  const [, [file]] = await replaceFiles(db, content, hash);
  expect(file).toEqual({ id: expect.stringMatching(/^[\w-]{36}$/), content, hash });
  await expect(db.batch([db.delete(files), db.insert(files).values([file, file])])).rejects.toThrow('UNIQUE');
  await expect(db.transaction((inner) => inner.delete(files))).rejects.toThrow('begin');
  const twice = db.select({ one: files.id, other: files.id }).from(files);
  expect(await db.batch([twice])).toEqual([[{ one: file.id, other: file.id }]]);
  for (const replica of replicas) expect(await connect(replica).select().from(files)).toEqual([file]);

  using propose = vi.spyOn(replicas[0], 'propose');
  for (const text of ['WITH one AS (SELECT 1) SELECT * FROM one', '\nselect 1', '/* why */ SELECT 1', 'VALUES (1)']) {
    expect(await db.all(text)).toEqual([[1]]);
  }
  await db.batch([twice, twice]);
  expect(propose).not.toHaveBeenCalled();
  const code = 'SQLITE_CONSTRAINT_PRIMARYKEY';
  await expect(db.insert(files).values(file)).rejects.toMatchObject({ cause: { code } });
  await expect(db.batch([db.insert(files).values(file)])).rejects.toMatchObject({ code });
  expect(await db.all('WITH one AS (SELECT 1) DELETE FROM files RETURNING id')).toEqual([[file.id]]);
  await db.run('DROP TABLE IF EXISTS absent');
  expect(propose).toHaveBeenCalledTimes(4);

  // The connection for reads compiles the second statement, and has run nothing since the first.
  await db.run('CREATE UNIQUE INDEX by_hash ON files (hash)');
  expect(await db.all("\nINSERT INTO files (id) VALUES ('x') ON CONFLICT (hash) DO NOTHING RETURNING id")).toEqual([
    ['x'],
  ]);
});

test("the guide's loader reads both layouts of drizzle-kit, and fails if it finds nothing", async () => {
  await using project = await UserProject.create();
  const program = await project.program('loader', `${shown('runs: loader')}\nconsole.log(migrations.join());`);
  const outputFor = async (layout, names) => {
    for (const name of names) {
      const path = join(project.folder, layout, 'drizzle', name);
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, name[0]);
    }
    await using run = new RunningService(program, [], join(project.folder, layout));
    await run.end();
    return run.output.trim();
  };
  expect(await outputFor('files', ['2_a.sql', '1_b.sql', 'meta/_journal.json'])).toBe('1,2');
  expect(await outputFor('folders', ['2_a/migration.sql', '1_b/migration.sql', '1_b/snapshot.json'])).toBe('1,2');
  expect(await outputFor('empty', ['meta/_journal.json'])).toContain('has no .sql file');
});

test("the schema guard's advice gets past a command that every release rejects, in a deploy and a rollback", async () => {
  await using example = loadMachine();
  await using project = await UserProject.create();
  const { Users } = load(await project.program('users', shown('runs: schema check')));
  const [optional, required] = ['', 'NOT NULL'].map(
    (rule) => `DROP TABLE IF EXISTS users; CREATE TABLE users (name, phone ${rule})`,
  );
  for (const [migrations, applied] of [
    [[required, optional], [required]],
    [[optional], [optional, required]],
  ]) {
    const machine = example.create(crypto.randomUUID(), { migrations });
    await machine.open();
    machine.commit('migrated', ...applied.map((sql, position) => migration(position, sql)));
    const unchecked = () => machine.sql("INSERT INTO users VALUES ('bob', NULL)").run();
    expect(() => machine.commit('next', unchecked)).toThrow('let execute() throw before that statement');
    machine.execute = Users.prototype.execute;
    expect(machine.outcomes({ name: 'bob' }, { name: 'ada', phone: '1' })).toEqual(['Error: give a phone number', 1]);
  }
});

test("the guide's simulation catches an id that execute() generates", async () => {
  await using project = await UserProject.create();
  const program = await project.program('simulation', shown('runs: random id'));
  await using run = new RunningService(program, [], project.folder, { NODE_PATH: join(packages.sqlite, '..') });
  expect(await run.end()).toBe(1);
  expect(run.output).toMatch(
    /(?:replicas reach the same state|a database survives a crash).*id: '[\w-]{36}'.*id: '[\w-]{36}'/s,
  );
});

test('the runbook gets three processes past an endless list, and a refill works after the hook is removed', async () => {
  await using example = loadMachine();
  await followRunbook(example, shown('runs: skip'));
});

test("the runbook's hook skips an index in one group only, and says so", async () => {
  await using project = await UserProject.create();
  const calls = `for (const name of ['ada', 'bob', 'eve']) {
    try { hookFor(name)([], { index: 4 }); console.warn(name, 'applied'); } catch {}
  }`;
  const program = await project.program('skip', `${shown('runs: skip')}\n${calls}`);
  await using run = new RunningService(program, [], project.folder, { SKIP_COMMANDS: 'ada:4, eve:4' });
  await run.end();
  expect(run.output).toMatch(/skipping command ada:4\s+bob applied\s+skipping command eve:4/);
});

/** The size of the imported database. */
const IMPORT_MB = Number(process.env['GRAFT_SQLITE_IMPORT_MB'] ?? 1);

test(`a file of ${IMPORT_MB} MB with a full-text index is imported into a cluster, and shrunk into a group`, async () => {
  await using example = loadMachine();
  const { create, folder, start, SqliteStateMachine } = example;
  const tables = `CREATE TABLE notes (title, body); CREATE VIRTUAL TABLE words USING fts5(title, content=notes);
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${IMPORT_MB * 100})
    INSERT INTO notes (rowid, title, body) SELECT 2 * i, 'note' || i, randomblob(10000) FROM n;
    INSERT INTO words (words) VALUES ('rebuild')`;
  new Database(join(folder, 'app.db')).exec(tables).close();
  const backupOf = async (file) => {
    await using run = new RunningService('import.mjs', [file, `${file}.snapshot`, 'sql'], folder);
    expect(await run.end(), run.output).toBe(0);
    return join(folder, `${file}.snapshot`);
  };
  const machine = (name) => create(name, { migrations: ['ALTER TABLE notes ADD due'] }, SqliteStateMachine);
  const search = (db) => db.sql("SELECT rowid, title, (SELECT count(*) FROM notes) FROM words('note7')").raw().all();

  await restoreSnapshot({ file: await backupOf('app.db'), directory: join(folder, 'a-log'), id: 'a' });
  const a = await start('a', machine('a'), ALONE);
  const b = await start('b', machine('b'), { cluster: { name: 'sql' }, join: true });
  for (const replica of [a, b]) expect(await replica.read(search)).toEqual([[14, 'note7', IMPORT_MB * 100]]);
  await a.propose(['UPDATE notes SET body = NULL']);
  await Promise.all([a.close(), b.close()]);

  await using host = await ReplicaHost.start({
    id: 'a',
    cluster: { name: 'sql', ...ALONE },
    rpc: new MockRpcDriver(new MemoryNetwork()),
    initialClusterState: 'new',
    directory: join(folder, 'host'),
    timeoutMs: 30_000,
    deleteDatabase: () => {},
    start: (options) => Replica.start({ ...options, machine: machine('tenant') }),
  });
  await host.restore('tenant', await backupOf('a/state.db'));
  expect(await (await host.open('tenant')).read(search)).toEqual([[14, 'note7', IMPORT_MB * 100]]);
  const [before, after] = await Promise.all(['a', 'tenant'].map((name) => stat(join(folder, name, 'state.db'))));
  expect(after.size).toBeLessThan(before.size / 10);
});

test('a dump that is refused names the procedure for an import', async () => {
  await using example = loadMachine();
  const procedure = 'sqlite.md#importing-an-existing-database';
  await expect(example.create('a', { schema: 'PRAGMA writable_schema=ON;' }).open()).rejects.toThrow(procedure);
  new Database(join(example.folder, 'state.db')).exec(NUMBERS).close();
  await expect(example.create('.').open()).rejects.toThrow(procedure);
});

test('the deployed SQLite service writes and exports its metrics, and stays unready after a failed migration', async () => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  const changes = { NATS_URL: server.url, VOTERS: 'store-0', NODE_PATH: join(packages.sqlite, '..') };
  await using pod = await startStorePod(image, 0, changes, 'sqlite-service.mjs');
  expect(await visit(pod), pod.output).toBe('1');
  expect(await pod.metrics()).toContain('graft_replica_counts{');
  expect(await pod.end(), pod.output).toBe(0);

  // This script fails only on a database that has the row.
  await editProgram(image, 'sqlite-service.mjs', "INTEGER)'", "INTEGER)', 'INSERT INTO visits VALUES (1, 1)'");
  pod.start();
  await vi.waitFor(async () => expect((await pod.fetch('/ready')).status).toBe(500), LIMIT);
  await vi.waitFor(() => expect(pod.output).toMatch(/a request failed: .*UNIQUE/), LIMIT);
});

/** Kills processes and restarts them. Resolves with the number of kills. */
type Fault = (bank: BankCluster, id: string) => Promise<number>;

function killAt(point: string): Fault {
  return async (bank, id) => {
    bank.arm(id, point);
    await bank.untilExit(id, 'SIGKILL', point === 'snapshot' ? () => bank.request(id, '/backup') : undefined);
    bank.start(id);
    return 1;
  };
}

/** The replica needs a snapshot because it has lost its disk, or because the others have compacted what it has missed. */
function killInRestore(point: string, cause: 'lost disk' | 'behind'): Fault {
  return async (bank, id) => {
    expect(await bank.end(id, 'SIGKILL')).toBe('SIGKILL');
    if (cause === 'lost disk') bank.lose(id, 'log', 'db');
    await bank.compact(IDS.filter((other) => other !== id));
    bank.arm(id, point);
    bank.start(id);
    await bank.untilExit(id, 'SIGKILL');
    bank.start(id);
    return 2;
  };
}

const killAll: Fault = async (bank) => {
  expect(await Promise.all(IDS.map((id) => bank.end(id, 'SIGKILL')))).toEqual(IDS.map(() => 'SIGKILL'));
  for (const id of IDS) bank.start(id);
  return IDS.length;
};

/** Their number is no multiple of three, so a long run tries each on every replica. */
const FAULTS = [
  killAt('batch'),
  killAt('snapshot'),
  killInRestore('after rename', 'behind'),
  killAll,
  killInRestore('write scratch file', 'lost disk'),
  killAt('commit'),
  killInRestore('before rename', 'behind'),
  killAt('sync state.db-wal'),
  killInRestore('after rename', 'lost disk'),
  killAll,
];
const KILLS = Number(process.env['GRAFT_SQLITE_KILLS'] ?? 4);

async function answersAsDocumented(bank: BankCluster): Promise<void> {
  expect(await bank.request('a', '/transfer?id=1&from=bank&to=ada&amount=50')).toBe('200 done');
  expect(await bank.request('b', '/transfer?id=1&from=bank&to=ada&amount=50')).toBe('200 already done');
  expect(await bank.request('b', '/transfer?id=1&from=bank&to=bob&amount=50')).toMatch(/^409 .* another transfer/);
  expect(await bank.request('c', '/transfer?id=2&from=ada&to=bob&amount=80')).toBe('409 ada has only 50');
  expect(await bank.request('c', '/transfer?id=2&from=ada&to=bob&amount=-1')).toMatch(/^400 amount/);
  expect(await bank.request('c', '/transfer?amount=1')).toBe('400 give id, from and to');
  expect(await bank.request('c', '/balance?of=ada')).toBe('200 50');
}

async function fillDatabase(bank: BankCluster): Promise<void> {
  bank.arm('a', 'full disk');
  await bank.untilExit('a', 1);
  expect(bank.output('a')).toContain('database or disk is full');
  bank.start('a');
}

/** At first the log's only segment still has all entries, and refills the database. */
async function loseDatabase(bank: BankCluster): Promise<void> {
  await bank.compact(['b']);
  await bank.end('b', 'SIGKILL');
  bank.lose('b', 'db');
  bank.start('b');
}

/** A log that began with a snapshot cannot refill it, so the replica refuses to start until the log is gone too. */
async function loseDatabaseThenDisk(bank: BankCluster): Promise<void> {
  await loseDatabase(bank);
  await bank.untilExit('b', 1);
  expect(bank.output('b')).toContain('the database of the state machine is empty');
  bank.lose('b', 'log', 'db');
  bank.start('b');
}

async function restoreBackup(bank: BankCluster): Promise<void> {
  const [file, saved] = [join(bank.folder, 'bank.snapshot'), bank.acknowledged.length];
  await writeFile(file, (await bank.fetch('c', '/backup')).body);
  await bank.stopLoad();
  expect(await bank.request('a', '/transfer?id=late&from=kim&to=ada&amount=1')).toBe('200 done');
  for (const id of IDS) expect(await bank.end(id, 'SIGTERM'), bank.output(id)).toBe(0);
  for (const id of IDS) bank.lose(id, 'log', 'db');
  bank.acknowledged.length = saved;

  await restoreSnapshot({ file, directory: join(bank.folder, 'bank-a-log'), id: 'a' });
  for (const id of IDS) bank.start(id, id === 'a' ? {} : { JOIN: bank.peerUrl('a') });
  await bank.untilHealthy();
  expect(await bank.request('b', '/balance?of=kim')).toBe('200 1');
  bank.startLoad();
}

/** Audits after each fault, since a later snapshot would overwrite a wrong database. */
async function underLoad<Result>(bank: BankCluster, fault: (bank: BankCluster) => Promise<Result>): Promise<Result> {
  bank.startLoad();
  await bank.untilTransfers(10);
  const result = await fault(bank);
  await bank.untilHealthy();
  await bank.untilTransfers(1);
  await bank.audit();
  return result;
}

test(`the bank keeps its total and all acknowledged transfers through ${KILLS} kills, lost files and a restore`, {
  timeout: 300_000 + KILLS * 10_000,
}, async () => {
  expect(KILLS, 'GRAFT_SQLITE_KILLS').toBeGreaterThan(0);
  await using bank = await BankCluster.create();
  for (const id of IDS) bank.start(id);
  await bank.untilHealthy();
  await answersAsDocumented(bank);
  // The load leaves this account alone.
  expect(await bank.request('a', '/transfer?id=3&from=bank&to=kim&amount=1')).toBe('200 done');

  await underLoad(bank, loseDatabase);
  for (let [kills, round] = [0, 0]; kills < KILLS; round++) {
    kills += await underLoad(bank, () => FAULTS[round % FAULTS.length](bank, IDS[round % IDS.length]));
  }
  for (const fault of [fillDatabase, restoreBackup, loseDatabaseThenDisk]) await underLoad(bank, fault);
});

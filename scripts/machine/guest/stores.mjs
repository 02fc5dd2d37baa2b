// Runs in the guest: a workload for each kind of store, on the disk at /data. Each acknowledges a fact, which is a name with
// a number that only grows, once the library has acknowledged the write.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import Database from 'better-sqlite3';
import { FileLog, Node } from 'graft-election';
import { HttpRpcDriver } from 'graft-election/http';
import { Pool, Voter } from 'graft-election/pool';
import { Replica, ReplicaHost, ReplicatedMap, verifySnapshot } from 'graft-election/replica';
import { SqliteStateMachine } from 'graft-election/sqlite';
import { MockRpcDriver } from 'graft-election/testing';

/**
 * @typedef {object} Store
 * @property {(step: number) => Promise<unknown>} step does some work.
 * @property {(fact: string) => number | Promise<number>} find returns the stored number of a fact.
 * @typedef {object} Run see store-server.mjs.
 */

const BACKUP = '/data/owners.snapshot';
const MIGRATIONS = [
  'CREATE TABLE t (n INTEGER PRIMARY KEY, body); CREATE TABLE total (n); INSERT INTO total VALUES (0)',
];

/** Text by which the disk can recognize a write. Logs have it in upper case, and databases in lower case. */
const payload = (/** @type {number} */ n, /** @type {number} */ bytes) => `PAYLOAD${n};`.repeat(bytes / 10);

/** @param {Run} run */
function nodeOptions(run, id = 'a', voters = ['a']) {
  const ms = voters.length === 1 ? 900 : 3_000;
  const timings = { electionTimeoutMinMs: ms, electionTimeoutMaxMs: ms * 1.2, heartbeatIntervalMs: ms / 4 };
  const rpc = new MockRpcDriver(run.network);
  return { id, cluster: { name: 'x', voters }, rpc, timings, handler: { asyncError: run.report } };
}

/** @param {Run} run */
function replicaOptions(run, id = 'a', voters = ['a']) {
  return {
    ...nodeOptions(run, id, voters),
    initialClusterState: 'new',
    directory: `/data/${id}`,
    timeoutMs: 60_000,
    snapshotAfterBytes: 1e6,
  };
}

/** @param {(id: string) => string} folderOf */
const sqliteMachine = (folderOf) => new SqliteStateMachine({ folderOf, migrations: MIGRATIONS });

/** @param {Run} run */
function startSqlite(run, id = 'a', voters = ['a']) {
  return run.keep(
    Replica.start({ ...replicaOptions(run, id, voters), machine: sqliteMachine(() => `/data/${id}-db`) }),
  );
}

/** @type {(replica: Replica, bytes: number) => Promise<number>} adds a row, and returns the number of rows. */
async function insert(replica, bytes) {
  const [[{ n }]] = await replica.propose([
    ['UPDATE total SET n = n + 1 RETURNING n'],
    ['INSERT INTO t SELECT n, lower(?) FROM total', payload(0, bytes)],
  ]);
  return n;
}

/** @type {(replica: Replica, id?: string) => Promise<number>} checks the rows, and with an `id` the whole file. */
async function countRows(replica, id) {
  const intact = "SELECT count(*) FROM t WHERE body != '' AND replace(body, 'payload0;', '') = ''";
  const { total, count } = await replica.read((db) =>
    db.sql(`SELECT n AS total, (${intact}) AS count FROM total`).get(),
  );
  assert.equal(count, total, 'the intact rows differ from their counter');
  if (id === undefined) return count;
  const file = new Database(`/data/${id}-db/state.db`, { readonly: true });
  try {
    assert.equal(file.pragma('integrity_check', { simple: true }), 'ok');
  } finally {
    file.close();
  }
  return count;
}

/**
 * Saves backups again and again, as a nightly job does. The map is on another disk, so that its syncs cannot
 * make the backup durable.
 * @param {Run} run
 * @param {(map: ReplicatedMap) => Promise<unknown>} save
 * @returns {Store}
 */
function backups(run, save) {
  const start = async () => {
    const rpc = new HttpRpcDriver({ peers: { a: 'http://127.0.0.1:7400' }, allowAdmin: true });
    const options = { ...replicaOptions(run), rpc, timings: 'relaxed', directory: await mkdtemp('/run/map-') };
    return await run.keep(ReplicatedMap.start(options));
  };
  // The command replaces one file, and the manual's program adds one each time. All must be intact.
  const largest = async () => {
    const files = readdirSync('/data').filter((name) => name.endsWith('.snapshot'));
    const summaries = await Promise.all(files.map((name) => verifySnapshot(`/data/${name}`)));
    return Math.max(0, ...summaries.map(({ bytes }) => bytes));
  };
  let map;
  return {
    find: largest,
    async step(n) {
      map ??= await start();
      // The size identifies the backup, and grows with the step.
      await map.set('key', payload(0, 100_000 + 100 * n));
      await save(map);
      run.ack('size of the backup', await largest());
    },
  };
}

/** @type {Record<string, (run: Run, facts: Record<string, number>) => Promise<Store>>} */
export const STORES = {
  async 'vote file'(run) {
    // The terms of a new file begin at the date, so a rising term would prove nothing. The stored term is read first.
    const log = new FileLog('/data/vote.json');
    const { term } = await log.open();
    await log.close();
    const node = await run.keep(Node.start({ ...nodeOptions(run), log: '/data/vote.json' }));
    return {
      find: () => term,
      async step() {
        if (node.isLeader()) await node.stepDown();
        while (!node.isLeader() && !run.isClosed) await sleep(100);
        run.ack('term', node.status().term);
      },
    };
  },

  async 'pool voter'(run, facts) {
    const initialClusterState = facts.token === undefined ? 'new' : 'existing';
    const options = { id: 'v', voters: ['v'], directory: '/data/v', initialClusterState, promiseMs: 1_500 };
    const voter = await run.keep(Voter.start({ ...options, rpc: new MockRpcDriver(run.network) }));
    voter.on('asyncError', run.report);
    const pool = await run.keep(Pool.join({ name: 'p', rpc: new MockRpcDriver(run.network) }));
    const nextToken = async () => {
      const stop = new AbortController();
      let token;
      const work = ({ term }) => {
        token = term;
        stop.abort();
      };
      await Promise.allSettled([pool.lead('job', work, { signal: stop.signal })]);
      return token ?? assert.fail('the work did not start');
    };
    return { find: async () => (await nextToken()) - 1, step: async () => run.ack('token', await nextToken()) };
  },

  async map(run) {
    const map = await run.keep(ReplicatedMap.start(replicaOptions(run)));
    const write = async (key, n, bytes) => {
      await map.set(key, { n, bytes, body: payload(n, bytes) });
      run.ack(key, n);
    };
    return {
      async find(key) {
        const { n = 0, bytes = 0, body = '' } = (await map.get(key)) ?? {};
        assert.ok(body === payload(n, bytes), `${key} is corrupt`);
        return n;
      },
      step: (n) => Promise.all([write(`small ${n % 10}`, n, 100), write(`large ${n % 3}`, n, 200_000)]),
    };
  },

  async SQLite(run) {
    const replica = await startSqlite(run);
    return {
      find: () => countRows(replica, 'a'),
      async step(n) {
        run.ack('rows', await insert(replica, n % 2 === 1 ? 100 : 250_000));
        if (n % 5 === 0) await replica.takeSnapshot();
      },
    };
  },

  /** All lose power together. One keeps falling behind, so that a snapshot replaces its database. */
  async 'three SQLite replicas'(run) {
    const ids = ['a', 'b', 'c'];
    const replicas = [];
    for (const id of ids) replicas.push(await startSqlite(run, id, ids));
    return {
      find: async () => Math.min(...(await Promise.all(replicas.map((each, at) => countRows(each, ids[at]))))),
      async step(n) {
        run.ack('rows', await insert(replicas[0], 1_000));
        if (n % 10 !== 0) return;
        await replicas[2].close();
        for (let round = 0; round < 3; round++) {
          await replicas[0].propose(['UPDATE total SET n = n WHERE length(?) > 0', payload(n, 400_000)]);
          for (const replica of replicas.slice(0, 2)) await replica.takeSnapshot();
        }
        const inode = () => statSync('/data/c-db/state.db').ino;
        const before = inode();
        replicas[2] = await startSqlite(run, 'c', ids);
        await countRows(replicas[2]);
        assert.notEqual(inode(), before, 'no snapshot has replaced the database');
      },
    };
  },

  /** A database for each tenant: writes, creations, removals, backups, and restores that replace a group. */
  async host(run) {
    const folderOf = (name, id) => `/data/tenants/${name}.${id}`;
    const host = await run.keep(
      ReplicaHost.start({
        ...replicaOptions(run),
        start: (options, name) => Replica.start({ ...options, machine: sqliteMachine((id) => folderOf(name, id)) }),
        deleteDatabase: (id, name) => rm(folderOf(name, id), { recursive: true, force: true }),
      }),
    );
    return {
      async find(fact) {
        const [kind, name] = fact.split(' ');
        if (kind === 'rows') return await countRows(await host.open(name, { create: false }));
        if (kind === 'removed') return Number(!(await host.names()).includes(name));
        const { groups } = JSON.parse(readFileSync(`/data/${name}/manifest.json`, 'utf8'));
        for (const { file } of groups) await verifySnapshot(`/data/${name}/${file}`);
        return groups.length;
      },
      async step(n) {
        const name = `tenant-${n % 2}`;
        run.ack(`rows ${name}`, await insert(await host.open(name), 10_000));
        if (n % 10 === 4) {
          await insert(await host.open(`brief-${n}`), 500_000);
          await host.remove(`brief-${n}`);
          run.ack(`removed brief-${n}`, 1);
        }
        if (n % 10 === 8) {
          const { groups } = await host.backup(`/data/backup-${n}`);
          run.ack(`backup backup-${n}`, groups.length);
          const { file } = groups.find((group) => group.name === name);
          await host.restore(name, `/data/backup-${n}/${file}`, { replace: true });
        }
      },
    };
  },

  async 'backup by the command'(run) {
    const args = ['snapshot', 'save', BACKUP, '--cluster=x', '--peers=a=http://127.0.0.1:7400', '--timeout=60s'];
    return backups(run, () => promisify(execFile)('graft', args));
  },

  async "backup by the manual's program"(run) {
    const page = readFileSync('/usr/lib/node_modules/graft-election/docs/operations/backups.md', 'utf8');
    const listing = page.match(/(?<=```ts\n).*?(?=```)/gs).find((code) => code.includes('await map.snapshot()'));
    const [, imports, body] = /^((?:import [^\n]*\n)*)(.*)$/s.exec(listing);
    writeFileSync('/opt/check/listing.mjs', `${imports}export default async (map) => {${body}};`);
    const { default: save } = await import('/opt/check/listing.mjs');
    return backups(run, (map) => {
      process.chdir('/data');
      return save(map).finally(() => process.chdir('/'));
    });
  },
};

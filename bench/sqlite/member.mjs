// One process of a `Trio`: a table of keys and values on graft-election/sqlite, or a ReplicatedMap.
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { load, takeOrders } from '../replica/orders.mjs';

const { system, example, place, directory, peerPorts } = JSON.parse(process.argv[2]);
const { HttpRpcDriver, Replica, ReplicatedMap, SqliteStateMachine } = await import(pathToFileURL(example).href);

const VALUE_BYTES = 100;
const ROWS_PER_COMMAND = 5_000;
const JOIN_TIMEOUT_MS = 180_000;
const keyOf = (at) => `key-${String(at).padStart(9, '0')}`;

class Table extends SqliteStateMachine {
  restores = 0;

  execute({ key, value, fillFrom }) {
    if (fillFrom === undefined) {
      this.sql('INSERT INTO kv VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value').run(key, value);
      return;
    }
    this.sql(`
      WITH RECURSIVE numbers(n) AS (SELECT ? UNION ALL SELECT n + 1 FROM numbers LIMIT ${ROWS_PER_COMMAND})
      INSERT INTO kv SELECT format('key-%09d', n), format('%${VALUE_BYTES}d', n) FROM numbers`).run(fillFrom);
  }

  restore(...args) {
    this.restores += 1;
    return super.restore(...args);
  }

  bytes() {
    return this.sql('SELECT page_count * page_size AS bytes FROM pragma_page_count, pragma_page_size').get().bytes;
  }
}

const schema = 'CREATE TABLE kv (key TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID';
const machine = new Table({ folderOf: () => join(directory, 'database'), schema });
const addresses = peerPorts.map((port) => `http://127.0.0.1:${port}`);
const delays = monitorEventLoopDelay({ resolution: 5 });
let [replica, map] = [];
let writes = 0;

function write(at) {
  // SQLite does not write a page whose content is unchanged.
  const [key, value] = [keyOf(at), String(writes++).padEnd(VALUE_BYTES, 'x')];
  return map === undefined ? replica.propose({ key, value }) : map.set(key, value);
}

await takeOrders({
  leads: () => replica?.election.isLeader() ?? false,

  /** Returns the milliseconds that start() takes. */
  async start() {
    const options = {
      cluster: { name: 'bench', voters: place === 0 ? ['a'] : undefined },
      join: place > 0 && addresses[0],
      id: 'abc'[place],
      rpc: new HttpRpcDriver({ address: addresses[place] }),
      initialClusterState: 'new',
      directory: join(directory, 'log'),
      timeoutMs: 120_000,
      handler: { asyncError: (error) => error.code === 'STATE_MACHINE_FAILED' && console.error(error) },
    };
    const begunMs = performance.now();
    if (system === 'map') map = await ReplicatedMap.start(options);
    replica = map?.replica ?? (await Replica.start({ ...options, machine }));
    delays.enable();
    return performance.now() - begunMs;
  },

  async fill({ bytes }) {
    let rows = 0;
    for (; machine.bytes() < bytes; rows += ROWS_PER_COMMAND) await replica.propose({ fillFrom: rows });
    return rows;
  },

  /** The entries since the last snapshot but one are kept. */
  async compact() {
    for (let round = 0; round < 2; round++) await write(0).then(() => replica.takeSnapshot());
    return true;
  },

  async untilVoter() {
    const isVoter = ({ id, role }) => id === replica.election.id && role === 'voter';
    const signal = AbortSignal.timeout(JOIN_TIMEOUT_MS);
    while (!(await replica.members.list()).some(isVoter)) await sleep(20, undefined, { signal });
    return await replica.read(() => machine.restores);
  },

  commit: () => write(0).then(() => true),
  load: (order) =>
    load(() => write(order.isRandom ? Math.floor(Math.random() * order.keys) : writes % order.keys), order),

  /** The block is the longest since the last call. */
  usage() {
    const blockMs = delays.max / 1e6;
    delays.reset();
    return { blockMs, term: replica?.election.status().term ?? 0, peakBytes: process.resourceUsage().maxRSS * 1_024 };
  },
});

// Callbacks see the AsyncLocalStorage context in which they were given, whichever call, timer or message triggers them.
import { AsyncLocalStorage } from 'node:async_hooks';
import { afterAll, expect, test } from 'vitest';
import { MemoryLog, Node } from '../../src/index.ts';
import { Replica, ReplicaHost } from '../../src/replica/index.ts';
import { ApplyQueue } from '../../src/replica/machine/apply-queue.ts';
import { MigrationGate } from '../../src/replica/machine/persistent/migration-gate.ts';
import { AsyncContext } from '../../src/runtime/async-context.ts';
import {
  MemoryNetwork,
  MockRpcDriver,
  SimulatedClock,
  SimulatedHostStorage,
  seededRng,
} from '../../src/testing/index.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { mutate } from '../replica/persistent/ledger.ts';
import { every, MemoryStore } from '../schedule/stage.ts';

const tenant = new AsyncLocalStorage();
afterAll(() => tenant.disable());

/** `note(name)` returns a callback, and `seen` has the contexts in which each one was called. */
function recorder() {
  const seen = {};
  const note = (name, result?) => () => {
    seen[name] = [...new Set([...(seen[name] ?? []), tenant.getStore()])];
    return result;
  };
  const work =
    (name) =>
    ({ signal, lost }) => {
      note(name)();
      signal.addEventListener('abort', note(`${name}: signal`));
      return new Promise((resolve) => lost.addEventListener('abort', resolve)).then(note(`${name}: end`));
    };
  return { seen, note, work };
}

const asStranger = (story) => () => tenant.run('stranger', story);

test(
  'the hooks, logger, log, listeners, work and jobs of a node',
  asStranger(async () => {
    const { seen, note, work } = recorder();
    const clock = new SimulatedClock();
    const node = await tenant.run('start', () =>
      Node.start({
        ...{
          id: 'a',
          cluster: { name: 'c', voters: ['a'] },
          clock,
          rpc: new MockRpcDriver(new MemoryNetwork({ clock })),
        },
        log: Object.assign(new MemoryLog(), { save: note('log', Promise.resolve()) }),
        handler: {
          stateChange: note('stateChange'),
          asyncError: note('asyncError'),
          currentState: note('currentState'),
        },
        logger: Object.fromEntries(['debug', 'info', 'warn', 'error'].map((level) => [level, note('logger')])),
      }),
    );
    const [listener, removed] = [note('listener'), note('removed')];
    tenant.run('on', () => node.on('elected', listener).on('elected', removed));
    tenant.run('once', () => node.once('elected', listener).off('elected', removed));
    void tenant.run('lead', () => node.lead(work('work')));
    void tenant.run('lead', () =>
      node.lead(({ lost }) => new Promise((resolve) => lost.addEventListener('abort', () => resolve(note('lost')())))),
    );
    void tenant.run('schedule', () =>
      node.schedule('job', every(1), work('job'), { store: new MemoryStore(), timeoutMs: 100 }),
    );
    await clock.advance(5_000);
    await clock.settled(node.close());
    expect(seen).toEqual({
      ...{ log: ['start'], stateChange: ['start'], asyncError: ['start'], currentState: ['start'], logger: ['start'] },
      ...{ work: ['lead'], 'work: signal': ['lead'], 'work: end': ['lead'], lost: ['lead'] },
      ...{ listener: ['on', 'once'], job: ['schedule'], 'job: signal': ['schedule'], 'job: end': ['schedule'] },
    });
  }),
);

test(
  'the work, shards and jobs of a pool, even if one shard enters another context',
  asStranger(async () => {
    const { seen, note } = recorder();
    const sim = new PoolSim();
    for (const id of ['v1', 'v2', 'v3']) await sim.startVoter(id);
    const { pool } = await sim.join('a');
    const shard = () => {
      note('shard')();
      tenant.enterWith('one shard');
    };
    void tenant.run('lead', () => pool.lead('sync', note('work')));
    void tenant.run('shards', () => pool.lead({ name: 'tenant', shards: 3 }, shard));
    void tenant.run('schedule', () => pool.schedule('job', every(1), note('job'), { store: new MemoryStore() }));
    await sim.clock.advance(10_000);
    expect(seen).toEqual({ work: ['lead'], shard: ['shards'], job: ['schedule'] });
  }),
);

test(
  'the callbacks of a host, and the state machine of each group',
  asStranger(async () => {
    const { seen, note } = recorder();
    const [clock, rng] = [new SimulatedClock(), seededRng(1)];
    const network = new MemoryNetwork({ clock, rng });
    const cluster = { name: 'c', voters: ['a', 'b', 'c'] };
    const start = (options, name) => {
      note('start')();
      tenant.enterWith(name);
      const machine = { apply: note(`apply ${name}`), snapshot: note(`snapshot ${name}`, []), restore() {} };
      return Replica.start({ ...options, machine, snapshotAfterBytes: 1_024 });
    };
    const serve = (group, command) => note('serve', group)().propose(command);
    const startHost = (id) => {
      const storage = new SimulatedHostStorage({ owner: { cluster: 'c', id }, rng });
      const parts = { rpc: new MockRpcDriver(network), storage, clock, rng };
      return ReplicaHost.start({ id, cluster, start, serve, deleteDatabase: note('deleteDatabase'), ...parts });
    };
    const hosts = await clock.settled(tenant.run('host', () => Promise.all(cluster.voters.map(startHost))));
    for (const name of ['acme', 'globex']) {
      await clock.settled(hosts[0].open(name));
      for (const host of hosts) await clock.settled(tenant.run('caller', () => host.call(name, 'x'.repeat(2_000))));
    }
    await clock.advance(3_000);
    await clock.settled(hosts[0].remove('acme'));
    await clock.advance(3_000);
    await clock.settled(Promise.all(hosts.map((host) => host.close())));
    // A call that is served on the caller's own host is an ordinary function call.
    expect({ ...seen, serve: seen.serve.toSorted() }).toEqual({
      ...{ start: ['host'], serve: ['caller', 'host'], deleteDatabase: ['host'] },
      ...{
        'apply acme': ['acme'],
        'snapshot acme': ['acme'],
        'apply globex': ['globex'],
        'snapshot globex': ['globex'],
      },
    });
  }),
);

const USERS = ['ada', 'bob', 'eve'];
const currentUser = async () => tenant.getStore();
const asEachUser = (call) => Promise.all(USERS.map((user) => tenant.run(user, call, user)));

function readsDuringMigration() {
  const gate = new MigrationGate({ readMissing: async () => [] });
  return asEachUser(() => gate.pass(currentUser, 0, undefined));
}

test('reads that wait for the migrations', async () => {
  expect(await readsDuringMigration()).toEqual(USERS);
});

test('mutant: unless the gate restores their contexts, all reads run as the first user', async () => {
  mutate(AsyncContext, 'run', (call) => call());
  expect(await readsDuringMigration()).toEqual(['ada', 'ada', 'ada']);
});

test('the snapshot() of backups that wait for the state machine', async () => {
  const queue = new ApplyQueue({ clock: new SimulatedClock() });
  void tenant.run('start', () => queue.replace(1, async () => undefined));
  expect(await asEachUser(() => queue.betweenEntries(currentUser))).toEqual(USERS);
});

test('reads that share a round trip, and updates that queue for one key', async () => {
  const cluster = new Cluster();
  const [, { map }] = await cluster.found('abc');
  expect(await cluster.settled(asEachUser(() => map.replica.read(currentUser)))).toEqual(USERS);
  expect(await cluster.settled(asEachUser(() => map.update('user', currentUser)))).toEqual(USERS);
});

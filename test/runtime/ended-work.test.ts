// Work that has failed or returned may have left a branch or a timer running. Its signals tell that to stop, on each product.
import { getEventListeners, once } from 'node:events';
import { describe, expect, test } from 'vitest';
import type { Leadership, Work } from '../../src/index.ts';
import { Sim } from '../election/node/sim.ts';
import { Hosts } from '../host/hosts.ts';
import { SimulatedMaps } from '../map/simulated-maps.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { Cluster } from '../replica/members/cluster.ts';

const instanceOf = (id: string, election, owner = election) => ({
  id,
  lead: (work: Work, options) => owner.lead(work, options),
  stepDown: () => election.stepDown(),
  close: () => owner.close(),
});

async function startNodes() {
  const sim = new Sim();
  await sim.elect();
  return { world: sim, instances: [...sim.members.values()].map(({ node }) => instanceOf(node.id, node)) };
}

async function startPool(what, election: string) {
  const sim = new PoolSim();
  await sim.startVoters();
  const instances = [];
  for (const id of ['a', 'b']) {
    const { pool } = await sim.join(id);
    const lead = (work: Work, options) => pool.lead(what, work, options);
    instances.push({ id, lead, stepDown: () => pool.stepDown(election), close: () => pool.close() });
  }
  return { world: sim, instances };
}

const PRODUCTS = {
  nodes: startNodes,
  'a pool': () => startPool('report', 'report'),
  'a shard': () => startPool({ name: 'tenant', shards: ['acme'] }, 'tenant.acme'),
  replicas: async () => {
    const world = new SimulatedMaps();
    const maps = await world.start();
    return { world, instances: maps.map(({ replica }) => instanceOf(replica.id, replica.election, replica)) };
  },
  'a group of hosts': async () => {
    const world = await Hosts.start();
    const maps = await world.settle(Promise.all(world.ids.map((id) => world.host(id).open('acme'))));
    const instances = maps.map(({ replica }) => ({
      ...instanceOf(replica.id, replica.election, replica),
      close: () => world.host(replica.id).close(),
    }));
    return { world, instances };
  },
};

/** Runs `work` in the first leadership. `aborts` lists its aborts, and the start of the next run on any instance. */
async function leading(start, work: Work, options = {}) {
  const { world, instances } = await start();
  const { clock, network } = world;
  const aborts: string[] = [];
  let first: { leader; leadership: Leadership } | undefined;
  for (const instance of instances) {
    const firstOnly: Work = (leadership) => {
      if (first !== undefined) return void aborts.push('next run');
      first = { leader: instance, leadership };
      for (const name of ['signal', 'lost']) leadership[name].addEventListener('abort', () => aborts.push(name));
      return work(leadership);
    };
    instance.lead(firstOnly, options).catch(() => undefined);
  }
  await clock.advanceUntil(() => first !== undefined, 20_000);
  // The leader has to know a successor.
  await clock.advance(500);
  const untilNextRun = () => clock.advanceUntil(() => aborts.includes('next run'), 20_000);
  return { ...first, clock, network, aborts, untilNextRun };
}

const failing: Work = ({ sleep }) => sleep(1_000).then(() => Promise.reject(new Error('no database')));
const returning: Work = () => undefined;

describe.each(Object.entries(PRODUCTS))('on %s', (_, start) => {
  test.each([true, false])('both signals of failed work abort before the next run, with retry: %s', async (retry) => {
    const { leadership, aborts, untilNextRun } = await leading(start, failing, { retry });
    await untilNextRun();
    expect(aborts).toEqual(['lost', 'signal', 'next run']);
    for (const { reason } of [leadership.signal, leadership.lost]) {
      expect(reason).toMatchObject({ code: 'WORK_FAILED', cause: { message: 'no database' } });
    }
  });

  test('both signals of work that has returned abort when the lease is lost, and no sooner', async () => {
    const { leader, network, aborts, untilNextRun } = await leading(start, returning);
    expect(aborts).toEqual([]);
    network.isolate(leader.id);
    await untilNextRun();
    network.heal();
    expect(aborts).toEqual(['lost', 'signal', 'next run']);
  });

  describe.each(['stepDown', 'close'])('during %s()', (method) => {
    test.each([
      ['has returned earlier', returning, ['signal']],
      ['returns when asked', ({ signal }) => once(signal, 'abort'), ['signal']],
      ['throws the abort', ({ sleep }) => sleep(60_000), ['signal']],
      [
        'fails while it stops',
        ({ signal }) => once(signal, 'abort').then(() => Promise.reject(new Error('flush failed'))),
        ['signal', 'lost'],
      ],
    ])('work that %s', async (_what, work, expected) => {
      const { leader, clock, aborts, untilNextRun } = await leading(start, work);
      await clock.settled(leader[method]());
      await untilNextRun();
      expect(aborts).toEqual([...expected, 'next run']);
    });
  });

  test('aborting lead() aborts only `signal` of work that has returned', async () => {
    const abort = new AbortController();
    const { clock, aborts } = await leading(start, returning, { signal: abort.signal });
    abort.abort();
    await clock.advance(100);
    expect(aborts).toEqual(['signal']);
  });
});

test('a replica that keeps leading aborts failed work before it retries in the same term', async () => {
  const cluster = new Cluster();
  const [{ map }] = await cluster.found('a');
  const runs: Leadership[] = [];
  const overlapping: number[] = [];
  const work: Work = (leadership) => {
    overlapping.push(runs.filter(({ signal, lost }) => !signal.aborted || !lost.aborted).length);
    runs.push(leadership);
    throw new Error('a bad row');
  };
  void map.replica.lead(work, { retry: true });
  await cluster.run(3_000);
  expect({ overlapping, term: runs[1].term }).toEqual({ overlapping: [0, 0], term: runs[0].term });
});

describe('a listener of `lost` that closes the node', () => {
  const closing = (node, work: Work): Work => {
    return (leadership) => {
      leadership.lost.addEventListener('abort', () => void node.close());
      return work(leadership);
    };
  };

  test('does not hide the failure from lead()', async () => {
    const sim = new Sim(['a']);
    const { node } = (await sim.elect()).leader;
    await expect(sim.run(node.lead(closing(node, failing)))).rejects.toMatchObject({ code: 'WORK_FAILED' });
  });

  test('runs after the failure was reported, so that a program which exits there has logged it', async () => {
    const sim = new Sim(['a']);
    const { node, told } = (await sim.elect()).leader;
    let codes: unknown;
    const work: Work = (leadership) => {
      leadership.lost.addEventListener('abort', () => (codes = [...told.codes]));
      return failing(leadership);
    };
    await sim.run(node.lead(closing(node, work), { retry: true }));
    expect(codes).toEqual(['WORK_FAILED']);
  });

  test('does not keep `lost` from other work that has returned', async () => {
    const sim = new Sim();
    const { node } = (await sim.elect()).leader;
    let other: Leadership | undefined;
    void node.lead(closing(node, returning));
    void node.lead((leadership) => {
      other = leadership;
    });
    await sim.clock.advance(10);
    sim.network.isolate(node.id);
    await sim.clock.advanceUntil(() => other.signal.aborted, 5_000);
    sim.network.heal();
    expect(other.lost.aborted).toBe(true);
  });
});

test('other work that outlasts drainTimeoutMs does not abort `lost` of work that has returned', async () => {
  const { leader, clock, aborts, untilNextRun } = await leading(startNodes, returning);
  void leader.lead(() => new Promise(() => undefined));
  await clock.advance(10);
  await clock.settled(leader.stepDown());
  await untilNextRun();
  expect(aborts).toEqual(['signal', 'next run']);
});

test('the signals of a term that was handed over hold no listener, and a later lost lease does not reach them', async () => {
  const sim = new Sim();
  const { node } = (await sim.elect()).leader;
  const runs: Leadership[] = [];
  void node.lead((leadership) => void runs.push(leadership));
  await sim.clock.advance(300);
  const successor = await sim.run(node.transfer());
  await sim.clock.advance(300);
  await sim.run(sim.member(successor).node.transfer({ to: node.id }));
  await sim.clock.advance(300);
  sim.network.isolate(node.id);
  await sim.clock.advanceUntil(() => runs[1].signal.aborted, 5_000);
  sim.network.heal();
  expect(runs.map(({ lost }) => lost.aborted)).toEqual([false, true]);
  expect(runs.flatMap(({ signal, lost }) => [signal, lost].flatMap((it) => getEventListeners(it, 'abort')))).toEqual(
    [],
  );
});

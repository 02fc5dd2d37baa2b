// docs/operations/monitoring.md, "Status and events": every product behaves alike.
import { on } from 'node:events';
import * as prom from 'prom-client';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { GraftError, MemoryLog, Node } from '../../src/index.ts';
import { NodeMetrics } from '../../src/metrics/index.ts';
import { MemoryJournal, Pool, Voter } from '../../src/pool/index.ts';
import { Replica, ReplicaHost, ReplicatedMap } from '../../src/replica/index.ts';
import { SimulatedHostStorage } from '../../src/testing/disk/simulated-host-storage.ts';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.ts';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from '../../src/testing/index.ts';
import { seededRng } from '../../src/testing/random.ts';
import { samplesOf } from '../metrics/exposition.ts';
import { LIMIT, Threads } from '../thread/threads.ts';

/** Starts products that are alone in their cluster, and closes them after the test. */
class Stage {
  readonly clock = new SimulatedClock();
  readonly rpc = new MockRpcDriver(new MemoryNetwork({ clock: this.clock }));
  readonly base = { clock: this.clock, rpc: this.rpc, rng: seededRng(1) };
  readonly node = { ...this.base, id: 'a', cluster: { name: 'alone', voters: ['a'] } };
  readonly #disk = { owner: { cluster: 'alone', id: 'a', voters: ['a'] }, rng: seededRng(2) };
  readonly replica = { ...this.node, storage: new SimulatedLogStorage(this.#disk) };
  readonly host = { ...this.node, storage: new SimulatedHostStorage(this.#disk) };

  async start<Product extends { close(): Promise<void> }>(starting: Promise<Product>): Promise<Product> {
    const product = await this.clock.settled(starting);
    onTestFinished(() => this.clock.settled(product.close()));
    return product;
  }
}

const machine = () => ({ apply() {}, snapshot: () => [], restore() {} });
const fail = (): never => {
  throw new Error('a bug in the listener');
};

const ELECTING = {
  Node: (stage: Stage) => stage.start(Node.start({ ...stage.node, log: new MemoryLog() })),
  ThreadedNode: async () => (await Threads.create()).start(),
  Replica: (stage: Stage) => stage.start(Replica.start({ ...stage.replica, machine: machine() })),
  ReplicatedMap: (stage: Stage) => stage.start(ReplicatedMap.start(stage.replica)),
  ReplicaHost: (stage: Stage) => stage.start(ReplicaHost.start(stage.host)),
  'a group': async (stage: Stage) => {
    const host = await ELECTING.ReplicaHost(stage);
    return await stage.clock.settled(host.on('asyncError', () => undefined).open('acme'));
  },
};
const POOLED = {
  Pool: (stage: Stage) => stage.start(Pool.join({ ...stage.base, name: 'orders' })),
  Voter: (stage: Stage) =>
    stage.start(Voter.start({ ...stage.base, id: 'a', voters: ['a'], directory: new MemoryJournal() })),
};

describe.each(Object.entries({ ...ELECTING, ...POOLED }))('%s', (name, start) => {
  test('adds, guards and removes listeners, and still answers when it is closed', async () => {
    const stage = new Stage();
    const openChannel = vi.spyOn(stage.rpc, 'openChannel');
    const product = await start(stage);
    const event = name in POOLED ? 'asyncError' : 'stateChange';
    const [always, once, removed] = [vi.fn(), vi.fn(), vi.fn()];
    const codes: string[] = [];
    const fields = Object.keys(product.status());
    product.on('asyncError', ({ code }) => codes.push(code));
    expect(product.once(event, fail).on(event, always).once(event, once)).toBe(product);
    expect(product.on(event, removed).off(event, removed)).toBe(product);
    expect(() => product.on(event, 'text')).toThrow(expect.objectContaining({ code: 'INVALID_OPTION' }));

    if (name in POOLED) openChannel.mock.calls[0][0].report(new GraftError('DRIVER_FAILED', 'a fault'));
    else if (name === 'ThreadedNode') await product.untilLeader({ signal: AbortSignal.timeout(LIMIT.timeout) });
    else await stage.clock.advance(5_000);
    await (name === 'ThreadedNode' ? product.close() : stage.clock.settled(product.close()));

    expect(codes).toContain('HANDLER_FAILED');
    expect(always).toHaveBeenCalled();
    expect(once).toHaveBeenCalledOnce();
    expect(removed).not.toHaveBeenCalled();
    expect(Object.keys(product.status())).toEqual(expect.arrayContaining(fields));
    expect(product.on(event, always).once(event, once).off(event, always)).toBe(product);
  });

  test('lets node:events add and remove its listeners', async () => {
    const errors = on(await start(new Stage()), 'asyncError');
    expect(await errors.return()).toMatchObject({ done: true });
  });

  test('suggests the event that a misspelt name means', async () => {
    const product = await start(new Stage());
    const listen = () => product.on('asyncErorr', fail);
    const error = expect.objectContaining({
      code: 'INVALID_OPTION',
      message: expect.stringContaining('did you mean asyncError?'),
    });
    expect(listen).toThrow(error);
  });
});

test('a map, its replica and their election share status and listeners', async () => {
  const stage = new Stage();
  const map = await ELECTING.ReplicatedMap(stage);
  const { election } = map.replica;
  const removed = vi.fn();
  election.on('elected', removed);
  map.off('elected', removed);
  await stage.clock.settled(map.set('plan', 'gold'));
  expect(map.status()).toMatchObject({ isLeader: true, replica: { role: 'voter' } });
  expect([map.status(), map.replica.status()]).toEqual([election.status(), election.status()]);
  expect(removed).not.toHaveBeenCalled();
});

test('a host emits the errors of its groups, but not their elections', async () => {
  const stage = new Stage();
  const start = async (options) => (await ReplicatedMap.start(options)).on('elected', fail);
  const host = await stage.start(ReplicaHost.start({ ...stage.host, start }));
  await stage.clock.settled(host.election.untilLeader());
  const [elected, failed] = [vi.fn(), vi.fn()];
  host.on('elected', elected).on('asyncError', failed);
  await stage.clock.settled(host.open('acme').then((map) => map.set('plan', 'gold')));
  expect(failed.mock.calls).toMatchObject([[{ code: 'HANDLER_FAILED', message: expect.stringContaining('"acme"') }]]);
  expect(elected).not.toHaveBeenCalled();
});

test('metrics count a map once, through whichever of its objects it is watched', async () => {
  const stage = new Stage();
  const map = await ELECTING.ReplicatedMap(stage);
  const registry = new prom.Registry();
  new NodeMetrics({ prom, registry }).watch(map.replica).watchMap(map).watch(map);
  await stage.clock.settled(map.set('plan', 'gold'));
  const samples = samplesOf(await registry.metrics());
  expect([samples.sum('graft_elections_won_total'), samples.sum('graft_map_keys')]).toEqual([1, 1]);
  await stage.clock.settled(map.close());
  expect(samplesOf(await registry.metrics()).ids()).toEqual([]);
});

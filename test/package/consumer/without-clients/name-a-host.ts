import { type HostOptions, Replica, ReplicaHost, ReplicatedMap, type StateMachine } from 'graft-election/replica';
import { MemoryNetwork, MockRpcDriver, SimulatedHostStorage, seededRng } from 'graft-election/testing';

/** A host infers the type of its groups from `start`. Without one, they are maps. */
export async function openGroups(Counter: new () => StateMachine<'add', number>) {
  const common = {
    id: 'a',
    cluster: { name: 'shop', voters: ['a'] },
    rpc: new MockRpcDriver(new MemoryNetwork()),
    storage: new SimulatedHostStorage({ owner: { cluster: 'shop', id: 'a' }, rng: seededRng(1) }),
  } satisfies HostOptions;

  const untyped = await ReplicaHost.start(common);
  const anything: ReplicatedMap<unknown> = await untyped.open('x');

  const typed = await ReplicaHost.start<string>(common);
  const text: string | undefined = await (await typed.open('x')).get('key');

  const limited = await ReplicaHost.start({
    ...common,
    start: (options) => ReplicatedMap.start<boolean>({ ...options, maxBytes: 1_000 }),
  });
  const flag: boolean | undefined = limited.peek('x')?.peek('key');

  const own = await ReplicaHost.start({
    ...common,
    start: (options) => Replica.start({ ...options, machine: new Counter() }),
  });
  const count: number = await (await own.open('x')).propose('add');
  // @ts-expect-error: not a command of this machine
  await (await own.open('x')).propose('subtract');

  return { anything, text, flag, count };
}

/** The types of a call follow from `serve`. Options for any kind of group do not widen them. */
export async function callGroups(common: HostOptions, Counter: new () => StateMachine<'add', number>) {
  const { start: _start, ...forMaps } = common;
  const maps = await ReplicaHost.start({
    ...forMaps,
    serve: (map: ReplicatedMap<string>, { key }: { key: string }) => map.get(key),
  });
  const text: string | undefined = await maps.call('x', { key: 'plan' });
  // @ts-expect-error: not a request of this host
  await maps.call('x', { name: 'plan' });

  const untyped = await ReplicaHost.start({ ...forMaps, serve: (map, key: string) => map.delete(key) });
  const flag: boolean = await untyped.call('x', 'plan');

  const own = await ReplicaHost.start({
    ...common,
    start: (options) => Replica.start({ ...options, machine: new Counter() }),
    serve: (counter, command: 'add') => counter.propose(command),
  });
  const count: number = await own.call('x', 'add');
  const general: ReplicaHost<unknown> = own;
  const hosts: readonly string[] = (await general.locate('x')).hosts;

  return { text, flag, count, hosts };
}

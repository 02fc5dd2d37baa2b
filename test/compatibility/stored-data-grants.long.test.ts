// The stored duration of lease grants (rule 7) is read back.
import { expect, test } from 'vitest';
import { Node } from '../../src/index.ts';
import { ReplicaHost, ReplicatedMap } from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { Running, SAMPLES_9D60578C, setWallClockBack, UnpackedSample } from './stored-data-fixtures.ts';

setWallClockBack();

test('with default timings, nobody leads within the stored grant of relaxed ones', async () => {
  await using sample = await UnpackedSample.of({ file: 'stored-grants/a.tar.gz' });
  const cluster = { name: 'grants', voters: ['a'] };
  const options = () => ({ id: 'a', cluster, rpc: new MockRpcDriver(new MemoryNetwork()) });
  const startMs = performance.now();
  await using node = await Node.start({ ...options(), log: sample.path('vote.json') });
  await using map = await ReplicatedMap.start({ ...options(), directory: sample.path('map') });
  await using host = await ReplicaHost.start({ ...options(), directory: sample.path('host') });
  await Promise.race([node, map.replica.election, host.election].map((each) => each.untilLeader()));
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(3_000);
  await node.untilLeader();
  expect([await map.get('key'), await (await host.open('tenant')).get('key')]).toEqual(['kept', 'kept']);
});

test('after a crash of release 0.5, nobody leads within the stored grant, and terms and values are kept', async () => {
  const { grantMs, terms } = SAMPLES_9D60578C.grants;
  await using files = await UnpackedSample.of(SAMPLES_9D60578C.grants);
  await using running = new Running();
  const [network, voters] = [new MemoryNetwork(), ['a', 'b']];
  const startBoth = async (Class, name: string) => {
    const members = voters.map(async (id) => {
      const path = files.path(`${name}-${id}`);
      const own = Class === Node ? { log: `${path}.json` } : { directory: path, timeoutMs: 40_000 };
      return running.add(await Class.start({ id, cluster: { name, voters }, rpc: new MockRpcDriver(network), ...own }));
    });
    return (await Promise.all(members))[0];
  };
  const startMs = performance.now();
  const expectLateLeader = async (name: string, election) => {
    await election.untilLeader();
    expect(performance.now() - startMs, name).toBeGreaterThanOrEqual(grantMs);
    expect(election.term, name).toBeGreaterThan(terms[name]);
  };

  const node = await startBoth(Node, 'nodes');
  const map = await startBoth(ReplicatedMap, 'maps');
  const host = await startBoth(ReplicaHost, 'hosts');
  await Promise.all([
    expectLateLeader('nodes', node),
    expectLateLeader('maps', map.replica.election),
    expectLateLeader('hosts', host.election),
    host.open('group').then((group) => expectLateLeader('group', group.replica.election)),
  ]);
  expect([await map.get('colour'), await (await host.open('group')).get('colour')]).toEqual(['blue', 'red']);
});

// The directories in test/fixtures/stored-catalogue-1 and -2 open, and the operations that were in progress come to their end.
import { readdir, readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { ReplicaHost, ReplicatedMap } from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver, SimulatedHostStorage, seededRng } from '../../src/testing/index.ts';
import { Hosts } from '../host/hosts.ts';
import {
  eventually,
  expectAgreement,
  expectPlan,
  FIVE_HOSTS,
  problemsOf,
  untilPlaced,
  votingHosts,
} from '../host/operations/scenarios.ts';
import { EVENTUALLY, readFixture, UnpackedSample } from './stored-data-fixtures.ts';

const SAMPLE = { file: 'stored-catalogue-2/hosts.tar.gz' };
const { lastIndexes } = JSON.parse(readFixture('stored-catalogue-2/expected.json'));
const STAYING = ['a', 'b', 'c'];

/** Starts hosts a to d on simulated disks with these files. */
async function startStored(hosts: Hosts, files: UnpackedSample): Promise<void> {
  for (const id of [...STAYING, 'd']) {
    const storage = new SimulatedHostStorage({ owner: { cluster: 'shop', id }, rng: seededRng(1) });
    for (const name of await readdir(files.path(id))) {
      storage.disk.install(`/${name}`, new Uint8Array(await readFile(files.path(`${id}/${name}`))));
    }
    hosts.disks.set(id, storage);
    await hosts.start(id);
  }
}

test.each([
  ['a', { listed: 6, retiring: ['d'] }],
  ['b', { listed: 0, retiring: [] }],
  ['c', { listed: 6, retiring: [] }],
])('host %s opens its whole catalogue without a peer, and knows what its snapshot says', async (id, known) => {
  await using files = await UnpackedSample.of(SAMPLE);
  const [cluster, rpc] = [{ name: 'shop', voters: FIVE_HOSTS }, new MockRpcDriver(new MemoryNetwork())];
  await using host = await ReplicaHost.start({ id, cluster, rpc, directory: files.path(id) });
  expect(host.election.status().replica).toMatchObject({ lastIndex: lastIndexes[id], role: 'voter' });
  await expect.poll(() => host.status(), EVENTUALLY).toMatchObject(known);
});

test('the move, the refill and the removal finish, and the pending restore is abandoned', async () => {
  await using files = await UnpackedSample.of(SAMPLE);
  const startedEmpty = [];
  const start = async (options, name) => {
    const map = await ReplicatedMap.start(options);
    if (map.replica.election.status().replica.lastIndex === 0) startedEmpty.push(`${name} on ${options.id}`);
    return map;
  };
  const hosts = new Hosts(FIVE_HOSTS, { start, balance: false });
  await startStored(hosts, files);
  await eventually(hosts, () => !votingHosts(hosts, 'a').includes('d'));
  hosts.kill('d');
  await hosts.clock.advance(3_000);
  for (const name of ['plain', 'shrunk', 'restored', 'restoring', 'refilling', 'moving']) {
    const voters = { shrunk: ['a', 'b'], moving: ['b'] }[name] ?? STAYING;
    await untilPlaced(hosts, name, voters);
    await expectPlan(hosts, name, name === 'restored' ? 'saved' : 'live', voters);
  }
  // Host b may start its empty replica of the pending restore before that is abandoned.
  expect(new Set(startedEmpty.filter((each) => each !== 'restoring on b'))).toEqual(
    new Set(['moving on b', 'refilling on c']),
  );
  expect(problemsOf(hosts)).toEqual(['shrunk: underReplicated']);
  // The leader reports it. One host has the policy from its snapshot, and the other from its log.
  for (const id of ['a', 'b']) {
    await hosts.handTo(id, 'shrunk');
    await hosts.untilResting();
    expect(hosts.host(id).status().problems.underReplicated).toBe(1);
  }
  expect(hosts.errors.filter(({ code }) => code !== 'MEMBER_REMOVED')).toEqual([]);
});

test('a catalogue of version 1 keeps its refills and restores, and its move and removal finish at version 2', async () => {
  await using files = await UnpackedSample.of({ file: 'stored-catalogue-1/hosts.tar.gz' });
  const hosts = new Hosts([...STAYING, 'd'], { balance: false });
  await startStored(hosts, files);
  await eventually(hosts, () => `${votingHosts(hosts, 'a')}` === `${STAYING}`);
  hosts.kill('d');
  await hosts.clock.advance(3_000);
  for (const name of ['plain', 'refilled', 'replaced', 'published', 'reserved', 'moving']) {
    const voters = name === 'moving' ? ['b'] : STAYING;
    await untilPlaced(hosts, name, voters);
    await expectPlan(hosts, name, ['replaced', 'published'].includes(name) ? 'saved' : 'live', voters);
  }
  await expectAgreement(hosts, 2);
  expect(problemsOf(hosts)).toEqual([]);
  expect(hosts.errors.filter(({ code }) => code !== 'MEMBER_REMOVED')).toEqual([]);
});

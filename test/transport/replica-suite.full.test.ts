/** What a third-party driver needs to carry replicas: the exports are enough, and the suite finds each mistake. */
import { AssertionError } from 'node:assert';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterClient } from '../../src/client/index.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import {
  type DriverCapabilities,
  describeRpcDriver,
  MemoryNetwork,
  MockRpcDriver,
  type SuiteNetwork,
} from '../../src/testing/index.ts';
import { temporaryFiles } from '../support/temporary-files.ts';
import * as broken from './minimal/broken-replica-drivers.ts';
import { DirectDriver, DirectInquirer, type Switchboard } from './minimal/direct-driver.ts';

const HEALTHY = { reliable: true, ordered: true, unrepeated: true } as const;
const DIRECT = {
  ...HEALTHY,
  changingPeers: true,
  peerChannels: true,
  namedChannels: true,
  administration: true,
} as const;
const GROUPS = ['changing peers', 'peer channels', 'named channels', 'channels', 'administration'];

function direct(Driver = DirectDriver, Inquirer = DirectInquirer, timeoutMs = 300) {
  return casesFor(DIRECT, timeoutMs, () => {
    const switchboard: Switchboard = new Map();
    let count = 0;
    return {
      createDriver: () => expect.unreachable('replicas are members'),
      createMember: (permissions) => new Driver(switchboard, `direct://${++count}`, permissions),
      createInquirer: () => new Inquirer(switchboard),
      close: async () => undefined,
    };
  });
}

function subjects(Driver: typeof MockRpcDriver) {
  return casesFor({ ...HEALTHY, channels: true }, 300, () => {
    const network = new MemoryNetwork();
    return { createDriver: () => new Driver(network), close: async () => undefined };
  });
}

/** Collects the cases about replicas, with a runner that does not run them. */
function casesFor(capabilities: Partial<DriverCapabilities>, timeoutMs: number, createNetwork: () => SuiteNetwork) {
  const cases: { readonly title: string; readonly run: () => Promise<void> }[] = [];
  let group = '';
  describeRpcDriver({
    runner: {
      describe(name, declare) {
        group = name;
        declare();
      },
      test: (title, run) => GROUPS.includes(group) && cases.push({ title, run }),
    },
    ...{ name: 'a driver under suspicion', createNetwork, capabilities, limits: { timeoutMs } },
  });
  return cases;
}

describe.concurrent('the small driver with addresses passes', () => {
  for (const { title, run } of direct(DirectDriver, DirectInquirer, 30_000)) test(title, run);
});

describe.concurrent('a driver that breaks the contract for replicas fails the case for it', () => {
  const breaks = [
    [direct(broken.LosesTheClusterId), 'it declares format 2'],
    [direct(broken.KeepsItsFirstPeers), 'a member that is added while the driver runs'],
    [direct(broken.IgnoresWhereSendersAre), 'a node that is not listed'],
    [direct(broken.IgnoresWhereSendersAre), 'a member that restarts elsewhere'],
    [direct(broken.TrustsTheAnnouncedAddress), 'the listed address is tried'],
    [direct(broken.TellsEveryPeer), 'a payload reaches its receiver alone'],
    [direct(broken.CutsLongPayloads), 'a payload of the declared limit'],
    [direct(broken.KeepsThePayload), 'send keeps no part of the payload'],
    [direct(broken.DeliversInsideSend), 'send keeps no part of the payload, and nothing is received'],
    [direct(broken.RepeatsPayloads), 'a series of payloads to a peer'],
    [direct(broken.AcceptsEveryCluster), 'a payload never reaches another cluster'],
    [direct(broken.OpensTwoChannels), 'a second peer channel is refused'],
    [direct(broken.NeverClosesItsChannel), 'a closed peer channel'],
    [direct(broken.CannotSendToAnAddress), 'a node joins'],
    [direct(broken.IgnoresWhereSendersAre), 'payloads reach a member that restarts elsewhere'],
    [direct(broken.AcceptsEveryAddress), 'checkAddress'],
    [direct(broken.MixesUpNames), 'a payload reaches the channel of the same name alone'],
    [direct(broken.CutsLongPayloads), 'a named channel carries a series'],
    [direct(broken.FallsBackToTheUnnamedChannel), 'a peer that has not opened a name'],
    [direct(broken.OpensTwoChannels), 'a name is refused with DRIVER_IN_USE'],
    [direct(broken.ClosesAllNames), 'closing a named channel'],
    [direct(broken.KeepsItsFirstPeers), 'a named channel reaches a member that is added later'],
    [direct(broken.ForgetsAllowAdmin), 'every node responds to a status request'],
    [direct(DirectDriver, broken.AsksEverybody), 'a step-down request reaches the named node alone'],
    [direct(broken.AllowsEverything), 'without permission'],
    [direct(DirectDriver, broken.SendsRequestsTwice), 'an administrative request reaches the named replica'],
    [direct(DirectDriver, broken.ReadsResponsesAsText), 'a backup that is longer than a response'],
    [direct(broken.LeavesRequestsRunning), 'close aborts the administrative requests'],
    [subjects(broken.HasNoWildcards), 'a payload reaches the subscribers of its subject'],
    [subjects(broken.OverstatesItsLimit), 'a published payload of the declared limit'],
    [subjects(broken.ReusesKeptPayloads), 'a published series'],
    [subjects(broken.ClosesAllChannels), 'a closed channel receives nothing'],
    [subjects(broken.OpensDespiteTheSignal), 'openChannel rejects'],
  ] as const;

  for (const [cases, start] of breaks) {
    test(start, async () => {
      const named = cases.filter(({ title }) => title.startsWith(start));
      expect(named).toHaveLength(1);
      await expect(named[0]?.run()).rejects.toBeInstanceOf(AssertionError);
    });
  }

  test('every case has a driver that fails it', () => {
    const titles = [...direct(), ...subjects(MockRpcDriver)].map(({ title }) => title);
    expect(titles.filter((title) => !breaks.some(([, start]) => title.startsWith(start)))).toEqual([]);
  });
});

test('the small driver imports nothing but graft-election/driver', async () => {
  const source = await readFile(new URL('./minimal/direct-driver.ts', import.meta.url), 'utf8');
  expect(source.match(/from '.*'/g)).toEqual(["from '../../../src/transport/index.ts'"]);
});

test('the small driver carries replicas: writes, a join, a move, a backup and a removal', async () => {
  const folder = dirname(await (await temporaryFiles())('empty', ''));
  const switchboard: Switchboard = new Map();
  const start = async (id: string, address: string, options: object) => {
    const map = await ReplicatedMap.start<string>({
      ...{
        id,
        cluster: { name: 'flags' },
        initialClusterState: 'new',
        directory: join(folder, id),
        timeoutMs: 60_000,
        ...options,
      },
      timings: { electionTimeoutMinMs: 200, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 40 },
      rpc: new DirectDriver(switchboard, address, { allowAdmin: true }),
      handler: { asyncError: () => undefined },
    });
    onTestFinished(() => map.close());
    return map;
  };
  await using client = new ClusterClient({ cluster: 'flags', inquirer: new DirectInquirer(switchboard) });
  const eventually = <Result>(call: () => Promise<Result>) => vi.waitFor(call, { timeout: 60_000 });
  const listed = (expected: readonly string[]) =>
    eventually(async () => {
      const members = await client.members.list();
      expect(members.map(({ id, role, address }) => `${id} ${role} ${address}`)).toEqual(expected);
    });

  const a = await start('a', 'direct://a', { cluster: { name: 'flags', voters: ['a'] } });
  await a.set('colour', 'red');
  const b = await start('b', 'direct://b', { join: 'direct://a' });
  const c = await start('c', 'direct://c', { join: 'direct://b' });
  await listed(['a voter direct://a', 'b voter direct://b', 'c voter direct://c']);
  await b.set('size', 'large');
  await c.close();
  const moved = await start('c', 'direct://elsewhere', { join: 'direct://a' });
  expect([await moved.get('colour'), await moved.get('size')]).toEqual(['red', 'large']);

  const backup = await eventually(async () => await buffer(await client.snapshot()));
  expect(backup.includes('large')).toBe(true);
  await eventually(() => client.members.remove('b'));
  await listed(['a voter direct://a', 'c voter direct://elsewhere']);
});

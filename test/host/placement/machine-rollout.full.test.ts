// The order of docs/operations/hosts.md, "Upgrading your state machine", on five hosts with three copies.
import { expect, test } from 'vitest';
import { Replica } from '../../../src/replica/index.ts';
import { Hosts } from '../hosts.ts';

const IDS = ['a', 'b', 'c', 'd', 'e'];
const NAMES = ['g0', 'g1'];

/** A counter, to which each command adds `stepAt` the version of its entry. */
function release(machineVersion: number, stepAt: (version: number) => number) {
  const start = (options) => {
    let count = 0;
    const machine = {
      machineVersion,
      apply: (_command, entry) => (count += stepAt(entry.machineVersion ?? 1)),
      snapshot: () => [count],
      restore: (saved) => {
        [count] = saved;
      },
    };
    return Replica.start({ ...options, machine });
  };
  return { start, copies: 3, serve: (replica) => replica.propose('add') };
}

const newStep = (version: number): number => (version >= 2 ? 100 : 1);
const OLD = release(1, () => 1);
const NEW_CODE = release(1, newStep);
const NEW_NUMBER = release(2, newStep);

async function deploy(hosts: Hosts, ids: readonly string[], options: object): Promise<void> {
  for (const id of ids) {
    await hosts.settle(hosts.host(id).close());
    hosts.kill(id);
    await hosts.start(id, options);
    await hosts.clock.advance(1_500);
  }
}

const add = (hosts: Hosts, name: string): Promise<number> => hosts.settle(hosts.host('a').call(name, null));
const tooOld = (hosts: Hosts): Set<string> =>
  new Set(hosts.errors.filter(({ code }) => code === 'MACHINE_TOO_OLD').map(({ id }) => id));
const holdersOf = (hosts: Hosts, name: string): string[] => IDS.filter((id) => hosts.host(id).peek(name));

function untilRaised(hosts: Hosts, name: string): Promise<number> {
  const isRaised = (id: string) => hosts.host(id).peek(name)?.election.status().replica.machineVersion === 2;
  return hosts.until(() => IDS.filter(isRaised).length >= 3);
}

test('new code under the old number can be rolled back from all hosts, and the number then enables it', async () => {
  const hosts = await Hosts.start(OLD, IDS);
  for (const name of NAMES) await add(hosts, name);
  await deploy(hosts, IDS, NEW_CODE);
  for (const name of NAMES) expect(await add(hosts, name)).toBe(2);
  expect(await add(hosts, 'created meanwhile')).toBe(1);

  await deploy(hosts, IDS, OLD);
  for (const name of NAMES) expect(await add(hosts, name)).toBe(3);
  expect(await add(hosts, 'created meanwhile')).toBe(2);

  await deploy(hosts, IDS, NEW_CODE);
  await deploy(hosts, IDS, NEW_NUMBER);
  for (const name of NAMES) {
    await untilRaised(hosts, name);
    expect(await add(hosts, name)).toBe(103);
  }
  expect(tooOld(hosts)).toEqual(new Set());
});

test('the number cannot be rolled back after three of five hosts, and deploying it again loses nothing', async () => {
  const hosts = await Hosts.start(NEW_CODE, IDS);
  await add(hosts, 'g0');
  await hosts.until(() => holdersOf(hosts, 'g0').length === 3);
  const holders = holdersOf(hosts, 'g0');
  await deploy(hosts, holders, NEW_NUMBER);
  await untilRaised(hosts, 'g0');
  expect(await add(hosts, 'g0')).toBe(101);

  await deploy(hosts, holders.slice(0, 2), NEW_CODE);
  expect(tooOld(hosts)).toEqual(new Set(holders.slice(0, 2)));
  await hosts.clock.advance(3_000);
  expect(IDS.filter((id) => hosts.host(id).peek('g0')?.election.isLeader())).toEqual([]);

  await deploy(hosts, holders.slice(0, 2), NEW_NUMBER);
  expect(await add(hosts, 'g0')).toBe(201);
});

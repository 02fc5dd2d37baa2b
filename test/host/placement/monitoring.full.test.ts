// Watching the hosts' condition must not add to an overload (docs/internals/groups.md, rule G33, condition).
import { afterEach, expect, test, vi } from 'vitest';
import { HOST_FAULT } from '../../../src/base/host-vitals.ts';
import { Reconciler } from '../../../src/host/catalogue/reconciler.ts';
import { GroupCopy } from '../../../src/host/local/group-copy.ts';
import { HostMonitor } from '../../../src/host/operations/host-monitor.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { ReplicaControl } from '../../../src/replica/replica-control.ts';
import { timePassed } from '../../../src/runtime/timeouts.ts';
import { Hosts } from '../hosts.ts';

afterEach(() => void vi.restoreAllMocks());

async function resting(groups: number): Promise<Hosts> {
  const hosts = await Hosts.start({ balance: false });
  await hosts.create(groups);
  await hosts.untilResting();
  return hosts;
}

test('an event loop that is blocked during a write does not count as a failed disk', async () => {
  const hosts = await resting(1);
  await hosts.handTo('a', 'g0');
  const received = vi.spyOn(HostMonitor.prototype, 'received');
  hosts.beforeWrite.set('c', () => {
    hosts.beforeWrite.delete('c');
    const { cpu } = hosts.processes.get('c');
    cpu.spend(6_000);
    return timePassed(cpu, 1);
  });
  await hosts.settle(hosts.host('a').peek('g0').set('k', 1));
  await hosts.clock.advance(9_000);
  const faults = received.mock.calls.flatMap(([, { vitals }]) => vitals?.fault ?? []);
  expect(new Set(faults)).toEqual(new Set([HOST_FAULT.none]));
});

test('no host reconciles all groups when a restarted one starts its first copy', async () => {
  const hosts = await resting(1);
  await hosts.handTo('a');
  hosts.kill('c');
  await hosts.start('c', {
    start: (options) => timePassed(hosts.clock, 5_000).then(() => ReplicatedMap.start(options)),
  });
  await hosts.clock.advance(4_000);
  const passes = vi.spyOn(Reconciler.prototype, 'allChanged');
  await hosts.untilResting();
  expect(passes.mock.calls.length).toBe(0);
});

test('a host on which nothing starts inspects its copies once a second, and not for each beat', async () => {
  const hosts = await Hosts.start({ start: () => Promise.reject(new Error('no database')) });
  await expect(hosts.settle(hosts.host('a').open('g', { voters: ['a'] }))).rejects.toThrow('no database');
  await hosts.clock.advance(2_000);
  const inspections = vi.spyOn(GroupCopy.prototype, 'hasDiverged', 'get');
  await hosts.clock.advance(3_000);
  expect(inspections.mock.calls.length).toBeLessThanOrEqual(3);
});

test('copies are not sized while every group is on all hosts', async () => {
  const sizings = vi.spyOn(ReplicaControl.prototype, 'footprint');
  const hosts = await resting(1);
  await hosts.clock.advance(2_000);
  expect(sizings.mock.calls.length).toBe(0);
  await hosts.settle(hosts.host('a').move('g0', { voters: ['a'] }));
  await hosts.clock.advance(2_000);
  expect(sizings).toHaveBeenCalled();
});

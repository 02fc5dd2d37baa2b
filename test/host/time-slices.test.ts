// Work for all groups of a host must leave time for its beats (docs/internals/groups.md, rule G11, rationing).
import { afterEach, expect, test, vi } from 'vitest';
import { Reconciler } from '../../src/host/catalogue/reconciler.ts';
import { HostShell } from '../../src/host/host-shell.ts';
import { FrameInbox } from '../../src/host/links/frame-inbox.ts';
import { NodeClock, SimulatedClock } from '../../src/testing/index.ts';
import { BusyClock } from './busy-clock.ts';
import { Hosts } from './hosts.ts';

const GROUPS = 12;

afterEach(() => void vi.restoreAllMocks());

/** Lets each call of that method take host a `costMs`. @returns the number of calls in each turn of its event loop. */
function slowDown(hosts: Hosts, method: 'onFrame' | 'reconciled', costMs: number): number[] {
  const { cpu } = hosts.processes.get('a');
  const original = HostShell.prototype[method];
  const turns: number[] = [];
  let turnAtMs: number | undefined;
  vi.spyOn(HostShell.prototype, method).mockImplementation(function (...args) {
    if (this.id === 'a') {
      turns.push(turnAtMs === hosts.clock.nowMs() ? turns.pop() + 1 : 1);
      turnAtMs = hosts.clock.nowMs();
      cpu.spend(costMs);
    }
    original.apply(this, args);
  });
  return turns;
}

test('a burst of frames is delivered over several turns', async () => {
  const hosts = await Hosts.start();
  const names = await hosts.create(GROUPS);
  await hosts.untilResting();
  const turns = slowDown(hosts, 'onFrame', 20);
  await hosts.settle(Promise.all(names.map((name) => hosts.host('a').peek(name).set('k', 1))));
  // Three frames fill 50 ms, and the slice grows while the others wait.
  expect([turns[0], Math.max(...turns)]).toEqual([3, 5]);
});

test('when a host falls silent, the groups are reconciled over several turns', async () => {
  const hosts = await Hosts.start();
  await hosts.handTo('a');
  const create = (_, at) => hosts.host('a').open(`g${at}`, { voters: ['a'] });
  await hosts.settle(Promise.all(Array.from({ length: GROUPS }, create)));
  await hosts.untilResting(['a']);
  const turns = slowDown(hosts, 'reconciled', 2);
  hosts.kill('c');
  await hosts.clock.advance(2_000);
  expect(turns).toEqual([3, 3, 3, 3]);
});

test('a group that this host has to found is not overtaken by a newer one', async () => {
  const clock = new SimulatedClock();
  const seats = [{ voter: 'a', storageId: 7 }];
  const listings = new Map(['founded', 'unfounded'].map((name, at) => [name, { number: at + 1, seats }]));
  const facts = { id: 'a', log: { mark: 1, storageId: 7 }, catalogue: { listings, reservations: new Map() } };
  const reconciler = new Reconciler(facts, { clock }, {});
  const posted = vi.spyOn(reconciler, 'post').mockReturnValue().mock;
  reconciler.allChanged();
  reconciler.changed('newer');
  await Promise.resolve();
  await clock.advance(1);
  expect(posted.calls.flatMap(([{ name }]) => name ?? [])).toEqual(['unfounded', 'newer', 'founded']);
});

test('queued frames keep their order and their bytes, take at most 8 MiB, and count as a delay of the host', async () => {
  const clock = new SimulatedClock();
  const cpu = new BusyClock(new NodeClock(clock), clock);
  const [delivered, pace] = [[], { delayed: vi.fn() }];
  const inbox = new FrameInbox(cpu, pace, (_from, { payload }) => {
    delivered.push(payload[0]);
    cpu.spend(50);
  });
  const buffer = new Uint8Array(4 * 1_024 * 1_024);
  for (const group of [1, 2, 3, 4]) inbox.receive('b', [{ group, payload: buffer.fill(group) }]);
  expect(delivered).toEqual([1, 2]);
  await clock.advance(1_000);
  expect(delivered).toEqual([1, 2, 3, 4]);
  expect(pace.delayed).toHaveBeenLastCalledWith(100);
});

/** The waits of the queued frames, if each turn brings ten of them and takes 40 ms for other work. */
async function waitsOnBusyHost(frameMs: number): Promise<number[]> {
  const clock = new SimulatedClock();
  const turns: (() => void)[] = [];
  let nowMs = 0;
  const cpu = { nowMs: () => nowMs, afterPendingInput: (callback) => turns.push(callback) };
  const waits: number[] = [];
  const inbox = new FrameInbox(cpu, { delayed: (ms) => waits.push(ms) }, () => {
    nowMs += frameMs;
  });
  const frames = Array.from({ length: 10 }, () => ({ group: 1, payload: new Uint8Array(1) }));
  for (let turn = 0; turn < 100; turn++) {
    inbox.receive('b', frames);
    nowMs += 40;
    for (const callback of turns.splice(0)) callback();
    await clock.advance(0);
  }
  return waits;
}

test('the steady traffic of a busy host is delivered without a wait', async () => {
  expect(await waitsOnBusyHost(2)).toEqual([]);
});

test('frames do not pile up if each turn brings more than a slice of them', async () => {
  const waits = await waitsOnBusyHost(6);
  expect(waits.length).toBeGreaterThan(500);
  expect(Math.max(...waits)).toBeLessThan(400);
});

// Hosts whose timings differ, or change at a restart (rules 7, 8, G3 and G7).
import { buffer } from 'node:stream/consumers';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Sleep } from '../../src/election/core/sleep.ts';
import { VoterState } from '../../src/election/core/voter-state.ts';
import { GroupView } from '../../src/host/storage/group-view.ts';
import { ReplicaControl } from '../../src/replica/replica-control.ts';
import { Hosts } from './hosts.ts';

const SHORT = { timings: 'default' };
const LONG = { timings: 'relaxed' };

afterEach(() => void vi.restoreAllMocks());

/** Starts a host for each key of `options`. Host a leads the sleeping group g0, and c leads the catalogue. */
async function start(options, voters) {
  const hosts = new Hosts(Object.keys(options), { balance: false, snapshotAfterBytes: 16_000 });
  for (const id of hosts.voters) await hosts.start(id, options[id]);
  await hosts.until(() => hosts.ids.every((id) => hosts.host(id).election.leader !== undefined));
  await hosts.settle(hosts.host('a').open('g0', { voters }));
  await hosts.untilResting(voters);
  await hosts.handTo('c');
  await hosts.handTo('a', 'g0');
  await hosts.untilResting(voters);
  return hosts;
}

async function restart(hosts, ids, options) {
  for (const id of ids) {
    hosts.kill(id);
    await hosts.start(id, options);
  }
}

/** The number of leaders of g0 at the instant at which one other than `old` appears. */
async function leadersAtTakeover(hosts, old = 'a') {
  await hosts.until(() => hosts.leadersOf('g0').some((id) => id !== old));
  return hosts.leadersOf('g0').length;
}

async function recreate(host) {
  await host.remove('g0');
  await host.open('g0', { voters: ['a', 'b', 'c'] });
}

async function segmentsOf(hosts, id) {
  const fs = hosts.disks.get(id).disk.mount(async (_step, land) => land());
  return (await fs.readdir('/')).filter((name) => name.endsWith('.log'));
}

describe.each([
  { code: 'the real code', isMutant: false, leaders: 1 },
  { code: 'a mutant', isMutant: true, leaders: 2 },
])('$code has $leaders leaders at most', ({ isMutant, leaders }) => {
  test.each([
    ['where they wrote it', false],
    ['where cleaning has moved it', true],
  ])('when hosts restart with shorter timings, and find their grant %s', async (_where, cleans) => {
    const hosts = await start({ a: LONG, b: LONG, c: LONG });
    const busy = await hosts.settle(hosts.host('a').open('busy'));
    for (const id of cleans ? 'bc' : []) {
      const first = await segmentsOf(hosts, id);
      expect(first).not.toEqual([]);
      while ((await segmentsOf(hosts, id)).some((name) => first.includes(name))) {
        await hosts.settle(busy.set('filler', 'x'.repeat(15_000)));
      }
    }
    if (isMutant) {
      const { get } = Object.getOwnPropertyDescriptor(GroupView.prototype, 'hardState');
      vi.spyOn(GroupView.prototype, 'hardState', 'get').mockImplementation(function () {
        return { ...get.call(this), grantMs: undefined };
      });
    }
    hosts.network.isolate('a');
    await restart(hosts, 'bc', SHORT);
    expect(await leadersAtTakeover(hosts)).toBe(leaders);
  });

  // The catalogue keeps its leader on d. An election there would wait out the old grants by itself.
  test.each([
    ['re-created', recreate],
    [
      're-created elsewhere',
      // Host b would refuse, since d answers the beats of its new process only when the old grant has ended.
      (host, _backup, d) => host.remove('g0').then(() => d.open('g0', { voters: ['d'] })),
    ],
    ['restored', (host, backup) => host.restore('g0', backup, { replace: true, voters: ['a', 'b', 'c'] })],
  ])('when a group is %s after its hosts have restarted with shorter timings', async (_how, replace) => {
    const hosts = await start({ a: LONG, b: LONG, c: LONG, d: LONG }, ['a', 'b', 'c']);
    const backup = await hosts.settle(hosts.host('a').snapshot('g0').then(buffer));
    await hosts.handTo('d');
    await hosts.clock.advance(10);
    if (isMutant) vi.spyOn(ReplicaControl.prototype, 'longestGrantMs', 'get').mockReturnValue(undefined);
    hosts.network.isolate('a');
    await restart(hosts, 'bc', SHORT);
    const replaced = replace(hosts.host('b'), backup, hosts.host('d'));
    expect(await leadersAtTakeover(hosts)).toBe(leaders);
    await hosts.settle(replaced);
  });

  test('when a group is re-created on a host that had long timings only while it was cut off from the catalogue', async () => {
    if (isMutant) vi.spyOn(VoterState.prototype, 'storeLongerGrant').mockReturnValue();
    const hosts = await start({ a: SHORT, b: SHORT, c: SHORT, d: SHORT, e: SHORT }, ['a', 'b', 'c']);
    for (const one of 'ab') for (const other of 'cde') hosts.cut(one, other);
    await restart(hosts, 'ab', LONG);
    await hosts.until(() => hosts.leadersOf('g0').length > 0);
    const [old] = hosts.leadersOf('g0');
    hosts.network.heal();
    hosts.network.isolate(old);
    await restart(hosts, old === 'a' ? 'b' : 'a', SHORT);
    const replaced = recreate(hosts.host('c'));
    expect(await leadersAtTakeover(hosts, old)).toBe(leaders);
    await hosts.settle(replaced);
  });

  test('when a sleeping leader needs a long cover from before a suspension and a short one from after it', async () => {
    if (isMutant) {
      vi.spyOn(Sleep.prototype, 'leaseEnd', 'get').mockImplementation(function () {
        const ends = this.covers.map(({ sent, leaseMs }) => ({
          endMs: sent.nowMs + leaseMs,
          endWallMs: sent.wallMs + leaseMs,
        }));
        return ends.sort((one, other) => other.endMs - one.endMs)[1];
      });
    }
    const HALF = { timings: { electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 1_600, heartbeatIntervalMs: 300 } };
    const hosts = await start({ a: LONG, b: LONG, c: HALF, d: HALF, e: HALF });
    for (const id of 'de') hosts.cut('a', id);
    await hosts.clock.advance(5_000);
    await hosts.untilResting(['a']);
    hosts.cut('a', 'b');
    const { clock } = hosts.processes.get('a');
    clock.suspend();
    await hosts.clock.advance(1_000);
    clock.resume();
    await hosts.clock.advance(1_100);
    hosts.cut('a', 'c');
    expect(await leadersAtTakeover(hosts)).toBe(leaders);
  });
});

test('groups sleep, serve calls and move although the heartbeat interval of one host exceeds the timeout of the others', async () => {
  const serve = (map) => map.update('n', (n = 0) => n + 1);
  const timings = { electionTimeoutMinMs: 4_000, electionTimeoutMaxMs: 5_000, heartbeatIntervalMs: 1_500 };
  const hosts = await start({ a: { serve, timings }, b: { serve }, c: { serve } });
  await hosts.settle(hosts.host('b').open('g1'));
  await hosts.untilResting();
  await hosts.handTo('b', 'g1');
  // A new log answers no heartbeats during its startup wait.
  await hosts.clock.advance(timings.electionTimeoutMaxMs);
  await hosts.handTo('a');
  await hosts.untilResting();
  const terms = () => [hosts.host('a').election.term, ...['g0', 'g1'].map((name) => hosts.electionOf('a', name).term)];
  const before = terms();
  for (let step = 0; step < 60; step++) {
    await hosts.clock.advance(100);
    expect(hosts.ids.map((id) => hosts.host(id).status().resting)).toEqual([2, 2, 2]);
  }
  expect([terms(), hosts.leadersOf('g0'), hosts.leadersOf('g1')]).toEqual([before, ['a'], ['b']]);
  let calls = 0;
  for (const voters of [['a'], ['b', 'c'], ['a', 'b', 'c']]) {
    await hosts.settle(hosts.host('c').move('g0', { voters }));
    await hosts.until(() => hosts.membersOf('g0').join() === voters.join());
    for (const id of hosts.ids) expect(await hosts.settle(hosts.host(id).call('g0', null))).toBe(++calls);
  }
  await hosts.untilResting();
  expect(hosts.errors).toEqual([]);
});

// nats-server#6720, #8432: on groups with `copies`, the moves to a new host, a refill, a restore and the removal of a host overlap,
// and hosts are killed at each step. GRAFT_KILL_STRIDE=1 leaves out no step.
import { expect, test } from 'vitest';
import {
  backupOf,
  eventually,
  holdersOf,
  outcomeOf,
  track,
  untilHealthy,
  votingHosts,
} from '../operations/scenarios.ts';
import { ZonedHosts } from './clusters.ts';

const STAYING = ['a', 'b', 'c', 'e'];
const VICTIMS = [['c'], [...STAYING, 'd'], ['e'], ['b'], ['d'], ['a']];

/** Writes a new key to each group every 300 ms, and records those that are acknowledged. */
function startWriters(hosts) {
  const acknowledged = [];
  const send = (count) => {
    for (const name of hosts.names) {
      const holders = holdersOf(hosts, name);
      if (holders.length === 0) continue;
      const [map, key] = [hosts.host(holders[count % holders.length]).peek(name), `k${count}`];
      track(map.set(key, true).then(() => acknowledged.push({ name, key, isOld: map.peek('isOld') })));
    }
    timer = hosts.clock.setTimer(300, () => send(count + 1));
  };
  let timer = hosts.clock.setTimer(0, () => send(0));
  return { acknowledged, stop: () => timer.cancel() };
}

/** @returns false if the operations ended before that step, so that nobody was killed. */
async function run(killAtStep, victims) {
  const hosts = await ZonedHosts.start('a b c d', { balance: false });
  await hosts.fill(4);
  await hosts.untilResting();
  // Each group lacks one host. The restored one begins on a host where it does not belong.
  const [refilled, restored] = ['d', 'c'].map((id) => hosts.names.find((name) => !hosts.membersOf(name).includes(id)));
  const backup = await backupOf(hosts, 'a', restored);
  await hosts.settle(hosts.mapOf(restored).set('isOld', true));
  const writers = startWriters(hosts);
  await hosts.join('e');
  const remove = () => hosts.host('a').members.remove('d');
  const calls = {
    a: track(remove()),
    b: track(hosts.host('b').refill(refilled)),
    c: track(hosts.host('c').restore(restored, backup, { replace: true })),
  };
  const haveEnded = (except = []) =>
    Object.keys(calls).every((id) => except.includes(id) || calls[id].outcome !== 'pending');
  const progress = () => `${hosts.any.election.status().replica.lastIndex} ${hosts.layout.join(' ')}`;
  for (let step = 0; step < killAtStep; step++) {
    const before = progress();
    await hosts.until(() => progress() !== before || haveEnded());
  }
  const killed = haveEnded() ? [] : victims;
  if (killed.length === 0) expect(Object.values(calls).map(({ outcome }) => outcome)).toEqual(['ok', 'ok', 'ok']);
  for (const id of killed) hosts.kill(id);
  await hosts.clock.advance(killAtStep % 4 < 2 ? 10 : 1_500);
  for (const id of killed) expect(await outcomeOf(hosts.start(id))).toMatch(id === 'd' ? /ok|MEMBER_REMOVED/ : 'ok');
  await eventually(hosts, () => haveEnded(killed));

  if (calls.a.outcome !== 'ok') {
    await hosts.untilQuiet();
    expect(await hosts.settle(outcomeOf(remove()))).toMatch(/ok|UNKNOWN_MEMBER/);
  }
  if (hosts.ids.includes('d')) hosts.kill('d');
  await untilHealthy(hosts);
  writers.stop();
  await hosts.untilQuiet();
  await expectNothingLost(hosts, writers.acknowledged, restored, calls.c.outcome);
  expect([votingHosts(hosts, 'a'), hosts.counts('local')]).toEqual([STAYING, [3, 3, 3, 3]]);
  expect(hosts.layout).toEqual(hosts.names.map((name) => holdersOf(hosts, name)));
  expect(hosts.layout.map(({ length }) => length)).toEqual([3, 3, 3, 3]);
  expect(hosts.errors.filter(({ code }) => /INTERNAL|DIVERGED|CORRUPT/.test(code))).toEqual([]);
  for (const id of hosts.ids) hosts.kill(id);
  return killed.length > 0;
}

async function expectNothingLost(hosts, acknowledged, restored, outcome) {
  await hosts.expectData();
  const isReplaced = !hosts.mapOf(restored).peek('isOld');
  if (!['pending', 'OUTCOME_UNKNOWN', 'NODE_CLOSED'].includes(outcome)) expect(isReplaced).toBe(outcome === 'ok');
  // A restore that takes effect discards the writes to the old group, and no others.
  const kept = acknowledged.filter(({ isOld }) => !(isOld && isReplaced));
  const isLost = ({ name, key }) => holdersOf(hosts, name).some((id) => !hosts.host(id).peek(name).peek(key));
  expect(kept).not.toEqual([]);
  expect(kept.filter(isLost)).toEqual([]);
}

test('no acknowledged write is lost, and each group ends with three copies on the remaining hosts', {
  timeout: 600_000,
}, async () => {
  const stride = Number(process.env.GRAFT_KILL_STRIDE ?? 5);
  let kills = 0;
  for (let step = Math.ceil(stride / 2); ; step += stride, kills++) {
    const ids = VICTIMS[kills % VICTIMS.length];
    const hasKilled = await run(step, ids).catch((cause) => {
      throw new Error(`failed with ${ids} killed at step ${step}`, { cause });
    });
    if (!hasKilled) break;
  }
  expect(kills).toBeGreaterThanOrEqual(VICTIMS.length);
});

// nats-server#6720, #8432: a move, a refill, a restore and the removal of a host overlap, and a host is killed at each step.
import { expect, test } from 'vitest';
import { rounds } from '../../support/rounds.ts';
import { Hosts } from '../hosts.ts';
import {
  backupOf,
  eventually,
  expectPlan,
  outcomeOf,
  track,
  untilHealthy,
  untilPlaced,
  votingHosts,
  write,
} from './scenarios.ts';

const STAYING = ['a', 'b', 'c'];
const NAMES = ['moved', 'refilled', 'restored'];

/** Changes with each entry of the catalogue, and each change of a group's members or leader. */
function progressOf(hosts) {
  const { lastIndex } = hosts.host('a').election.status().replica;
  return `${lastIndex} ${NAMES.map((name) => hosts.membersOf(name)).join(' ')}`;
}

/** Writes a new key to each group every 300 ms, and records those that are acknowledged. */
function startWriters(hosts) {
  const acknowledged = [];
  const send = (count) => {
    const host = hosts.processes.get(STAYING[count % STAYING.length])?.host;
    for (const name of NAMES) {
      const [map, key] = [host?.peek(name), `k${count}`];
      if (map === undefined) continue;
      track(map.set(key, true).then(() => acknowledged.push({ name, key, plan: map.peek('plan') })));
    }
    timer = hosts.clock.setTimer(300, () => send(count + 1));
  };
  let timer = hosts.clock.setTimer(0, () => send(0));
  return { acknowledged, stop: () => timer.cancel() };
}

/** @returns false if the operations ended before that step, so that nobody was killed. */
async function run(killAtStep, victims) {
  const hosts = await Hosts.start({ balance: false }, [...STAYING, 'd']);
  await write(hosts, 'a', 'moved', 'live', { voters: ['a', 'b', 'd'] });
  await write(hosts, 'a', 'restored', 'saved');
  const backup = await backupOf(hosts, 'a', 'restored');
  for (const name of NAMES) await write(hosts, 'a', name, 'live');
  await hosts.untilResting();

  const writers = startWriters(hosts);
  const move = () => hosts.host('a').move('moved', { voters: STAYING });
  const remove = () => hosts.host('a').members.remove('d');
  const calls = {
    a: track(move().then(remove)),
    b: track(hosts.host('b').refill('refilled')),
    c: track(hosts.host('c').restore('restored', backup, { replace: true })),
  };
  const haveEnded = (ids) => ids.every((id) => calls[id].outcome !== 'pending');
  for (let step = 0; step < killAtStep; step++) {
    const before = progressOf(hosts);
    await hosts.until(() => progressOf(hosts) !== before || haveEnded(STAYING));
  }
  const killed = haveEnded(STAYING) ? [] : victims;
  if (killed.length === 0) expect(STAYING.map((id) => calls[id].outcome)).toEqual(['ok', 'ok', 'ok']);
  for (const id of killed) hosts.kill(id);
  await hosts.clock.advance(killAtStep % 2 === 0 ? 10 : 1_500);
  for (const id of killed) expect(await outcomeOf(hosts.start(id))).toMatch(id === 'd' ? /ok|MEMBER_REMOVED/ : 'ok');
  await eventually(hosts, () => haveEnded(STAYING.filter((id) => !killed.includes(id))));

  // Only a call without a known result is repeated. Everything else has to finish by itself.
  if (calls.a.outcome !== 'ok') {
    await hosts.settle(move());
    await hosts.untilResting(STAYING);
    expect(await hosts.settle(outcomeOf(remove()))).toMatch(/ok|UNKNOWN_MEMBER/);
  }
  for (const name of NAMES) await untilPlaced(hosts, name, STAYING);
  if (hosts.ids.includes('d')) hosts.kill('d');
  await untilHealthy(hosts);
  writers.stop();
  await hosts.untilResting();
  await expectNothingLost(hosts, writers.acknowledged, calls.c.outcome);
  expect([votingHosts(hosts, 'a'), ...NAMES.map((name) => hosts.membersOf(name))]).toEqual(Array(4).fill(STAYING));
  expect(hosts.errors.filter(({ code }) => /INTERNAL|DIVERGED|CORRUPT/.test(code))).toEqual([]);
  return killed.length > 0;
}

async function expectNothingLost(hosts, acknowledged, restoreOutcome) {
  const plan = await hosts.get('a', 'restored', 'plan');
  const isUnknown = ['pending', 'OUTCOME_UNKNOWN', 'NODE_CLOSED'].includes(restoreOutcome);
  expect(plan).toMatch(isUnknown ? /live|saved/ : restoreOutcome === 'ok' ? 'saved' : 'live');
  // A restore that takes effect discards the writes to the old group, and no others.
  const kept = acknowledged.filter((each) => !(each.name === 'restored' && each.plan === 'live' && plan === 'saved'));
  for (const name of NAMES) await expectPlan(hosts, name, name === 'restored' ? plan : 'live');
  expect(kept).not.toEqual([]);
  for (const id of STAYING) expect(kept.filter(({ name, key }) => !hosts.host(id).peek(name).peek(key))).toEqual([]);
}

test('no acknowledged write is lost, and the removed host is in no group', async () => {
  const victims = [['c'], ['b'], [...STAYING, 'd'], ['a'], ['d']];
  const stride = rounds({ quick: 9, all: 1 });
  let kills = 0;
  for (let step = 1; ; step += stride, kills++) {
    const ids = victims[kills % victims.length];
    const hasKilled = await run(step, ids).catch((cause) => {
      throw new Error(`failed with ${ids} killed at step ${step}`, { cause });
    });
    if (!hasKilled) break;
  }
  expect(kills).toBeGreaterThanOrEqual(3);
});

/** Work can tell a planned handover, in which it may finish, from a lost lease, after which another node may lead. */
import { expect, test } from 'vitest';
import { type Member, Sim } from './sim.ts';

/** Starts work that never returns, and records each abort with the state at that moment. */
function watch(sim: Sim, { node }: Member): string[] {
  const aborts: string[] = [];
  const others = () => [...sim.members.values()].filter((each) => each.node !== node && each.node.isLeader()).length;
  void node.lead(({ signal, lost }) => {
    signal.addEventListener('abort', () => aborts.push(`signal; lost: ${lost.aborted}`));
    lost.addEventListener('abort', () => aborts.push(`lost: ${lost.reason.code}; other leaders: ${others()}`));
    return new Promise(() => undefined);
  });
  return aborts;
}

async function leaderAtWork() {
  const sim = new Sim();
  const { leader } = await sim.elect(() => ({ drainTimeoutMs: 2000 }));
  const aborts = watch(sim, leader);
  await sim.clock.advance(300);
  return { sim, leader, aborts };
}

test('when the lease expires, `lost` aborts before `signal` does, and before another node leads', async () => {
  const { sim, leader, aborts } = await leaderAtWork();
  sim.network.isolate(leader.node.id);
  await sim.clock.advance(1000);
  expect(aborts).toEqual(['lost: NOT_LEADER; other leaders: 0', 'signal; lost: true']);
});

test.each(['stepDown', 'close'])('during %s(), `lost` aborts only after drainTimeoutMs', async (method) => {
  const { sim, leader, aborts } = await leaderAtWork();
  const done = leader.node[method]();
  await sim.clock.advance(1999);
  expect(aborts).toEqual(['signal; lost: false']);
  await sim.run(done);
  expect(aborts).toEqual(['signal; lost: false', 'lost: NOT_LEADER; other leaders: 0']);
});

test('`lost` aborts if the lease expires during a planned handover', async () => {
  const { sim, leader, aborts } = await leaderAtWork();
  void leader.node.stepDown();
  await sim.clock.advance(100);
  sim.network.isolate(leader.node.id);
  await sim.clock.advance(500);
  expect(aborts).toEqual(['signal; lost: false', 'lost: NOT_LEADER; other leaders: 0']);
});

test.each([
  ["stops when `lost` aborts does not overlap with the next leader's job", true, 1],
  ["ignores `lost` overlaps with the next leader's job (control)", false, 2],
])('after an outage, a job that %s', async (_what, heedsLost, expected) => {
  const sim = new Sim();
  const { leader } = await sim.elect();
  let running = 0;
  let most = 0;
  for (const { node, clock } of sim.members.values()) {
    void node.lead(async ({ lost }) => {
      most = Math.max(most, ++running);
      await new Promise((resolve) => {
        clock.setTimer(3000, resolve);
        if (heedsLost) lost.addEventListener('abort', resolve);
      });
      running--;
    });
  }
  sim.network.isolate(leader.node.id);
  await sim.clock.advance(2000);
  expect(sim.elected.leader).not.toBe(leader);
  expect(most).toBe(expected);
});

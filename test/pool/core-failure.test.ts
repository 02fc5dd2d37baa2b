/** After an exception in its core, a member or voter may be half changed. It stops at once, closes, and says so. */
import { afterEach, expect, test, vi } from 'vitest';
import { MemberRules } from '../../src/pool/core/member/member-rules.ts';
import { VoterRules } from '../../src/pool/core/voter/voter-rules.ts';
import { ELECTION, PoolSim } from './pool-sim.ts';

afterEach(() => void vi.restoreAllMocks());

/** Makes the next input for which `isHit` holds throw. */
function failOnce(rules, isHit) {
  const { handle } = rules.prototype;
  const spy = vi.spyOn(rules.prototype, 'handle').mockImplementation(function (input) {
    if (!isHit(this, input)) return handle.call(this, input);
    spy.mockRestore();
    throw new Error('a bug');
  });
}

test('a leader whose core throws stops leading at once, lead() rejects, and another member takes over', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const [leader, other] = [await sim.join('one'), await sim.join('two')];
  const calls = leader.pool.lead(ELECTION, leader.job.work).catch((error) => error);
  await sim.untilLed();
  void other.pool.lead(ELECTION, other.job.work);
  const { session } = leader.pool.status();
  failOnce(MemberRules, (rules) => rules.session === session);
  await sim.clock.advanceUntil(() => leader.errors.length > 0, 1000);
  expect(leader.errors).toMatchObject([{ code: 'INTERNAL', cause: { message: 'a bug' } }]);
  expect([leader.pool.isLeader(ELECTION), leader.pool.status().elections]).toEqual([false, []]);
  expect(leader.told).toEqual([`elected ${ELECTION}`, `deposed ${ELECTION} leaseExpired`]);
  expect(await sim.run(calls)).toMatchObject({ code: 'INTERNAL' });
  await expect(leader.pool.lead('other', () => undefined)).rejects.toMatchObject({ code: 'POOL_CLOSED' });
  await sim.untilLed(leader);
});

test('close() resolves even if the core throws while the member closes', async () => {
  const sim = new PoolSim();
  const { leader } = await sim.elect('one');
  failOnce(MemberRules, (_, input) => input.kind === 'close');
  await sim.run(leader.pool.close());
  expect(leader.errors).toMatchObject([{ code: 'INTERNAL' }]);
});

test('a voter whose core throws closes and answers nobody, and the other two keep the leader', async () => {
  const sim = new PoolSim();
  const { leader } = await sim.elect('one');
  await sim.clock.advance(2000);
  const errors = [];
  for (const voter of sim.voters.values()) voter.on('asyncError', ({ code }) => errors.push([voter, code]));
  failOnce(VoterRules, () => true);
  await sim.clock.advance(2000);
  expect(errors).toEqual([[expect.anything(), 'INTERNAL']]);
  const [[failed]] = errors;
  expect(failed.status().votes).toBe(false);
  expect(leader.told).toEqual([`elected ${ELECTION}`]);
  // Without one of those two there is no quorum.
  sim.network.isolate([...sim.voters.keys()].find((id) => id !== failed.id));
  await sim.clock.advance(1000);
  expect(leader.pool.isLeader(ELECTION)).toBe(false);
});

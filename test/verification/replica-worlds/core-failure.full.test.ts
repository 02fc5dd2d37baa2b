// A replica whose elector or replicator has thrown stops leading at once, says why, and closes.
import { once } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import { Elector } from '../../../src/election/core/elector.ts';
import { Replicator } from '../../../src/replica/core/replication/replicator.ts';
import { ReplicaProcesses } from './replica-processes.ts';

afterEach(() => void vi.restoreAllMocks());

const BUG = new TypeError('a bug');

test.each([
  ['elector', Elector, (core) => core.settings.id],
  ['replicator', Replicator, (core) => core.configuration.own.voter],
])('a leader whose %s throws closes, all its calls settle, and another replica leads', async (_name, Core, idOf) => {
  const { world, leader, followers } = await ReplicaProcesses.start();
  const { replica } = leader;
  const leading = replica.lead(async ({ signal }) => void (await once(signal, 'abort')));
  world.cut([leader], followers, ['log']);
  const calls = Promise.allSettled([leading, replica.propose('never committed')]);
  await world.run(10);
  let wasLeader: boolean | undefined;
  replica.election.on('asyncError', () => {
    wasLeader = replica.election.isLeader();
  });
  const { handle } = Core.prototype;
  const broken = vi.spyOn(Core.prototype, 'handle').mockImplementation(function (...input) {
    if (idOf(this) === leader.id) throw BUG;
    return handle.apply(this, input);
  });
  expect(await world.settled(calls)).toMatchObject([
    { reason: { code: 'INTERNAL', cause: BUG } },
    { reason: { code: 'OUTCOME_UNKNOWN' } },
  ]);
  expect([wasLeader, leader.errors, replica.election.state]).toEqual([false, ['INTERNAL'], 'CLOSED']);
  await expect(replica.propose('too late')).rejects.toMatchObject({ code: 'NODE_CLOSED' });
  expect(await world.settled(followers[0].replica.propose('second'))).toBe(2);
  // The directory was released without a call of close().
  broken.mockRestore();
  const restarted = await world.add(leader.id, { storage: leader.storage });
  expect(await world.settled(restarted.replica.read(({ commands }) => commands))).toBe(2);
  await world.settled(replica.close());
});

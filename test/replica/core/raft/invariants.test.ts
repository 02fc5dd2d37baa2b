// Each assertion of the Raft core trips on a defect of the replica itself, and none on a message of a peer.
import { afterEach, expect, test, vi } from 'vitest';
import type { Elector } from '../../../../src/election/core/elector.ts';
import { RaftState } from '../../../../src/replica/core/raft/raft-state.ts';
import type { Replicator } from '../../../../src/replica/core/replication/replicator.ts';
import { encodeReplicaMessage } from '../../../../src/replica/wire/codec.ts';
import { Cluster } from '../../members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const set = (target: Elector | Replicator, name: string, value: unknown) =>
  Object.defineProperty(target, name, { value });

test.each([
  [/term fell/, ({ elector }) => set(elector, 'term', elector.term - 1)],
  [/vote in term \d+ changed from a to b/, ({ elector }) => set(elector, 'votedFor', 'b')],
  [/commit index fell/, ({ replicator }) => set(replicator, 'commitIndex', 0)],
  [/commit index 99 is beyond/, ({ replicator }) => set(replicator, 'commitIndex', 99)],
  [/has term 99, which is above/, ({ replicator }) => set(replicator, 'position', { term: 99, index: 99 })],
  [/match index 99 of b is beyond/, ({ replicator }) => set(replicator.progressOf('b'), 'matchIndex', 99)],
])('a leader closes, and the others go on: %s', async (message, corrupt) => {
  const cluster = new Cluster();
  const [a, b] = await cluster.found('abc');
  const { finishPersist } = RaftState.prototype;
  const spy = vi.spyOn(RaftState.prototype, 'finishPersist').mockImplementation(function (this: RaftState, at) {
    finishPersist.call(this, at);
    if (this.elector.settings.id !== 'a') return;
    spy.mockRestore();
    corrupt(this);
  });
  await cluster.until(() => a.errors.length > 0);
  expect(a.errors[0]).toMatchObject({ code: 'INTERNAL', message: expect.stringMatching(message) });
  await cluster.write('later', b);
  expect(a.status.state).toBe('CLOSED');
});

/** Delivers a changed copy of the first message that matches, and drops the original. */
async function tamper(cluster: Cluster, matches, change): Promise<void> {
  const flights = cluster.record(matches);
  const heal = cluster.drop(matches);
  await cluster.write('sample');
  await cluster.until(() => flights.length > 0);
  const [{ from, to, message }] = flights;
  to.receivePayload(from.id, encodeReplicaMessage(change(message)));
  await cluster.run(50);
  heal();
}

const entriesToC = ({ to, message }) => to.id === 'c' && message.entries?.length > 0;

test.each([
  ['an entry of a future term', entriesToC, (m) => ({ ...m, entries: [{ ...m.entries[0], term: 99 }] })],
  ['a commit index beyond the log', entriesToC, (m) => ({ ...m, commitIndex: 99 })],
  [
    'an acknowledgement beyond the log',
    ({ from, message }) => from.id === 'c' && message.kind === 'acknowledgement',
    (m) => ({ ...m, matchIndex: 99 }),
  ],
])('%s closes nobody', async (_what, matches, change) => {
  const cluster = new Cluster('addresses');
  const [, , c] = await cluster.found('abc');
  await tamper(cluster, matches, change);
  await cluster.write('later', c);
  expect(cluster.all.flatMap(({ codes }) => codes)).toEqual([]);
});

test('a snapshot of a future term closes nobody', async () => {
  const cluster = new Cluster('addresses');
  const [a, , c] = await cluster.found('abc');
  const heal = cluster.drop(({ to, message }) => to === c && message.kind === 'appendRequest');
  for (const key of 'xyz') {
    await cluster.write(key);
    await cluster.settled(a.map.replica.takeSnapshot());
  }
  heal();
  const isPart = ({ message }) => message.kind === 'snapshotPart' && message.data.length > 0;
  await tamper(cluster, isPart, (m) => ({ ...m, last: { ...m.last, term: 99 } }));
  await cluster.write('later', c);
  expect(c.codes).toEqual([]);
});

// The guard of a removal, which members and the command share.
import { expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { SharedQuery } from '../../src/pool/member/shared-query.ts';
import { routeInPool } from '../../src/pool/schedule-router.ts';
import { TriggerSender } from '../../src/pool/trigger-sender.ts';
import { electionsOf } from '../../src/schedule/group-list.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';

const NAME = 'digest.acme';
const SHARD = electionsOf(NAME)[1];
const NOBODY = { elections: [], spreads: [] };

/** @returns the code of the error, or `removed`. */
async function remove(report: object, changes: (clock: SimulatedClock) => object = () => ({})): Promise<string> {
  const clock = new SimulatedClock();
  let [text, outcome] = ['a record', ''];
  const store = {
    read: async () => text,
    async replace(_name, _expected, record) {
      text = record;
      return true;
    },
  };
  const route = {
    leaderOf: async () => undefined,
    candidates: async () => [{ ...NOBODY, ...report }],
    access: () => ({ store, names: () => [] }),
    ...changes(clock),
  };
  const signal = new AbortController().signal;
  void routeInPool(route, { schedule: NAME, id: 'call', command: 'remove', clock, timeoutMs: 30_000, signal }).then(
    () => (outcome = 'removed'),
    ({ code }) => (outcome = code),
  );
  await clock.advanceUntil(() => outcome !== '', 60_000);
  expect(text === 'a record').toBe(outcome !== 'removed');
  return outcome;
}

test.each([
  ['its election has a candidate', { elections: [{ election: NAME }] }, 'INVALID_OPTION'],
  ['a member reports it', { groups: [], schedules: [{ name: NAME }] }, 'INVALID_OPTION'],
  ['a drained member wants it', { groups: [], profile: { suspended: [NAME] } }, 'INVALID_OPTION'],
  ['voters say that one does', { members: [{ profile: { isDraining: true } }], orphaned: [NAME] }, 'INVALID_OPTION'],
  ['its shard has a candidate', { elections: [{ election: SHARD }] }, 'NO_LEADER'],
  ['a member has its group', { groups: [{ group: 'digest-schedules' }] }, 'NO_LEADER'],
  ['its last leader has died', { orphaned: [NAME] }, 'removed'],
  ['mutant: the reports show no candidate', {}, 'removed'],
])('a removal without a leader, if %s', async (_what, report, expected) => {
  expect(await remove(report)).toBe(expected);
});

test('nothing is removed without reports', async () => {
  const candidates = () => Promise.reject(new GraftError('NO_ANSWER', 'silence'));
  expect(await remove({}, () => ({ candidates }))).toBe('NO_ANSWER');
});

test("the removal of a tenant who has left waits for its shard's next owner", async () => {
  const changes = (clock: SimulatedClock) => ({
    leaderOf: async (election) => (election === SHARD && clock.nowMs() > 3_000 ? { term: 1 } : undefined),
    send: () => Promise.reject(new GraftError('INVALID_OPTION', 'there is no such schedule')),
  });
  expect(await remove({ elections: [{ election: SHARD }] }, changes)).toBe('removed');
});

test('concurrent removals share one roll call, and a later one sees none of its reports', async () => {
  const [clock, rollCall] = [new SimulatedClock(), new SharedQuery()];
  let sent = 0;
  const collect = () => rollCall.collect(clock, () => rollCall.receive(() => ++sent));
  const first = Promise.all([collect(), collect()]);
  await clock.advance(2_000);
  const later = collect();
  await clock.advance(2_000);
  expect([await first, await later]).toEqual([[[1], [1]], [2]]);
});

test.each([
  ['3.0', '{}', 'status'],
  ['4.0', '{"version":"4.0.0"}', 'remove'],
])('a removal asks a leader of release %s in a word that it knows', async (_release, status, expected) => {
  const [clock, commands] = [new SimulatedClock(), [] as string[]];
  const sendTrigger = (_session, { id, number, command }) => {
    commands.push(command);
    sender.receive({ id, number, status });
  };
  const sender = new TriggerSender({ sendTrigger }, { id: 'call', clock, signal: new AbortController().signal });
  await sender.send({ session: 1 }, { schedule: NAME, id: 'call', term: 1, command: 'remove' });
  expect(commands).toEqual([undefined, expected]);
});

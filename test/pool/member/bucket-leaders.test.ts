import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { parseElectionName } from '../../../src/pool/core/ids.ts';
import { BucketLeaders } from '../../../src/pool/member/leaders/bucket-leaders.ts';
import { electionKey, encodeRecord, sessionKey } from '../../../src/pool/wire/bucket-json.ts';
import { SimulatedClock } from '../../../src/testing/clock/simulated-clock.ts';

const ELECTION = parseElectionName('tenant.17');
const PROMISE_MS = 3_000;
const member = parseNodeId('a');
const renewal = (number: number) => ({ member, renewal: number, confirmed: 0, promiseMs: PROMISE_MS, isOver: false });
const elected = (term: number) => encodeRecord({ session: 7, member, term, promiseMs: PROMISE_MS, isFree: false });

/** A bucket in which session 7 leads. */
function bucket() {
  const clock = new SimulatedClock();
  const keys = new Map([
    [electionKey(ELECTION), elected(1)],
    [sessionKey(7), encodeRecord(renewal(1))],
  ]);
  let requests = 0;
  const leaders: BucketLeaders = new BucketLeaders({
    timers: clock,
    clock,
    promiseMs: PROMISE_MS,
    nextRequest: () => ++requests,
    read: (request, key) => leaders.receive(request, { kind: 'entry', revision: 1, value: keys.get(key) }),
  });
  const term = async () => (await leaders.lookUp([ELECTION])).get(ELECTION)?.term;
  return { clock, keys, leaders, term };
}

test('a crashed leader is no longer named after promiseMs, although nobody has changed its keys', async () => {
  const { clock, leaders, term } = bucket();
  expect(await term()).toBe(1);
  await clock.advance(PROMISE_MS - 1);
  leaders.observe({ kind: 'writeSession', session: 7, record: renewal(2) });
  await clock.advance(PROMISE_MS - 1);
  expect([await term(), await leaders.outdated([ELECTION])]).toEqual([1, []]);
  await clock.advance(1);
  expect([await leaders.outdated([ELECTION]), await term()]).toEqual([[ELECTION], undefined]);
});

test('a write that was missed is found by rereading the key', async () => {
  const { clock, keys, leaders, term } = bucket();
  await term();
  keys.set(electionKey(ELECTION), elected(2));
  await clock.advance(PROMISE_MS + 1);
  leaders.observe({ kind: 'writeSession', session: 7, record: renewal(2) });
  expect([await leaders.outdated([ELECTION]), await term()]).toEqual([[ELECTION], 2]);
});

test('a reconnect makes a fresh key outdated, once', async () => {
  const { leaders, term } = bucket();
  await term();
  leaders.invalidate();
  expect([await leaders.outdated([ELECTION]), await leaders.outdated([ELECTION])]).toEqual([[ELECTION], []]);
});

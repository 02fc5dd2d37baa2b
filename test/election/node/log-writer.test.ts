/** Writes of term and vote, one at a time, and the messages that wait for them (rule 1; docs/internals/election.md, section 2). */
import { beforeEach, describe, expect, test } from 'vitest';
import type { GraftError } from '../../../src/base/errors.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import type { Persist, Sending } from '../../../src/election/core/effects.ts';
import { LogWriter, type WriteEnd } from '../../../src/election/node/log-writer.ts';
import { heartbeatResponse, preVoteRefusal, voteGrant } from '../core/electors.ts';

interface Write {
  readonly state: Persist;
  readonly end: (error?: Error) => void;
}

let writes: Write[];
let sent: Sending[];
let ends: WriteEnd[];
let alarms: (() => void)[];
let reports: GraftError[];
let writer: LogWriter;

beforeEach(() => {
  writes = [];
  sent = [];
  ends = [];
  alarms = [];
  reports = [];
  writer = new LogWriter({
    persist: (state) =>
      new Promise((resolve, reject) => {
        writes.push({ state, end: (error) => (error === undefined ? resolve() : reject(error)) });
      }),
    send: (sending) => void sent.push(sending),
    held: () => undefined,
    ended: (end) => void ends.push(end),
    timers: {
      setTimer(_delayMs, ring) {
        alarms.push(ring);
        return { cancel: () => void alarms.splice(alarms.indexOf(ring), 1) };
      },
    },
    report: (error) => void reports.push(error),
  });
});

const term = (write: number): Persist => ({ kind: 'persist', write, term: write, votedFor: undefined, isNew: false });
const response = (to: string, round: number, after: number): Sending => ({
  ...{ kind: 'send', to: parseNodeId(to), after },
  message: heartbeatResponse({ term: 5, voter: 'a', round }),
});

/** Lets the callbacks of settled promises run. */
const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('a message', () => {
  test('a message is sent as soon as the write that it waits for has finished, or immediately if there is none', async () => {
    writer.write(term(1));
    writer.write(term(2));
    const [free, first, second] = [response('b', 1, 0), response('c', 2, 1), response('d', 3, 2)];
    for (const sending of [free, first, second]) writer.sendWhenDurable(sending);
    expect(sent).toEqual([free]);
    writes[0]?.end();
    await settled();
    expect({ sent, ends }).toEqual({ sent: [free, first], ends: [{ kind: 'persisted', write: 1 }] });
    writes[1]?.end();
    await settled();
    writer.sendWhenDurable(first);
    expect(sent).toEqual([free, first, second, first]);
  });

  test('a queued message replaces only an older one of the same kind to the same node', async () => {
    writer.write(term(1));
    for (let round = 1; round <= 5000; round++) writer.sendWhenDurable(response('b', round, 1));
    const others: readonly Sending[] = [
      response('c', 1, 1),
      { kind: 'send', to: parseNodeId('b'), after: 1, message: voteGrant({ term: 5 }) },
      { kind: 'send', to: parseNodeId('b'), after: 1, message: preVoteRefusal({ term: 5 }) },
    ];
    for (const sending of others) writer.sendWhenDurable(sending);
    writes[0]?.end();
    await settled();
    expect(sent).toEqual([response('b', 5000, 1), ...others]);
  });

  test('at most 1024 messages are queued, however many node ids they are addressed to', async () => {
    writer.write(term(1));
    for (let id = 0; id < 5000; id++) writer.sendWhenDurable(response(`x${id}`, 1, 1));
    writes[0]?.end();
    await settled();
    expect(sent).toHaveLength(1024);
  });
});

describe('a write', () => {
  test('one write is in flight at a time, and only the newest of those requested meanwhile is performed', async () => {
    for (const write of [1, 2, 3, 4]) writer.write(term(write));
    expect(writes.map(({ state }) => state.write)).toEqual([1]);
    writer.sendWhenDurable(response('b', 1, 2));
    writes[0]?.end();
    await settled();
    expect(writes.map(({ state }) => state.write)).toEqual([1, 4]);
    expect({ sent, isIdle: writer.isIdle }).toEqual({ sent: [], isIdle: false });
    writes[1]?.end();
    await settled();
    expect({ sent: sent.length, isIdle: writer.isIdle }).toEqual({ sent: 1, isIdle: true });
  });

  test('a failed write drops the queued messages and the queued write, and notifies the elector', async () => {
    writer.write(term(1));
    writer.write(term(2));
    for (const after of [1, 2]) writer.sendWhenDurable(response('b', after, after));
    writes[0]?.end(new Error('ENOSPC'));
    await settled();
    expect({ sent, ends, writes: writes.length }).toEqual({ sent: [], ends: [{ kind: 'persistFailed' }], writes: 1 });
    writer.write(term(3));
    writes[1]?.end();
    await settled();
    expect(sent).toEqual([]);
  });

  test('a write that hangs is reported, and a finished write is not', async () => {
    writer.write(term(1));
    writes[0]?.end();
    await settled();
    expect(alarms).toEqual([]);
    writer.write(term(2));
    for (const ring of alarms) ring();
    expect(reports).toMatchObject([{ code: 'LOG_WRITE_HANGS' }]);
  });

  test('a write that finishes after stop() sends no message and notifies nobody', async () => {
    writer.write(term(1));
    writer.sendWhenDurable(response('b', 1, 1));
    writer.stop();
    writes[0]?.end();
    await settled();
    expect({ sent, ends }).toEqual({ sent: [], ends: [] });
  });
});

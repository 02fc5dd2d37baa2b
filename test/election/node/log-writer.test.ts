/** Writes of term and vote, one at a time, and the messages that wait for them (rule 1; docs/internals/election.md, section 2). */
import { beforeEach, describe, expect, test } from 'vitest';
import type { GraftError } from '../../../src/base/errors.js';
import { parseNodeId } from '../../../src/base/names.js';
import type { Persist, Sending } from '../../../src/election/core/effects.js';
import { LogWriter, type WriteEnd } from '../../../src/election/node/log-writer.js';
import { heartbeatResponse, preVoteRefusal, voteGrant } from '../core/electors.js';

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
const answer = (to: string, round: number, after: number): Sending => ({
  ...{ kind: 'send', to: parseNodeId(to), after },
  message: heartbeatResponse({ term: 5, voter: 'a', round }),
});

/** Lets promises that are settled be noticed. */
const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('a message', () => {
  test('that waits for no write, or for one that has ended, leaves at once; the others when theirs has ended', async () => {
    writer.write(term(1));
    writer.write(term(2));
    const [free, first, second] = [answer('b', 1, 0), answer('c', 2, 1), answer('d', 3, 2)];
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

  test('takes the place of an older one of its kind to the same node, and of no other', async () => {
    writer.write(term(1));
    for (let round = 1; round <= 5000; round++) writer.sendWhenDurable(answer('b', round, 1));
    const others: readonly Sending[] = [
      answer('c', 1, 1),
      { kind: 'send', to: parseNodeId('b'), after: 1, message: voteGrant({ term: 5 }) },
      { kind: 'send', to: parseNodeId('b'), after: 1, message: preVoteRefusal({ term: 5 }) },
    ];
    for (const sending of others) writer.sendWhenDurable(sending);
    writes[0]?.end();
    await settled();
    expect(sent).toEqual([answer('b', 5000, 1), ...others]);
  });

  test('is lost where more than 1024 wait, to ids that somebody has made up', async () => {
    writer.write(term(1));
    for (let id = 0; id < 5000; id++) writer.sendWhenDurable(answer(`x${id}`, 1, 1));
    writes[0]?.end();
    await settled();
    expect(sent).toHaveLength(1024);
  });
});

describe('a write', () => {
  test('is made one at a time, and of those that are asked for meanwhile only the newest', async () => {
    for (const write of [1, 2, 3, 4]) writer.write(term(write));
    expect(writes.map(({ state }) => state.write)).toEqual([1]);
    writer.sendWhenDurable(answer('b', 1, 2));
    writes[0]?.end();
    await settled();
    expect(writes.map(({ state }) => state.write)).toEqual([1, 4]);
    expect({ sent, isIdle: writer.isIdle }).toEqual({ sent: [], isIdle: false });
    writes[1]?.end();
    await settled();
    expect({ sent: sent.length, isIdle: writer.isIdle }).toEqual({ sent: 1, isIdle: true });
  });

  test('that fails lets nothing out that waits, and makes no write after it: the rules ask anew', async () => {
    writer.write(term(1));
    writer.write(term(2));
    for (const after of [1, 2]) writer.sendWhenDurable(answer('b', after, after));
    writes[0]?.end(new Error('ENOSPC'));
    await settled();
    expect({ sent, ends, writes: writes.length }).toEqual({ sent: [], ends: [{ kind: 'persistFailed' }], writes: 1 });
    writer.write(term(3));
    writes[1]?.end();
    await settled();
    expect(sent).toEqual([]);
  });

  test('that hangs is reported; one that has ended is not', async () => {
    writer.write(term(1));
    writes[0]?.end();
    await settled();
    expect(alarms).toEqual([]);
    writer.write(term(2));
    for (const ring of alarms) ring();
    expect(reports).toMatchObject([{ code: 'LOG_WRITE_HANGS' }]);
  });

  test('that ends after the node has closed is nothing to anybody', async () => {
    writer.write(term(1));
    writer.sendWhenDurable(answer('b', 1, 1));
    writer.stop();
    writes[0]?.end();
    await settled();
    expect({ sent, ends }).toEqual({ sent: [], ends: [] });
  });
});

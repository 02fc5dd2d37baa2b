// Listing the keys of a stream that is being written, or that loses requests.
import { expect, test } from 'vitest';
import { BucketSubjects, JETSTREAM_ERROR } from '../../../../src/pool/buckets/jetstream/jetstream-api.ts';
import { StreamScan } from '../../../../src/pool/buckets/jetstream/stream-scan.ts';
import { range } from '../../../schedule/stage.ts';

const NAMES = range(1, 300).map((at) => `t${at}`);
const START = '$KV.pools.orders.schedules.';

class Stream {
  readonly subjects = new BucketSubjects('pools');
  longestPayload = 1_048_576;
  reads = 0;
  /** Runs before each read, and returns false to lose it. */
  onRead = (): unknown => true;
  /** A mutant's server claims this many keys. */
  total: number | undefined;
  readonly #sequences = new Map<string, number>();
  #last = 0;

  constructor() {
    for (const name of NAMES) this.write(name);
  }

  write(name: string): void {
    this.#sequences.delete(name);
    // The heartbeats of members leave gaps.
    this.#last += 3;
    this.#sequences.set(name, this.#last);
  }

  async request(subject: string, { seq, offset }) {
    if (subject === this.subjects.info) {
      const listed = [...this.#sequences.keys()].slice(offset).map((name) => [START + name, 1]);
      const state = { last_seq: this.#last, subjects: Object.fromEntries(listed) };
      return { kind: 'ok', body: { total: this.total ?? this.#sequences.size, state } };
    }
    this.reads += 1;
    if (this.onRead() === false) return undefined;
    const [name, found] = this.#sequences.entries().find(([, each]) => each >= seq) ?? [];
    if (name === undefined) return { kind: 'error', code: JETSTREAM_ERROR.noSuchMessage };
    return { kind: 'ok', body: { message: { subject: START + name, seq: found, data: btoa(name) } } };
  }

  async scan(limit = Number.POSITIVE_INFINITY) {
    const values = new Map<string, string>();
    const visit = (key, value) => values.set(key, String(value)).size < limit;
    const isComplete = await new StreamScan(this, 'orders.schedules.').scan(visit);
    return { isComplete, missing: NAMES.filter((name) => values.get(name) !== name) };
  }
}

function rewritten(): Stream {
  const stream = new Stream();
  stream.onRead = () => stream.write(NAMES[(stream.reads * 7) % NAMES.length]);
  return stream;
}

test('every key is found, although one is rewritten at every read', async () => {
  expect(await rewritten().scan()).toEqual({ isComplete: true, missing: [] });
});

test('mutant: without the count, a single pass misses rewritten keys', async () => {
  expect((await Object.assign(rewritten(), { total: 0 }).scan()).missing).not.toEqual([]);
});

test('new keys neither hide an old one nor keep the scan from ending', async () => {
  const stream = new Stream();
  stream.onRead = () =>
    [`new${stream.reads}`, ...(stream.reads === 1 ? ['t300'] : [])].map((name) => stream.write(name));
  expect(await stream.scan()).toEqual({ isComplete: true, missing: [] });
});

test('a lost request is repeated', async () => {
  const stream = new Stream();
  stream.onRead = () => stream.reads !== 50;
  expect(await stream.scan()).toEqual({ isComplete: true, missing: [] });
});

test.each([
  ['the server falls silent', (stream: Stream) => stream.reads < 50],
  ['a key always moves before it is read', (stream: Stream) => stream.write('t1')],
])('the scan fails if %s', async (_what, onRead) => {
  const stream = new Stream();
  stream.onRead = () => onRead(stream);
  expect((await stream.scan()).isComplete).toBe(false);
});

test('a caller that has enough ends the scan', async () => {
  const stream = new Stream();
  expect((await stream.scan(10)).missing).toHaveLength(NAMES.length - 10);
  expect(stream.reads).toBeLessThan(NAMES.length / 2);
});

test.each([
  ['come in one response if they fit', 1_048_576, false],
  ['are read one by one if they may exceed max_payload', 65_536, true],
])('mere names %s', async (_what, longestPayload, isRead) => {
  const stream = Object.assign(new Stream(), { longestPayload });
  expect((await new StreamScan(stream, 'orders.schedules.').keys()).toSorted()).toEqual(NAMES.toSorted());
  expect(stream.reads > 0).toBe(isRead);
});

// A bucket that loses writes or is recreated, and members that remember the record of a schedule.
import { describe, expect, test, vi } from 'vitest';
import { BucketScheduleStore, MAX_UNWATCHED } from '../../src/pool/member/bucket-schedule-store.ts';
import { IDENTITY_KEY } from '../../src/pool/wire/bucket-json.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';
import { EPOCH_MS } from '../schedule/stage.ts';

const KEY = 'orders.schedules.report';
const MISSING = { revision: 0, value: undefined };

function record(version: number, afterSecond: number, token = 7): string {
  return JSON.stringify({
    version,
    token,
    pattern: '@daily',
    timezone: 'UTC',
    afterMs: EPOCH_MS + afterSecond * 1_000,
  });
}

class Bucket {
  readonly clock = new SimulatedClock();
  entry = MISSING;
  id = 1;
  /** As JetStream does. */
  marksDeletions = false;
  /** What reads return instead of the entry. */
  stale;
  #revision = 0;

  get text(): string | undefined {
    return this.entry.value && Buffer.from(this.entry.value).toString();
  }

  put(text: string | undefined): void {
    this.entry = { revision: ++this.#revision, value: text && Buffer.from(text) };
  }

  recreate(): void {
    [this.entry, this.#revision, this.id] = [MISSING, 0, this.id + 1];
  }

  /** By default, a member that has the schedule, and has read its record. */
  async join({ isWatching = true } = {}): Promise<BucketScheduleStore> {
    let requests = 0;
    const store = new BucketScheduleStore('orders', this.clock, () => --requests);
    const identity = () => ({ revision: 1, value: Buffer.from(JSON.stringify({ id: this.id, createdMs: 0 })) });
    store.use({
      marksDeletions: this.marksDeletions,
      read: (request, key) => {
        if (key !== KEY && key !== `orders.${IDENTITY_KEY}`) return;
        const entry = key === KEY ? (this.stale ?? this.entry) : identity();
        store.receive(request, { kind: 'entry', ...entry });
      },
      write: (request, { expected, value }) => {
        if (expected !== this.entry.revision) return store.receive(request, { kind: 'refused' });
        this.put(Buffer.from(value).toString());
        store.receive(request, { kind: 'written', revision: this.entry.revision });
      },
    });
    store.noteBucketId(this.id);
    if (isWatching) store.watch('report', () => undefined);
    await this.clock.advance(1_000);
    return store;
  }

  async refresh(store: BucketScheduleStore): Promise<void> {
    store.observe(KEY, new TextEncoder().encode('a write'));
    await this.clock.advance(1_000);
  }
}

async function remembering(text = record(9, -10), settings = {}) {
  const bucket = Object.assign(new Bucket(), settings);
  bucket.put(record(5, -30));
  const synced = bucket.entry;
  bucket.put(text);
  return { bucket, synced, member: await bucket.join() };
}

describe('a member that has never led', () => {
  test('writes the newest record back after a rollback', async () => {
    const { bucket, synced, member } = await remembering();
    bucket.entry = synced;
    await bucket.refresh(member);
    expect(bucket.text).toBe(record(9, -10));
  });

  test('mutant: one that has not seen that record leaves the older one', async () => {
    const { bucket, synced } = await remembering();
    bucket.entry = synced;
    await bucket.join();
    expect(bucket.text).toBe(record(5, -30));
  });

  test('writes it into a new bucket when it learns of that', async () => {
    const { bucket, member } = await remembering();
    bucket.recreate();
    member.noteBucketId(bucket.id);
    await bucket.clock.advance(1_000);
    expect(bucket.text).toBe(record(9, -10));
  });

  test.each([
    ['what a member that knew less has written back', record(8, -20), record(9, -10)],
    ['not the progress since, whatever its revision', record(10, -10), record(10, -10)],
    ["not a later leader's record", record(6, -30, 8), record(6, -30, 8)],
  ])('replaces %s', async (_what, stored, expected) => {
    const { bucket, member } = await remembering();
    bucket.recreate();
    bucket.put(stored);
    await bucket.refresh(member);
    expect(bucket.text).toBe(expected);
  });

  test('overwrites nothing after a stale read', async () => {
    const { bucket, synced, member } = await remembering();
    bucket.put(record(10, -5));
    bucket.stale = synced;
    await bucket.refresh(member);
    expect(bucket.text).toBe(record(10, -5));
  });
});

test('a leader continues its record in a new bucket whose id it has not noticed yet', async () => {
  const { bucket, member } = await remembering();
  bucket.recreate();
  expect(await member.read('report', {})).toBe(record(9, -10));
  expect(await member.replace('report', record(9, -10), record(10, 0), {})).toBe(true);
});

describe('a record that an operator deletes', () => {
  test.each([
    ['leaves a marker', (bucket: Bucket) => bucket.put(undefined)],
    ['removes the key', (bucket: Bucket) => Object.assign(bucket, { entry: MISSING })],
  ])('stays deleted if that %s, also in the next bucket', async (_what, remove) => {
    const { bucket, member } = await remembering();
    remove(bucket);
    await bucket.refresh(member);
    expect(bucket.text).toBeUndefined();
    bucket.recreate();
    expect(await member.read('report', {})).toBeUndefined();
  });

  test.each([
    ['an ordinary one', record(9, -10)],
    ['one with too high a token', record(9, -10, 99)],
    ['one that is ahead of the clock', record(9, 86_400)],
  ])('stays deleted if a member sees only its replacement: %s', async (_what, deleted) => {
    const { bucket, member } = await remembering(deleted);
    bucket.put(record(1, 0));
    await bucket.refresh(member);
    expect(bucket.text).toBe(record(1, 0));
  });
});

describe('where a deletion leaves a marker', () => {
  test.each([
    ['a key that is simply missing is written back', true, record(9, -10)],
    ['mutant: it is lost if the store does not know of markers', false, undefined],
  ])('%s', async (_what, marksDeletions, expected) => {
    const { bucket, member } = await remembering(record(9, -10), { marksDeletions });
    bucket.entry = MISSING;
    await bucket.refresh(member);
    expect(bucket.text).toBe(expected);
  });

  test('a deleted record stays deleted when its marker is compacted', async () => {
    const { bucket, member } = await remembering(record(9, -10), { marksDeletions: true });
    bucket.put(undefined);
    await bucket.refresh(member);
    bucket.entry = MISSING;
    await bucket.refresh(member);
    expect(bucket.entry).toBe(MISSING);
  });
});

describe('a member that does not have the schedule', () => {
  const overhear = (member, count: number) => {
    for (let at = 0; at < count; at++) member.observe(`${KEY}${at}`, Buffer.from(record(1, 0)), 1);
  };

  test.each([
    ['writes back what a poll has delivered', true, 0, record(9, -10)],
    ['does so after many other records', true, MAX_UNWATCHED - 1, record(9, -10)],
    ['forgets it after too many', true, MAX_UNWATCHED, record(5, -30)],
    ['does not trust a write that the bucket may have rejected', false, 0, record(5, -30)],
  ])('%s', async (_what, hasRevision, others, expected) => {
    const { bucket, synced } = await remembering();
    const member = await bucket.join({ isWatching: false });
    member.observe(KEY, bucket.entry.value, hasRevision ? bucket.entry.revision : undefined);
    overhear(member, others);
    bucket.entry = synced;
    await bucket.refresh(member);
    expect(bucket.text).toBe(expected);
  });

  test('is the only one to forget: a watched record outlasts any number of others', async () => {
    const { bucket, synced, member } = await remembering();
    overhear(member, MAX_UNWATCHED + 1);
    bucket.entry = synced;
    await bucket.refresh(member);
    expect(bucket.text).toBe(record(9, -10));
  });
});

describe("a shard's former owner", () => {
  test.each([
    ['as on JetStream', false],
    ['as on PostgreSQL', true],
  ])('restores its last write, whose response was lost too, %s', async (_how, hasRevision) => {
    const { bucket, synced } = await remembering();
    const owner = await bucket.join({ isWatching: false });
    const stopWatching = owner.watch('report', () => undefined);
    await bucket.clock.advance(1_000);
    // Its first write has a higher token than any that it has read, and so looks like that of a successor.
    const [last, lease] = [record(10, -5, 8), new AbortController()];
    const losing = vi.spyOn(owner, 'receive').mockReturnValue();
    const writing = owner.replace('report', record(9, -10), last, lease);
    lease.abort(new Error('the lease has expired'));
    await expect(writing).rejects.toThrow(/expired/);
    stopWatching();
    losing.mockRestore();
    owner.observe(KEY, bucket.entry.value, hasRevision ? bucket.entry.revision : undefined);
    await bucket.clock.advance(1_000);

    bucket.entry = synced;
    owner.refreshAll();
    await bucket.clock.advance(1_000);
    expect(bucket.text).toBe(last);
  });

  test('keeps more than the limit when a failover ends all its leases at once', async () => {
    const { bucket, synced } = await remembering();
    const owner = await bucket.join({ isWatching: false });
    const names = ['report', ...Array.from({ length: MAX_UNWATCHED }, (_, at) => `t${at}`)];
    const stops = names.map((name) => owner.watch(name, () => undefined));
    for (const name of names) owner.observe(`orders.schedules.${name}`, bucket.entry.value, bucket.entry.revision);
    for (const stop of stops) stop();
    bucket.entry = synced;
    expect(await owner.read('report', {})).toBe(record(9, -10));
  });
});

test('a store that is closed during a read leaves no timer behind', async () => {
  const { bucket, member } = await remembering();
  let reads = 0;
  member.use({ read: () => reads++ });
  await bucket.refresh(member);
  member.close();
  await bucket.clock.advance(60_000);
  expect(reads).toBe(1);
});

describe('a write that is observed with its revision', () => {
  const observe = (member, { entry }) => member.observe(KEY, entry.value, entry.revision);

  test('is known without a read', async () => {
    const { bucket, member } = await remembering();
    bucket.put(record(10, -5));
    observe(member, bucket);
    expect(await member.replace('report', record(10, -5), record(11, -1), {})).toBe(true);
  });

  test('is replaced if it shows that a newer record was lost', async () => {
    const { bucket, member } = await remembering();
    bucket.put(record(6, -25));
    observe(member, bucket);
    await bucket.clock.advance(1_000);
    expect(bucket.text).toBe(record(9, -10));
  });

  test('is not undone by a read that came just before it', async () => {
    const { bucket, member } = await remembering();
    const reading = member.read('report', {});
    bucket.put(record(1, -5, 8));
    observe(member, bucket);
    expect(await reading).toBe(record(1, -5, 8));
  });
});

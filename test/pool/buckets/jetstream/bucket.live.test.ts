// Buckets of JetStream over plain messages, on a real server, with connections of both client packages.
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { GraftError } from '../../../../src/base/errors.ts';
import { parseNodeId } from '../../../../src/base/names.ts';
import type { BucketReply, OpenBucket } from '../../../../src/pool/buckets/bucket-driver.ts';
import { JetstreamBucketDriver } from '../../../../src/pool/buckets/jetstream/jetstream-bucket-driver.ts';
import type { NatsSource } from '../../../../src/transport/nats/connection-like.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { CLIENTS } from '../../../transport/nats/clients.ts';

const LIMIT = { timeout: 30_000 };

let cluster: JetstreamCluster;
beforeAll(async () => {
  cluster = await JetstreamCluster.start(1);
});
afterAll(() => cluster[Symbol.asyncDispose]());

interface Opened extends OpenBucket {
  readonly replies: Map<number, BucketReply>;
  readonly heard: string[];
  readonly errors: GraftError[];
}

async function open(source: NatsSource, bucket = 'pools', scope = 'orders'): Promise<Opened> {
  const replies = new Map<number, BucketReply>();
  const heard: string[] = [];
  const errors: GraftError[] = [];
  const driver = new JetstreamBucketDriver(source, { openTimeoutMs: 20_000, closeTimeoutMs: 1_000 });
  const opened = await driver.openBucket({
    id: parseNodeId('a'),
    bucket,
    scope,
    subject: `graft-pool.${scope}`,
    ear: 'members',
    answered: (request, reply) => replies.set(request, reply),
    heard: (key, value) => heard.push(`${key}: ${Buffer.from(value)}`),
    told: (payload) => heard.push(`told ${Buffer.from(payload)}`),
    report: (error) => errors.push(error),
    ended: (error) => errors.push(error),
  });
  onTestFinished(() => opened.close());
  return Object.assign(opened, { replies, heard, errors });
}

describe.each(CLIENTS)('over a connection of $name', ({ connect }) => {
  test('the bucket is created, and takes one of two writes that expect the same', async () => {
    const connection = await connect({ servers: cluster.urls });
    onTestFinished(() => connection.close());
    const bucket = await open(connection);
    expect((await cluster.stream('KV_pools')).config).toMatchObject({ num_replicas: 1, max_msgs_per_subject: 1 });

    const key = `orders.${connection.stats().inMsgs}.${Math.random()}`.replace('0.', '');
    bucket.read(1, key);
    await vi.waitFor(
      () => expect(bucket.replies.get(1)).toEqual({ kind: 'entry', revision: 0, value: undefined }),
      LIMIT,
    );
    bucket.write(2, { key, expected: 0, value: Buffer.from('one'), keepSeconds: 3_600 });
    await vi.waitFor(() => expect(bucket.replies.get(2)).toMatchObject({ kind: 'written' }), LIMIT);
    bucket.write(3, { key, expected: 0, value: Buffer.from('two') });
    await vi.waitFor(() => expect(bucket.replies.get(3)).toEqual({ kind: 'refused' }), LIMIT);
    bucket.read(4, key);
    const { revision } = Object(bucket.replies.get(2));
    await vi.waitFor(
      () => expect(bucket.replies.get(4)).toEqual({ kind: 'entry', revision, value: Buffer.from('one') }),
      LIMIT,
    );
    // Both writes are heard, by the writer too, and so is what it tells.
    bucket.tell('members', Buffer.from('hello'));
    await vi.waitFor(() => expect(bucket.heard).toContain('told hello'), LIMIT);
    expect(bucket.heard).toEqual(expect.arrayContaining([`${key}: one`, `${key}: two`]));
    expect(bucket.errors).toEqual([]);
  });
});

test('keys are listed in responses below max_payload, above which a leaf node would disconnect', async () => {
  await using small = await JetstreamCluster.start(1, 'max_payload: 4096');
  const connection = await CLIENTS[0].connect({ servers: small.urls });
  onTestFinished(() => connection.close());
  const [bucket, sizes, found] = [await open(connection), [] as number[], [] as string[]];
  const names = Array.from({ length: 200 }, (_, at) => `t${at}`.padEnd(64, 'x'));
  for (const [at, name] of names.entries()) {
    bucket.write(at, { key: `orders.schedules.${name}`, expected: 0, value: Buffer.from(name) });
  }
  await vi.waitUntil(() => bucket.replies.size === names.length, LIMIT);
  connection.subscribe('graft-pool.orders.answer.>', { callback: (_error, { data }) => sizes.push(data.length) });
  expect(await bucket.scan('orders.schedules.', (key, value) => found.push(`${key} ${value}`) > 0)).toBe(true);
  expect(found.sort()).toEqual(names.map((name) => `${name} ${name}`).sort());
  expect(sizes.length).toBeGreaterThan(0);
  expect(Math.max(...sizes)).toBeLessThan(4_096);
});

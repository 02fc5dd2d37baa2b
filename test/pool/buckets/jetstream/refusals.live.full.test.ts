// What is wrong with the servers, the bucket or the permissions is said when a member joins, in words that begin with it.
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../../scripts/harness/nats-server.mjs';
import { bucketSettings, findMisfit } from '../../../../src/pool/buckets/jetstream/stream-settings.ts';
import { Pool, type PoolOptions } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { codeBlocks } from '../../../docs/code-blocks.ts';
import { readPage } from '../../../docs/pages.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';

/** Users with the permissions in docs/reference/nats.md and no others, and one for the tests themselves. */
const { path, text } = await readPage('docs/reference/nats.md');
const shown = codeBlocks(path, text).find(({ mark }) => mark === 'tested: JetStream permissions')?.code ?? '';
const CONFIG = `${shown.replace('users = [', 'users = [{ user: tests, password: x }').replaceAll(/\$\w+_PASSWORD/g, 'x')}
no_auth_user: tests`;

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1, CONFIG);
});
afterAll(() => server[Symbol.asyncDispose]());

const join = async (options: Partial<PoolOptions>): Promise<Pool> => {
  const pool = await Pool.join({ name: 'orders', jetstream: { servers: server.urls }, ...options });
  onTestFinished(() => pool.close());
  return pool;
};

describe('with the permissions in docs/reference/nats.md', () => {
  const jetstream = () => ({ servers: server.urls, user: 'orders', pass: 'x' });

  test('members create the bucket, elect and hand over, and graft asks them', async () => {
    const pools = await Promise.all([join({ jetstream: jetstream() }), join({ jetstream: jetstream() })]);
    const errors: unknown[] = [];
    for (const pool of pools) {
      pool.on('asyncError', (error) => error.code !== 'EVENT_LOOP_BLOCKED' && errors.push(error));
      void pool.lead(
        'nightly',
        ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', () => resolve())),
      );
    }
    const leaders = () => pools.filter((pool) => pool.isLeader('nightly'));
    await vi.waitFor(() => expect(leaders()).toHaveLength(1), 30_000);
    const [first] = leaders();
    const asks = [
      '--pool',
      'orders',
      '--jetstream',
      '--server',
      server.urls.join(),
      '--user',
      'orders',
      '--password',
      'x',
    ];
    await vi.waitFor(async () => {
      expect(await graftHere(['status', ...asks])).toMatchObject({ code: 0, stderr: '' });
    }, 30_000);
    expect(await graftHere(['step-down', '--election', 'nightly', ...asks])).toMatchObject({ code: 0, stderr: '' });
    expect(leaders()).not.toContain(first);
    expect(errors).toEqual([]);
  });

  test('a service cannot join the pool of another one, and the missing permission is named', async () => {
    await expect(join({ name: 'billing', jetstream: jetstream() })).rejects.toMatchObject({
      code: 'DRIVER_FAILED',
      message: expect.stringMatching(
        /^the server does not let this user subscribe to \S*billing\S*; .*reference\/nats\.md/,
      ),
    });
  });

  test('a service cannot create another bucket, and the missing permission is named', async () => {
    await expect(join({ bucket: 'others', jetstream: jetstream() })).rejects.toMatchObject({
      code: 'DRIVER_FAILED',
      message: expect.stringMatching(/^the server does not let this user (?:subscribe|publish) to \S*others/),
    });
  });
});

test('a server without JetStream: the first words say so', async () => {
  await using plain = await NatsServer.start();
  await expect(join({ jetstream: { servers: plain.url } })).rejects.toMatchObject({
    code: 'DRIVER_FAILED',
    message: expect.stringMatching(/^JetStream is not enabled/),
  });
});

describe('a bucket that somebody else has configured is refused, with the setting and what to do, if it', () => {
  test.each([
    ['forgets keys after a time', { max_age: 60_000_000_000 }, /forgets every key after a time.*"max_age":0/],
    ['drops its oldest keys', { discard: 'old', max_bytes: 1_000_000 }, /drops its oldest keys.*"discard":"new"/],
    ['is kept in memory', { storage: 'memory' }, /is kept in memory/],
    ['keeps all old values', { max_msgs_per_subject: -1 }, /keeps all old values.*"max_msgs_per_subject":1,/],
    ['confirms nothing', { no_ack: true }, /does not confirm writes/],
  ])('%s', async (what, setting, words) => {
    const bucket = what.replaceAll(' ', '-');
    const settings = { ...bucketSettings(bucket, 1), ...setting };
    expect(await server.ask(`$JS.API.STREAM.CREATE.KV_${bucket}`, settings)).not.toHaveProperty('error');
    await expect(join({ bucket })).rejects.toMatchObject({
      code: 'BUCKET_UNFIT',
      message: expect.stringMatching(new RegExp(`^bucket ${bucket} ${words.source}`)),
    });
  });
});

describe('a cluster', () => {
  const settings = { ...bucketSettings('pools', 3), allow_msg_ttl: undefined };

  test('of servers before 2.11 is refused: it may confirm two writes that expect the same revision', () => {
    expect(findMisfit(settings, { isClustered: true })).toMatch(/may elect two leaders: .*nats-server 2\.11/);
    expect(findMisfit(settings, { isClustered: false })).toBeUndefined();
  });

  test('of newer servers whose bucket was made by an older one needs a command', () => {
    const upgraded = { ...settings, metadata: { '_nats.level': '1' } };
    expect(findMisfit(upgraded, { isClustered: true })).toMatch(
      /run nats request '\$JS.API.STREAM.UPDATE.KV_pools' '\{"allow_msg_ttl":true,/,
    );
  });
});

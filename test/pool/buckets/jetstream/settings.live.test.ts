// The settings of a bucket's stream, and the options that say where the bucket is.
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { BucketCreation, BucketSetup } from '../../../../src/pool/buckets/jetstream/bucket-setup.ts';
import { BucketSubjects } from '../../../../src/pool/buckets/jetstream/jetstream-api.ts';
import { bucketSettings, findMisfit, isInCluster } from '../../../../src/pool/buckets/jetstream/stream-settings.ts';
import { Pool } from '../../../../src/pool/index.ts';
import { Attempt } from '../../../../src/runtime/timeouts.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { joinAndLead } from './members.ts';

const LIMIT = { timeout: 30_000 };

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());

const optionsFor = (name) => ({
  name,
  bucket: name,
  jetstream: { servers: server.urls },
  promiseMs: STURDY_PROMISE_MS,
});
const create = async (bucket, setting) => {
  const settings = { ...bucketSettings(bucket, 1), ...setting };
  expect(await server.ask(`$JS.API.STREAM.CREATE.KV_${bucket}`, settings)).not.toHaveProperty('error');
};

test.each([
  ['interest', { retention: 'interest' }, /has the retention "interest"/],
  ['workqueue', { retention: 'workqueue' }, /has the retention "workqueue"/],
  ['write-once', { discard_new_per_subject: true }, /refuses to overwrite a key.*"discard_new_per_subject":false/],
  ['tiny', { max_msg_size: 100 }, /messages of 100 bytes at most.*"max_msg_size":1024,/],
  ['narrow', { subjects: ['$KV.narrow.*'] }, /does not store the subjects \$KV\.narrow\.narrow\.>/],
  ['sourced', { sources: [{ name: 'KV_tiny' }] }, /has sources/],
])('the bucket "%s" is refused', async (bucket, setting, words) => {
  await create(bucket, setting);
  await expect(Pool.join(optionsFor(bucket))).rejects.toMatchObject({
    code: 'BUCKET_UNFIT',
    message: expect.stringMatching(words),
  });
});

test('the advised request repairs a bucket, and keeps its other settings', async () => {
  await create('advised', { max_age: 3.6e12, max_bytes: 100_000, description: "Ann's {{bucket}}" });
  const { config } = await server.ask('$JS.API.STREAM.INFO.KV_advised');
  const { message } = await Pool.join(optionsFor('advised')).catch((error) => error);
  const [, subject, body] = /nats request '([^']+)' '([^']+)'$/.exec(message);
  expect((await server.ask(subject, JSON.parse(body))).config).toEqual({ ...config, max_age: 0 });
});

test('a bucket with limits that lose nothing elects a leader', async () => {
  const limits = { max_bytes: 100_000, max_msgs: 1_000, max_msg_size: 256, max_msgs_per_subject: 5, deny_delete: true };
  await create('limited', { ...limits, subjects: ['$KV.limited.limited.>'] });
  const { pool } = await joinAndLead({ ...optionsFor('limited'), member: 'web-1' }, 'nightly');
  await vi.waitFor(() => expect(pool.isLeader('nightly')).toBe(true), LIMIT);
});

describe('settings of newer servers', () => {
  const check = (setting) =>
    findMisfit({ ...bucketSettings('b', 3), ...setting }, { isClustered: true, keys: '$KV.b.orders' });

  test.each([
    { allow_msg_counter: true },
    { persist_mode: 'async' },
    { subject_transform: { src: '$KV.b.>', dest: 'other.>' } },
    { subject_transform: { src: '$KV.*.orders.elections.*', dest: 'other.$1' } },
    { subject_transform: { src: '', dest: 'other.>' } },
  ])('%j is refused', (setting) => expect(check(setting)).toBeDefined());

  test.each([
    { compression: 's2', first_seq: 100, allow_atomic: true, allow_msg_schedules: true, consumer_limits: {} },
    { subject_delete_marker_ttl: 1e9, republish: { src: '>', dest: 'copy.>' }, placement: { tags: ['ssd'] } },
    { subject_transform: { src: '$KV.b.billing.>', dest: 'other.>' }, sources: [] },
    { not_invented_yet: true },
  ])('%j is accepted', (setting) => expect(check(setting)).toBeUndefined());
});

test('a leaf node that names itself as its cluster is no cluster', () => {
  expect(isInCluster({ cluster: { name: 'edge', leader: 'edge' } })).toBe(false);
  expect(isInCluster({ cluster: { name: 'east', leader: 'n1' } })).toBe(true);
  expect(isInCluster({ cluster: { name: 'n1', leader: 'n1', replicas: [{ name: 'n2' }] } })).toBe(true);
});

test('a cluster that lacks a third server for a moment still gets three replicas', () => {
  const creation = new BucketCreation();
  const replicas = Array.from({ length: 7 }, () => creation.adapt(10_005) && creation.replicas);
  expect(replicas).toEqual([false, false, false, false, false, 2, false]);
});

test.each([
  ['another member is creating the bucket is not reported', true, []],
  ['another stream has the subjects is reported', false, [expect.stringContaining('cannot be created: overlap')]],
])('an overlap of subjects because %s', async (_cause, isRace, expected) => {
  const subjects = new BucketSubjects('b');
  const error = (code: number, text = '') => ({ kind: 'error', code, text });
  let creations = 0;
  // nats-server 2.9 answers in this way to the later of two simultaneous creations.
  const request = async (subject: string) => {
    if (subject !== subjects.create) {
      return creations >= (isRace ? 1 : 2) ? { kind: 'ok', body: { config: bucketSettings('b', 1) } } : error(10_059);
    }
    return ++creations === 1 ? error(10_065, 'overlap') : { kind: 'ok', body: {} };
  };
  const bucket = { subjects, channel: { isOpen: true }, request, tryToWrite: async () => error(10_071) };
  const reported: string[] = [];
  const context = { id: 'm1', bucket: 'b', scope: 'orders', report: ({ message }) => reported.push(message) };
  const attempt = new Attempt({ limitMs: LIMIT.timeout, expired: () => new Error('the bucket was not opened') });
  await new BucketSetup(bucket, context).run(attempt).finally(() => attempt.end());
  expect(reported).toEqual(expected);
});

test.each([
  ['deleted', 'DELETE'],
  ['purged', 'PURGE'],
])('when the bucket is %s, its member says so and leads again, with a greater token', async (bucket, verb) => {
  const { pool, codes, tokens } = await joinAndLead(optionsFor(bucket), 'nightly');
  await vi.waitFor(() => expect(pool.isLeader('nightly')).toBe(true), LIMIT);
  expect(await server.ask(`$JS.API.STREAM.${verb}.KV_${bucket}`)).toMatchObject({ success: true });
  const token = tokens.at(-1);
  await vi.waitFor(() => expect(codes).toContain('BUCKET_RECREATED'), LIMIT);
  await vi.waitFor(() => expect(pool.fencingToken('nightly')).toBeGreaterThan(token), LIMIT);
});

describe('options', () => {
  test('with an API prefix, writes go through it too', () => {
    expect(new BucketSubjects('b', '$JS.hub.API')).toEqual({
      keys: '$KV.b.',
      writes: '$JS.hub.API.$KV.b.',
      info: '$JS.hub.API.STREAM.INFO.KV_b',
      create: '$JS.hub.API.STREAM.CREATE.KV_b',
      read: '$JS.hub.API.STREAM.MSG.GET.KV_b',
    });
  });

  test.each([
    [{ jetstreamDomain: 'a.b' }, /^jetstreamDomain is "a\.b": give a name/],
    [{ jetstreamDomain: '' }, /^jetstreamDomain is "": give a name/],
    [{ jetstreamApiPrefix: 'JS.>' }, /^jetstreamApiPrefix is "JS\.>": give a subject/],
    [{ jetstreamApiPrefix: 7 }, /^jetstreamApiPrefix is 7: give a subject/],
    [{ jetstreamDomain: 'hub', jetstreamApiPrefix: 'JS.hub' }, /are both given/],
    [{ initTimeoutMs: 0 }, /^initTimeoutMs is 0: milliseconds, from 1/],
  ])('%j is refused', async (options, words) => {
    await expect(Pool.join({ ...optionsFor('options'), ...options })).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringMatching(words),
    });
  });

  test('a domain that does not exist is named', async () => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const stop = new AbortController();
    const jetstream = { servers: server.urls };
    const options = { jetstream, jetstreamDomain: 'typo', initTimeoutMs: Number.POSITIVE_INFINITY };
    const joining = Pool.join({ ...optionsFor('options'), ...options, signal: stop.signal });
    try {
      await vi.waitFor(() => {
        expect(warnings.mock.calls.map(([text]) => text)).toEqual([
          expect.stringMatching(/^no JetStream answers at \$JS\.typo\.API/),
        ]);
      }, LIMIT);
    } finally {
      stop.abort(new Error('enough'));
      warnings.mockRestore();
    }
    await expect(joining).rejects.toThrow('enough');
  });

  test.each(['--js-domain', '--js-api-prefix'])('%s without --jetstream is refused', async (flag) => {
    const words = [
      'run',
      '--pool',
      'orders',
      '--election',
      'e',
      '--server',
      server.urls.join(),
      flag,
      'hub',
      '--',
      'true',
    ];
    expect(await graftHere(words)).toMatchObject({ code: 2, stderr: expect.stringContaining(`${flag} is for pools`) });
  });
});

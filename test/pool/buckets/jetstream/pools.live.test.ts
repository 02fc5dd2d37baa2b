// Pools on JetStream: members over one real server, with nothing else running. See docs/internals/pools.md.
import { connect } from 'nats';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { PoolOptions } from '../../../../src/pool/index.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../../../support/pool-backends.ts';
import { joinAndLead, type Member } from './members.ts';

const LIMIT = { timeout: 30_000 };

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());
const backends = usePoolBackends(() => server.urls);

const member = (options: Partial<PoolOptions>, backend = 'jetstream'): Promise<Member> =>
  joinAndLead({ name: 'orders', ...backends.options(backend), promiseMs: STURDY_PROMISE_MS, ...options }, 'nightly');

test.each(BUCKET_BACKENDS)(
  'on %s, one of three members leads; when it closes, another one leads at once, with a greater token',
  async (backend) => {
    // The very first election of a pool waits for a promise, so a member with a shorter one holds it.
    const founder = await member({ name: 'closing' }, backend);
    await vi.waitFor(() => expect(founder.pool.isLeader('nightly')).toBe(true), LIMIT);
    await founder.pool.close();
    const members = await Promise.all([1, 2, 3].map(() => member({ name: 'closing', promiseMs: 60_000 }, backend)));
    const leaders = () => members.filter(({ pool }) => pool.isLeader('nightly'));
    await vi.waitFor(() => expect(leaders()).toHaveLength(1), LIMIT);
    const [first] = leaders();
    const token = first?.pool.fencingToken('nightly') ?? Number.NaN;
    // A member that had to wait for the end of a promise would take a minute.
    await first?.pool.close();
    await vi.waitFor(() => expect(leaders()).toHaveLength(1), LIMIT);
    expect(leaders()[0]?.pool.fencingToken('nightly')).toBeGreaterThan(token);
    expect(members.flatMap(({ codes }) => codes)).toEqual([]);
  },
);

test('when the connection of the leader breaks, it stops leading before another member begins', async () => {
  const connection = await connect({ servers: server.urls });
  const first = await member({ name: 'cut', jetstream: connection });
  await vi.waitFor(() => expect(first.pool.isLeader('nightly')).toBe(true), LIMIT);
  const second = await member({ name: 'cut' });
  let stillLed: boolean | undefined;
  second.pool.once('elected', () => {
    stillLed = first.pool.isLeader('nightly');
  });
  await connection.close();
  await vi.waitFor(() => expect(second.pool.isLeader('nightly')).toBe(true), LIMIT);
  expect(stillLed).toBe(false);
  expect(first.codes).toContain('DRIVER_CLOSED');
});

test('when the key of a living session vanishes, as on a server whose clock is weeks ahead, its member is elected again', async () => {
  const first = await member({ name: 'vanished' });
  await vi.waitFor(() => expect(first.pool.isLeader('nightly')).toBe(true), LIMIT);
  const token = first.tokens.at(-1) ?? Number.NaN;
  const sessions = { filter: '$KV.graft-pools.vanished.sessions.>' };
  expect(await server.ask('$JS.API.STREAM.PURGE.KV_graft-pools', sessions)).toMatchObject({ purged: 1 });
  await vi.waitFor(() => expect(first.tokens.at(-1)).toBeGreaterThan(token), LIMIT);
});

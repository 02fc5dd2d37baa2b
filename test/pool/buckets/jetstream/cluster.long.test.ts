// Pools on a cluster of three real servers, of which some are killed, stand still, or come back with an old disk.
import { cp, rm } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { bucketSettings } from '../../../../src/pool/buckets/jetstream/stream-settings.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { joinAndLead, type Member, watchLeases } from './members.ts';

const LIMIT = { timeout: 90_000 };
const STREAM = 'KV_graft-pools';

let cluster: JetstreamCluster;
beforeAll(async () => {
  // A server may have to be installed first.
  cluster = await JetstreamCluster.start(3);
}, 600_000);
afterAll(() => cluster[Symbol.asyncDispose]());

/** The servers may be electing a leader of their own when a member joins, which takes longer than the default limit. */
const connection = () => ({ jetstream: { servers: cluster.urls }, initTimeoutMs: 60_000 });
const join = (name: string, promiseMs: number) => joinAndLead({ name, promiseMs, ...connection() }, 'nightly');

const leaderOf = (members: readonly Member[]) => members.find(({ pool }) => pool.isLeader('nightly'));

test('the bucket has three replicas; one that has a single replica is reported, with the command that changes it', async () => {
  await join('replicas', 3_000);
  expect((await cluster.stream(STREAM)).config).toMatchObject({ num_replicas: 3, allow_msg_ttl: true });
  await vi.waitFor(async () => {
    const answer = await cluster.ask('$JS.API.STREAM.CREATE.KV_single', bucketSettings('single', 1));
    expect(answer).not.toHaveProperty('error');
  }, LIMIT);
  const texts: unknown[] = [];
  const logger = {
    debug: () => undefined,
    info: () => undefined,
    warn: () => undefined,
    error: (text: unknown) => texts.push(text),
  };
  const options = { name: 'replicas', bucket: 'single', ...connection(), logger };
  await joinAndLead(options, 'nightly');
  expect(texts.join()).toMatch(/bucket single has one replica.*UPDATE.KV_single' '\{"num_replicas":3,/);
}, 120_000);

test.each(['killed', 'frozen'] as const)(
  'when the server that takes the writes is %s, a leader whose promise outlasts the election of another one leads on',
  async (fault) => {
    const members = [await join(fault, 30_000), await join(fault, 30_000)];
    const overlaps = watchLeases(members);
    await vi.waitFor(() => expect(leaderOf(members)).toBeDefined(), LIMIT);
    const first = leaderOf(members);
    const lost: unknown[] = [];
    first?.pool.on('deposed', (loss) => lost.push(loss));
    const server = await cluster.leaderOf(STREAM);
    if (fault === 'killed') await server.kill();
    else await server.freeze();
    const faultMs = performance.now();
    // A lease that was renewed after the fault lasts longer than one from before it could.
    const leaseLeftMs = () => first?.pool.status().elections[0]?.leaseLeftMs ?? 0;
    await vi.waitFor(() => expect(leaseLeftMs()).toBeGreaterThan(30_000 - (performance.now() - faultMs)), LIMIT);
    if (fault === 'killed') await server.restart();
    else server.thaw();
    expect(lost).toEqual([]);
    expect(overlaps).toEqual([]);
  },
  180_000,
);

test('when a majority comes back with older data, the leader that was elected since stops, and tokens go on rising', async () => {
  const [one, two, three] = cluster.servers;
  if (one === undefined || two === undefined || three === undefined) throw new Error('there are three servers');
  const members = [await join('restored', 20_000), await join('restored', 20_000)];
  const overlaps = watchLeases(members);
  await vi.waitFor(() => expect(leaderOf(members)).toBeDefined(), LIMIT);
  const first = leaderOf(members);
  // The third server misses all that follows. The first one gets its present data back later.
  await three.kill('SIGTERM');
  await one.kill('SIGTERM');
  const [store, old] = [cluster.storeOf(one), `${cluster.storeOf(one)}-old`];
  await cp(store, old, { recursive: true });
  await one.restart();
  await cluster.leaderOf(STREAM);
  await vi.waitFor(async () => {
    await first?.pool.stepDown('nightly');
    expect(leaderOf(members)).not.toBe(first);
    expect(leaderOf(members)).toBeDefined();
  }, LIMIT);
  const second = leaderOf(members);
  const token = second?.pool.fencingToken('nightly') ?? Number.NaN;
  // A key of the test's own shows the loss. The newest revision would not, since the members go on writing.
  const marker = '$KV.graft-pools.marker';
  const keys = async () => Object.keys((await cluster.stream(STREAM)).state.subjects ?? {});
  await vi.waitFor(async () => {
    await cluster.ask(marker);
    expect(await keys()).toContain(marker);
  }, LIMIT);

  await two.kill();
  await one.kill();
  await rm(store, { recursive: true });
  await cp(old, store, { recursive: true });
  await Promise.all([one.restart(), three.restart()]);
  // The confirmed writes are gone.
  expect(await keys()).not.toContain(marker);
  await vi.waitFor(() => expect(leaderOf(members)?.pool.fencingToken('nightly')).toBeGreaterThan(token), LIMIT);
  expect(overlaps).toEqual([]);
  await two.restart();
}, 300_000);

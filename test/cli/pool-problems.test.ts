// What graft status shows of a pool that is too large to list, and of servers without a name.

import { expect, test } from 'vitest';
import { parseNodeId } from '../../src/base/names.ts';
import { MAX_ERROR_LENGTH } from '../../src/base/printable.ts';
import { readBucketServers } from '../../src/pool/buckets/jetstream/stream-settings.ts';
import { VoterClient } from '../../src/pool/client/pool-client.ts';
import { parseElectionName, parsePoolName } from '../../src/pool/core/ids.ts';
import { MAX_CLAIMS } from '../../src/pool/core/messages.ts';
import { MAX_FAILURES, MAX_METADATA_LENGTH } from '../../src/pool/core/profile.ts';
import { encodePoolMessage, MAX_LOOKED_UP, MAX_POOL_PAYLOAD_BYTES } from '../../src/pool/wire/codec.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { PoolSim } from '../pool/pool-sim.ts';

test('the voters name a failing shard beyond the first 500, with the age of its error', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool, job, errors } = await sim.join('a');
  void pool.lead(
    { shards: 600 },
    (leadership) => (leadership.shard === 590 ? Promise.reject(new Error('no database')) : job.work(leadership)),
    { retry: { firstPauseMs: 30_000 } },
  );
  await sim.clock.advanceUntil(() => errors.length > 0, 10_000);
  await sim.clock.advance(1_700);
  const { signal } = new AbortController();
  const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
  await using client = await sim.run(VoterClient.open(driver, parsePoolName('orders'), signal));
  const querying = client.overview(parsePoolName('orders'), { timeoutMs: 30_000, signal });
  await sim.clock.advance(10);
  const lastFailure = { member: 'a', error: 'no database', agoMs: expect.closeTo(1_700, -2) };
  expect((await querying).problems).toEqual([
    { election: 'shard.590', isLeaderless: true, isFailing: true, lastFailure },
  ]);
});

test('the largest response to a lookup fits into a message, and a profile into the room of half the claims', () => {
  const [member, election] = [parseNodeId('m'.repeat(128)), parseElectionName('e'.repeat(128))];
  const [big, metadata] = [Number.MAX_SAFE_INTEGER, '€'.repeat(MAX_METADATA_LENGTH)];
  const leader = { member, session: big, metadata, elections: [{ election, term: big, isCandidate: true }] };
  const leaders = Array.from({ length: MAX_LOOKED_UP }, () => leader);
  const response = encodePoolMessage({ kind: 'leaders', voter: member, lookUp: big, changes: big, leaders });
  expect(response.length).toBeLessThan(MAX_POOL_PAYLOAD_BYTES);

  const frame = { kind: 'frame', session: 1, member, number: 1, epochs: [], claims: [] } as const;
  const failure = { election, error: '€'.repeat(MAX_ERROR_LENGTH), agoMs: big, isFailing: true };
  const profile = { metadata, isDraining: true, failures: Array.from({ length: MAX_FAILURES }, () => failure) };
  const claims = Array.from({ length: MAX_CLAIMS / 2 }, () => ({ election, kind: 'leads', term: big }) as const);
  expect(encodePoolMessage({ ...frame, profile }).length).toBeLessThan(encodePoolMessage({ ...frame, claims }).length);
});

const ID = `N${'A'.repeat(55)}`;

test.each([
  [{ leader: 'n1' }, ['n1']],
  [{ leader: ID }, ['10.0.0.1:4222']],
  [undefined, ['10.0.0.1:4222']],
  [{ leader: `N${'B'.repeat(55)}` }, ['unnamed server NBBBBBBB']],
  [{ leader: 'n1', replicas: [{ name: 'Server name unknown at this time (peerID: xY12)' }] }, ['n1', 'peer xY12']],
])('the servers of %j are shown as %j', (cluster, names) => {
  const connected = { id: ID, address: '10.0.0.1:4222' };
  const { servers } = readBucketServers('graft', { kind: 'ok', body: { cluster } }, '$JS.API', connected);
  expect(servers.map(({ server }) => server)).toEqual(names);
});

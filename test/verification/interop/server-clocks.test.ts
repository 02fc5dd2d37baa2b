// Pools on JetStream whose servers have clocks that are far apart. No clock of a server has a part in a lease
// (docs/internals/pools.md, rule J2), so it must not matter which of them takes the writes.
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { joinAndLead, watchLeases } from '../../pool/buckets/jetstream/members.ts';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';

const LIMIT = { timeout: 60_000 };
const STREAM = 'KV_graft-pools';
/** Seconds by which the clocks of the servers are ahead. */
const CLOCKS = [0, 30, -30];

let cluster: JetstreamCluster;
beforeAll(async () => {
  cluster = await JetstreamCluster.start(3, '', CLOCKS);
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** The seconds by which the server that leads the stream is ahead of this machine, by its own answer. */
async function clockOfLeader(): Promise<number> {
  await cluster.leaderOf(STREAM);
  const { ts } = await cluster.ask(`$JS.API.STREAM.INFO.${STREAM}`);
  return Math.round((Date.parse(String(ts)) - Date.now()) / 10_000) * 10;
}

test('a leader leads on while the stream moves between servers whose clocks are 30 s apart, and two never lead', async () => {
  const options = { name: 'clocks', promiseMs: 10_000, jetstream: { servers: cluster.urls } };
  const members = [await joinAndLead(options, 'nightly'), await joinAndLead(options, 'nightly')];
  const overlaps = watchLeases(members);
  const leader = () => members.find(({ pool }) => pool.isLeader('nightly'));
  await vi.waitFor(() => expect(leader()).toBeDefined(), LIMIT);
  const first = leader();
  const clocks = new Set<number>();
  for (const preferred of ['n2', 'n3', 'n1', 'n3', 'n2']) {
    await vi.waitFor(async () => {
      await cluster.ask(`$JS.API.STREAM.LEADER.STEPDOWN.${STREAM}`, { placement: { preferred } });
      expect((await cluster.stream(STREAM)).cluster?.leader).toBe(preferred);
    }, LIMIT);
    clocks.add(await clockOfLeader());
    // The next renewal goes to the new server, which may take older ones for expired.
    const sentMs = performance.now();
    const leaseLeftMs = () => first?.pool.status().elections[0]?.leaseLeftMs ?? 0;
    await vi.waitFor(() => expect(leaseLeftMs()).toBeGreaterThan(9_500 - (performance.now() - sentMs)), LIMIT);
  }
  expect([...clocks].sort((one, other) => one - other)).toEqual([-30, 0, 30]);
  expect(first?.tokens).toHaveLength(1);

  await first?.pool.close();
  await vi.waitFor(() => expect(leader()).toBeDefined(), LIMIT);
  expect(overlaps).toEqual([]);
});

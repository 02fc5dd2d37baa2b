// Whole replicas over HTTP and gRPC, with certificates and a secret.
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterClient } from '../../../src/client/index.ts';
import { Replica, type StateMachine } from '../../../src/replica/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Authority } from '../http/certificates.ts';
import { PeerCluster, TRANSPORTS } from './peer-cluster.ts';

class Texts implements StateMachine<string, number> {
  all: string[] = [];
  isRestored = false;

  apply(text: string): number {
    return this.all.push(text);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.all.map((text) => Buffer.from(text));
  }

  restore(chunks: Iterable<Uint8Array>): void {
    this.all = [...chunks].map((chunk) => Buffer.from(chunk).toString());
    this.isRestored = true;
  }
}

describe.each(TRANSPORTS)('over $name', (transport) => {
  test('the longest commands pass, longer ones are refused, and a lost disk gets a snapshot, while no lease ends', {
    timeout: 180_000,
  }, async () => {
    const voters = ['a', 'b', 'c'];
    await using authority = await Authority.create();
    await using addresses = await PeerCluster.of(transport, voters, { isSecure: true });
    const folder = scratchDirectory();
    const start = async (id: string, directory = id) => {
      const tls = await authority.issue([id]);
      await addresses.vacate(id);
      const rpc = new transport.Driver({ peers: addresses.peers, tls, secret: 'sixteen-characters-or-more' });
      return await Replica.start<string, number, Texts>({
        ...{
          cluster: { name: 'texts', voters },
          id,
          rpc,
          initialClusterState: 'new',
          directory: join(folder, directory),
          machine: new Texts(),
        },
        ...{ timings: 'relaxed', reads: 'quorum', timeoutMs: 60_000, handler: { asyncError: () => undefined } },
      });
    };
    await using a = await start('a');
    await using b = await start('b');
    await using c = await start('c');
    const leader = await vi.waitUntil(() => [a, b, c].find(({ election }) => election.isLeader()), 60_000);
    const follower = leader === a ? b : a;
    // A disk that is slow for a second makes a leader hand over. Only heartbeats that fail let its lease end.
    const reasons: string[] = [];
    for (const { election } of [a, b, c]) election.on('deposed', ({ reason }) => reasons.push(reason));
    // JSON adds two quotes.
    const longest = 'x'.repeat(1_048_576 - 1_024 - 2);
    for (const replica of [leader, follower]) {
      await expect(replica.propose(`${longest}x`)).rejects.toMatchObject({ code: 'COMMAND_TOO_LARGE' });
      await Promise.all(Array.from({ length: 6 }, () => replica.propose(longest)));
      for (const each of [a, b, c]) await each.read(() => each.takeSnapshot());
    }
    await follower.close();
    await using anew = await start(follower.id, 'empty');
    const found = await anew.read(({ all, isRestored }) => [all.filter((text) => text === longest).length, isRestored]);
    expect(found).toEqual([12, true]);
    expect(reasons).not.toContain('leaseExpired');
  });

  test('replicas join by address, one moves, and a client hands over, takes a backup and removes the founder', async () => {
    await using addresses = await PeerCluster.of(transport, ['a', 'b', 'c', 'moved']);
    const folder = scratchDirectory();
    const { a: first = '', moved } = addresses.peers;
    const secret = 'sixteen-characters-or-more';
    const start = async (id: string, place: string, options: object = { join: first }) => {
      await addresses.vacate(place);
      const rpc = new transport.Driver({
        address: addresses.peers[place],
        secret,
        allowAdmin: true,
        allowStepDown: true,
      });
      return await Replica.start<string, number, Texts>({
        ...{
          cluster: { name: 'texts' },
          id,
          rpc,
          initialClusterState: 'new',
          directory: join(folder, id),
          machine: new Texts(),
        },
        ...{ timings: 'relaxed', timeoutMs: 60_000, handler: { asyncError: () => undefined }, ...options },
      });
    };
    const client = new ClusterClient({
      cluster: 'texts',
      inquirer: new transport.Inquirer({ endpoints: [first], secret }),
    });
    onTestFinished(() => client.close());
    const eventually = (check: () => Promise<unknown>) => vi.waitFor(check, { timeout: 60_000, interval: 100 });
    const members = async () => (await client.status()).members ?? [];

    await using a = await start('a', 'a', { cluster: { name: 'texts', voters: ['a'] } });
    await a.propose('x'.repeat(700_000));
    await using b = await start('b', 'b');
    await using c = await start('c', 'c');
    await eventually(async () =>
      expect((await members()).map(({ role }) => role)).toEqual(['voter', 'voter', 'voter']),
    );
    await b.close();
    await using elsewhere = await start('b', 'moved');
    expect(await elsewhere.propose('from elsewhere')).toBe(2);
    await eventually(async () =>
      expect(await members()).toContainEqual(expect.objectContaining({ id: 'b', address: moved })),
    );

    await eventually(
      async () => c.election.isLeader() || expect(await client.stepDown({ to: 'c' })).toMatchObject({ to: 'c' }),
    );
    expect((await buffer(await client.snapshot({ limitMs: 60_000 }))).length).toBeGreaterThan(700_000);
    await client.members.remove('a');
    await eventually(async () => expect((await members()).map(({ id }) => id)).toEqual(['b', 'c']));
  }, 180_000);
});

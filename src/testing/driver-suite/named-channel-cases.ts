import assert from 'node:assert';
import type { Bench, DriverCase } from './bench.ts';
import { type ChannelPeer, carry, Inbox, MAX_TRIED_BYTES, replica } from './channel-cases.ts';
import { patternOf } from './samples.ts';

/** Opens a named channel as a host does, after `init`. Returns the same node with that channel. */
function named(bench: Bench, peer: ChannelPeer, name: string): ChannelPeer {
  assert.equal(peer.driver.namedChannels, true, 'the driver does not declare namedChannels');
  const inbox = new Inbox(bench);
  return { ...peer, inbox, channel: peer.driver.openPeerChannel(inbox.receive, name) };
}

/** Starts two replicas that know each other. */
async function pair(bench: Bench): Promise<readonly [ChannelPeer, ChannelPeer]> {
  const b = await replica(bench, 'b');
  const a = await replica(bench, 'a', [b]);
  b.driver.setPeers?.([a.node.listing]);
  return [a, b];
}

function lengthsIn({ inbox }: ChannelPeer): readonly number[] {
  return [...new Set(inbox.received.map(({ payload }) => payload.length))];
}

const CASES: readonly DriverCase[] = [
  {
    title: 'a payload reaches the channel of the same name alone, whatever the name',
    async run(bench) {
      const [a, b] = await pair(bench);
      const names = ['beats', 'groups', 'replica', 'x'.repeat(32)];
      const lanes = [[a, b] as const, ...names.map((name) => [named(bench, a, name), named(bench, b, name)] as const)];
      await Promise.all(lanes.map(([from, to], index) => carry(from, to, patternOf(index + 1))));
      await bench.quiet();
      const expected = lanes.map((_, index) => [index + 1]);
      assert.deepEqual(
        lanes.map(([, to]) => lengthsIn(to)),
        expected,
        'a payload reached a channel of another name',
      );
    },
  },
  {
    title: 'a named channel carries a series with the guarantees that the driver claims, and its declared limit',
    async run(bench) {
      const [a, b] = await pair(bench);
      const [from, to] = [named(bench, a, 'groups'), named(bench, b, 'groups')];
      await to.inbox.expectSeries('a', (payload) => from.channel.send(to.id, payload));
      await carry(from, to, patternOf(Math.min(from.channel.longestPayload ?? MAX_TRIED_BYTES, MAX_TRIED_BYTES)));
    },
  },
  {
    title: 'a peer that has not opened a name gets none of its payloads, and is reached once it opens it',
    async run(bench) {
      const [a, b] = await pair(bench);
      const early = named(bench, a, 'beats');
      early.channel.send(b.id, patternOf(1));
      await carry(a, b, patternOf(2));
      await bench.quiet();
      assert.deepEqual(lengthsIn(b), [2], 'the unnamed channel got the payload of a named one');
      const late = named(bench, b, 'beats');
      await Promise.all([carry(early, late, patternOf(3)), carry(late, early, patternOf(4))]);
    },
  },
  {
    title: 'a name is refused with DRIVER_IN_USE while it is open',
    async run(bench) {
      const { driver } = named(bench, await replica(bench, 'a'), 'beats');
      assert.throws(() => driver.openPeerChannel(() => undefined, 'beats'), { code: 'DRIVER_IN_USE' });
    },
  },
  {
    title: 'closing a named channel leaves the others working, and its name can be opened again',
    async run(bench) {
      const [a, b] = await pair(bench);
      const [from, closed] = [named(bench, a, 'beats'), named(bench, b, 'beats')];
      await carry(from, closed, patternOf(1));
      await bench.within(closed.channel.close(), 'close of the channel');
      await carry(a, b, patternOf(2));
      const reopened = named(bench, b, 'beats');
      await bench.within(closed.channel.close(), 'the second close of the channel');
      closed.channel.send(a.id, patternOf(3));
      await Promise.all([carry(from, reopened, patternOf(4)), carry(reopened, from, patternOf(5))]);
      await bench.quiet();
      assert.deepEqual([lengthsIn(closed), lengthsIn(from)], [[1], [5]], 'a closed channel still works');
    },
  },
  {
    title: 'a named channel reaches a member that is added later, also after it has restarted elsewhere',
    claimedBy: ({ changingPeers }) => changingPeers === true,
    async run(bench) {
      const a = named(bench, await replica(bench, 'a'), 'beats');
      const before = named(bench, await replica(bench, 'b'), 'beats');
      a.driver.setPeers?.([before.node.listing]);
      await carry(a, before, patternOf(1));
      await before.driver.close();
      const after = named(bench, await replica(bench, 'b', [a]), 'beats');
      await carry(after, a, patternOf(2));
      await carry(a, after, patternOf(3));
    },
  },
];

/** The duties of a `PeerChannelDriver` that declares `namedChannels`. */
export const NAMED_CHANNEL_CASES: readonly DriverCase[] = CASES.map(({ claimedBy, ...rest }) => ({
  ...rest,
  claimedBy: (capabilities) => capabilities.namedChannels === true && (claimedBy?.(capabilities) ?? true),
}));

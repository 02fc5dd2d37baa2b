import assert from 'node:assert';
import type { NodeId } from '../../base/names.ts';
import type { DriverPeer, RpcDriver } from '../../election/rpc-driver.ts';
import type { Channel, ChannelDriver } from '../../transport/channel-driver.ts';
import type { PeerChannel, PeerChannelDriver } from '../../transport/peer-channel-driver.ts';
import type { Bench, DriverCase, RecordingPeer } from './bench.ts';
import { patternOf } from './samples.ts';

/** The longest payload that is tried if a channel declares no limit, or a greater one. */
export const MAX_TRIED_BYTES = 1_024 * 1_024;
const SERIES = Array.from({ length: 100 }, (_, index) => patternOf(100 + index));

/** Records the payloads of one channel, each with its sender or subject. */
export class Inbox {
  /** Copies, since a driver may reuse its memory. */
  readonly received: { readonly source: string; readonly payload: Buffer }[] = [];
  /** The driver's own buffers. */
  readonly kept: Uint8Array[] = [];
  readonly #bench: Bench;

  constructor(bench: Bench) {
    this.#bench = bench;
  }

  readonly receive = (source: string, payload: Uint8Array): void => {
    this.received.push({ source, payload: Buffer.from(payload) });
    this.kept.push(payload);
    this.#bench.notify();
  };

  has(source: string, payload: Uint8Array): boolean {
    return this.received.some((one) => one.source === source && one.payload.equals(payload));
  }

  /** Calls `send` until `payload` has arrived from `source`. Every payload of the suite is the pattern of its length. */
  async expect(source: string, payload: Uint8Array, send: () => void): Promise<void> {
    const findAltered = (): Buffer | undefined =>
      this.received.find((one) => one.source === source && !one.payload.equals(patternOf(one.payload.length)))?.payload;
    const what = `the delivery of ${payload.length} bytes (${source})`;
    await this.#bench.attempt(send, () => this.has(source, payload) || findAltered() !== undefined, what);
    if (this.has(source, payload)) return;
    const text = `${payload.length} bytes were sent, and ${findAltered()?.length} other bytes arrived`;
    assert.fail(`the driver altered a payload (${source}): ${text}`);
  }

  /** Sends many payloads at once, and checks the guarantees that the driver claims. */
  async expectSeries(source: string, send: (payload: Uint8Array) => void): Promise<void> {
    const { reliable, ordered, unrepeated } = this.#bench.capabilities;
    for (const payload of SERIES) send(payload);
    const last = patternOf(1_000);
    await this.expect(source, last, () => send(last));
    if (reliable) await this.#bench.until(() => SERIES.every((each) => this.has(source, each)), 'the series');
    await this.#bench.quiet();
    const lengths = this.received.map(({ payload }) => payload.length).filter((length) => length !== last.length);
    const sorted = lengths.toSorted((one, other) => one - other);
    if (ordered) assert.deepEqual(lengths, sorted, 'payloads were reordered');
    if (unrepeated) assert.equal(new Set(lengths).size, lengths.length, 'a payload arrived twice');
  }
}

/** A node whose driver has an open peer channel. */
export interface ChannelPeer {
  readonly id: NodeId;
  readonly node: RecordingPeer;
  readonly driver: RpcDriver & PeerChannelDriver;
  readonly channel: PeerChannel;
  readonly inbox: Inbox;
}

function hasPeerChannels(driver: RpcDriver): driver is RpcDriver & PeerChannelDriver {
  return 'openPeerChannel' in driver;
}

/** Starts a driver in the order of a replica: the peers, the channel, and then `init`. */
export async function replica(bench: Bench, id: string, known: readonly ChannelPeer[] = [], cluster = 'suite') {
  const node = await bench.newcomer({ id, cluster, isMember: true });
  const { driver } = node;
  assert.ok(hasPeerChannels(driver), 'the driver has no openPeerChannel()');
  driver.setPeers?.(known.map((peer): DriverPeer => peer.node.listing));
  const inbox = new Inbox(bench);
  const channel = driver.openPeerChannel(inbox.receive);
  await bench.within(driver.init(node.context), `init of ${id}`);
  return { id: node.id, node, driver, channel, inbox } satisfies ChannelPeer;
}

export function carry(from: ChannelPeer, to: ChannelPeer, payload: Uint8Array): Promise<void> {
  return to.inbox.expect(from.id, payload, () => from.channel.send(to.id, payload));
}

const PEER_CHANNEL: readonly DriverCase[] = [
  {
    title: 'a payload reaches its receiver alone, with the id of its sender',
    async run(bench) {
      const [b, c] = [await replica(bench, 'b'), await replica(bench, 'c')];
      const a = await replica(bench, 'a', [b, c]);
      await carry(a, b, patternOf(1));
      await carry(a, c, patternOf(256));
      await bench.quiet();
      assert.ok(!c.inbox.has('a', patternOf(1)), 'c got the payload for b');
    },
  },
  {
    title: 'a payload of the declared limit arrives unchanged',
    async run(bench) {
      const b = await replica(bench, 'b');
      const a = await replica(bench, 'a', [b]);
      await carry(a, b, patternOf(Math.min(a.channel.longestPayload ?? MAX_TRIED_BYTES, MAX_TRIED_BYTES)));
    },
  },
  {
    title: 'send keeps no part of the payload, and nothing is received before it has returned',
    async run(bench) {
      const b = await replica(bench, 'b');
      const a = await replica(bench, 'a', [b]);
      let isReentrant = false;
      await b.inbox.expect('a', patternOf(100), () => {
        const [payload, before] = [patternOf(100), b.inbox.received.length];
        a.channel.send(b.id, payload);
        payload.fill(0);
        isReentrant ||= b.inbox.received.length > before;
      });
      assert.ok(!isReentrant, 'a payload was received inside send');
    },
  },
  {
    title: 'a series of payloads to a peer has the guarantees that the driver claims',
    async run(bench) {
      const b = await replica(bench, 'b');
      const a = await replica(bench, 'a', [b]);
      await b.inbox.expectSeries('a', (payload) => a.channel.send(b.id, payload));
    },
  },
  {
    title: 'a payload never reaches another cluster, even at a listed address',
    async run(bench) {
      const stranger = await replica(bench, 'b', [], 'other');
      const c = await replica(bench, 'c');
      const a = await replica(bench, 'a', [stranger, c]);
      await c.inbox.expect('a', patternOf(1), () => {
        for (const { id } of [stranger, c]) a.channel.send(id, patternOf(1));
      });
      await bench.quiet();
      assert.deepEqual(stranger.inbox.received, [], 'the other cluster got a payload');
    },
  },
  {
    title: 'a second peer channel is refused with DRIVER_IN_USE while the first is open',
    async run(bench) {
      const { driver } = await replica(bench, 'a');
      assert.throws(() => driver.openPeerChannel(() => undefined), { code: 'DRIVER_IN_USE' });
    },
  },
  {
    title: 'a closed peer channel neither receives nor sends, and does not throw',
    async run(bench) {
      const b = await replica(bench, 'b');
      const a = await replica(bench, 'a', [b]);
      b.driver.setPeers?.([a.node.listing]);
      await carry(a, b, patternOf(1));
      await bench.within(Promise.all([b.channel.close(), b.channel.close()]), 'close of the channel');
      a.channel.send(b.id, patternOf(2));
      assert.doesNotThrow(() => b.channel.send(a.id, patternOf(2)));
      await bench.quiet();
      assert.ok(!b.inbox.has('a', patternOf(2)) && !a.inbox.has('b', patternOf(2)), 'a closed channel still works');
    },
  },
  {
    title: 'a node joins: it reaches a member that does not know it, by its address, and is answered',
    claimedBy: ({ changingPeers }) => changingPeers === true,
    async run(bench) {
      const a = await replica(bench, 'a');
      const b = await replica(bench, 'b');
      const { address } = a.driver;
      assert.ok(address !== undefined && b.channel.sendToAddress, 'a join needs address and sendToAddress()');
      await a.inbox.expect('b', patternOf(1), () => b.channel.sendToAddress?.(address, patternOf(1)));
      await carry(a, b, patternOf(2));
    },
  },
  {
    title: 'payloads reach a member that restarts elsewhere, once it has sent one',
    claimedBy: ({ changingPeers }) => changingPeers === true,
    async run(bench) {
      const before = await replica(bench, 'b');
      const a = await replica(bench, 'a', [before]);
      await carry(a, before, patternOf(1));
      await before.driver.close();
      const after = await replica(bench, 'b', [a]);
      await carry(after, a, patternOf(2));
      await carry(a, after, patternOf(3));
    },
  },
  {
    title: 'checkAddress, if the driver has it, accepts its own address and rejects nonsense with INVALID_OPTION',
    async run(bench) {
      const { driver } = await replica(bench, 'a');
      if (driver.checkAddress === undefined || driver.address === undefined) return;
      driver.checkAddress(driver.address);
      assert.throws(() => driver.checkAddress?.('?'), { code: 'INVALID_OPTION' });
    },
  },
];

/** The duties of a `PeerChannelDriver`. */
export const PEER_CHANNEL_CASES: readonly DriverCase[] = PEER_CHANNEL.map(({ claimedBy, ...rest }) => ({
  ...rest,
  claimedBy: (capabilities) => capabilities.peerChannels === true && (claimedBy?.(capabilities) ?? true),
}));

function hasChannels(driver: RpcDriver): driver is RpcDriver & ChannelDriver {
  return 'openChannel' in driver;
}

async function subscribe(
  bench: Bench,
  { id, driver, context }: RecordingPeer,
  subjects: string[],
  signal?: AbortSignal,
) {
  assert.ok(hasChannels(driver), 'the driver has no openChannel()');
  const inbox = new Inbox(bench);
  const { report } = context;
  const opening = driver.openChannel(
    { id, subjects, receive: inbox.receive, report, ended: report, permissions: 'the suite needs suite.>' },
    signal,
  );
  const channel: Channel = await bench.within(opening, `openChannel of ${id}`);
  bench.closeAtEnd(channel);
  return { channel, inbox };
}

async function subscriber(bench: Bench, id: string, subjects: string[]) {
  return await subscribe(bench, await bench.newcomer({ id }), subjects);
}

const CHANNEL: readonly DriverCase[] = [
  {
    title: 'a payload reaches the subscribers of its subject alone, its sender included, and * matches one token',
    async run(bench) {
      const a = await subscriber(bench, 'a', ['suite.x']);
      const b = await subscriber(bench, 'b', ['suite.*']);
      const c = await subscriber(bench, 'c', ['suite.y', 'suite.*.z', '*']);
      const publish = () => a.channel.publish('suite.x', patternOf(256));
      await Promise.all([a, b].map(({ inbox }) => inbox.expect('suite.x', patternOf(256), publish)));
      await bench.quiet();
      assert.deepEqual(c.inbox.received, [], 'c got a payload of another subject');
    },
  },
  {
    title: 'a published payload of the declared limit arrives unchanged',
    async run(bench) {
      const [a, b] = [await subscriber(bench, 'a', ['suite.a']), await subscriber(bench, 'b', ['suite.b'])];
      const payload = patternOf(Math.min(a.channel.longestPayload ?? MAX_TRIED_BYTES, MAX_TRIED_BYTES));
      await b.inbox.expect('suite.b', payload, () => a.channel.publish('suite.b', payload));
    },
  },
  {
    title: 'a published series has the guarantees that the driver claims, also that payloads may be kept',
    async run(bench) {
      const [a, b] = [await subscriber(bench, 'a', ['suite.a']), await subscriber(bench, 'b', ['suite.b'])];
      await b.inbox.expectSeries('suite.b', (payload) => a.channel.publish('suite.b', payload));
      if (b.channel.payloadsMayBeKept !== true) return;
      const isIntact = b.inbox.kept.every((payload, index) => b.inbox.received[index]?.payload.equals(payload));
      assert.ok(isIntact, 'the memory of a payload was reused');
    },
  },
  {
    title: 'a closed channel receives nothing, and the other channels of its driver go on working',
    async run(bench) {
      const node = await bench.newcomer({ id: 'a' });
      const [closed, open] = [await subscribe(bench, node, ['suite.x']), await subscribe(bench, node, ['suite.x'])];
      await bench.within(Promise.all([closed.channel.close(), closed.channel.close()]), 'close of the channel');
      assert.doesNotThrow(() => closed.channel.publish('suite.y', patternOf(1)));
      await open.inbox.expect('suite.x', patternOf(2), () => open.channel.publish('suite.x', patternOf(2)));
      await bench.quiet();
      assert.deepEqual(closed.inbox.received, [], 'the closed channel got a payload');
    },
  },
  {
    title: 'openChannel rejects when its signal has been aborted',
    async run(bench) {
      const node = await bench.newcomer({ id: 'a' });
      await assert.rejects(
        subscribe(bench, node, ['suite.x'], AbortSignal.abort()),
        (error) => !(error instanceof assert.AssertionError),
      );
    },
  },
];

/** The duties of a `ChannelDriver`. */
export const CHANNEL_CASES: readonly DriverCase[] = CHANNEL.map((each) => ({
  ...each,
  claimedBy: ({ channels }) => channels === true,
}));

import { GraftError } from '../../base/errors.ts';
import type { ClusterName, GroupNumber, NodeId } from '../../base/names.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import type { ChannelContext, ChannelDriver } from '../../transport/channel-driver.ts';
import type { PeerChannelDriver } from '../../transport/peer-channel-driver.ts';
import { type Codec, TypedChannel } from '../../transport/typed-channel.ts';
import {
  BUNDLE_OVERHEAD_BYTES,
  type Bundle,
  decodeBundle,
  encodeBundle,
  FRAME_OVERHEAD_BYTES,
  type GroupFrame,
} from '../wire/codec.ts';

/** `beats` carries beats and elections, which must not wait behind the entries and snapshots on `groups`. */
export type LaneName = 'beats' | 'groups';

export interface BundleLaneOptions extends Pick<ChannelContext, 'id' | 'report' | 'ended'> {
  readonly name: LaneName;
  readonly driver: ChannelDriver | PeerChannelDriver;
  readonly cluster: ClusterName;
  readonly clock: Pick<Clock, 'afterPendingInput'>;
  /** The id of the catalogue's cluster; 0 while it is unknown. */
  readonly clusterId: () => number;
  /** The frames share memory with the transport's buffer: see {@link BundleLane.payloadsMayBeKept}. */
  readonly receive: (bundle: Bundle) => void;
}

/** The frames that wait for one peer. */
interface OpenBundle {
  readonly frames: GroupFrame[];
  freeBytes: number;
}

/** As for the entries in one message of a replica. A longer frame travels alone. */
const BUNDLE_BYTES = 40 * 1_024;
const ALONE_AFTER_FRAMES = 8;
/** Covers the bundles of one request with entries, all of which go to one follower before the next gets any. */
const MAX_ENCODED = 8;
const NO_FRAMES: readonly GroupFrame[] = Object.freeze([]);

/** One channel between the hosts. What all groups have for a peer in one turn of the event loop leaves together (rule G4). */
export class BundleLane {
  /** Whether the frames that are being received stay valid afterwards. */
  payloadsMayBeKept = false;
  readonly #options: BundleLaneOptions;
  #open = new Map<NodeId, OpenBundle>();
  #channel: Pick<TypedChannel<Bundle, NodeId>, 'sendEncoded' | 'close' | 'longestPayload'> | undefined;
  #turn: Timer | undefined;
  /** The last bundles that were sent in this turn. */
  #encoded: { readonly frames: readonly GroupFrame[]; readonly payload: Uint8Array }[] = [];
  /** The group of the last frame, and how many frames in a row it had sent before. */
  #lastGroup: GroupNumber = 0;
  #streak = 0;

  constructor(options: BundleLaneOptions) {
    this.#options = options;
  }

  /** Resolves when bundles will arrive. Rejects as the driver does. */
  async open(signal: AbortSignal | undefined): Promise<void> {
    const { driver, name, cluster, id, report, ended } = this.#options;
    const codec: Codec<Bundle> = {
      encode: encodeBundle,
      decode: (payload, mayKeep) => {
        this.payloadsMayBeKept = mayKeep;
        return decodeBundle(payload);
      },
    };
    if ('openPeerChannel' in driver) {
      const receive = (bundle: Bundle, from: NodeId): void => this.#receive(bundle, from);
      this.#channel = await TypedChannel.toPeers(driver, { name, codec, receive, report });
      return;
    }
    const subjectOf = (host: NodeId): string => `graft.${cluster}.${host}.host.${name}`;
    const receive = (bundle: Bundle): void => this.#receive(bundle, bundle.from);
    const permissions = 'what hosts need is in docs/reference/nats.md, permissions';
    const context = { id, subjects: [subjectOf(id)], codec, receive, report, ended, permissions };
    const channel = await TypedChannel.onSubjects(driver, context, signal);
    this.#channel = {
      get longestPayload() {
        return channel.longestPayload;
      },
      sendEncoded: (to, payload) => channel.sendEncoded(subjectOf(to), payload),
      close: () => channel.close(),
    };
  }

  /** A named channel has its own queue. On subjects, the lanes share a connection. */
  get hasOwnQueue(): boolean {
    return 'openPeerChannel' in this.#options.driver;
  }

  /** The size limit for the payload of a frame, if there is one. */
  get longestPayload(): number | undefined {
    const limit = this.#channel?.longestPayload;
    return limit === undefined ? undefined : limit - BUNDLE_OVERHEAD_BYTES - FRAME_OVERHEAD_BYTES;
  }

  /**
   * Nothing may change `payload` afterwards.
   * @param onBehalfOf the group as whose traffic the frame counts.
   */
  send(to: NodeId, group: GroupNumber, payload: Uint8Array, onBehalfOf: GroupNumber = group): void {
    if (this.#channel === undefined) return;
    this.#scheduleFlush(onBehalfOf);
    const bytes = payload.length + FRAME_OVERHEAD_BYTES;
    const open = this.#open.get(to);
    if (open !== undefined && bytes <= open.freeBytes) {
      open.frames.push({ group, payload });
      open.freeBytes -= bytes;
      return;
    }
    if (open !== undefined) this.#sendFrames(to, open.frames);
    const freeBytes = Math.min(BUNDLE_BYTES, this.longestPayload ?? BUNDLE_BYTES) - bytes;
    this.#open.set(to, { frames: [{ group, payload }], freeBytes });
  }

  /** A group that has the lane to itself has nothing to wait for, and would only lose the overlap of sending and writing. */
  #scheduleFlush(group: GroupNumber): void {
    this.#streak = group === this.#lastGroup ? this.#streak + 1 : 0;
    this.#lastGroup = group;
    if (this.#streak < ALONE_AFTER_FRAMES) this.#turn ??= this.#options.clock.afterPendingInput(this.#flush);
    else if (this.#open.size === 0) void Promise.resolve().then(this.#flush);
  }

  sendNow(to: NodeId, { frames = NO_FRAMES, beat, answer }: Partial<Pick<Bundle, 'frames' | 'beat' | 'answer'>>): void {
    this.#channel?.sendEncoded(to, this.#encode({ frames, beat, answer }));
  }

  #encode({ frames, beat, answer }: Pick<Bundle, 'frames' | 'beat' | 'answer'>): Uint8Array {
    const { id, clusterId } = this.#options;
    return encodeBundle({ from: id, clusterId: clusterId(), frames, beat, answer });
  }

  async close(): Promise<void> {
    this.#flush();
    const channel = this.#channel;
    this.#channel = undefined;
    await channel?.close();
  }

  readonly #flush = (): void => {
    this.#turn?.cancel();
    this.#turn = undefined;
    for (const [to, { frames }] of this.#open) this.#sendFrames(to, frames);
    // `clear()` would leave the frames in a dead table of V8's old generation, so that only a full collection frees them.
    this.#open = new Map();
    this.#encoded = [];
  };

  /** A leader's followers mostly get the same frames, which are then encoded once. */
  #sendFrames(to: NodeId, frames: readonly GroupFrame[]): void {
    let encoded = this.#encoded.find((other) => areSameFrames(other.frames, frames));
    if (encoded === undefined) {
      encoded = { frames, payload: this.#encode({ frames, beat: undefined, answer: undefined }) };
      if (this.#encoded.push(encoded) > MAX_ENCODED) this.#encoded.shift();
    }
    this.#channel?.sendEncoded(to, encoded.payload);
  }

  /** The catalogue reports a second cluster with this name, so its bundles are only dropped. */
  #receive(bundle: Bundle, from: NodeId): void {
    if (bundle.from !== from) {
      throw new GraftError('MALFORMED_MESSAGE', `host ${from} has sent a bundle in the name of ${bundle.from}`);
    }
    const { clusterId, receive } = this.#options;
    if (this.#channel !== undefined && bundle.clusterId !== 0 && bundle.clusterId === clusterId()) receive(bundle);
  }
}

function areSameFrames(one: readonly GroupFrame[], other: readonly GroupFrame[]): boolean {
  return (
    one.length === other.length &&
    one.every(({ group, payload }, at) => payload === other[at]?.payload && group === other[at]?.group)
  );
}

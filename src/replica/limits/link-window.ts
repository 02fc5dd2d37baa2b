import type { NodeId } from '../../base/names.ts';
import type { Clock } from '../../runtime/clock.ts';

/** What a host knows from its beats. */
export interface BeatRoundTrips {
  /** `Infinity` if it is unknown. */
  shortestMs(peer: NodeId): number;
}

interface LinkDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly electionTimeoutMinMs: number;
  readonly load: {
    readonly appliedBytes: number;
    readonly beats: BeatRoundTrips | undefined;
  };
}

/** What a probe measures: the round trip without a queue, or the queue of the bytes ahead of it. */
export type ProbeKind = 'base' | 'queue';

/** Something that sends through a {@link LinkWindow}. */
export interface LinkSender {
  /** Whether its batches cross two links: to the leader, and back as entries. */
  readonly isForwarding: boolean;
  /** Makes a round trip behind what has been sent, without any disk. Resolves with whether its duration counts, and never rejects. */
  probe(measures: ProbeKind): Promise<boolean>;
  /** Sends what has been waiting, before it returns. */
  onRoom(): void;
}

/** Sizes, for each millisecond of the election timeout. Less than the minimum is not worth a probe. */
const BYTES_PER_MS = { initial: 64, min: 32 } as const;
/** Shares of the election timeout: the usual interval between probes, the least queueing that is allowed, and the age of a recent base. */
const OF_ELECTION_TIMEOUT = { probeInterval: 1 / 20, minQueueing: 1 / 8, recentBase: 8 } as const;
/** The share of the election timeout, less the round trip, for which bytes may queue. */
const QUEUEING = 1 / 4;
/** Several senders may find a link idle at the same moment, so each takes only this share of it in one step. */
const IDLE_SHARE = 1 / 4;
/**
 * How level a round trip must stay; the other values are in election timeouts. A plateau may be a queue after all, so the
 * base stays `margin` below it, which makes the window grow slowly.
 */
const PLATEAU = { maxRatio: 1.2, duration: 2, margin: 1 / 12 } as const;
const PROBES_PER_WINDOW = 4;
const MAX_GROWTH = 8;
/** Beyond this number, all routes are measured again. */
const MAX_ROUTES = 4_096;

/** Returns this process's window for the route to these peers: a follower's leader, or a leader's other voters. */
export function linkWindowOf(
  peers: readonly NodeId[],
  deps: LinkDeps & { readonly load: { readonly links: Map<string, LinkWindow> } },
): LinkWindow {
  const { links } = deps.load;
  const route = [...peers].sort().join(' ');
  const link = links.get(route) ?? new LinkWindow(peers, deps);
  if (links.size >= MAX_ROUTES) links.clear();
  links.set(route, link);
  return link;
}

/**
 * The part of the `ProposalWindow` that keeps heartbeats from waiting behind commands (docs/internals/replication.md, rule 29,
 * bounds). It limits the bytes on one route, and all groups of a host that use the route share it.
 *
 * The latency of a batch cannot tell a queue on the link, which calls for a smaller window, from distance or a slow disk,
 * which call for a larger one. So probes are sent behind the batches, and the window follows the time by which they exceed
 * the shortest round trip, as in TCP Vegas. That time includes the queue of other senders, so they all back off together.
 */
export class LinkWindow {
  readonly #peers: readonly NodeId[];
  readonly #deps: LinkDeps;
  /** In the order of their turns. Empty while there is room. */
  readonly #waiting = new Set<LinkSender>();
  #windowBytes: number;
  /** Admits a second batch however large the first is, so that a lone follower keeps both of its links busy. */
  #pipelineBytes = 0;
  #lastBatchBytes = 0;
  #appliedBytes = 0;
  /** Offsets in the stream of all bytes that were sent. */
  #sent = 0;
  #probed = 0;
  #delivered = 0;
  #probedAtMs = Number.NEGATIVE_INFINITY;
  #needsBase: boolean;
  /** When a collapse last caused a probe of the base. */
  #baseCheckedAtMs = Number.NEGATIVE_INFINITY;
  #baseRoundTripMs = Number.POSITIVE_INFINITY;
  /** The range of the latest round trips of a collapsed window. */
  #plateau: { readonly sinceMs: number; readonly minMs: number; readonly maxMs: number } | undefined;

  constructor(peers: readonly NodeId[], deps: LinkDeps) {
    this.#peers = peers;
    this.#needsBase = deps.load.beats === undefined;
    this.#deps = deps;
    this.#windowBytes = BYTES_PER_MS.initial * deps.electionTimeoutMinMs;
  }

  get hasRoom(): boolean {
    return this.#sent - this.#delivered < Math.max(this.#windowBytes, this.#pipelineBytes);
  }

  /** The base should be measured before any load, when senders that begin together would see each other's queues. */
  get needsBase(): boolean {
    return this.#needsBase;
  }

  measureBase(sender: LinkSender): void {
    void this.#probe(sender, 'base');
  }

  /** For a sender that measures the base by other means than probes. */
  setBase(roundTripMs: number): void {
    this.#baseRoundTripMs = roundTripMs;
  }

  wait(sender: LinkSender): void {
    this.#waiting.add(sender);
  }

  /** Call it before sending, and {@link flushed} afterwards. Returns the offset to pass to {@link applied}. */
  add(bytes: number, sender: LinkSender): number {
    // The window also collapses if the route has become longer, which only a probe ahead of the bytes can tell.
    if (this.#sent === this.#delivered && this.#isCollapsed) {
      this.#baseCheckedAtMs = this.#deps.clock.nowMs();
      this.measureBase(sender);
    }
    // Commit notices queue behind the entries. With one probe at its end, a window would be sent and released as a whole.
    const unprobed = this.#sent - Math.max(this.#probed, this.#delivered);
    if (unprobed >= Math.max(this.#minBytes, this.#windowBytes / PROBES_PER_WINDOW) && sender.isForwarding)
      void this.#probe(sender, 'queue');
    this.#lastBatchBytes = bytes;
    this.#sent += bytes;
    return this.#sent;
  }

  /** A full window always has a probe behind it, so it opens again even if its batches are never applied. */
  flushed(sender: LinkSender): void {
    if (this.#sent - this.#delivered < this.#minBytes || this.#probed === this.#sent) return;
    const { clock, electionTimeoutMinMs } = this.#deps;
    const isDue = clock.nowMs() - this.#probedAtMs >= OF_ELECTION_TIMEOUT.probeInterval * electionTimeoutMinMs;
    if (isDue || !this.hasRoom) void this.#probe(sender, 'queue');
  }

  applied(offset: number, { bytes }: { readonly bytes: number }): void {
    this.#appliedBytes += bytes;
    this.#release(offset);
  }

  /** The bytes up to `offset` have left the link. */
  #release(offset: number): void {
    this.#delivered = Math.max(this.#delivered, offset);
    if (this.#waiting.size === 0) return;
    for (const sender of this.#waiting) {
      if (!this.hasRoom) return;
      this.#waiting.delete(sender);
      sender.onRoom();
    }
  }

  async #probe(sender: LinkSender, measures: ProbeKind): Promise<void> {
    const { clock, electionTimeoutMinMs, load } = this.#deps;
    const [offset, sentAtMs, allBefore, ownBefore] = [this.#sent, clock.nowMs(), load.appliedBytes, this.#appliedBytes];
    const usedBytes = Math.min(this.#windowBytes, offset - this.#delivered);
    this.#probed = offset;
    if (measures === 'base') this.#needsBase = false;
    else this.#probedAtMs = sentAtMs;
    if (this.#baseRoundTripMs === Number.POSITIVE_INFINITY) this.#baseRoundTripMs = this.#beatRoundTripMs;
    // A group that has lost its quorum must not block the others.
    const timer = clock.setTimer(electionTimeoutMinMs, () => this.#release(offset));
    const isAnswered = await sender.probe(measures);
    timer.cancel();
    if (isAnswered) {
      const roundTripMs = clock.nowMs() - sentAtMs;
      const ownBytes = this.#appliedBytes - ownBefore;
      const wasAlone = load.appliedBytes - allBefore - ownBytes < this.#minBytes;
      // A sender that took the queue of the others for distance would add to it, and then they would do the same.
      this.#baseRoundTripMs =
        measures === 'base' && wasAlone ? roundTripMs : Math.min(this.#baseRoundTripMs, roundTripMs);
      this.detectPlateau(roundTripMs);
      // A collapsed window runs empty now and then, so that the base can be measured.
      const mayPipeline =
        !this.#isCollapsed || sentAtMs - this.#baseCheckedAtMs < OF_ELECTION_TIMEOUT.recentBase * electionTimeoutMinMs;
      this.#pipelineBytes =
        sender.isForwarding && wasAlone && ownBytes > 0 && mayPipeline ? this.#lastBatchBytes + this.#minBytes : 0;
      if (measures === 'queue') this.#resize(usedBytes, { roundTripMs, baseMs: this.#baseRoundTripMs });
    }
    this.#release(offset);
    if (isAnswered) this.flushed(sender);
  }

  /**
   * While others send, no probe finds the link idle. But a queue of single batches varies, so a round trip that stays level
   * after all senders have backed off is probably distance.
   */
  protected detectPlateau(roundTripMs: number): void {
    const { clock, electionTimeoutMinMs } = this.#deps;
    const { sinceMs = clock.nowMs(), minMs = roundTripMs, maxMs = roundTripMs } = this.#plateau ?? {};
    const plateau = { sinceMs, minMs: Math.min(minMs, roundTripMs), maxMs: Math.max(maxMs, roundTripMs) };
    const isLevel = this.#isCollapsed && plateau.maxMs <= PLATEAU.maxRatio * plateau.minMs;
    this.#plateau = isLevel ? plateau : undefined;
    if (!isLevel || clock.nowMs() - sinceMs < PLATEAU.duration * electionTimeoutMinMs) return;
    const baseMs = plateau.minMs - PLATEAU.margin * electionTimeoutMinMs;
    this.#baseRoundTripMs = Math.max(this.#baseRoundTripMs, baseMs);
  }

  #resize(usedBytes: number, { roundTripMs, baseMs }: { readonly roundTripMs: number; readonly baseMs: number }): void {
    const { electionTimeoutMinMs: timeoutMs } = this.#deps;
    const allowedMs = Math.max(OF_ELECTION_TIMEOUT.minQueueing * timeoutMs, QUEUEING * (timeoutMs - baseMs));
    const fullness = (roundTripMs - baseMs) / allowedMs;
    const growth =
      fullness > 1 ? 1 / fullness : Math.min(MAX_GROWTH, Math.max(2 / (1 + fullness), IDLE_SHARE / fullness));
    // A few bytes that meet no queue do not show that more would be late.
    this.#windowBytes = Math.max(fullness < IDLE_SHARE ? this.#windowBytes : this.#minBytes, usedBytes * growth);
  }

  /** The nearer half of the peers completes a quorum. */
  get #beatRoundTripMs(): number {
    const times = this.#peers.map((peer) => this.#deps.load.beats?.shortestMs(peer) ?? Number.POSITIVE_INFINITY);
    return times.sort((one, other) => one - other)[Math.ceil(times.length / 2) - 1] ?? Number.POSITIVE_INFINITY;
  }

  get #isCollapsed(): boolean {
    return this.#windowBytes <= Math.max(this.#minBytes, this.#lastBatchBytes);
  }

  get #minBytes(): number {
    return BYTES_PER_MS.min * this.#deps.electionTimeoutMinMs;
  }
}

import type { GraftError } from '../../base/errors.ts';
import type { HostVitals } from '../../base/host-vitals.ts';
import type { Instant } from '../../base/instants.ts';
import type { Incarnation } from '../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import type { Timings } from '../../base/timings.ts';
import type { StorageId } from '../../election/core/seats.ts';
import { toGraftError } from '../../replica/log/replica-log.ts';
import { type Clock, instantOf } from '../../runtime/clock.ts';
import { StepLoop } from '../../runtime/step-loop.ts';
import type { HostHeaps } from '../capacity/host-heaps.ts';
import { HostPace } from '../capacity/pace.ts';
import { Beats, type BeatsEffect, type BeatsInput } from '../core/covers/beats.ts';
import type { Beat } from '../core/covers/messages.ts';
import { type Bundle, SESSION_FRAMES } from '../wire/codec.ts';
import { BundleLane, type BundleLaneOptions, type LaneName } from './bundles.ts';
import { FrameInbox } from './frame-inbox.ts';
import { HostRequests } from './host-requests.ts';

/** Receives what the other hosts mean for this one's groups. */
export interface LinkListener {
  /** `payload` is valid only during the call. */
  onFrame(lane: LaneName, from: NodeId, group: GroupNumber, payload: Uint8Array): void;
  onCovers(change: Extract<BeatsEffect, { readonly groups: unknown }>): void;
  onReachability(): void;
  /** A host has answered a beat. */
  onAnswer(): void;
  /** Called once in every heartbeat interval. */
  onTick(): void;
}

/** Supplies and receives the vitals that travel with the beats. */
export interface VitalsExchange {
  vitalsFor(to: NodeId, beat: Beat): HostVitals | undefined;
  received(from: NodeId, beat: Beat): void;
  forget(id: NodeId): void;
}

export interface HostLinksOptions extends Omit<BundleLaneOptions, 'name' | 'receive'> {
  readonly clock: Clock;
  readonly incarnation: Incarnation;
  readonly storageId: StorageId;
  readonly timings: Timings;
  readonly listener: LinkListener;
  readonly heaps: Pick<HostHeaps, 'ownLevel' | 'received'>;
  readonly monitor: VitalsExchange;
}

/** The limits for the messages that are kept for groups which do not run yet. */
const MAX_EARLY_FRAMES = 256;
const MAX_EARLY_BYTES = 1_024;

/** A host's connections to the others: runs its {@link Beats}, and carries the frames of its groups. */
export class HostLinks {
  readonly beats: Beats;
  readonly pace: HostPace;
  readonly lanes: Readonly<Record<LaneName, BundleLane>>;
  readonly requests: HostRequests;
  /** The other hosts. */
  peers: readonly NodeId[] = [];
  readonly #options: HostLinksOptions;
  readonly #loop: StepLoop<BeatsInput, BeatsEffect>;
  readonly #inboxes: Readonly<Record<LaneName, FrameInbox>>;
  readonly #early = new Map<
    GroupNumber,
    { readonly from: NodeId; readonly payload: Uint8Array; readonly atMs: number }
  >();
  #tickedAt: Instant | undefined;

  constructor(options: HostLinksOptions) {
    const { id, clock, incarnation, timings, listener, ended } = options;
    const beats = new Beats({ id, incarnation, timings });
    const lane = (name: LaneName): BundleLane =>
      new BundleLane({ ...options, name, receive: (bundle) => this.#receive(name, bundle) });
    this.#options = options;
    this.beats = beats;
    this.pace = new HostPace(beats.shortestLeaseMs);
    this.lanes = { beats: lane('beats'), groups: lane('groups') };
    const inbox = (name: LaneName): FrameInbox =>
      new FrameInbox(clock, this.pace, (from, { group, payload }) => this.#deliver(name, from, group, payload));
    this.#inboxes = { beats: inbox('beats'), groups: inbox('groups') };
    this.requests = new HostRequests({
      ...{ id, incarnation, clock, lane: this.lanes.groups },
      electionTimeoutMinMs: timings.electionTimeoutMinMs,
      roundTrips: this.pace,
      silenceMs: 2 * timings.electionTimeoutMaxMs,
      isReachable: (peer) => beats.isReachable(peer),
    });
    this.#loop = new StepLoop<BeatsInput, BeatsEffect>(clock, {
      handle: (input) => beats.handle({ ...instantOf(clock), ...input }),
      perform: (effect) => this.#perform(effect),
      timeoutAtMs: () => beats.promisesEndAtMs,
      delayed: (delayMs) => {
        this.pace.delayed(delayMs);
        // The timer also fires when a promise or a record runs out.
        if (beats.ownSupport.sent === this.#tickedAt) return;
        this.#tickedAt = beats.ownSupport.sent;
        this.pace.leaseMs = beats.shortestLeaseMs;
        this.requests.tick();
        listener.onTick();
      },
      failureText: `the beats of host ${id} have failed, and the host closes`,
      failed: (error: GraftError) => ended(error),
    });
  }

  /** Rejects as the driver does. */
  async open(signal: AbortSignal | undefined): Promise<void> {
    await this.lanes.beats.open(signal);
    await this.lanes.groups.open(signal);
  }

  setPeers(ids: readonly NodeId[]): void {
    for (const id of this.peers) {
      if (ids.includes(id)) continue;
      this.pace.forget(id);
      this.requests.forget(id);
      this.#options.monitor.forget(id);
    }
    this.peers = ids;
    this.#loop.post({ kind: 'peers', ids });
  }

  /** Groups send nothing to a host that answers no beats, so a dead host costs nothing (rule G8, idle groups). */
  send(lane: LaneName, to: NodeId, group: GroupNumber, payload: Uint8Array): void {
    if (this.beats.isReachable(to)) this.lanes[lane].send(to, group, payload);
  }

  /** Keeps an election message for a group that is about to start, since it is repeated only after a heartbeat interval. */
  keepEarly(from: NodeId, group: GroupNumber, payload: Uint8Array): void {
    if (payload.length === 0 || payload.length > MAX_EARLY_BYTES) return;
    this.#early.delete(group);
    this.#early.set(group, { from, payload: new Uint8Array(payload), atMs: this.#options.clock.nowMs() });
    const [oldest = group] = this.#early.keys();
    if (this.#early.size > MAX_EARLY_FRAMES) this.#early.delete(oldest);
  }

  /** Passes on what {@link keepEarly} has kept for a group, unless it has been repeated or given up by now. */
  deliverEarly(group: GroupNumber): void {
    const { clock, timings } = this.#options;
    const early = this.#early.get(group);
    this.#early.delete(group);
    if (early === undefined || clock.nowMs() - early.atMs >= timings.heartbeatIntervalMs) return;
    this.#deliver('beats', early.from, group, early.payload);
  }

  async close(): Promise<void> {
    this.#loop.stop();
    for (const inbox of Object.values(this.#inboxes)) inbox.close();
    this.requests.close();
    await Promise.all([this.lanes.beats.close(), this.lanes.groups.close()]);
  }

  #receive(lane: LaneName, { from, frames, beat, answer }: Bundle): void {
    if (beat !== undefined && this.peers.includes(from)) {
      this.#options.heaps.received(from, beat.heapShortage);
      this.#options.monitor.received(from, beat);
    }
    if (beat !== undefined) this.#loop.post({ kind: 'beat', from, beat });
    if (answer !== undefined) {
      this.pace.answered(from, answer.beatNumber, this.#options.clock.nowMs());
      if (this.peers.includes(from)) this.requests.onAnswer(from, answer);
      this.#loop.post({ kind: 'answer', from, answer });
      this.#options.listener.onAnswer();
    }
    if (frames.length > 0) this.#inboxes[lane].receive(from, frames);
  }

  #deliver(lane: LaneName, from: NodeId, group: GroupNumber, payload: Uint8Array): void {
    const { listener, report } = this.#options;
    try {
      if (group === SESSION_FRAMES) this.requests.receive(from, payload);
      else listener.onFrame(lane, from, group, payload);
    } catch (cause) {
      report(toGraftError(cause, `a message from host ${from} could not be handled`));
    }
  }

  #perform(effect: BeatsEffect): void {
    const { listener, clock, storageId } = this.#options;
    if (effect.kind === 'sendBeat') {
      if (this.beats.isReachable(effect.to)) this.pace.sent(effect.to, effect.beat.number, clock.nowMs());
      else this.pace.forget(effect.to);
      const vitals = this.#options.monitor.vitalsFor(effect.to, effect.beat);
      this.lanes.beats.sendNow(effect.to, {
        beat: { heapShortage: this.#options.heaps.ownLevel, vitals, ...effect.beat },
      });
    } else if (effect.kind === 'sendAnswer') {
      const session = this.requests.sessions.offer(effect.to, effect.answer.beatIncarnation);
      this.lanes.beats.sendNow(effect.to, { answer: { session, storageId, ...effect.answer } });
    } else if (effect.kind === 'reachability') listener.onReachability();
    else listener.onCovers(effect);
  }
}

import { GraftError } from '../../base/errors.ts';
import type { Instant } from '../../base/instants.ts';
import { leaseDurationMs } from '../../base/lease.ts';
import type { Term } from '../../base/messages.ts';
import { diagnose, type Remedy } from '../../base/remedies.ts';
import type { Timers } from '../../runtime/clock.ts';
import { toCalendarMs } from '../../runtime/clock.ts';
import { type Deadline, StepLoop } from '../../runtime/step-loop.ts';
import { within } from '../../runtime/timeouts.ts';
import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import type { WatchedScheduleStore } from '../../schedule/options.ts';
import type { ElectionName, Session } from '../core/ids.ts';
import type { BucketMessage, FromBucket } from '../core/jetstream/bucket-member-io.ts';
import type {
  Broadcast,
  FromVoter,
  LeadershipEffect,
  LossReason,
  MemberCall,
  MemberOutcome,
} from '../core/member-io.ts';
import { withGivenNames } from '../core/shard-names.ts';
import type { ShardGroup } from '../core/shards.ts';
import type { MemberStatus } from '../core/status.ts';
import type { CandidateReports } from '../schedule-router.ts';
import type { TriggerLink } from '../trigger-sender.ts';
import type { PoolTrigger, PoolTriggerResponse } from '../wire/codec.ts';
import type { LeaderSource } from './leaders/leader-source.ts';
import type { PoolSettings } from './options.ts';

/** What a member tells its pool. No method may throw. */
export interface MemberListener {
  won(election: ElectionName, term: Term): void;
  lost(election: ElectionName, term: Term, reason: LossReason): void;
  /** This member leads more than its share, and should hand this shard over (rule P12, fair share). */
  handOver(election: ElectionName): void;
  /** An operator wants another member to lead this election. */
  stepDownRequested(election: ElectionName): void;
  /** An operator wants this member to give up all leadership, or to take part again. */
  drainRequested(isDraining: boolean): void;
  /** An operator or another member has a request to a schedule. */
  triggerRequested(request: PoolTrigger, respond: (response: PoolTriggerResponse) => void): void;
  triggerAnswered(response: PoolTriggerResponse): void;
  report(error: GraftError): void;
  /** The driver has failed permanently. */
  ended(error: GraftError): void;
  /** The core has thrown. It reports no lost leadership after that, and its status cannot be trusted. */
  failed(error: GraftError): void;
  /** The pool's schedules, for an operator's query. With a `limit`, only about that many of a group are examined anew. */
  schedules(limit?: number): readonly ScheduleStatus[] | undefined;
}

/** The member as its backend sees it. */
export interface BackendOwner<Event> {
  readonly listener: MemberListener;
  readonly timers: Timers;
  post(event: Event): void;
  status(): MemberStatus;
}

/**
 * An election algorithm with its transport: `VoterBackend` or `BucketBackend`. It feeds what it receives to the member
 * as an `Event`, and sends each `Message` of its rules.
 */
export interface PoolBackend<Event, Message> extends TriggerLink {
  readonly rules: {
    readonly session: Session;
    handle(input: Instant & (MemberCall | Deadline | Event)): MemberOutcome<LeadershipEffect | Message>;
    isLeader(election: ElectionName, at: Instant): boolean;
    status(at: Instant): MemberStatus;
  };
  /** How long others wait for a silent leader. */
  readonly promiseMs: number;
  /** Set if voters grant the leases, since they may differ in `promiseMs`. */
  readonly shortestPromiseMs?: number;
  /** The remedy for a blocked event loop, which depends on where `promiseMs` is set. */
  readonly blockRemedy: Remedy;
  /** How long a vacant election may wait for its only candidate, if all members take turns at it. */
  readonly allTurnsMs?: number;
  /** Where schedules are recorded, if the backend has a place for that. */
  readonly scheduleStore?: WatchedScheduleStore;
  /** A member of release 2.0 that is present, if the backend can tell. */
  readonly olderMember?: string | undefined;
  /** Resolves once messages can be exchanged. {@link close} is called if it rejects. */
  open(owner: BackendOwner<Event>): Promise<void>;
  /** Sees each change of the shard groups first. Throws `INVALID_OPTION` for more shards than it supports. */
  addGroup?(group: ShardGroup): void;
  removeGroup?(group: ElectionName): void;
  /** Creates the source for `leaderOf`. Called at most once, after {@link open}. */
  createLeaderSource(timers: Timers): LeaderSource;
  /** Rejects with `NO_ANSWER` if reports may have been lost. */
  candidates(timers: Timers): Promise<CandidateReports>;
  send(message: Message): void;
  /** Returns a test for whether others can take over everything released so far; `undefined` if they already can. */
  watchReleases(): (() => boolean) | undefined;
  /** Never rejects. */
  close(): Promise<void>;
}

export type AnyPoolMember = PoolMember<FromVoter, Broadcast> | PoolMember<FromBucket, BucketMessage>;

/** Runs a backend's rules on a {@link StepLoop}, and turns their effects into messages and calls of the listener. */
export class PoolMember<Event extends FromVoter | FromBucket, Message extends Broadcast | BucketMessage>
  implements BackendOwner<Event>
{
  readonly listener: MemberListener;
  readonly #settings: PoolSettings;
  readonly #backend: PoolBackend<Event, Message>;
  readonly #loop: StepLoop<MemberCall | Event, LeadershipEffect | Message>;
  /** The pending calls of {@link flush}: each one's `resolve`, and its condition. */
  readonly #flushes = new Map<() => void, () => boolean>();
  #leaders: LeaderSource | undefined;
  #ledCount = 0;
  #lastLossMs = Number.NEGATIVE_INFINITY;
  #onClosed: () => void = () => undefined;

  constructor(settings: PoolSettings, backend: PoolBackend<Event, Message>, listener: MemberListener) {
    const { clock } = settings.runtime;
    this.listener = listener;
    this.#settings = settings;
    this.#backend = backend;
    this.#loop = new StepLoop(clock, {
      handle: (input) => {
        const nowMs = clock.nowMs();
        const wallMs = clock.wallMs();
        return backend.rules.handle({ nowMs, wallMs, dateMs: toCalendarMs(clock, wallMs), ...input });
      },
      perform: (effect) => this.#perform(effect),
      afterStep: () => this.#resolveFlushes(),
      delayed: (delayMs) => this.#checkDelay(delayMs),
      failureText: "the pool's state machine has failed, so this instance closes",
      failed: (error) => {
        listener.failed(error);
        this.#onClosed();
      },
    });
  }

  /** Resolves once this member can take part in elections. If it rejects, nothing is left running. */
  async open(): Promise<void> {
    try {
      await this.#backend.open(this);
    } catch (error) {
      await this.#release();
      throw error;
    }
    this.post({ kind: 'start' });
  }

  get allTurnsMs(): number {
    return this.#backend.allTurnsMs ?? 0;
  }

  get scheduleStore(): WatchedScheduleStore | undefined {
    return this.#backend.scheduleStore;
  }

  get olderMember(): string | undefined {
    return this.#backend.olderMember;
  }

  get triggerLink(): TriggerLink {
    return this.#backend;
  }

  get timers(): Timers {
    return this.#loop.timer;
  }

  get session(): Session {
    return this.#backend.rules.session;
  }

  get leaders(): LeaderSource {
    this.#leaders ??= this.#backend.createLeaderSource(this.timers);
    return this.#leaders;
  }

  /** The lease that any quorum grants. It is less than {@link leaseMs} while voters differ in `promiseMs`. */
  get shortestLeaseMs(): number {
    const { promiseMs, shortestPromiseMs = promiseMs } = this.#backend;
    return leaseDurationMs(shortestPromiseMs, this.#settings.member.maxClockDrift);
  }

  /** How long a lease lasts at most from the sending of its heartbeat. */
  get leaseMs(): number {
    return leaseDurationMs(this.#backend.promiseMs, this.#settings.member.maxClockDrift);
  }

  isLeader(election: ElectionName): boolean {
    return this.#backend.rules.isLeader(election, this.#now());
  }

  status(): MemberStatus {
    return this.#backend.rules.status(this.#now());
  }

  candidates(): Promise<CandidateReports> {
    return this.#backend.candidates(this.timers);
  }

  post(input: MemberCall | Event): void {
    this.#loop.post(input);
  }

  /** @throws GraftError `INVALID_OPTION` if the backend does not support this many shards. */
  joinGroup(group: ShardGroup): void {
    this.#backend.addGroup?.(group);
    this.post({ kind: 'joinGroup', group });
  }

  leaveGroup(group: ElectionName): void {
    this.#backend.removeGroup?.(group);
    this.post({ kind: 'leaveGroup', group });
  }

  /** Resolves once others can take over what this member has released, so that it may exit; or after `promiseMs`. */
  async flush(): Promise<void> {
    const isDone = this.#backend.watchReleases();
    if (isDone === undefined) return;
    const { promise: done, resolve } = Promise.withResolvers<void>();
    this.#flushes.set(resolve, isDone);
    await within(this.timers, this.#backend.promiseMs, done);
    this.#flushes.delete(resolve);
  }

  /** Resolves once this member leads nothing, has closed, or `isCancelled` after some step. */
  async untilLeadsNothing(isCancelled: () => boolean): Promise<void> {
    if (this.#ledCount === 0 || this.#loop.hasFailed) return;
    const { promise: done, resolve } = Promise.withResolvers<void>();
    this.#flushes.set(resolve, () => this.#ledCount === 0 || isCancelled());
    await done;
    this.#flushes.delete(resolve);
  }

  /** Leaves every election, then closes the backend. Never rejects. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onClosed = resolve;
      if (this.#loop.hasFailed) resolve();
      else this.post({ kind: 'close' });
    });
    await this.#release();
  }

  /** Hundreds of shards that are handed over together can share a condition that has to look at every election. */
  #resolveFlushes(): void {
    let last: { readonly isDone: () => boolean; readonly result: boolean } | undefined;
    for (const [resolve, isDone] of this.#flushes) {
      if (last?.isDone !== isDone) last = { isDone, result: isDone() };
      if (last.result) resolve();
    }
  }

  #release(): Promise<void> {
    this.#loop.stop();
    for (const resolve of this.#flushes.keys()) resolve();
    return this.#backend.close();
  }

  #perform(effect: LeadershipEffect | Message): void {
    switch (effect.kind) {
      case 'won':
        this.#ledCount += 1;
        this.listener.won(effect.election, effect.term);
        return;
      case 'lost':
        this.#ledCount -= 1;
        this.#lastLossMs = this.#now().nowMs;
        this.listener.lost(effect.election, effect.term, effect.reason);
        return;
      case 'handOver':
        this.listener.handOver(effect.election);
        return;
      case 'report':
        this.listener.report(new GraftError(effect.code, withGivenNames(effect.text)));
        return;
      case 'closed':
        this.#onClosed();
        return;
      default:
        this.#backend.send(effect);
    }
  }

  #checkDelay(delayMs: number): void {
    // A block that outlasts the lease has ended all leadership by the time that it is measured.
    if (this.#ledCount === 0 && this.#lastLossMs < this.#now().nowMs - delayMs) return;
    const error = describeBlock({ delayMs, leaseMs: this.leaseMs, remedy: this.#backend.blockRemedy });
    if (error !== undefined) this.listener.report(error);
  }

  #now(): Instant {
    const { clock } = this.#settings.runtime;
    return { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
  }
}

interface EventLoopBlock {
  readonly delayMs: number;
  readonly leaseMs: number;
  readonly remedy: Remedy;
}

/** A leader renews its lease from the event loop, so a long block endangers it. Returns `undefined` for a short one. */
export function describeBlock({ delayMs, leaseMs, remedy }: EventLoopBlock): GraftError | undefined {
  if (delayMs <= leaseMs / 3) return undefined;
  const text =
    `the event loop was blocked, or the process stopped, for ${Math.round(delayMs)} ms or more, and a lease lasts ` +
    `${Math.round(leaseMs)} ms`;
  return diagnose('EVENT_LOOP_BLOCKED', { text, remedy });
}

import { GraftError } from '../../base/errors.js';
import type { Instant } from '../../base/instants.js';
import { leaseDurationMs } from '../../base/lease.js';
import { quorumSize } from '../../base/quorum.js';
import type { ElectionName, FrameNumber, PoolName } from '../../core/pool/ids.js';
import { MemberRules } from '../../core/pool/member/member-rules.js';
import type { VoterLink } from '../../core/pool/member/voter-links.js';
import type { MemberEffect, MemberInput } from '../../core/pool/member-io.js';
import type { PoolMessage } from '../../core/pool/messages.js';
import { DEFAULT_VOTER_OPTIONS } from '../../core/pool/options.js';
import type { ShardGroup } from '../../core/pool/shards.js';
import type { MemberStatus } from '../../core/pool/status.js';
import type { Timers } from '../../runtime/clock.js';
import { drawIncarnation } from '../../runtime/host.js';
import { StepLoop } from '../../runtime/step-loop.js';
import { within } from '../../runtime/timeouts.js';
import type { ChannelDriver } from '../../transport/channel-driver.js';
import type { ControlMessage } from '../../wire/pool/codec.js';
import { openPoolChannel, type PoolChannel, toMember, toVoters } from '../channel.js';
import { startWarmUps } from '../warm-up.js';
import type { Membership, MembershipPorts } from './member.js';
import { describeBlock } from './member.js';
import type { PoolSettings } from './options.js';

type Happening = WithoutInstant<MemberInput>;
type WithoutInstant<T> = T extends MemberInput ? Omit<T, keyof Instant> : never;

/**
 * The membership of this process in its pool: gives {@link MemberRules} their inputs, and performs their effects. Owns
 * one timer.
 */
export class VoterMembership implements Membership {
  readonly #settings: PoolSettings;
  readonly #driver: ChannelDriver;
  readonly #ports: MembershipPorts;
  readonly #rules: MemberRules;
  readonly #loop: StepLoop<Happening, MemberEffect>;
  readonly #silence: SilenceWatch;
  #channel: PoolChannel | undefined;
  /** The number of elections that this member leads. */
  #led = 0;
  /** The frames to which {@link answered} waits for an answer. */
  readonly #waiting = new Map<() => void, FrameNumber>();
  #onClosed: () => void = () => undefined;
  #stopWarmUps: () => void = () => undefined;

  constructor(settings: PoolSettings, driver: ChannelDriver, ports: MembershipPorts) {
    const { pool, member, clock, rng } = settings;
    this.#settings = settings;
    this.#driver = driver;
    this.#ports = ports;
    this.#rules = new MemberRules({ settings: member, session: drawIncarnation(rng), rng });
    this.#silence = new SilenceWatch(pool, ports.report);
    this.#loop = new StepLoop(clock, {
      handle: (happening) => this.#rules.handle({ nowMs: clock.nowMs(), wallMs: clock.wallMs(), ...happening }),
      perform: (effect) => this.#perform(effect),
      delayed: (delayMs) => this.#noteDelay(delayMs),
      failureText: "the pool's election has failed in this process, and closes",
      failed: (error) => {
        ports.failed(error);
        this.#onClosed();
      },
    });
  }

  /** Resolves when this member hears the voters. Rejects as the driver does, and leaves nothing running. */
  async open(): Promise<void> {
    const { clock, rng, signal } = this.#settings;
    try {
      this.#stopWarmUps = await startWarmUps({ clock, rng, timer: this.#loop.timer, signal });
      await this.#listen();
      signal?.throwIfAborted();
    } catch (error) {
      await this.#release();
      throw error;
    }
    this.#loop.post({ kind: 'start' });
  }

  /** Tells whether this member leads, by the clock at this instant. */
  isLeader(election: ElectionName): boolean {
    return this.#rules.isLeader(election, this.#now());
  }

  status(): MemberStatus {
    return this.#rules.status(this.#now());
  }

  /** Milliseconds that a lease lasts from the sending of its heartbeat, at most. */
  get leaseMs(): number {
    return leaseDurationMs(this.#promiseMs, this.#settings.member.maxClockDrift);
  }

  /** Takes part in the election. */
  join(election: ElectionName): void {
    this.#loop.post({ kind: 'join', election });
  }

  /** Leaves the election, and gives it up if this member leads it. */
  leave(election: ElectionName): void {
    this.#loop.post({ kind: 'leave', election });
  }

  /** Takes part in the elections of a group, and leads a fair share of them (rule P12, fair share). */
  joinGroup(group: ShardGroup): void {
    this.#loop.post({ kind: 'joinGroup', group });
  }

  /** Takes no further elections of the group. */
  leaveGroup(group: ElectionName): void {
    this.#loop.post({ kind: 'leaveGroup', group });
  }

  /** Gives the election up, and takes part again after the others have had their turn. */
  stepDown(election: ElectionName): void {
    this.#loop.post({ kind: 'stepDown', election });
  }

  /**
   * Resolves when a voter has received everything that this member has to say so far, so that the process may end. If the
   * voters are silent, it resolves after the length of a promise.
   */
  async answered(): Promise<void> {
    let heard = (): void => undefined;
    const answer = new Promise<void>((resolve) => {
      heard = resolve;
      this.#waiting.set(heard, this.#rules.flushFrame);
    });
    await within(this.timers, this.#promiseMs, answer);
    this.#waiting.delete(heard);
  }

  /** The timers of this member, for the work that it does. */
  get timers(): Timers {
    return this.#loop.timer;
  }

  /** Leaves every election, and closes the channel when the voters know. Never rejects. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onClosed = resolve;
      if (this.#loop.hasFailed) resolve();
      else this.#loop.post({ kind: 'close' });
    });
    await this.#release();
  }

  async #listen(): Promise<void> {
    const { pool, member, signal } = this.#settings;
    const { report, ended } = this.#ports;
    this.#channel = await openPoolChannel({
      driver: this.#driver,
      id: member.name,
      subjects: [toMember(pool, this.#rules.session)],
      receive: (message) => this.#receive(message),
      report,
      ended,
      signal,
    });
  }

  async #release(): Promise<void> {
    this.#stopWarmUps();
    this.#loop.stop();
    await this.#channel?.close();
  }

  #receive(message: PoolMessage | ControlMessage): boolean {
    if (message.kind === 'answer') {
      this.#loop.post({ kind: 'answer', answer: message });
      this.#noteAnswers();
    } else if (message.kind === 'invitation') this.#loop.post({ kind: 'invitation', invitation: message });
    else if (message.kind === 'stepDown') this.#ports.stepDownAsked(message.election);
    else return false;
    return true;
  }

  /** Reads the rules' view, not the answer itself, which may come from a foreign voter. */
  #noteAnswers(): void {
    for (const [heard, frame] of this.#waiting)
      if (this.#rules.links.some(({ answered }) => answered >= frame)) heard();
  }

  /** The longest promise of a voter. */
  get #promiseMs(): number {
    const promises = this.#rules.links.flatMap(({ pace }) => pace?.promiseMs ?? []);
    return promises.length > 0 ? Math.max(...promises) : DEFAULT_VOTER_OPTIONS.promiseMs;
  }

  #perform(effect: MemberEffect): void {
    switch (effect.kind) {
      case 'lost':
        this.#led -= 1;
        this.#ports.lost(effect);
        return;
      case 'report':
        this.#ports.report(new GraftError(effect.code, effect.text));
        return;
      case 'broadcast':
        this.#channel?.send(toVoters(this.#settings.pool), effect.frame);
        this.#silence.look(this.#settings.clock.nowMs(), effect.frame.number, this.#rules.links);
        return;
      case 'won':
        this.#led += 1;
        this.#ports.won(effect);
        return;
      case 'handOver':
        this.#ports.surplus(effect.election);
        return;
      case 'closed':
        this.#onClosed();
        return;
      default:
        effect satisfies never;
    }
  }

  #noteDelay(delayMs: number): void {
    if (this.#led === 0) return;
    const error = describeBlock({ delayMs, leaseMs: this.leaseMs, remedy: 'raise promiseMs of the voters' });
    if (error !== undefined) this.#ports.report(error);
  }

  #now(): Instant {
    const { clock } = this.#settings;
    return { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
  }
}

/** Milliseconds between two checks, and the length of a silence that is reported. */
const INTERVAL_MS = 1_000;
const PATIENCE_MS = 5_000;
/** The least number of failed checks in a row. After a long pause of this process, one check may precede unread answers. */
const LEAST_CHECKS = 3;

type AnsweringVoter = Pick<VoterLink, 'voter' | 'answered'>;

/**
 * Notices that too few voters answer to elect a leader. A member would not notice this otherwise: it would wait for its
 * turn for ever. It checks when a frame is sent, so it needs no timer.
 */
export class SilenceWatch {
  readonly #pool: PoolName;
  readonly #report: (error: GraftError) => void;
  #lookedMs = Number.NEGATIVE_INFINITY;
  /** The frame that was sent at the last check. */
  #lookedFrame: FrameNumber = 1;
  #failedChecks = 0;
  #silentSinceMs: number | undefined;
  #isReported = false;

  constructor(pool: PoolName, report: (error: GraftError) => void) {
    this.#pool = pool;
    this.#report = report;
  }

  /** Checks the voters. Call it whenever a frame is sent. */
  look(nowMs: number, frame: FrameNumber, voters: readonly AnsweringVoter[]): void {
    if (nowMs - this.#lookedMs < INTERVAL_MS) return;
    // Live voters have answered the frame of the last check, or a later one. Compare frame numbers, not times: the clock is
    // read after the frame was sent, so that very frame would count as too old. It may be the only one since then.
    const answering = voters.filter(({ answered }) => answered >= this.#lookedFrame);
    this.#lookedMs = nowMs;
    this.#lookedFrame = frame;
    if (voters.length > 0 && answering.length >= quorumSize(voters.length)) {
      this.#silentSinceMs = undefined;
      this.#failedChecks = 0;
      this.#isReported = false;
      return;
    }
    this.#silentSinceMs ??= nowMs;
    this.#failedChecks += 1;
    if (this.#isReported || this.#failedChecks < LEAST_CHECKS || nowMs - this.#silentSinceMs < PATIENCE_MS) return;
    this.#isReported = true;
    this.#report(new GraftError('VOTERS_SILENT', this.#describe(voters, answering)));
  }

  #describe(voters: readonly AnsweringVoter[], answering: readonly AnsweringVoter[]): string {
    if (voters.length === 0) {
      return (
        `no voter answers pool ${this.#pool}, so nobody is elected: start the voters, give them and this member the same ` +
        'NATS servers, and see that this user may speak to them'
      );
    }
    const names = (those: readonly AnsweringVoter[]) => those.map(({ voter }) => voter).join(', ') || 'none';
    return (
      `too few voters answer pool ${this.#pool} to elect anybody: ${names(answering)} of ${names(voters)}; see whether ` +
      'the others run'
    );
  }
}

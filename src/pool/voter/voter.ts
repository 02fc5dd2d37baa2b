/// <reference lib="esnext.disposable" preserve="true" />
import { GraftError, type GraftErrorCode } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import { notConstructible } from '../../base/options.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Listener } from '../../runtime/events.ts';
import { drawIncarnation } from '../../runtime/process-identity.ts';
import { Reporter } from '../../runtime/reporter.ts';
import { StepLoop } from '../../runtime/step-loop.ts';
import { FoundingWatch } from '../../storage/files/founding-watch.ts';
import { AMONG_VOTERS, OF_ALL_POOLS, openPoolChannel, type PoolChannel, poolOf, toMember } from '../channel.ts';
import type { WriteNumber } from '../core/ids.ts';
import type { Introduction, PoolMessage, VoterPresence } from '../core/messages.ts';
import { intervalsOf } from '../core/options.ts';
import { introductionOf } from '../core/reconfiguration/voter-sets.ts';
import type { VoterStatus } from '../core/status.ts';
import { CloneDetector } from '../core/voter/clone-detector.ts';
import type { JournalRecord, VoterDurableState } from '../core/voter/journal.ts';
import type { VoterEffect, VoterInput } from '../core/voter/voter-io.ts';
import { VoterRules } from '../core/voter/voter-rules.ts';
import type { VoterJournal } from '../storage/voter-journal.ts';
import { type ControlMessage, type PoolQuestion, triggerEnvelope } from '../wire/codec.ts';
import { parseVoterOptions, type VoterStartOptions, type VoterStartSettings } from './options.ts';
import { OrphanTracker } from './orphan-tracker.ts';
import { ReportBuilder } from './reports.ts';
import { ScheduleCache } from './schedule-cache.ts';

/** The events of a voter. */
export interface VoterEvents {
  /** An error that no call could throw. */
  readonly asyncError: GraftError;
}

type Input = WithoutInstant<VoterInput>;
type WithoutInstant<T> = T extends VoterInput ? Omit<T, 'nowMs'> : never;

/** The backoff after a failed write. */
const RETRY_WRITE_MS = 250;

/**
 * One of the few processes that vote in the elections of all pools. It never leads, and knows nothing about the
 * leaders' work.
 */
export class Voter implements AsyncDisposable {
  readonly id: NodeId;
  readonly #clock: Clock;
  readonly #rules: VoterRules;
  readonly #journal: VoterJournal;
  readonly #durable: VoterDurableState;
  readonly #loop: StepLoop<Input, VoterEffect>;
  readonly #reporter: Reporter<VoterEvents>;
  readonly #held = new HeldMessages();
  readonly #reports: ReportBuilder;
  readonly #schedules: ScheduleCache;
  readonly #orphans: OrphanTracker;
  readonly #clones: CloneDetector;
  readonly #founding: FoundingWatch | undefined;
  /** The write that records this voter's bootstrap; 0 if that happened before this start. */
  #begunWrite: WriteNumber = 0;
  #channel: PoolChannel | undefined;
  #hasStarted = false;
  #closing: Promise<void> | undefined;

  /**
   * Opens the directory and connects. Resolves once this voter is listening. It starts to vote `promiseMs` later (rule
   * P4, promise), and at the first start only after `graft init`, once all voters have met (rule P9, first start).
   *
   * Rejects, and leaves nothing running, if an option is invalid (`INVALID_*`, `MISSING_*`), if the directory cannot be
   * opened (`LOG_*`), if the driver cannot listen (`DRIVER_*`), or with the reason of `options.signal` if that aborts.
   */
  static async start(options: VoterStartOptions): Promise<Voter> {
    const start = parseVoterOptions(options);
    start.signal?.throwIfAborted();
    const { journal, wallClock, rng } = start;
    const durable = await journal.open({
      create: () => ({ id: drawIncarnation(rng), createdMs: Math.floor(wallClock.wallMs()) }),
      written: (upTo) => {
        voter.#held.release(upTo);
        voter.#founding?.removeIfSpent();
      },
      failed: (error) => voter.#retryWrite(error),
    });
    const voter: Voter = new Voter(start, durable);
    await voter.#join(start);
    return voter;
  }

  private constructor(start: VoterStartSettings, durable: VoterDurableState) {
    if (start?.runtime === undefined) throw notConstructible('Voter');
    const { settings, journal, foundingMark, runtime, rng, writeLine } = start;
    const { clock } = runtime;
    runtime.keepPaceWith(intervalsOf(settings.promiseMs).heartbeatMs);
    this.id = settings.id;
    this.#clock = clock;
    this.#journal = journal;
    this.#durable = durable;
    const incarnation = drawIncarnation(rng);
    this.#rules = new VoterRules({ settings, incarnation, durable });
    this.#schedules = new ScheduleCache(this.#rules);
    this.#orphans = new OrphanTracker(this.#rules, settings.maxElections);
    this.#reports = new ReportBuilder({
      ...settings,
      status: () => this.status(),
      directoryOf: (pool) => this.#rules.directoryOf(pool),
      incarnation,
      nowMs: () => clock.nowMs(),
      addSchedules: (report) => this.#schedules.addTo(report, this.#channel?.longestPayload, clock.nowMs()),
      conflicts: () => ({
        foreignVoters: this.#rules.foreignVoters(clock.nowMs()),
        isDuplicate: this.#isSuspended || undefined,
      }),
    });
    this.#reporter = new Reporter<VoterEvents>({
      clock,
      writeLine,
      name: `graft voter ${settings.id}`,
      fields: { voter: settings.id },
      events: { asyncError: true },
    });
    this.#loop = new StepLoop(clock, {
      handle: (input) => this.#rules.handle({ nowMs: clock.nowMs(), ...input }),
      perform: (effect) => this.#perform(effect),
      failureText: "the pool's state machine has failed, so this instance closes",
      failed: (error) => this.#closeWithError(error),
    });
    this.#clones = new CloneDetector(settings, incarnation);
    this.#founding =
      foundingMark &&
      new FoundingWatch(foundingMark, {
        timer: this.#loop.timer,
        reporter: this.#reporter,
        hasCluster: () => this.#hasDurablyBegun,
        awaitsCluster: () => this.status().awaitsCluster === true,
        onMark: (isPresent) => this.#loop.post({ kind: 'foundingMark', isPresent }),
      });
  }

  /** A snapshot of this voter's state. */
  status(): VoterStatus & { readonly errors: Readonly<Partial<Record<GraftErrorCode, number>>> } {
    const nowMs = this.#clock.nowMs();
    const known = this.#rules.status(nowMs);
    const pools = known.pools.map((pool) => this.#orphans.addTo(pool, nowMs));
    const status = { ...known, pools, errors: this.#reporter.errorCounts };
    if (this.#loop.hasFailed) return { ...status, votes: false, inStepMs: undefined };
    if (status.inStepMs === undefined) return status;
    const resumedForMs = this.#clones.resumedForMs(this.#clock.nowMs());
    if (resumedForMs < 0) return { ...status, votes: false, inStepMs: undefined };
    return { ...status, inStepMs: Math.min(status.inStepMs, resumedForMs) };
  }

  /** Adds a listener. An exception that it throws is reported as `HANDLER_FAILED`. */
  on<Name extends keyof VoterEvents>(name: Name, listener: Listener<Name, VoterEvents>): this {
    this.#reporter.events.on(name, listener);
    return this;
  }

  /** Like {@link Voter.on}, for the next event only. */
  once<Name extends keyof VoterEvents>(name: Name, listener: Listener<Name, VoterEvents>): this {
    this.#reporter.events.once(name, listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof VoterEvents>(name: Name, listener: Listener<Name, VoterEvents>): this {
    this.#reporter.events.off(name, listener);
    return this;
  }

  /** The name by which `once()` and `on()` of `node:events` call {@link off}. */
  removeListener<Name extends keyof VoterEvents>(name: Name, listener: Listener<Name, VoterEvents>): this {
    return this.off(name, listener);
  }

  /** Stops voting, and closes the connection and the directory. Never rejects; idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Calls {@link Voter.close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #join(start: VoterStartSettings): Promise<void> {
    const { rpc, signal } = start;
    try {
      if (this.#founding !== undefined) await this.#founding.load();
      this.#channel = await openPoolChannel({
        driver: rpc,
        id: this.id,
        subjects: [OF_ALL_POOLS, AMONG_VOTERS],
        needsEcho: true,
        receive: (message, subject) => this.#receive(message, subject),
        report: this.#reporter.report,
        ended: (error) => this.#closeWithError(error),
        signal,
      });
      signal?.throwIfAborted();
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#loop.post({ kind: 'start' });
    this.#founding?.start();
    this.#announcePeriodically();
    this.#hasStarted = true;
  }

  #closeWithError(error: GraftError): void {
    this.#reporter.report(error);
    void this.close();
  }

  async #close(): Promise<void> {
    this.#loop.stop();
    await this.#channel?.close();
    await this.#journal.close().catch((error: unknown) => {
      this.#reporter.report(
        new GraftError('LOG_WRITE_FAILED', `the journal could not be closed: ${error}`, { cause: error }),
      );
    });
    if (this.#founding !== undefined) await this.#founding.settled();
  }

  #receive(message: PoolMessage | ControlMessage, subject: string): boolean {
    if (message.kind === 'question') return this.#onQuestion(message, subject);
    // Another voter's report to an operator, published on the subject that all voters subscribe to.
    if (message.kind === 'report') return subject === AMONG_VOTERS;
    if (message.kind === 'introduction' && subject === AMONG_VOTERS) {
      if (message.journal === this.#durable.journal.id) this.#checkForClone(message);
      this.#loop.post({ kind: 'introduction', introduction: message });
      return true;
    }
    if ((message.kind === 'listRequest' || message.kind === 'listReply') && subject === AMONG_VOTERS) {
      if (!this.#isSuspended) this.#loop.post({ kind: 'listMessage', message });
      return true;
    }
    const pool = poolOf(subject);
    if (message.kind !== 'frame' || pool === undefined) return false;
    // To the rules, a suspension is a network partition: grants expire, and members get new epochs afterwards.
    if (!this.#isSuspended) this.#loop.post({ kind: 'frame', pool, frame: message });
    this.#orphans.receive(pool, message, this.#clock.nowMs());
    if (message.schedules !== undefined) this.#schedules.receive(pool, message, this.#clock.nowMs());
    return true;
  }

  get #hasDurablyBegun(): boolean {
    return this.#durable.hasBegun && this.#journal.written >= this.#begunWrite;
  }

  get #isSuspended(): boolean {
    return this.#clones.isSuspended(this.#clock.nowMs());
  }

  #checkForClone(introduction: Introduction): void {
    const { report, reply } = this.#clones.receive(introduction, this.#clock.nowMs());
    if (report !== undefined) this.#report(new GraftError('DUPLICATE_ID', report));
    if (reply !== undefined) this.#announce(reply);
  }

  #announcePeriodically(): void {
    const nowMs = this.#clock.nowMs();
    if (this.#announce(this.#clones.announcement(nowMs))) this.#clones.announced(nowMs);
    this.#loop.timer.setTimer(this.#clones.announceAfterMs(nowMs), () => this.#announcePeriodically());
  }

  /**
   * Waits only for the bootstrap write. A clone with a stalled disk still renews leases, so it must keep announcing
   * itself. Later lists were chosen before this voter adopted them.
   */
  #announce(presence: VoterPresence): boolean {
    if (!this.#hasDurablyBegun || !this.#durable.isListed) return false;
    this.#send(AMONG_VOTERS, { ...introductionOf(this.id, this.#durable), presence });
    return true;
  }

  #onQuestion(question: PoolQuestion, subject: string): boolean {
    const { asker, election, member, lookUp, elections = [], triggerResponse } = question;
    const pool = poolOf(subject);
    if (triggerResponse !== undefined && pool !== undefined) {
      this.#send(toMember(pool, asker), triggerEnvelope(this.id, { triggerResponse }));
      return true;
    }
    const report =
      lookUp === undefined || pool === undefined
        ? this.#reports.answer(asker, pool, election, member)
        : this.#reports.leaders(pool, lookUp, elections);
    if (report !== undefined) this.#send(pool === undefined ? AMONG_VOTERS : toMember(pool, asker), report);
    return true;
  }

  #perform(effect: VoterEffect): void {
    switch (effect.kind) {
      case 'report':
        this.#report(new GraftError(effect.code, effect.text));
        return;
      case 'write':
        if (effect.records.some(({ kind }) => kind === 'begun')) this.#begunWrite = effect.write;
        this.#journal.write(effect.write, effect.records);
        this.#logProgress(effect.records);
        return;
      case 'invite':
        this.#send(toMember(effect.pool, effect.to), effect.invitation);
        return;
      case 'answer':
        this.#sendAfter(effect.after, toMember(effect.pool, effect.to), effect.answer);
        return;
      case 'introduce':
        this.#sendAfter(effect.after, AMONG_VOTERS, effect.introduction);
        return;
      case 'sendToVoters':
        this.#sendAfter(effect.after, AMONG_VOTERS, effect.message);
        return;
      default:
        effect satisfies never;
    }
  }

  /**
   * Defers an error until `start()` has resolved and listeners can be added. A replaced voter reports one immediately.
   */
  #report(error: GraftError): void {
    if (this.#hasStarted) this.#reporter.report(error);
    else this.#loop.timer.setTimer(0, () => this.#reporter.report(error));
  }

  #logProgress(records: readonly JournalRecord[]): void {
    const { isNewcomer, list } = this.#durable;
    const names = list?.seats.map(({ voter }) => voter).join(', ');
    const kinds = new Set(records.map(({ kind }) => kind));
    if (kinds.has('newcomer')) this.#reporter.log('info', 'joining the running voters with a new directory');
    if (kinds.has('begun'))
      this.#reporter.log('info', isNewcomer ? `has joined the voters ${names}` : 'all voters have met');
    else if (kinds.has('list') && this.#durable.hasBegun) this.#reporter.log('info', `the voters are ${names} now`);
  }

  #sendAfter(after: number, subject: string, message: PoolMessage): void {
    if (after <= this.#journal.written) this.#send(subject, message);
    else this.#held.hold(subject, { after, send: () => this.#send(subject, message) });
  }

  #send(subject: string, message: PoolMessage | ControlMessage): void {
    this.#channel?.send(subject, message);
  }

  /**
   * Votes in a failed write are withheld until a retry succeeds. Current leaders keep their leases (rule P1, votes).
   */
  #retryWrite(error: GraftError): void {
    this.#reporter.report(error);
    this.#loop.timer.setTimer(RETRY_WRITE_MS, () => this.#journal.retry());
  }
}

interface HeldMessage {
  readonly after: WriteNumber;
  readonly send: () => void;
}

interface Held {
  readonly first: HeldMessage;
  newest: HeldMessage | undefined;
}

/**
 * Holds a voter's messages until the write that they depend on is durable (rule P1, votes). It keeps only the first and
 * the latest per subject: members keep retrying while a disk stalls, and memory must not grow with that. With only the
 * latest, a member would get no response at all while one write follows another.
 */
class HeldMessages {
  readonly #held = new Map<string, Held>();

  hold(subject: string, message: HeldMessage): void {
    const held = this.#held.get(subject);
    if (held === undefined) this.#held.set(subject, { first: message, newest: undefined });
    else held.newest = message;
  }

  /** Sends the messages that were waiting for writes up to this one. */
  release(upTo: WriteNumber): void {
    for (const [subject, { first, newest }] of this.#held) {
      if (first.after > upTo) continue;
      this.#held.delete(subject);
      first.send();
      if (newest === undefined) continue;
      if (newest.after <= upTo) newest.send();
      else this.#held.set(subject, { first: newest, newest: undefined });
    }
  }
}

import { GraftError } from '../../base/errors.js';
import type { Instant } from '../../base/instants.js';
import { leaseDurationMs } from '../../base/lease.js';
import type { ElectionName } from '../../core/pool/ids.js';
import type {
  BucketMemberEffect,
  BucketMemberInput,
  BucketMemberOutcome,
} from '../../core/pool/jetstream/bucket-member-io.js';
import { BucketMemberRules } from '../../core/pool/jetstream/bucket-member-rules.js';
import type { BucketAction } from '../../core/pool/jetstream/records.js';
import { MAX_CLAIMS } from '../../core/pool/messages.js';
import type { ShardGroup } from '../../core/pool/shards.js';
import type { MemberStatus } from '../../core/pool/status.js';
import type { Timers } from '../../runtime/clock.js';
import { StepLoop } from '../../runtime/step-loop.js';
import { within } from '../../runtime/timeouts.js';
import type { BucketReply, OpenBucket } from '../../transport/bucket-driver.js';
import {
  decodeElectionRecord,
  decodeHeardWrite,
  decodeIdentity,
  decodeNotice,
  decodeSessionRecord,
  electionKey,
  encodeRecord,
  IDENTITY_KEY,
  MEMBERS_EAR,
  type RollCall,
  sessionKey,
} from '../../wire/pool/bucket-json.js';
import type { Membership, MembershipPorts } from './member.js';
import { describeBlock } from './member.js';
import type { BucketSettings, PoolSettings } from './options.js';

/** The time after which the key of a session may be removed: long after everybody has seen that it is over. */
const KEEP_SESSION_SECONDS = 7 * 86_400;
/** Milliseconds without an answer that are reported. */
const SILENCE_MS = 5_000;

type Happening = WithoutInstant<BucketMemberInput>;
type WithoutInstant<T> = T extends BucketMemberInput ? Omit<T, keyof Instant> : never;

/**
 * The membership of this process in a pool on JetStream: gives {@link BucketMemberRules} their inputs, and performs
 * their effects. Owns one timer.
 */
export class BucketMembership implements Membership {
  readonly #settings: PoolSettings;
  readonly #keeper: BucketSettings;
  readonly #ports: MembershipPorts;
  readonly #rules: BucketMemberRules;
  readonly #loop: StepLoop<Happening, BucketMemberEffect>;
  #bucket: OpenBucket | undefined;
  /** The number of shards of each group in which this member takes part. */
  readonly #shards = new Map<ElectionName, number>();
  /** The number of elections that this member leads. */
  #led = 0;
  readonly #waiting = new Set<() => void>();
  /** The time of the first request since the last answer. */
  #askedMs: number | undefined;
  #isSilenceReported = false;
  #onClosed: () => void = () => undefined;

  constructor(settings: PoolSettings, keeper: BucketSettings, ports: MembershipPorts) {
    const { member, clock, rng } = settings;
    this.#settings = settings;
    this.#keeper = keeper;
    this.#ports = ports;
    this.#rules = new BucketMemberRules({ settings: { ...member, promiseMs: keeper.promiseMs }, rng });
    this.#loop = new StepLoop(clock, {
      handle: (happening) => this.#handle(happening),
      perform: (effect) => this.#perform(effect),
      delayed: (delayMs) => this.#noteDelay(delayMs),
      failureText: "the pool's election has failed in this process, and closes",
      failed: (error) => {
        ports.failed(error);
        this.#onClosed();
      },
    });
  }

  /** {@inheritDoc Membership.open} Resolves when the bucket answers. */
  async open(): Promise<void> {
    const { pool, member, signal } = this.#settings;
    const { report, ended } = this.#ports;
    const { driver, bucket } = this.#keeper;
    const scope = `${pool}.`;
    this.#bucket = await driver.openBucket(
      {
        id: member.name,
        bucket,
        scope: pool,
        subject: `graft-pool.${pool}`,
        ear: MEMBERS_EAR,
        answered: (number, reply) => this.#hearAnswer(number, reply),
        heard: (key, value) => {
          const write = decodeHeardWrite(key.slice(scope.length), value);
          if (write !== undefined) this.#postIfOpen({ kind: 'observed', write });
        },
        told: (payload) => this.#hearNotice(payload),
        report,
        ended,
      },
      signal,
    );
    this.#loop.post({ kind: 'start' });
  }

  isLeader(election: ElectionName): boolean {
    return this.#rules.isLeader(election, this.#now());
  }

  status(): MemberStatus {
    return this.#rules.status(this.#now());
  }

  get leaseMs(): number {
    return leaseDurationMs(this.#keeper.promiseMs, this.#settings.member.maxClockDrift);
  }

  join(election: ElectionName): void {
    this.#loop.post({ kind: 'join', election });
  }

  leave(election: ElectionName): void {
    this.#loop.post({ kind: 'leave', election });
  }

  /** {@inheritDoc Membership.joinGroup} Every member reads the key of every shard, so there are a thousand at most. */
  joinGroup(group: ShardGroup): void {
    const all = [...this.#shards.values()].reduce((sum, shards) => sum + shards, group.shards);
    if (all > MAX_CLAIMS) {
      const text = `shards is ${all}: a pool on JetStream has ${MAX_CLAIMS} at most. For more, start voters, and join with rpc`;
      throw new GraftError('INVALID_OPTION', text);
    }
    this.#shards.set(group.group, group.shards);
    this.#loop.post({ kind: 'joinGroup', group });
  }

  leaveGroup(group: ElectionName): void {
    this.#shards.delete(group);
    this.#loop.post({ kind: 'leaveGroup', group });
  }

  stepDown(election: ElectionName): void {
    this.#loop.post({ kind: 'stepDown', election });
  }

  /** {@inheritDoc Membership.answered} Waits for the length of a promise at most. */
  async answered(): Promise<void> {
    if (!this.#rules.isHandingOver) return;
    let resolve = (): void => undefined;
    const isFree = new Promise<void>((resolved) => {
      resolve = resolved;
      this.#waiting.add(resolve);
    });
    await within(this.timers, this.#keeper.promiseMs, isFree);
    this.#waiting.delete(resolve);
  }

  get timers(): Timers {
    return this.#loop.timer;
  }

  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onClosed = resolve;
      if (this.#loop.hasFailed) resolve();
      else this.#loop.post({ kind: 'close' });
    });
    this.#loop.stop();
    await this.#bucket?.close();
  }

  // ------------------------------------------------------------ inputs

  #handle(happening: Happening): BucketMemberOutcome {
    const { nowMs, wallMs } = this.#now();
    const outcome = this.#rules.handle({ nowMs, wallMs, ...happening });
    if (this.#waiting.size > 0 && !this.#rules.isHandingOver) for (const resolve of this.#waiting) resolve();
    return outcome;
  }

  /** Drops messages that arrive while the bucket is being opened. They would start a timer that a failed join leaks. */
  #postIfOpen(happening: Happening): void {
    if (this.#bucket !== undefined) this.#loop.post(happening);
  }

  #hearAnswer(number: number, reply: BucketReply): void {
    this.#askedMs = undefined;
    this.#isSilenceReported = false;
    if (reply.kind !== 'entry') {
      this.#loop.post({ kind: 'answer', number, answer: reply });
      return;
    }
    const { revision, value } = reply;
    const [session, election] = [decodeSessionRecord(value), decodeElectionRecord(value)];
    const bucket = decodeIdentity(value, this.#bucket?.location ?? this.#keeper.bucket);
    this.#loop.post({ kind: 'answer', number, answer: { kind: 'value', revision, session, election, bucket } });
  }

  #hearNotice(payload: Uint8Array): void {
    const notice = decodeNotice(payload);
    if (notice === undefined) return;
    if (notice.kind === 'rollCall') this.#answerRollCall(notice);
    else if (notice.kind !== 'stepDown') this.#postIfOpen({ kind: 'notice', notice });
    else if (notice.session === this.#rules.session) this.#ports.stepDownAsked(notice.election);
  }

  #answerRollCall({ asker }: RollCall): void {
    const { name: member, session, elections: all } = this.status();
    const elections = all.map(({ election, term, leaseLeftMs }) => ({ election, term, leaseLeftMs }));
    const groups = [...this.#shards].map(([group, shards]) => ({ group, shards }));
    const [bucket, trouble] = [this.#rules.bucket, this.#bucket?.misfit ?? this.#rules.conflict];
    this.#bucket?.tell(asker, encodeRecord({ kind: 'report', session, member, elections, groups, bucket, trouble }));
  }

  // ------------------------------------------------------------ effects

  #perform(effect: BucketMemberEffect): void {
    switch (effect.kind) {
      case 'lost':
        this.#led -= 1;
        this.#ports.lost(effect);
        return;
      case 'report':
        this.#ports.report(new GraftError(effect.code, effect.text));
        return;
      case 'request':
        this.#ask(effect.number, effect.action);
        return;
      case 'notify':
        this.#bucket?.tell(MEMBERS_EAR, encodeRecord(effect.notice));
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

  #ask(number: number, action: BucketAction): void {
    this.#watchSilence();
    const { pool } = this.#settings;
    const key = `${pool}.${keyOf(action)}`;
    if (!('record' in action)) {
      this.#bucket?.read(number, key);
      return;
    }
    const { expected, record } = action;
    const keepSeconds = action.kind === 'writeSession' ? KEEP_SESSION_SECONDS : undefined;
    this.#bucket?.write(number, { key, expected, value: encodeRecord(record), keepSeconds });
  }

  /** Reports a silence of the bucket, once. Nobody would notice it otherwise: members would wait for ever. */
  #watchSilence(): void {
    const nowMs = this.#settings.clock.nowMs();
    // The driver sends nothing to an unsafe bucket, and has reported why.
    if (this.#bucket?.misfit !== undefined) this.#askedMs = undefined;
    this.#askedMs ??= nowMs;
    if (this.#isSilenceReported || nowMs - this.#askedMs < SILENCE_MS) return;
    this.#isSilenceReported = true;
    const text =
      `bucket ${this.#keeper.bucket} has not answered for ${Math.round((nowMs - this.#askedMs) / 1_000)} s, so nobody leads ` +
      'or is elected: see whether most servers of its stream run';
    this.#ports.report(new GraftError('BUCKET_SILENT', text));
  }

  #noteDelay(delayMs: number): void {
    if (this.#led === 0) return;
    const error = describeBlock({ delayMs, leaseMs: this.leaseMs, remedy: 'raise promiseMs' });
    if (error !== undefined) this.#ports.report(error);
  }

  #now(): Instant {
    const { clock } = this.#settings;
    return { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
  }
}

function keyOf(action: BucketAction): string {
  if ('session' in action) return sessionKey(action.session);
  return 'election' in action ? electionKey(action.election) : IDENTITY_KEY;
}

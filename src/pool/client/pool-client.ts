import { randomInt, randomUUID } from 'node:crypto';
import { GraftError } from '../../base/errors.ts';
import { isNodeId, type NodeId, parseNodeId } from '../../base/names.ts';
import { systemClock } from '../../runtime/clock.ts';
import { ChildSignal, pause } from '../../runtime/timeouts.ts';
import { warn } from '../../runtime/warnings.ts';
import type { WatchedScheduleStore } from '../../schedule/options.ts';
import type { ChannelDriver } from '../../transport/channel-driver.ts';
import type { ObservableBucketDriver, ObservedBucket } from '../buckets/bucket-driver.ts';
import { AMONG_VOTERS, openPoolChannel, type PoolChannel, toMember, toVoters } from '../channel.ts';
import { type ElectionName, MAX_RANDOM_ID, type PoolName, type Session } from '../core/ids.ts';
import { bucketNameOf } from '../core/jetstream/bucket-identity.ts';
import { BucketScheduleStore } from '../member/bucket-schedule-store.ts';
import type { LeaderSource } from '../member/leaders/leader-source.ts';
import { type VoterConnection, VoterLeaders } from '../member/leaders/voter-leaders.ts';
import { DEFAULT_BUCKET } from '../member/options.ts';
import type { CandidateReports } from '../schedule-router.ts';
import type { TriggerLink } from '../trigger-sender.ts';
import {
  decodeMemberReport,
  decodeTriggerNotice,
  encodeRecord,
  MEMBERS_EAR,
  type MemberReport,
} from '../wire/bucket-json.ts';
import {
  type PoolQuestion,
  type PoolTrigger,
  type PoolTriggerResponse,
  type Report,
  triggerEnvelope,
  UNUSED_LOOKUP,
} from '../wire/codec.ts';
import { BucketOrphans, type UnreleasedElection } from './bucket-orphans.ts';
import { isAllLed, overviewOf, overviewOfMembers, type PoolOverview } from './pool-overview.ts';
import { shardsOf } from './spread-overview.ts';
import { votersOf } from './voter-health.ts';
import { VoterReports } from './voter-reports.ts';

/** Members are unknown in advance. Once every election has a leader, this long without a report ends a query. */
const QUIET_MS = 50;
/** A query is repeated while a voter is busy. A report that takes a second keeps it busy for 20 (rule P11). */
const RETRY_MS = 1_000;
const MAX_ATTEMPTS = 30;

export interface QueryOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** A member to wait for, and to list even if there are too many to list them all. */
  readonly member?: NodeId | undefined;
  /** Without voters, also searches the bucket for the elections of dead leaders. Voters always report them. */
  readonly findsOrphans?: boolean;
}

/** Queries a pool from outside, without being a member or a voter. */
export interface PoolClient extends AsyncDisposable, TriggerLink {
  onTriggerResponse: ((response: PoolTriggerResponse) => void) | undefined;
  /**
   * Resolves once everyone has responded, or after the timeout, which busy voters extend. Rejects with `DRIVER_*` if
   * nobody can be reached.
   * @param election is listed even if there are too many to list them all.
   */
  overview(pool: PoolName, options: QueryOptions, election?: ElectionName): Promise<PoolOverview>;
  /** The reports from which the last {@link overview} was made. */
  readonly candidates: CandidateReports;
  /** With voters, finds leaders that the last {@link overview} had no room for. It costs them far less than that. */
  readonly leaders?: LeaderSource;
  /** Without voters, the records of the schedules. */
  readonly records?: WatchedScheduleStore | undefined;
  /** The server's error, if this user lacks a permission. */
  readonly refusal: GraftError | undefined;
  /** Asks a member to step down. There is no response: poll {@link overview} for the result. */
  requestStepDown(pool: PoolName, session: Session, election: ElectionName): void;
  /** Asks a member to drain or to resume. There is no response either. */
  requestDrain(pool: PoolName, session: Session, isDraining: boolean): void;
}

/** Queries the voters, about one pool or about themselves. */
export class VoterClient implements PoolClient, VoterConnection {
  onTriggerResponse: PoolClient['onTriggerResponse'];
  readonly leaders: VoterLeaders = new VoterLeaders(this, systemClock);
  /** The timeout of a lookup. */
  readonly promiseMs = 5_000;
  voters: readonly NodeId[] = [];
  candidates: CandidateReports = [];
  readonly #pool: PoolName | undefined;
  /** Tells the responses to this client from those to others on the same subject. */
  readonly #asker: Session = randomInt(1, MAX_RANDOM_ID);
  #channel: PoolChannel | undefined;
  #onReport: (report: Report) => void = () => undefined;
  /** The voters that have responded to the empty lookup that went with the last query. */
  readonly #running = new Set<NodeId>();
  #driverError: GraftError | undefined;

  private constructor(pool: PoolName | undefined) {
    this.#pool = pool;
  }

  /**
   * Rejects with `DRIVER_*` if the channel cannot be opened.
   * @param pool `undefined` to query the voters about themselves.
   */
  static async open(driver: ChannelDriver, pool: PoolName | undefined, signal: AbortSignal): Promise<VoterClient> {
    const client = new VoterClient(pool);
    const onError = (error: GraftError): void => {
      client.#driverError = error;
    };
    client.#channel = await openPoolChannel({
      driver,
      id: parseNodeId('graft'),
      subjects: [pool === undefined ? AMONG_VOTERS : toMember(pool, client.#asker)],
      receive: (message) => {
        if (message.kind === 'report' && message.asker === client.#asker) client.#onReport(message);
        if (message.kind === 'leaders' && message.triggerResponse) client.onTriggerResponse?.(message.triggerResponse);
        else if (message.kind === 'leaders' && message.lookUp === UNUSED_LOOKUP) client.#running.add(message.voter);
        else if (message.kind === 'leaders') client.leaders.receive(message);
        return true;
      },
      report: onError,
      ended: onError,
      signal,
    });
    return client;
  }

  /**
   * Resolves once all voters have responded, or after the timeout. A voter drops the queries that exceed its time
   * budget, but lookups have a budget of their own. So one that responds only to a lookup is busy, and is asked again.
   * @throws GraftError `DRIVER_FAILED` if none has.
   */
  async reports({ timeoutMs, signal, member }: QueryOptions, election?: ElectionName): Promise<readonly Report[]> {
    const reports = new VoterReports();
    const complete = new ChildSignal(signal);
    this.#onReport = (report) => {
      reports.add(report);
      if (reports.isComplete) complete.abort();
    };
    const subject = this.#pool === undefined ? AMONG_VOTERS : toVoters(this.#pool);
    const isBusy = () => [...this.#running].some((voter) => !reports.has(voter));
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      this.#running.clear();
      this.ask({ lookUp: UNUSED_LOOKUP, elections: [] });
      this.#channel?.send(subject, { kind: 'question', asker: this.#asker, election, member });
      await pause(Math.min(timeoutMs, RETRY_MS), complete.signal);
      if (timeoutMs > RETRY_MS && !isBusy()) await pause(timeoutMs - RETRY_MS, complete.signal);
      if (complete.signal.aborted || !isBusy()) break;
    }
    complete.detach();
    signal.throwIfAborted();
    if (reports.all.length > 0) return reports.all;
    if (isBusy()) throw new GraftError('DRIVER_FAILED', 'the voters are too busy to report: query them less often');
    throw new GraftError(
      'DRIVER_FAILED',
      this.#driverError?.message ??
        `no voter has answered within ${timeoutMs} ms: check that they are running and use these NATS servers. If the ` +
          'pool runs on JetStream, add --jetstream, and on PostgreSQL, --postgres',
    );
  }

  async overview(pool: PoolName, options: QueryOptions, election?: ElectionName): Promise<PoolOverview> {
    const reports = await this.reports(options, election);
    this.voters = votersOf(reports).filter(isNodeId);
    this.candidates = reports.flatMap(({ pools }) => pools);
    return overviewOf(pool, reports, election);
  }

  ask(question: Pick<PoolQuestion, 'lookUp' | 'elections'>): void {
    if (this.#pool === undefined) return;
    this.#channel?.send(toVoters(this.#pool), { kind: 'question', asker: this.#asker, ...question });
  }

  get refusal(): GraftError | undefined {
    return this.#driverError?.code === 'DRIVER_FAILED' ? this.#driverError : undefined;
  }

  requestStepDown(pool: PoolName, session: Session, election: ElectionName): void {
    this.#channel?.send(toMember(pool, session), { kind: 'stepDown', election });
  }

  requestDrain(pool: PoolName, session: Session, isDraining: boolean): void {
    this.#channel?.send(toMember(pool, session), { kind: 'drain', isDraining });
  }

  sendTrigger(session: Session, request: PoolTrigger): void {
    const message = triggerEnvelope(parseNodeId('graft'), { trigger: { ...request, asker: this.#asker } });
    if (this.#pool !== undefined) this.#channel?.send(toMember(this.#pool, session), message);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#channel?.close();
  }
}

/** Queries the members of a pool on JetStream or PostgreSQL, and the servers that hold its bucket. */
export class BucketClient implements PoolClient {
  onTriggerResponse: PoolClient['onTriggerResponse'];
  readonly #records: BucketScheduleStore;
  readonly #inbox = randomUUID();
  readonly #reports = new Map<Session, MemberReport>();
  readonly #bucketName: string;
  /** Set by {@link open}, before anybody has the client. */
  #bucket!: ObservedBucket;
  #orphans: BucketOrphans | undefined;
  #hasWarned = false;
  #hasSearched = false;
  #refusal: GraftError | undefined;

  private constructor(pool: PoolName, bucketName: string) {
    let requests = 0;
    this.#records = new BucketScheduleStore(pool, systemClock, () => ++requests);
    this.#bucketName = bucketName;
  }

  /** Rejects with `DRIVER_*` if the connection cannot be opened. */
  static async open(
    driver: ObservableBucketDriver,
    { pool, bucket }: { readonly pool: PoolName; readonly bucket: string },
    signal: AbortSignal,
  ): Promise<BucketClient> {
    const client = new BucketClient(pool, bucket);
    const onError = (error: GraftError): void => {
      if (error.code !== 'DRIVER_FAILED') return;
      // The status can do without the search for orphans, so that permission is optional there.
      if (client.#hasSearched && error.message.includes('.STREAM.MSG.GET.')) client.#orphans = undefined;
      else client.#refusal = error;
    };
    client.#bucket = await driver.observeBucket(
      {
        id: parseNodeId('graft'),
        bucket: parseNodeId(bucket, 'bucket'),
        scope: pool,
        subject: `graft-pool.${pool}`,
        ear: client.#inbox,
        answered: (request, reply) => client.#records.receive(request, reply),
        heard: (key) => client.#orphans?.invalidate(key),
        missed: () => client.#orphans?.invalidate(),
        told: (payload) => {
          const notice = client.onTriggerResponse && decodeTriggerNotice(payload);
          if (notice?.kind === 'triggerResponse') client.onTriggerResponse?.(notice);
          const report = decodeMemberReport(payload);
          if (report !== undefined) client.#reports.set(report.session, report);
        },
        report: onError,
        ended: onError,
      },
      signal,
    );
    client.#records.use(client.#bucket);
    client.#orphans = new BucketOrphans(client.#bucket, pool);
    return client;
  }

  async overview(
    pool: PoolName,
    { timeoutMs, signal, member, findsOrphans = false }: QueryOptions,
    election?: ElectionName,
  ): Promise<PoolOverview> {
    this.#reports.clear();
    const endMs = performance.now() + timeoutMs;
    const { words, responseMs } = this.#bucket;
    const describing = this.#bucket.describe();
    this.#bucket.tell(MEMBERS_EAR, encodeRecord({ kind: 'rollCall', asker: this.#inbox }));
    const bucket = { ...(await describing), words };
    if (responseMs > 0) await pause(responseMs, signal);
    let unreleased: readonly UnreleasedElection[] | undefined;
    for (;;) {
      const received = this.#reports.size;
      await pause(QUIET_MS, signal);
      if (findsOrphans && unreleased === undefined && bucket.isSilent !== true && this.#isBucketInUse) {
        this.#hasSearched = true;
        unreleased = await this.#orphans?.find(this.#activeElections(), signal);
        if (unreleased === undefined) this.#warnOfUnreadKeys();
        unreleased ??= [];
      }
      signal.throwIfAborted();
      if (this.#refusal !== undefined) throw this.#refusal;
      const overview = overviewOfMembers(pool, this.#ownReports(), bucket, election, unreleased);
      const isComplete =
        member === undefined
          ? overview.elections.length > 0 && isAllLed(overview) && overview.orphaned === undefined
          : overview.members.some((each) => each.member === member);
      if (performance.now() >= endMs || (isComplete && received === this.#reports.size)) return overview;
    }
  }

  /** This is no fault of the pool, so it does not change the verdict. */
  #warnOfUnreadKeys(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const cause =
      this.#orphans === undefined
        ? 'this user lacks the permission STREAM.MSG.GET'
        : 'the server is slow or unavailable, or there are too many keys';
    const name = this.#bucket.words.name(this.#bucketName);
    warn({ message: `${name} was not searched for work without a candidate: ${cause}` });
  }

  /** Whether a member that has responded uses this client's bucket. Otherwise its keys are not those of the pool. */
  get #isBucketInUse(): boolean {
    return this.#ownReports().some(({ bucket }) => bucket !== undefined && bucketNameOf(bucket) === this.#bucketName);
  }

  #activeElections(): ReadonlySet<ElectionName> {
    const reports = this.#ownReports();
    const named = reports.flatMap(({ elections }) => elections.map(({ election }) => election));
    return new Set([...named, ...shardsOf(reports)]);
  }

  /** Leaves out independent pools of the same name, so that a command for staging does not act on production. */
  #ownReports(): readonly MemberReport[] {
    const all = [...this.#reports.values()];
    const own = all.filter(({ bucket }) => bucket === undefined || bucketNameOf(bucket) === this.#bucketName);
    // Without --bucket, the commands also reach a pool that does not use the default one.
    return this.#bucketName === DEFAULT_BUCKET && own.every(({ bucket }) => bucket === undefined) ? all : own;
  }

  get candidates(): CandidateReports {
    return this.#ownReports();
  }

  /** Undefined if the last overview has shown that the pool uses another bucket. */
  get records(): WatchedScheduleStore | undefined {
    return this.#isBucketInUse || this.#ownReports().every(({ bucket }) => !bucket) ? this.#records : undefined;
  }

  get refusal(): GraftError | undefined {
    return this.#refusal;
  }

  requestStepDown(_pool: PoolName, session: Session, election: ElectionName): void {
    this.#bucket.tell(MEMBERS_EAR, encodeRecord({ kind: 'stepDown', session, election }));
  }

  requestDrain(_pool: PoolName, session: Session, isDraining: boolean): void {
    this.#bucket.tell(MEMBERS_EAR, encodeRecord({ kind: 'drain', session, isDraining }));
  }

  sendTrigger(session: Session, request: PoolTrigger): void {
    this.#bucket.tell(MEMBERS_EAR, encodeRecord({ kind: 'trigger', session, asker: this.#inbox, ...request }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#bucket.close();
  }
}

import { GraftError } from '../../../base/errors.js';
import { type Attempt, onAbort, pause } from '../../../runtime/timeouts.js';
import type { BucketContext } from '../../bucket-driver.js';
import type { ChannelPreparation, NatsChannel } from '../nats-channel.js';
import {
  apiPrefixFlag,
  describeNoJetstream,
  isRecord,
  isWithoutJetstream,
  JETSTREAM_ERROR,
  type JetstreamAnswer,
} from './jetstream-api.js';
import type { JetstreamBucket } from './jetstream-bucket.js';
import {
  allowsExpiry,
  bucketSettings,
  creationCommand,
  findGrowth,
  findMisfit,
  isInCluster,
} from './stream-settings.js';

/** The pause between two tries, in milliseconds. */
export const RETRY_MS = 250;
/** A revision that no key ever has. */
const IMPOSSIBLE_REVISION = Number.MAX_SAFE_INTEGER;

/** The problems with the settings of a bucket, each with its remedy. */
export interface BucketFindings {
  /** A setting with which two members could lead, or none. */
  readonly misfit: string | undefined;
  /** A setting with which the bucket grows without end. It refuses a join, but does not stop a running member. */
  readonly growth: string | undefined;
}

/**
 * Creates a bucket if it does not exist, and checks that two members can never lead because of its settings. Tries
 * until the bucket can be used, since the servers may need some seconds to choose who leads its stream.
 */
export class BucketSetup implements ChannelPreparation {
  readonly #bucket: JetstreamBucket;
  readonly #context: BucketContext;
  /** Defined while the bucket is known to be missing. */
  #creation: BucketCreation | undefined;
  #obstacle = '';
  #isOpen = false;
  #knownReplicas: number | undefined;

  constructor(bucket: JetstreamBucket, context: BucketContext) {
    this.#bucket = bucket;
    this.#context = context;
  }

  get obstacle(): string {
    return this.#obstacle;
  }

  /** @throws GraftError `BUCKET_UNFIT`; the reason of `attempt`. */
  async run(channel: NatsChannel, attempt: Attempt): Promise<void> {
    this.#bucket.use(channel);
    try {
      while (!(await attempt.settle(this.#tryOnce()))) await pause(RETRY_MS, attempt.signal);
      this.#isOpen = true;
    } catch (error) {
      // The user lacks the permission to create the bucket. Somebody else may have it.
      if (!(error instanceof GraftError) || !error.message.includes(this.#bucket.subjects.create)) throw error;
      throw new GraftError(error.code, `${error.message}${this.#remedy()}`, { cause: error });
    }
  }

  /**
   * Checks the settings of the bucket, after creating it if it is missing. Never rejects.
   * @returns `undefined` if the bucket cannot be inspected now.
   */
  async inspect(): Promise<BucketFindings | undefined> {
    const info = await this.#bucket.ask(this.#bucket.subjects.info, {});
    if (info?.kind === 'ok') return this.#check(info.body);
    // A new bucket has to be checked like any other: somebody else may have been faster.
    if (info?.code === JETSTREAM_ERROR.noSuchStream) return (await this.#create()) ? await this.#recheck() : undefined;
    // Once the bucket is open, its user reports outages.
    if (!this.#isOpen) this.#noteObstacle('cannot be used', info);
    return undefined;
  }

  async #recheck(): Promise<BucketFindings | undefined> {
    const info = await this.#bucket.ask(this.#bucket.subjects.info, {});
    return info?.kind === 'ok' ? this.#check(info.body) : undefined;
  }

  async #tryOnce(): Promise<boolean> {
    const found = await this.inspect();
    if (found === undefined) return false;
    const problem = found.misfit ?? found.growth;
    if (problem !== undefined) throw new GraftError('BUCKET_UNFIT', problem);
    return await this.#comparesRevisions();
  }

  /** @returns true if the bucket exists now. */
  async #create(): Promise<boolean> {
    this.#creation ??= new BucketCreation();
    const creation = this.#creation;
    const settings = bucketSettings(this.#context.bucket, creation.replicas, creation.maxBytes);
    const created = await this.#bucket.ask(this.#bucket.subjects.create, settings);
    if (created?.kind === 'ok' || created?.code === JETSTREAM_ERROR.nameInUse) return true;
    if (created !== undefined && creation.adapt(created.code)) return await this.#create();
    this.#noteObstacle('cannot be created', created, this.#remedy());
    return false;
  }

  #remedy(): string {
    const { replicas = 3, maxBytes } = this.#creation ?? {};
    const command = creationCommand(this.#context.bucket, replicas, maxBytes) + apiPrefixFlag(this.#bucket.apiPrefix);
    return `. To create the bucket by hand, run \`${command}\``;
  }

  #noteObstacle(what: string, answer: JetstreamAnswer | undefined, remedy = ''): void {
    if (this.#bucket.isStopped) return;
    const why = answer?.kind === 'error' ? answer.text : 'JetStream does not answer';
    const obstacle = isWithoutJetstream(answer)
      ? describeNoJetstream(this.#bucket.apiPrefix)
      : `bucket ${this.#context.bucket} ${what}: ${why}${remedy}`;
    if (obstacle !== this.#obstacle) {
      this.#context.report(new GraftError('BUCKET_SILENT', `${obstacle}; it is tried again`));
    }
    this.#obstacle = obstacle;
  }

  #check(info: Readonly<Record<string, unknown>>): BucketFindings {
    const { config, domain } = info;
    const settings = isRecord(config) ? config : {};
    const { bucket, scope, id: member } = this.#context;
    const replicas = Number(settings['num_replicas'] ?? 1);
    const flags = apiPrefixFlag(this.#bucket.apiPrefix);
    const use = { isClustered: replicas > 1, keys: this.#bucket.subjects.keys + scope, member, flags };
    const [misfit, growth] = [findMisfit(settings, use), findGrowth(settings, use)];
    this.#creation = undefined;
    if (this.#isOpen) this.#obstacle = '';
    this.#bucket.allowsExpiry = allowsExpiry(settings);
    this.#bucket.location = typeof domain === 'string' && domain !== '' ? `${bucket} in domain ${domain}` : bucket;
    if (misfit === undefined && isInCluster(info)) this.#checkReplicas(replicas, flags);
    return { misfit: misfit && `bucket ${bucket} ${misfit}`, growth: growth && `bucket ${bucket} ${growth}` };
  }

  /** Reports, once, that a bucket in a cluster cannot survive the loss of a server. */
  #checkReplicas(replicas: number, flags: string): void {
    if (replicas === this.#knownReplicas) return;
    this.#knownReplicas = replicas;
    if (replicas > 2) return;
    const { bucket, report } = this.#context;
    const problem =
      replicas === 1
        ? 'one replica, although there are other servers: while that one is away'
        : 'two replicas: while either is away';
    const expiry = this.#bucket.allowsExpiry ? '' : ' --allow-msg-ttl';
    const text =
      `bucket ${bucket} has ${problem}, nobody leads. With three servers of nats-server 2.11 or newer, run nats stream ` +
      `edit KV_${bucket} --replicas=3${expiry}${flags}`;
    report(new GraftError('BUCKET_ONE_REPLICA', text));
  }

  /**
   * Finds out whether the bucket refuses a write that expects another revision. A client that did not send the headers
   * of a message would make every write count, and every member lead.
   */
  async #comparesRevisions(): Promise<boolean> {
    const { bucket, scope } = this.#context;
    const probe = { key: `${scope}.probe`, expected: IMPOSSIBLE_REVISION, value: new Uint8Array(), keepSeconds: 60 };
    const answer = await this.#bucket.tryToWrite(probe);
    if (answer?.kind === 'ok') {
      const text = `bucket ${bucket} takes writes that expect another revision: use nats 2.29 or @nats-io/transport-node 3`;
      throw new GraftError('BUCKET_UNFIT', text);
    }
    if (answer?.code === JETSTREAM_ERROR.wrongRevision) return true;
    this.#noteObstacle('takes no writes', answer);
    return false;
  }
}

/** The sizes that are tried, in order, on an account that requires one. */
const SIZE = 16 * 2 ** 20;
const SMALL_SIZE = 2 ** 20;
/** The number of refusals of three replicas before two are tried. A cluster that is starting lacks peers for a moment. */
const REFUSALS_OF_THREE = 6;

/** Chooses the replicas and the size of a new bucket from the refusals of the servers. Every choice is safe. */
export class BucketCreation {
  replicas = 3;
  maxBytes: number | undefined;
  #refusals = 0;

  /**
   * Takes in the code with which the servers have refused the current choice.
   * @returns true if there is another choice to try.
   */
  adapt(code: number): boolean {
    const { replicas, maxBytes } = this;
    switch (code) {
      case JETSTREAM_ERROR.notClustered:
      case JETSTREAM_ERROR.noTier:
        this.replicas = 1;
        break;
      case JETSTREAM_ERROR.maxBytesRequired:
        this.maxBytes ??= SIZE;
        break;
      case JETSTREAM_ERROR.maxBytesTooLarge:
      case JETSTREAM_ERROR.insufficientStorage:
        if (maxBytes !== undefined) this.maxBytes = SMALL_SIZE;
        break;
      case JETSTREAM_ERROR.noSuitablePeers:
      case JETSTREAM_ERROR.insufficientResources:
        this.#refusals += 1;
        if (this.#refusals >= REFUSALS_OF_THREE) this.replicas = Math.min(replicas, 2);
        break;
    }
    return replicas !== this.replicas || maxBytes !== this.maxBytes;
  }
}

/** The interval at which the settings of a working bucket are checked. */
const INSPECT_EVERY_MS = 5_000;

/** The arguments of {@link watchBucket}. */
export interface BucketWatch {
  readonly bucket: JetstreamBucket;
  readonly setup: BucketSetup;
  readonly report: (error: GraftError) => void;
  readonly signal: AbortSignal;
}

/**
 * Inspects an open bucket until `signal` aborts: at intervals, and soon after a request has failed. Creates the bucket
 * again if it is gone, and suspends all requests while its settings are unsafe. Never rejects.
 */
export async function watchBucket({ bucket, setup, report, signal }: BucketWatch): Promise<void> {
  let wakeUp = new AbortController();
  let reported: string | undefined;
  bucket.onFailure = () => wakeUp.abort();
  const stopListening = onAbort(signal, () => wakeUp.abort());
  while (!signal.aborted) {
    await pause(INSPECT_EVERY_MS, wakeUp.signal);
    if (signal.aborted) break;
    wakeUp = new AbortController();
    const found = await setup.inspect();
    if (signal.aborted) break;
    if (found !== undefined) {
      const problem = found.misfit ?? found.growth;
      bucket.misfit = found.misfit;
      if (problem !== undefined && problem !== reported) report(new GraftError('BUCKET_UNFIT', problem));
      reported = problem;
    }
    await pause(RETRY_MS, signal);
  }
  stopListening();
}

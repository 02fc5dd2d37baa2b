import { GraftError } from '../../../base/errors.ts';
import { isRecord, type JsonObject } from '../../../base/json.ts';
import { type Attempt, onAbort, pause } from '../../../runtime/timeouts.ts';
import type { ChannelSetup } from '../../../transport/nats/nats-channel.ts';
import type { BucketContext } from '../bucket-driver.ts';
import {
  apiPrefixFlag,
  describeNoJetstream,
  isWithoutJetstream,
  JETSTREAM_ERROR,
  type JetstreamResponse,
} from './jetstream-api.ts';
import type { JetstreamBucket } from './jetstream-bucket.ts';
import {
  adviseUpdate,
  allowsExpiry,
  bucketSettings,
  creationCommand,
  findGrowth,
  findMisfit,
  isInCluster,
  longestValue,
} from './stream-settings.ts';

const RETRY_MS = 250;
/** How often the settings of a working bucket are checked. */
const INSPECT_INTERVAL_MS = 5_000;
/** A revision that no key ever has. */
const IMPOSSIBLE_REVISION = Number.MAX_SAFE_INTEGER;

/** The problems with the settings of a bucket, each with its remedy. */
interface BucketFindings {
  /** A setting with which two members could lead, or none. */
  readonly misfit: string | undefined;
  /** A setting with which the bucket grows without bound. It fails a join, but does not stop a running member. */
  readonly growth: string | undefined;
}

/**
 * Creates a bucket if it does not exist, and checks that its settings cannot produce two leaders. Retries until the
 * bucket is usable, since the servers may need some seconds to elect the leader of its stream.
 */
export class BucketSetup implements ChannelSetup {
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
  async run(attempt: Attempt): Promise<void> {
    try {
      while (!(await attempt.settle(this.#tryOnce()))) await pause(RETRY_MS, attempt.signal);
      this.#isOpen = true;
    } catch (error) {
      // This user may not create the bucket, but an operator can.
      if (!(error instanceof GraftError) || !error.message.includes(this.#bucket.subjects.create)) throw error;
      throw new GraftError(error.code, `${error.message}${this.#remedy()}`, { cause: error });
    }
  }

  /**
   * Inspects the open bucket until `signal` aborts: periodically, and soon after a failed request. Recreates the bucket
   * if it is gone, and suspends all requests while its settings are unsafe. Never rejects.
   */
  async watch(signal: AbortSignal): Promise<void> {
    let wakeUp = new AbortController();
    let reported: string | undefined;
    this.#bucket.onFailure = () => wakeUp.abort();
    const stopListening = onAbort(signal, () => wakeUp.abort());
    while (!signal.aborted) {
      await pause(INSPECT_INTERVAL_MS, wakeUp.signal);
      if (signal.aborted) break;
      wakeUp = new AbortController();
      const found = await this.#inspect();
      if (signal.aborted) break;
      if (found !== undefined) {
        const problem = found.misfit ?? found.growth;
        this.#bucket.misfit = found.misfit;
        if (problem !== undefined && problem !== reported)
          this.#context.report(new GraftError('BUCKET_UNFIT', problem));
        reported = problem;
      }
      await pause(RETRY_MS, signal);
    }
    stopListening();
  }

  /**
   * Checks the settings of the bucket, after creating it if it is missing. Never rejects.
   * @returns `undefined` if the bucket cannot be inspected now.
   */
  async #inspect(): Promise<BucketFindings | undefined> {
    const info = await this.#bucket.request(this.#bucket.subjects.info, {});
    if (info?.kind === 'ok') return this.#check(info.body);
    // Check a new bucket too: another client may have created it first.
    if (info?.code === JETSTREAM_ERROR.noSuchStream) return (await this.#create()) ? await this.#recheck() : undefined;
    // Once the bucket is open, its user reports outages.
    if (!this.#isOpen) this.#noteObstacle('cannot be used', info);
    return undefined;
  }

  async #recheck(): Promise<BucketFindings | undefined> {
    const info = await this.#bucket.request(this.#bucket.subjects.info, {});
    return info?.kind === 'ok' ? this.#check(info.body) : undefined;
  }

  async #tryOnce(): Promise<boolean> {
    const found = await this.#inspect();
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
    const created = await this.#bucket.request(this.#bucket.subjects.create, settings);
    if (created?.kind === 'ok' || created?.code === JETSTREAM_ERROR.nameInUse) return true;
    // With nats-server 2.9, the bucket that another client is creating at the same moment counts as an overlap.
    if (created?.code === JETSTREAM_ERROR.subjectsOverlap && (await this.#recheck()) !== undefined) return true;
    if (created !== undefined && creation.adapt(created.code)) return await this.#create();
    this.#noteObstacle('cannot be created', created, this.#remedy());
    return false;
  }

  #remedy(): string {
    const { replicas = 3, maxBytes } = this.#creation ?? {};
    const command = (count: number) =>
      creationCommand(this.#context.bucket, count, maxBytes) + apiPrefixFlag(this.#bucket.apiPrefix);
    // Three is only the first guess: a user who may not create streams never learns whether JetStream is clustered.
    if (replicas < 3) return `. To create the bucket by hand, run \`${command(replicas)}\``;
    return `. To create the bucket by hand, run \`${command(1)}\` on a single server, or \`${command(3)}\` in a cluster`;
  }

  #noteObstacle(what: string, response: JetstreamResponse | undefined, remedy = ''): void {
    if (!this.#bucket.channel.isOpen) return;
    const why = response?.kind === 'error' ? response.text : 'JetStream does not answer';
    const obstacle = isWithoutJetstream(response)
      ? describeNoJetstream(this.#bucket.apiPrefix)
      : `bucket ${this.#context.bucket} ${what}: ${why}${remedy}`;
    if (obstacle !== this.#obstacle) {
      this.#context.report(new GraftError('BUCKET_SILENT', `${obstacle}; it is tried again`));
    }
    this.#obstacle = obstacle;
  }

  #check(info: JsonObject): BucketFindings {
    const { config, domain } = info;
    const settings = isRecord(config) ? config : {};
    const { bucket, scope, id: member, metadataBytes = 0 } = this.#context;
    const replicas = Number(settings['num_replicas'] ?? 1);
    const { apiPrefix } = this.#bucket;
    const use = {
      isClustered: replicas > 1,
      keys: this.#bucket.subjects.keys + scope,
      member,
      metadataBytes,
      apiPrefix,
    };
    const [misfit, growth] = [findMisfit(settings, use), findGrowth(settings, use)];
    this.#creation = undefined;
    if (this.#isOpen) this.#obstacle = '';
    this.#bucket.allowsExpiry = allowsExpiry(settings);
    this.#bucket.longestValue = longestValue(settings);
    this.#bucket.location = typeof domain === 'string' && domain !== '' ? `${bucket} in domain ${domain}` : bucket;
    if (misfit === undefined && isInCluster(info)) this.#checkReplicas(replicas, settings);
    return { misfit: misfit && `bucket ${bucket} ${misfit}`, growth: growth && `bucket ${bucket} ${growth}` };
  }

  /** Reports, once, that a bucket in a cluster cannot survive the loss of a server. */
  #checkReplicas(replicas: number, settings: JsonObject): void {
    if (replicas === this.#knownReplicas) return;
    this.#knownReplicas = replicas;
    if (replicas > 2) return;
    const { bucket, report } = this.#context;
    const problem =
      replicas === 1
        ? 'one replica, although there are other servers: while that one is away'
        : 'two replicas: while either is away';
    const use = { isClustered: true, apiPrefix: this.#bucket.apiPrefix };
    const advice = adviseUpdate(settings, use, { num_replicas: 3, allow_msg_ttl: true });
    const text = `bucket ${bucket} has ${problem}, nobody leads. With three servers of nats-server 2.11 or newer, ${advice}`;
    report(new GraftError('BUCKET_ONE_REPLICA', text));
  }

  /**
   * Checks that the bucket rejects a write that expects another revision. With a client that dropped headers, every
   * write would succeed and every member would lead.
   */
  async #comparesRevisions(): Promise<boolean> {
    const { bucket, scope } = this.#context;
    const probe = { key: `${scope}.probe`, expected: IMPOSSIBLE_REVISION, value: new Uint8Array(), keepSeconds: 60 };
    const response = await this.#bucket.tryToWrite(probe);
    if (response?.kind === 'ok') {
      const text = `bucket ${bucket} takes writes that expect another revision: use nats 2.29 or @nats-io/transport-node 3`;
      throw new GraftError('BUCKET_UNFIT', text);
    }
    if (response?.code === JETSTREAM_ERROR.wrongRevision) return true;
    this.#noteObstacle('takes no writes', response);
    return false;
  }
}

/** The sizes that are tried, in order, on an account that requires one. */
const SIZE = 16 * 2 ** 20;
const SMALL_SIZE = 2 ** 20;
/** How often three replicas may be rejected before two are tried. A starting cluster briefly lacks peers. */
const MAX_TRIES_WITH_THREE = 6;

/** Adapts the replica count and size of a new bucket to the servers' errors. Every choice is safe. */
export class BucketCreation {
  replicas = 3;
  maxBytes: number | undefined;
  #rejections = 0;

  /** @returns whether there is another choice to try after the error `code`. */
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
        this.#rejections += 1;
        if (this.#rejections >= MAX_TRIES_WITH_THREE) this.replicas = Math.min(replicas, 2);
        break;
    }
    return replicas !== this.replicas || maxBytes !== this.maxBytes;
  }
}

import { randomUUID } from 'node:crypto';
import type { BucketContext, BucketDriver, OpenBucket } from '../../bucket-driver.js';
import { NatsChannels, type NatsChannelsLimits, type SharedChannel } from '../nats-channel.js';
import type { NatsSource } from '../options.js';
import { BucketSetup, watchBucket } from './bucket-setup.js';
import { DEFAULT_API_PREFIX } from './jetstream-api.js';
import { JetstreamBucket } from './jetstream-bucket.js';
import { type BucketServers, readBucketServers } from './stream-settings.js';

/** A bucket that is only asked about. */
export interface ObservedBucket extends Pick<OpenBucket, 'tell' | 'close'> {
  /** Asks which servers keep the bucket. */
  describe(): Promise<BucketServers>;
}

/**
 * Opens buckets of JetStream, all over one connection. One that is handed over stays its giver's, and is never closed.
 */
export class JetstreamBucketDriver implements BucketDriver {
  readonly #channels: NatsChannels;
  readonly #apiPrefix: string;

  /** @param apiPrefix the result of `parseApiPrefix`. */
  constructor(source: NatsSource, limits: NatsChannelsLimits, apiPrefix = DEFAULT_API_PREFIX) {
    this.#apiPrefix = apiPrefix;
    this.#channels = new NatsChannels(source, limits);
  }

  /**
   * {@inheritDoc BucketDriver.openBucket}
   * @throws GraftError `BUCKET_UNFIT` if two members could lead by this bucket; `DRIVER_FAILED` with what to do.
   */
  async openBucket(context: BucketContext, signal?: AbortSignal): Promise<OpenBucket> {
    const bucket = new JetstreamBucket(context, randomUUID(), this.#apiPrefix);
    const setup = new BucketSetup(bucket, context);
    const { close } = await this.#open(bucket, context, setup, signal).catch((error: unknown) => {
      bucket.stop();
      throw error;
    });
    const closing = new AbortController();
    void watchBucket({ bucket, setup, report: context.report, signal: closing.signal });
    return {
      get location() {
        return bucket.location;
      },
      get misfit() {
        return bucket.misfit;
      },
      read: (request, key) => bucket.read(request, key),
      write: (request, write) => bucket.write(request, write),
      tell: (ear, payload) => bucket.tell(ear, payload),
      close: () => {
        closing.abort();
        bucket.stop();
        return close();
      },
    };
  }

  /** Opens a bucket for somebody who only asks questions. Creates and writes nothing. */
  async observeBucket(context: BucketContext, signal?: AbortSignal): Promise<ObservedBucket> {
    const bucket = new JetstreamBucket(context, randomUUID(), this.#apiPrefix);
    const { close, channel } = await this.#open(bucket, context, undefined, signal);
    bucket.use(channel);
    return {
      tell: (ear, payload) => bucket.tell(ear, payload),
      describe: async () =>
        readBucketServers(context.bucket, await bucket.ask(bucket.subjects.info, {}), this.#apiPrefix),
      close,
    };
  }

  #open(
    bucket: JetstreamBucket,
    { report, ended }: BucketContext,
    setup: BucketSetup | undefined,
    signal: AbortSignal | undefined,
  ): Promise<SharedChannel> {
    const permissions = 'what pools on JetStream need is in docs/guide/pools.md, permissions';
    const start = { report, ended, subjects: bucket.listeners, kindOf: bucket.kindOf, permissions };
    return this.#channels.openNatsChannel(start, signal, setup);
  }
}

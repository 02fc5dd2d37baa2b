import type { NatsSource } from '../../../transport/nats/connection-like.ts';
import type { ChannelTimeouts } from '../../../transport/nats/nats-channel.ts';
import { NatsLink } from '../../../transport/nats/nats-link.ts';
import type { BucketContext, ObservableBucketDriver, ObservedBucket, OpenBucket } from '../bucket-driver.ts';
import { BucketSetup } from './bucket-setup.ts';
import { DEFAULT_API_PREFIX } from './jetstream-api.ts';
import { JetstreamBucket } from './jetstream-bucket.ts';
import { JETSTREAM_WORDS } from './jetstream-words.ts';
import { StreamScan } from './stream-scan.ts';
import { readBucketServers } from './stream-settings.ts';

/** Opens JetStream buckets, all over one connection. It never closes a connection that the caller passed in. */
export class JetstreamBucketDriver implements ObservableBucketDriver {
  readonly #link: NatsLink;
  readonly #timeouts: ChannelTimeouts;
  readonly #apiPrefix: string;

  /** @param apiPrefix the result of `parseApiPrefix`. */
  constructor(source: NatsSource | NatsLink, timeouts: ChannelTimeouts, apiPrefix = DEFAULT_API_PREFIX) {
    this.#link = source instanceof NatsLink ? source : new NatsLink(source);
    this.#timeouts = timeouts;
    this.#apiPrefix = apiPrefix;
  }

  /**
   * See `BucketDriver.openBucket`.
   * @throws GraftError `BUCKET_UNFIT` if its settings could produce two leaders; `DRIVER_FAILED` with advice.
   */
  async openBucket(context: BucketContext, signal?: AbortSignal): Promise<OpenBucket> {
    const bucket = new JetstreamBucket(this.#link, this.#timeouts, context, this.#apiPrefix);
    const setup = new BucketSetup(bucket, context);
    await bucket.channel.open(signal, setup).catch(async (error: unknown) => {
      await bucket.close();
      throw error;
    });
    void setup.watch(bucket.closed);
    return bucket;
  }

  async observeBucket(context: BucketContext, signal?: AbortSignal): Promise<ObservedBucket> {
    const bucket = new JetstreamBucket(this.#link, this.#timeouts, context, this.#apiPrefix);
    await bucket.channel.open(signal);
    return {
      words: JETSTREAM_WORDS,
      responseMs: 0,
      tell: (ear, payload) => bucket.tell(ear, payload),
      read: (request, key) => bucket.read(request, key),
      write: (request, write) => bucket.write(request, write),
      scan: (prefix, visit) => bucket.scan(prefix, visit),
      keys: (prefix) => new StreamScan(bucket, prefix).keys(),
      get: (key) => bucket.get(key),
      describe: async () => {
        const response = await bucket.request(bucket.subjects.info, {});
        const connection = bucket.channel.linked?.connection;
        const connected = connection && { id: connection.info?.server_id, address: connection.getServer() };
        return readBucketServers(context.bucket, response, this.#apiPrefix, connected);
      },
      close: () => bucket.close(),
    };
  }
}

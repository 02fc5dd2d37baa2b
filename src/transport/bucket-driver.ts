import type { GraftError } from '../base/errors.js';
import type { NodeId } from '../base/names.js';

/** A key with its value. */
export interface BucketEntry {
  /**
   * The number of the write that the value comes from. It rises with every write to the bucket. `0`: there is no such
   * key.
   */
  readonly revision: number;
  /** The value; `undefined` if the key does not exist, or was deleted. */
  readonly value: Uint8Array | undefined;
}

/** A write that the bucket takes only if the key has the expected revision. */
export interface BucketWrite {
  readonly key: string;
  /** The revision that the key must have; `0` if it must not exist. */
  readonly expected: number;
  readonly value: Uint8Array;
  /** The time after which the key may be removed, in seconds, unless it is written again. Default: never. */
  readonly keepSeconds?: number | undefined;
}

/** The answer to a request. */
export type BucketReply =
  | ({ readonly kind: 'entry' } & BucketEntry)
  | { readonly kind: 'written'; readonly revision: number }
  | { readonly kind: 'refused' };

/** The arguments of {@link BucketDriver.openBucket}. None of the functions ever throws. */
export interface BucketContext {
  /** The name of the owner, for logs. */
  readonly id: NodeId;
  /** The name of the bucket. The driver creates it whenever it does not exist. */
  readonly bucket: string;
  /** The beginning of all keys that the owner uses: tokens with dots between them. */
  readonly scope: string;
  /** The subject below which users of the same keys hear each other, and get their answers. */
  readonly subject: string;
  /** The name below `subject` under which this owner can be told something: one token, or several with dots. */
  readonly ear: string;
  /** Takes the answer to a request of that number. It may come late, or never. */
  readonly answered: (request: number, reply: BucketReply) => void;
  /** Takes a write to a key of this scope as it is published, by this owner too. The bucket may refuse it. */
  readonly heard: (key: string, value: Uint8Array) => void;
  /** Takes what somebody has told the {@link ear}. */
  readonly told: (payload: Uint8Array) => void;
  /** Reports a problem that the user should hear of. */
  readonly report: (error: GraftError) => void;
  /** Tells the owner that this driver will never carry anything again; see `ChannelContext.ended`. */
  readonly ended: (error: GraftError) => void;
}

/** An open bucket. None of the methods throws or rejects. A request that cannot be sent is lost. */
export interface OpenBucket {
  /** The name of the bucket, and its JetStream domain if it has one. The same for all users of one bucket. */
  readonly location?: string;
  /** The reason why the bucket's settings have become unsafe, while they are. Requests are dropped meanwhile. */
  readonly misfit?: string | undefined;
  /** Asks for a key. */
  read(request: number, key: string): void;
  write(request: number, write: BucketWrite): void;
  /** Sends `payload` to all users of the same scope that have this `ear`. */
  tell(ear: string, payload: Uint8Array): void;
  /** Ends all listening. Safe to call twice. */
  close(): Promise<void>;
}

/** Opens key-value buckets with revisions. */
export interface BucketDriver {
  /**
   * Resolves when requests will be answered, and everything that others write from now on will be heard.
   *
   * Rejects if the bucket cannot be had or used, or with the reason of `signal`. Nothing is left open then.
   */
  openBucket(context: BucketContext, signal?: AbortSignal): Promise<OpenBucket>;
}

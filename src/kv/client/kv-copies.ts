// The client's part of rule 53, write ids (docs/internals/replication.md): which id each copy of a write has, and when a
// copy that gets no response is followed by another.
import { randomBytes } from 'node:crypto';
import type { GraftErrorCode } from '../../base/errors.js';
import { onAbort } from '../../runtime/timeouts.js';
import { KvFailure, MAX_TRANSACTION_BYTES } from '../protocol/kv-protocol.js';
import { formatWriteId } from '../protocol/write-id.js';
import { type BatchCall, batchOfOne } from './kv-batches.js';
import { retryDelay } from './kv-clock.js';
import type { KvEndpoint } from './kv-endpoint.js';
import type { KvAttempt, KvOperation } from './kv-exchange.js';

/** The most that an id of this client adds to a JSON body. */
const ID_BYTES = 64;
/** More than this may simply still be crossing a slow link. */
const MAX_SPECULATIVE_BYTES = 128 * 1_024;
/** How a node refuses an id: it is too old, ids are off, or the node's release does not know them. */
const ID_REFUSALS: readonly GraftErrorCode[] = ['VERSION_TOO_OLD', 'UPGRADE_NEEDED', 'INVALID_OPTION'];

/** The cluster keeps one result for each name, so a name serves one call at a time. */
export interface Writer {
  readonly name: string;
  serial: number;
}

/** The copies that one call has sent of its write. */
export class WriteCopies<Result> {
  /** Those that were sent, and are not known to be rejected. */
  inDoubt = 0;
  /** Those whose response may still arrive. */
  inFlight = 0;
  /** Whether the last copy has no id because its endpoint offers none. */
  areIdsOff = false;
  readonly #idleWriters: Writer[];
  #takesId: boolean;
  #writer: Writer | undefined;
  /** The last copy, if it has an id. */
  #identified: KvOperation<Result> | BatchCall<Result> | undefined;

  /** @param idleWriters shared by the calls of a client, which so has as many writers as it had writes in flight. */
  constructor(idleWriters: Writer[], { takesId }: { readonly takesId: boolean }) {
    this.#idleWriters = idleWriters;
    this.#takesId = takesId;
  }

  get hasId(): boolean {
    return this.#identified !== undefined;
  }

  /**
   * While a copy is in doubt, the only request that may follow it. Any other form of the call could become another command:
   * a delete that is sent as a transaction, for one, does not report whether the key existed.
   */
  repetition(): KvOperation<Result> | undefined {
    const last = this.inDoubt > 0 ? this.#identified : undefined;
    return last !== undefined && 'lane' in last ? batchOfOne(last) : last;
  }

  /**
   * Adds a new id to a request, if it can take one. No copy may be in doubt.
   * @param equivalent the same command in a form that any gateway passes unchanged, in which it is then repeated.
   */
  identify(operation: KvOperation<Result>, endpoint: KvEndpoint, equivalent?: BatchCall<Result>): KvOperation<Result> {
    const { method, path, headers, body, read } = operation;
    const json = method === 'POST' ? body : equivalent?.json;
    const id = this.#nextId(endpoint);
    if (id === undefined || Buffer.byteLength(json ?? '') > MAX_TRANSACTION_BYTES - ID_BYTES) return operation;
    // A gateway may drop the query, and the id with it. A renewal would then fail, since its lifetime is there too.
    if ((method === 'PUT' || method === 'DELETE') && !endpoint.isDirect) return operation;
    const copy =
      method === 'POST'
        ? { method, path, headers, body: withId(body ?? '', id), read }
        : { method, path: `${path}${path.includes('?') ? '&' : '?'}id=${id}`, headers, body, read };
    this.#identified = equivalent === undefined ? copy : callWithId(equivalent, id);
    return copy;
  }

  /** As {@link identify}. */
  identifyInBatch(call: BatchCall<Result>, endpoint: KvEndpoint): BatchCall<Result> {
    const id = this.#nextId(endpoint);
    if (id === undefined) return call;
    this.#identified = callWithId(call, id);
    return this.#identified;
  }

  /** Counts a copy. Its refusal says nothing about the other copies, so it ends only its own doubt. */
  async send(send: (attempt: KvAttempt) => Promise<Result>, attempt: KvAttempt): Promise<Result> {
    this.inDoubt += 1;
    this.inFlight += 1;
    try {
      return await send(attempt);
    } catch (cause) {
      if (cause instanceof KvFailure && cause.isDefinite) this.inDoubt -= 1;
      throw cause;
    } finally {
      this.inFlight -= 1;
    }
  }

  /** Returns whether the failure may be due to the id alone, and the call goes on without one. */
  dropsIdAfter({ code }: KvFailure): boolean {
    if (!this.hasId || this.inDoubt > 0 || !ID_REFUSALS.includes(code)) return false;
    this.#takesId = false;
    this.#identified = undefined;
    return true;
  }

  /**
   * Resolves when an overdue copy should be followed by another, or when `stop` aborts. Silence is not enough: on a slow link or
   * cluster, second copies would make all miss their deadlines. Its endpoint has to fail a probe that another one passes.
   * A load balancer passes probes although one of its nodes is frozen, so a few overdue bytes are repeated there too.
   */
  async untilLost(own: KvEndpoint, all: readonly KvEndpoint[], { silenceMs, stop }: KvAttempt): Promise<void> {
    const bytes = Buffer.byteLength(this.repetition()?.body ?? '');
    own.overdueBytes += bytes;
    onAbort(stop, () => {
      own.overdueBytes -= bytes;
    });
    while (!stop.aborted) {
      const probes = Promise.all([own, ...all].map((endpoint) => endpoint.health(silenceMs)));
      const [[health, ...healths]] = await Promise.all([probes, retryDelay(silenceMs, stop)]);
      if (health === 'down' && healths.some((each) => each !== 'down')) return;
      if (health === 'up' && own.overdueBytes <= MAX_SPECULATIVE_BYTES) return;
    }
  }

  /** Ends the call. Once the writer's next write is applied, the cluster refuses all late copies of this one. */
  release(): void {
    if (this.#writer !== undefined) this.#idleWriters.push(this.#writer);
    this.#writer = undefined;
    this.#takesId = false;
  }

  #nextId({ fence }: KvEndpoint): string | undefined {
    this.#identified = undefined;
    this.areIdsOff = this.#takesId && fence === undefined;
    if (!this.#takesId || fence === undefined) return undefined;
    this.#writer ??= this.#idleWriters.pop() ?? { name: randomBytes(12).toString('base64url'), serial: 0 };
    return formatWriteId({ fence, writer: this.#writer.name, serial: ++this.#writer.serial });
  }
}

function callWithId<Result>({ lane, json, read }: BatchCall<Result>, id: string): BatchCall<Result> {
  return { lane, json: withId(json, id), read };
}

/** @param json an object with at least one field. */
function withId(json: string, id: string): string {
  return `{"id":"${id}",${json.slice(1)}`;
}

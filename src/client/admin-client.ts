import { GraftError, type GraftErrorCode } from '../base/errors.js';
import { type ClusterName, describe, type NodeId, parseNodeId } from '../base/names.js';
import { checkValue, milliseconds } from '../base/options.js';
import { Attempt, pause } from '../runtime/timeouts.js';
import { type AdminMessage, adminOff, decodeAdminResponse, encodeAdminRequest } from '../transport/control/admin.js';
import type { Inquirer } from '../transport/control/inquirer.js';
import { type NodeReport, sanitizeRemoteText } from '../transport/control/node-report.js';
import type { ClusterStatus } from './cluster-status.js';
import { withoutHeld } from './problems.js';

export interface AdminCall {
  readonly op: string;
  readonly args?: object;
  /** The member to ask. Default: the leader, or another one if the leader does not allow it. */
  readonly from?: string | undefined;
  /** Members to ask only if no other allows it, such as those that the request removes. */
  readonly avoid?: readonly string[];
  /** Picks the member from those that allow it, which are in the default order. Default: the first. */
  readonly choose?: ((members: readonly NodeReport[]) => NodeReport | undefined) | undefined;
  /** For the reply, and then for each part of its stream. */
  readonly limitMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface AdminResult {
  /** The member that replied. */
  readonly id: NodeId;
  /** Unchecked JSON. */
  readonly result: unknown;
  /** Iterate it once. If it is not read, the replica drops it after 30 s. */
  readonly stream: AsyncIterable<Uint8Array> | undefined;
}

export interface StatusSource {
  status(limit: Partial<Pick<AdminCall, 'signal'> & { readonly limitMs: number | undefined }>): Promise<ClusterStatus>;
}

/** A part of a stream is requested again after this long, since NATS loses messages during a reconnect. */
const PART_TIMEOUT_MS = 5_000;
const RETRY_DELAY_MS = 100;
const CLOSE_TIMEOUT_MS = 1_000;

/** The client's side of transport/control/admin.ts. */
export class AdminClient {
  readonly #cluster: ClusterName;
  readonly #inquirer: Inquirer;
  readonly #source: StatusSource;

  constructor(cluster: ClusterName, inquirer: Inquirer, source: StatusSource) {
    this.#cluster = cluster;
    this.#inquirer = inquirer;
    this.#source = source;
  }

  /**
   * @throws GraftError `ADMIN_OFF`; `NO_ANSWER` after a timeout, when the outcome is unknown; `DRIVER_FAILED` or
   *   `DRIVER_DISCONNECTED` when the request was not delivered; the error of the replica.
   */
  async request(call: AdminCall): Promise<AdminResult> {
    const { op, args = {}, limitMs, signal } = call;
    checkValue('limitMs', limitMs, milliseconds(1));
    const id = await this.#choose(call);
    const { result, stream } = this.#unwrap(id, await this.#exchange(id, op, args, limitMs, signal)).fields;
    return { id, result, stream: typeof stream === 'string' ? this.#pull(id, stream, call) : undefined };
  }

  async #choose({ from, avoid = [], choose, signal }: AdminCall): Promise<NodeId> {
    const wanted = from === undefined ? undefined : parseNodeId(from, 'from');
    const { nodes } = await this.#source.status({ signal });
    const answered = nodes.filter(({ id }) => wanted === undefined || id === wanted);
    const who = wanted === undefined ? `cluster ${this.#cluster}` : `node ${wanted}`;
    if (answered.length === 0) throw new GraftError('DRIVER_FAILED', `${who} does not answer`);
    const eligible = wanted === undefined ? withoutHeld(answered) : answered;
    if (eligible.length === 0) {
      const text = `${answered[0]?.id} is held, so it lacks the newer writes of ${who}, and no other member has answered`;
      throw new GraftError('NO_LEADER', `${text}: ask another member, or name it with from to back up its own state`);
    }
    const rank = ({ id, isLeader, leader }: NodeReport): number =>
      (avoid.includes(id) ? 1 : 0) + (isLeader ? 0 : leader === undefined ? 4 : 0.5);
    const allowing = eligible.filter(({ allowAdmin }) => allowAdmin).sort((one, other) => rank(one) - rank(other));
    const best = choose?.(allowing) ?? allowing[0];
    if (best === undefined) throw adminOff(who);
    return best.id;
  }

  async *#pull(id: NodeId, stream: string, call: AdminCall): AsyncGenerator<Uint8Array, void> {
    try {
      for (let offset = 0; ; ) {
        const { fields, bytes } = this.#unwrap(id, await this.#readPart(id, { stream, offset }, call));
        if (fields['isDone'] === true) return;
        offset += bytes.length;
        yield bytes;
      }
    } finally {
      // If this is lost, the stream expires.
      await this.#exchange(id, 'stream.close', { stream }, CLOSE_TIMEOUT_MS, undefined).catch(() => undefined);
    }
  }

  /** Retries until `limitMs` has passed. Each attempt may take twice as long as the one before, for slow links. */
  async #readPart(id: NodeId, args: object, { limitMs, signal }: AdminCall): Promise<Uint8Array> {
    const endsAtMs = performance.now() + limitMs;
    for (let timeoutMs = PART_TIMEOUT_MS; ; timeoutMs *= 2) {
      try {
        const leftMs = Math.max(1, Math.round(endsAtMs - performance.now()));
        return await this.#exchange(id, 'stream.read', args, Math.min(leftMs, timeoutMs), signal);
      } catch (error) {
        if (signal?.aborted || performance.now() + RETRY_DELAY_MS >= endsAtMs) throw error;
        await pause(RETRY_DELAY_MS, signal);
      }
    }
  }

  async #exchange(to: NodeId, op: string, args: object, limitMs: number, signal: AbortSignal | undefined) {
    const inquirer = this.#inquirer;
    if (inquirer.exchange === undefined) {
      throw new GraftError(
        'INVALID_OPTION',
        'the inquirer has no exchange(): give a NatsInquirer, an HttpInquirer or a GrpcInquirer',
      );
    }
    const text = `${to} has not answered ${op} within ${limitMs} ms, and may still perform it`;
    const attempt = new Attempt({ limitMs, signal, expired: () => new GraftError('NO_ANSWER', text) });
    try {
      attempt.check();
      const request = { cluster: this.#cluster, to, payload: encodeAdminRequest(op, args) };
      return await attempt.settle(inquirer.exchange(request, attempt.signal));
    } finally {
      attempt.end();
    }
  }

  /** Throws the replica's error, if the response has one. */
  #unwrap(id: NodeId, payload: Uint8Array): AdminMessage {
    const response = decodeAdminResponse(payload);
    const { error, code, message, id: sender } = response?.fields ?? {};
    if (error !== undefined && typeof message === 'string') {
      throw new GraftError(isErrorCode(code) ? code : 'DRIVER_FAILED', sanitizeRemoteText(message));
    }
    if (response !== undefined && sender === id) return response;
    const start = describe(Buffer.from(payload.subarray(0, 100)).toString());
    throw new GraftError('NO_ANSWER', `the response is not one of replica ${id}: ${start}`);
  }
}

/** A newer replica may send a code that is unknown here. It is passed on, since codes are stable. */
function isErrorCode(code: unknown): code is GraftErrorCode {
  return typeof code === 'string' && /^[A-Z_]{1,64}$/.test(code);
}

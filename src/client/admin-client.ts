import { GraftError, type GraftErrorCode } from '../base/errors.ts';
import { type ClusterName, describe, type NodeId, parseNodeId } from '../base/names.ts';
import { checkValue, milliseconds } from '../base/options.ts';
import { sanitizeRemoteText } from '../base/printable.ts';
import { diagnose, type Remedy } from '../base/remedies.ts';
import { Attempt } from '../runtime/timeouts.ts';
import { type AdminMessage, adminOff, decodeAdminResponse, encodeAdminRequest } from '../transport/control/admin.ts';
import type { Inquirer } from '../transport/control/inquirer.ts';
import type { NodeReport } from '../transport/control/node-report.ts';
import type { ClusterStatus } from './cluster-status.ts';
import { withoutHeld } from './problems.ts';
import { StreamDownload, type StreamPeer } from './stream-download.ts';

export interface AdminCall {
  readonly op: string;
  readonly args?: object;
  /** The member to ask. Default: the leader, or another one if the leader does not allow it. */
  readonly from?: string | undefined;
  /** Members to ask only if no other allows it, such as those that the request removes. */
  readonly avoid?: readonly string[];
  /** Picks the member from those that allow it, which are in the default order. `all` includes the others. Default: the first. */
  readonly choose?:
    | ((members: readonly NodeReport[], all: readonly NodeReport[]) => NodeReport | undefined)
    | undefined;
  /** For the reply, and then for each part of its stream. */
  readonly limitMs: number;
  /** Applies when `limitMs` passes. The member's own timeouts have the same code, but not this remedy. */
  readonly timeoutRemedy?: Remedy;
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
    const peer: StreamPeer = {
      exchange: (...request) => this.#exchange(id, request, call.timeoutRemedy),
      unwrap: (payload) => this.#unwrap(id, payload),
    };
    const { result, stream, window } = peer.unwrap(await peer.exchange(op, args, limitMs, signal)).fields;
    if (typeof stream !== 'string') return { id, result, stream: undefined };
    return { id, result, stream: new StreamDownload(peer, { stream, window, limitMs, signal }).parts() };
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
    const best = choose?.(allowing, eligible) ?? allowing[0];
    if (best === undefined) throw adminOff(who);
    return best.id;
  }

  async #exchange(to: NodeId, [op, args, limitMs, signal]: Parameters<StreamPeer['exchange']>, remedy?: Remedy) {
    const inquirer = this.#inquirer;
    if (inquirer.exchange === undefined) {
      throw new GraftError(
        'INVALID_OPTION',
        'the inquirer has no exchange(): give a NatsInquirer, an HttpInquirer or a GrpcInquirer',
      );
    }
    const text = `${to} has not answered ${op} within ${limitMs} ms, and may still perform it`;
    const attempt = new Attempt({ limitMs, signal, expired: () => diagnose('NO_ANSWER', { text, remedy }) });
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

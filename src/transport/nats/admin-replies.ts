// Every user that may query the status subscribes to `*.answer`, so a backup must not be sent there. Responses to
// administrative requests go to `*.from.admin`, unless the node or somebody's permissions date from release 0.3.
import { randomUUID } from 'node:crypto';
import { GraftError } from '../../base/errors.js';
import { parseJsonObject } from '../../base/json.js';
import { type ClusterName, parseNodeId } from '../../base/names.js';
import { ChildSignal, pause } from '../../runtime/timeouts.js';
import { warn } from '../../runtime/warnings.js';
import { encodeAdminRequest } from '../control/admin.js';
import type { AdminRequest } from '../control/inquirer.js';
import { MAX_ANSWER_BYTES } from '../control/node-report.js';
import { ClusterSubjects } from './subjects.js';

export interface NatsRequest {
  readonly subject: string;
  readonly reply: string;
  readonly payload: Uint8Array;
}

/** Rejects with `NO_ANSWER` only if the subscription to `reply` is denied. */
type Send = (request: NatsRequest, signal: AbortSignal) => Promise<Uint8Array>;

interface KnownNode {
  readonly incarnation: unknown;
  /** Release 0.3 reports an unknown reply subject as an error, which its program may treat as fatal. */
  readonly isTooOld: boolean;
  /** Why private responses do not arrive, according to the last probe. */
  obstacle: string | undefined;
  probeAtMs: number;
}

const MAX_KNOWN_NODES = 1_024;
/** A probe that has had no response for this long is compared with one on the shared subject. */
const PROBE_WAIT_MS = 250;
const COMPARISONS = 3;
/** A permission that was granted meanwhile is used after this long. */
const REPROBE_MS = 60_000;

/** A request that changes nothing, and whose response has no data. */
export function adminProbe(): Uint8Array {
  return encodeAdminRequest('stream.close', {});
}

export function warnOfSharedReplies(cluster: ClusterName, why: string): void {
  const text = `backups and other administrative responses reach every NATS user that may subscribe to graft.${cluster}.*.answer`;
  warn(new GraftError('DRIVER_FAILED', `${text}: ${why} (docs/reference/nats.md, permissions)`));
}

/** Chooses the reply subjects of one client. It probes first, since a change of members cannot be sent twice. */
export class AdminReplies {
  readonly #send: Send;
  readonly #nodes = new Map<string, KnownNode>();
  #hasWarned = false;

  constructor(send: Send) {
    this.#send = send;
  }

  /** A client queries the status before each administrative call, to choose a member. */
  noteStatus(cluster: ClusterName, payload: Uint8Array): void {
    const { id, allowAdmin, version, incarnation } =
      (payload.length <= MAX_ANSWER_BYTES && parseJsonObject(payload)) || {};
    if (allowAdmin !== true || typeof id !== 'string' || typeof version !== 'string') return;
    const key = `${cluster}.${id}`;
    const known = this.#nodes.get(key);
    const fresh = { incarnation, isTooOld: /^0\.[0-3]\./.test(version), obstacle: undefined, probeAtMs: 0 };
    this.#nodes.delete(key);
    this.#nodes.set(key, known !== undefined && known.incarnation === incarnation ? known : fresh);
    const [oldest = key] = this.#nodes.keys();
    if (this.#nodes.size > MAX_KNOWN_NODES) this.#nodes.delete(oldest);
  }

  async exchange(request: AdminRequest, signal: AbortSignal): Promise<Uint8Array> {
    const obstacle = await this.#obstacleFor(request, signal);
    const response = await this.#request(request, obstacle === undefined ? 'private' : 'shared', signal);
    if (obstacle !== undefined && !this.#hasWarned) {
      this.#hasWarned = true;
      warnOfSharedReplies(request.cluster, obstacle);
    }
    return response;
  }

  async #obstacleFor(request: AdminRequest, signal: AbortSignal): Promise<string | undefined> {
    const node = this.#nodes.get(`${request.cluster}.${request.to}`);
    if (node === undefined) return `query the status of ${request.to} first, with the same inquirer`;
    if (node.isTooOld) return `upgrade ${request.to} to release 0.4`;
    if (performance.now() >= node.probeAtMs) {
      node.obstacle = await this.#probe({ ...request, payload: adminProbe() }, signal);
      node.probeAtMs = node.obstacle === undefined ? Number.POSITIVE_INFINITY : performance.now() + REPROBE_MS;
    }
    return node.obstacle;
  }

  /**
   * A client is not told if the node may not publish to a subject, or if a route drops it. Silence does not show that,
   * since the node may be slow. Responses on the shared subject that keep overtaking the private ones do.
   */
  async #probe(probe: AdminRequest, outer: AbortSignal): Promise<string | undefined> {
    const ended = new ChildSignal(outer);
    const { signal } = ended;
    const subject = `graft.${probe.cluster}.*.from.admin`;
    const attempts: Promise<true>[] = [];
    try {
      for (let round = 0; round <= COMPARISONS; round++) {
        attempts.push(this.#request(probe, 'private', signal).then(() => true));
        const other = round === 0 ? pause(PROBE_WAIT_MS, signal) : this.#request(probe, 'shared', signal);
        if ((await Promise.race([...attempts, other])) === true) return undefined;
      }
      return `let ${probe.to} publish to ${subject}, also between servers`;
    } catch (error) {
      if (outer.aborted || !(error instanceof GraftError) || error.code !== 'NO_ANSWER') throw error;
      return `let this user subscribe to ${subject}`;
    } finally {
      ended.detach();
      ended.abort();
    }
  }

  #request(
    { cluster, to, payload }: AdminRequest,
    via: 'private' | 'shared',
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const subjects = new ClusterSubjects(cluster, { interop: false });
    const token = parseNodeId(randomUUID());
    const reply = via === 'private' ? subjects.adminResponseTo(token) : subjects.responseTo(token);
    return this.#send({ subject: subjects.admin(to), reply, payload }, signal);
  }
}

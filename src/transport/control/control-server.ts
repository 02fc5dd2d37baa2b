import { checkOptions, type OptionGroup, type OptionTable, oneOf } from '../../base/options.ts';
import type { DriverContext } from '../../election/rpc-driver.ts';
import { AdminServer } from './admin.ts';
import { type QuestionKind, respond } from './protocol.ts';

/** What the user of a driver allows clients to do, besides reading the status. */
export interface ControlPermissions {
  /** Whether a client may make the leader hand over, or run a schedule. Default false. */
  readonly allowStepDown?: boolean | undefined;
  /** Whether a client may change the members of a cluster of replicas, and take backups. Default false. */
  readonly allowAdmin?: boolean | undefined;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    allowStepDown: oneOf(true, false),
    allowAdmin: oneOf(true, false),
  } satisfies OptionTable<ControlPermissions>,
};

/**
 * The driver may send responses and heartbeats over one connection, as that for NATS does. If the link slows down, a
 * larger window delays the heartbeats beyond the lease (docs/internals/replication.md, rule 42, backups).
 */
const SHARED_WINDOW_PARTS = 1;

/**
 * Serves the requests of a `ClusterClient` as bytes, so that a driver only has to authenticate and carry them. Create it
 * in the driver's `init`, and close it in `close`.
 *
 * In `ask`, an inquirer sends `question.inquiry` and `encodeQuestion(question.body)`, and the driver responds with the
 * result of {@link answer}. In `exchange` it sends `payload`, and the driver responds with that of {@link administer}.
 */
export class ControlServer {
  readonly #context: DriverContext;
  readonly #allowStepDown: boolean;
  readonly #admin: AdminServer;

  /** @throws GraftError `INVALID_OPTION`. */
  constructor(context: DriverContext, permissions: ControlPermissions = {}) {
    checkOptions(permissions, GROUP);
    this.#context = context;
    this.#allowStepDown = permissions.allowStepDown ?? false;
    this.#admin = new AdminServer(context, { allowAdmin: permissions.allowAdmin ?? false }, SHARED_WINDOW_PARTS);
  }

  /** @internal Whether administrative requests are performed: they are allowed, and the node is a replica. */
  get allowsAdmin(): boolean {
    return this.#admin.statusFields.allowAdmin === true;
  }

  /**
   * Serves a status or step-down request, whose `body` comes from `encodeQuestion`. A refusal is a response too. Resolves
   * with `undefined` if the context has no `node`. Never rejects.
   * @param maxBytes the transport's limit for a response. Schedules that exceed it are omitted.
   */
  async answer(kind: QuestionKind, body: Uint8Array, maxBytes?: number): Promise<Uint8Array | undefined> {
    const { id, cluster, node } = this.#context;
    if (node === undefined) return undefined;
    const response = await respond({ id, cluster, node, allowStepDown: this.#allowStepDown, maxBytes }, kind, body);
    return new TextEncoder().encode(JSON.stringify({ ...response, ...this.#admin.statusFields }));
  }

  /**
   * Serves the payload of `Inquirer.exchange`. A refusal is a response too. Never rejects.
   * @param maxBytes the transport's limit for a response. Default and maximum: 513 KiB.
   */
  async administer(payload: Uint8Array, maxBytes?: number): Promise<Uint8Array> {
    return (await this.#admin.serve(payload, maxBytes)).payload;
  }

  /** Aborts the administrative requests and backups in progress. */
  close(): void {
    this.#admin.close();
  }
}

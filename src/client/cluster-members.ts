import { GraftError } from '../base/errors.ts';
import { parseNodeId } from '../base/names.ts';
import { checkOptions, type OptionGroup, ofType, oneOf, required } from '../base/options.ts';
import type { ReplicaMember } from '../base/states.ts';
import { ABORT_SIGNAL, type Waiting } from '../runtime/timeouts.ts';
import type { AdminClient, StatusSource } from './admin-client.ts';
import { noLeaderError } from './silent-leader.ts';

/** The timeout of a change of members. */
export interface ChangeLimit extends Waiting {
  /** Milliseconds, 1 to 2^31 - 1, default 60000. */
  readonly limitMs?: number | undefined;
}

export interface AddMemberRequest extends ChangeLimit {
  /** A `voter`, the default, is staging until it has caught up. */
  readonly role?: 'voter' | 'learner' | undefined;
  readonly address?: string | undefined;
}

/** A change may have to wait for a leadership transfer, and so for the leader's work to end. */
export const CHANGE_LIMIT_MS = 60_000;

const ADDRESS = ofType('string', "give a URL, such as 'http://d:7400'");
const LIMIT = { limitMs: true, signal: ABORT_SIGNAL } as const;
const OPTIONS = {
  add: { ...LIMIT, role: oneOf('voter', 'learner'), address: ADDRESS },
  update: { ...LIMIT, address: required(ADDRESS) },
  promote: LIMIT,
  demote: LIMIT,
  remove: LIMIT,
} as const satisfies Record<string, OptionGroup['names']>;

/**
 * The members of a cluster of replicas, from outside. A change needs a member with `allowAdmin`, and can be repeated.
 * It rejects as the same method of `replica.members` does, or with `ADMIN_OFF`, `DRIVER_FAILED` or `NO_ANSWER`. After
 * `NO_ANSWER`, it may still take effect.
 *
 * The removal of a host can outlast its call. In the leader's status, `groups.retiring` lists the host until it has left,
 * and `groups.hosts` counts its remaining copies.
 */
export interface ClusterMembers {
  /**
   * Resolves with the leader's list. It needs no `allowAdmin`.
   * @throws GraftError `NO_LEADER`; `UPGRADE_NEEDED` if the leader is not a replica.
   */
  list(options?: ChangeLimit): Promise<readonly ReplicaMember[]>;
  /** Reserves an id, or lets a removed one come back. A new node needs only `join`. */
  add(id: string, options?: AddMemberRequest): Promise<void>;
  update(id: string, options: ChangeLimit & { readonly address: string }): Promise<void>;
  /** Resolves when the learner has become a voter. */
  promote(id: string, options?: ChangeLimit): Promise<void>;
  demote(id: string, options?: ChangeLimit): Promise<void>;
  remove(ids: string | readonly string[], options?: ChangeLimit): Promise<void>;
}

/** Performs the methods of {@link ClusterMembers} as administrative requests. */
export class RemoteMembers implements ClusterMembers {
  readonly #admin: AdminClient;
  readonly #source: StatusSource;

  constructor(admin: AdminClient, source: StatusSource) {
    this.#admin = admin;
    this.#source = source;
  }

  async list(options: ChangeLimit = {}): Promise<readonly ReplicaMember[]> {
    checkOptions(options, { call: 'list', prefix: '', names: LIMIT });
    const status = await this.#source.status(options);
    const { leader, members } = status;
    if (leader === undefined) throw noLeaderError(status);
    if (members !== undefined) return members;
    throw new GraftError('UPGRADE_NEEDED', `${leader} reports no members: it is not a replica`);
  }

  add(id: string, options: AddMemberRequest = {}): Promise<void> {
    return this.#change('add', [id], options);
  }

  update(id: string, options: ChangeLimit & { readonly address: string }): Promise<void> {
    return this.#change('update', [id], options);
  }

  promote(id: string, options: ChangeLimit = {}): Promise<void> {
    return this.#change('promote', [id], options);
  }

  demote(id: string, options: ChangeLimit = {}): Promise<void> {
    return this.#change('demote', [id], options);
  }

  remove(ids: string | readonly string[], options: ChangeLimit = {}): Promise<void> {
    return this.#change('remove', [ids].flat(), options);
  }

  async #change(call: keyof typeof OPTIONS, given: readonly string[], options: AddMemberRequest): Promise<void> {
    checkOptions(options, { call, prefix: '', names: OPTIONS[call] });
    const ids = given.map((id) => parseNodeId(id));
    const { role, address, limitMs = CHANGE_LIMIT_MS, signal } = options;
    // A member that is being removed may close before it has replied.
    const avoid = call === 'remove' ? ids : [];
    const args = call === 'remove' ? { ids } : { id: ids[0], role, address };
    await this.#admin.request({ op: `members.${call}`, args, avoid, limitMs, signal });
  }
}

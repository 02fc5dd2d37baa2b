import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId, parseNodeId } from '../../base/names.ts';
import { checkOptions, invalidOption, type OptionTable, oneOf } from '../../base/options.ts';
import type { ReplicaMember } from '../../base/states.ts';
import type { RpcDriver } from '../../election/rpc-driver.ts';
import { instantOf } from '../../runtime/clock.ts';
import type { StepLoop } from '../../runtime/step-loop.ts';
import { ABORT_SIGNAL, checkWaiting, type Waiting } from '../../runtime/timeouts.ts';
import type { MemberStep } from '../core/membership/membership-view.ts';
import { type ChangeAnswer, type ChangeRequest, isFinal, type MemberChange } from '../core/membership/messages.ts';
import { MAX_MEMBERS } from '../core/membership/roster.ts';
import type { PostedRaftInput } from '../core/raft/raft-io.ts';
import { RESEND_AFTER_MS } from '../core/raft/raft-state.ts';
import { tooDistantText } from '../core/raft/round-trips.ts';
import { parseMemberAddress } from '../options.ts';
import { type Delivery, LeaderRequests, type RequestDeps } from './leader-requests.ts';

/** The options of {@link ReplicaMembers.add}. */
export interface AddMemberOptions extends Waiting {
  /** A `voter` is staging until it has caught up. Default `voter`. */
  readonly role?: 'voter' | 'learner' | undefined;
  /** Its address, on a transport that has addresses. Default: the one that it announces. */
  readonly address?: string | undefined;
}

/** The options of {@link ReplicaMembers.update}. */
export interface UpdateMemberOptions extends Waiting {
  readonly address: string;
}

/**
 * The members of a cluster of replicas. Any member takes these calls, and forwards them to the leader. A change resolves
 * when it is committed, and repeating it is harmless.
 *
 * All changes reject with `UNSAFE_CHANGE` if they would cost the quorum, `UNKNOWN_MEMBER`, `INVALID_CHANGE`,
 * `UPGRADE_NEEDED`, `NO_LEADER` or `OUTCOME_UNKNOWN` after `timeoutMs`, `NODE_CLOSED`, or the reason of `signal`.
 */
export interface ReplicaMembers {
  /** Asks the leader for the members and their activity. A leader without `format: 2` reports no activity. */
  list(options?: Waiting): Promise<readonly ReplicaMember[]>;
  /** Returns the members as this replica knows them, without waiting. Only the leader knows their activity. */
  peek(): readonly ReplicaMember[];
  /** Reserves an id, or lets a removed one come back. A new replica with `join` needs no such call. */
  add(id: string, options?: AddMemberOptions): Promise<void>;
  /** Changes the listed address of a member. */
  update(id: string, options: UpdateMemberOptions): Promise<void>;
  /** Makes a learner a voter. Resolves when it has caught up and votes. */
  promote(id: string, options?: Waiting): Promise<void>;
  /** Makes a member a learner. A leader transfers leadership first. */
  demote(id: string, options?: Waiting): Promise<void>;
  /** Removes members one at a time, first those that are silent or cannot write. A leader transfers leadership first. */
  remove(...ids: readonly string[]): Promise<void>;
}

export interface MemberRequestsDeps extends RequestDeps {
  readonly loop: Pick<StepLoop<PostedRaftInput, never>, 'post'>;
  readonly rpc: RpcDriver;
}

/** A call that waits for its final answer. */
interface Call {
  /** Whether it ends if the leader has another version. */
  readonly isConditional: boolean;
  /** The version of the configuration on which its request is based. */
  version: number;
  latest: ChangeAnswer | undefined;
}

const UPDATE_OPTIONS: OptionTable<UpdateMemberOptions> = { address: true, signal: ABORT_SIGNAL };
const ADD_OPTIONS: OptionTable<AddMemberOptions> = { ...UPDATE_OPTIONS, role: oneOf('voter', 'learner') };
const NO_DETAILS = Object.freeze({ role: 'voter', address: undefined });

/** Sends requests for changes to the leader, which decides (docs/internals/replication.md, rule 44, requests). */
export class MemberRequests implements ReplicaMembers {
  readonly #deps: MemberRequestsDeps;
  readonly #requests: LeaderRequests<ChangeRequest, ChangeAnswer>;
  readonly #calls = new Map<number, Call>();
  #isClosed = false;

  constructor(deps: MemberRequestsDeps) {
    this.#deps = deps;
    this.#requests = new LeaderRequests(deps, {
      name: 'request about members',
      retryAfterMs: RESEND_AFTER_MS,
      unansweredCode: 'OUTCOME_UNKNOWN',
      deliver: (request) => this.#deliver(request),
    });
  }

  peek(): readonly ReplicaMember[] {
    return this.#deps.group.members(instantOf(this.#deps.clock));
  }

  async list(options: Waiting = {}): Promise<readonly ReplicaMember[]> {
    checkWaiting('members.list', options);
    try {
      return (await this.#send({ action: 'list', ids: [], ...NO_DETAILS }, options)).members;
    } catch (error) {
      if (!(error instanceof GraftError)) throw error;
      if (error.code === 'UPGRADE_NEEDED') return this.peek();
      throw error.code === 'OUTCOME_UNKNOWN'
        ? new GraftError('NO_ANSWER', 'the leader has not listed the members in time')
        : error;
    }
  }

  async add(id: string, options: AddMemberOptions = {}): Promise<void> {
    checkOptions(options, { call: 'members.add', prefix: '', names: ADD_OPTIONS });
    const { role = 'voter' } = options;
    const address =
      options.address === undefined ? undefined : parseMemberAddress('address', options.address, this.#deps.rpc);
    await this.#send({ action: 'add', ids: [parseNodeId(id)], role, address }, options);
  }

  async update(id: string, options: UpdateMemberOptions): Promise<void> {
    checkOptions(options, { call: 'members.update', prefix: '', names: UPDATE_OPTIONS });
    const address = parseMemberAddress('address', options.address, this.#deps.rpc);
    await this.#send({ action: 'update', ids: [parseNodeId(id)], ...NO_DETAILS, address }, options);
  }

  async promote(id: string, options: Waiting = {}): Promise<void> {
    checkWaiting('members.promote', options);
    await this.#send({ action: 'promote', ids: [parseNodeId(id)], ...NO_DETAILS }, options);
  }

  async demote(id: string, options: Waiting = {}): Promise<void> {
    checkWaiting('members.demote', options);
    await this.#send({ action: 'demote', ids: [parseNodeId(id)], ...NO_DETAILS }, options);
  }

  async remove(...ids: readonly string[]): Promise<void> {
    if (ids.length === 0 || ids.length > MAX_MEMBERS) {
      throw invalidOption('the number of ids to remove', ids.length, `give 1 to ${MAX_MEMBERS}`);
    }
    await this.#send({ action: 'remove', ids: ids.map((id) => parseNodeId(id)), ...NO_DETAILS }, {});
  }

  /** Unlike the other calls, this one is not repeated for a newer configuration, in which the step may be wrong. */
  async applyStep({ action, id, version }: MemberStep, signal: AbortSignal): Promise<void> {
    await this.#send({ action, ids: [id], ...NO_DETAILS }, { signal }, version);
  }

  receive(answer: ChangeAnswer): void {
    const call = answer.origin === this.#deps.origin ? this.#calls.get(answer.serial) : undefined;
    if (call === undefined) return;
    const { outcome, version } = answer;
    call.latest = answer;
    if (outcome === 'stale' && call.isConditional) this.#requests.settle(answer, answer);
    else if (outcome === 'stale' && version !== call.version) {
      call.version = version;
      this.#requests.retryAll();
    } else if (outcome !== 'stale' && isFinal(outcome)) this.#requests.settle(answer, answer);
  }

  leaderChanged(): void {
    for (const call of this.#calls.values()) call.latest = undefined;
    this.#requests.retryAll();
  }

  close(): void {
    this.#isClosed = true;
    this.#requests.close();
  }

  async #send(change: MemberChange, { signal }: Waiting, onlyVersion?: number): Promise<ChangeAnswer> {
    const { group, timeoutMs } = this.#deps;
    const from = group.elector.settings.id;
    if (this.#isClosed)
      throw new GraftError('NODE_CLOSED', `members.${change.action} was called on replica ${from}, which is closed`);
    const version = onlyVersion ?? group.replicator?.configuration.newest?.version ?? 0;
    const call: Call = { version, isConditional: onlyVersion !== undefined, latest: undefined };
    let serial = 0;
    let answer: ChangeAnswer;
    try {
      answer = await this.#requests.send((id) => {
        serial = id.serial;
        this.#calls.set(serial, call);
        return { kind: 'changeRequest', from, version: call.version, ...id, ...change };
      }, signal);
    } catch (error) {
      const hasTimedOut = error instanceof GraftError && error.code === 'OUTCOME_UNKNOWN' && !this.#isClosed;
      throw (hasTimedOut && call.latest !== undefined && memberChangeError(call.latest, change, timeoutMs)) || error;
    } finally {
      this.#calls.delete(serial);
    }
    const error = memberChangeError(answer, change, timeoutMs);
    if (error !== undefined) throw error;
    return answer;
  }

  #deliver(original: ChangeRequest): Delivery {
    const { group, channel, loop } = this.#deps;
    const { leader } = group.elector;
    if (!group.knowsRoles) return upgradeNeeded([original.from]);
    if (leader === undefined) return 'noLeader';
    const request = { ...original, version: this.#calls.get(original.serial)?.version ?? original.version };
    if (leader === request.from) loop.post({ kind: 'changeRequest', request });
    // A leader in format 1 would ignore the request.
    else if (group.leaderKnowsRoles) channel.send(leader, request);
    else return upgradeNeeded([leader]);
    return 'sent';
  }
}

/** The error for a refusal, or for the last answer before a timeout. */
export function memberChangeError(
  { outcome, ids }: Pick<ChangeAnswer, 'outcome' | 'ids'>,
  change: MemberChange,
  timeoutMs: number,
): GraftError | undefined {
  const named = ids.join(', ');
  const what = `${change.action} ${change.ids.join(', ')}`;
  switch (outcome) {
    case 'done':
    case 'stale':
      return undefined;
    case 'waiting': {
      const text = `${named} has not caught up within ${timeoutMs} ms: it stays staging, and votes as soon as it has`;
      return ids.length === 0 ? undefined : new GraftError('OUTCOME_UNKNOWN', text);
    }
    case 'unsafe': {
      const text = `cannot ${what}: the remaining voters would have no quorum without ${named}, which did not answer`;
      return new GraftError(
        'UNSAFE_CHANGE',
        `${text} or could not write to its disk for ${timeoutMs} ms. Start, repair or remove ${named} first`,
      );
    }
    case 'tooDistant':
      return new GraftError('UNSAFE_CHANGE', `cannot ${what}: ${tooDistantText(ids)}`);
    case 'lastVoter':
      return new GraftError('UNSAFE_CHANGE', `cannot ${what}: no voter would remain. Add another one first`);
    case 'unknownMember':
      return new GraftError(
        'UNKNOWN_MEMBER',
        `cannot ${what}: there is no member ${ids.map(describe).join(', ')}. List the members to see their ids`,
      );
    case 'tooManyMembers':
      return new GraftError(
        'INVALID_CHANGE',
        `cannot ${what}: a cluster has ${MAX_MEMBERS} members at most. Remove one first`,
      );
    case 'otherRole':
      return new GraftError(
        'INVALID_CHANGE',
        `cannot ${what} as a ${change.role}: it is a member with another role. Promote or demote it`,
      );
    case 'oldRelease':
      return upgradeNeeded(ids);
    case 'formatUnknown': {
      const text = `cannot ${what}: the first change needs every member that stays, and ${named} did not answer`;
      return new GraftError(
        'UPGRADE_NEEDED',
        `${text} for ${timeoutMs} ms. Start ${named} with this release, or remove it`,
      );
    }
  }
}

function upgradeNeeded(ids: readonly NodeId[]): GraftError {
  const text = `members cannot change while ${ids.join(', ')} has a driver or storage`;
  return new GraftError('UPGRADE_NEEDED', `${text} without format: 2. Declare it on all replicas first`);
}

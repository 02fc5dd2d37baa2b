import { GraftError } from '../../base/errors.js';
import type { Clock } from '../../runtime/clock.js';
import { onAbort, untilAborted } from '../../runtime/timeouts.js';
import { readTriggerRequest } from '../../schedule/core/trigger.js';
import {
  TRIGGER_TIMEOUT_MS,
  type TriggerCall,
  toTriggerOutcome,
  triggerOnLeader,
  unconfirmedTrigger,
} from '../../schedule/remote-trigger.js';
import type { Schedules } from '../../schedule/schedules.js';
import type { ElectionName } from '../core/ids.js';
import { TriggerSender } from '../trigger-sender.js';
import type { PoolTrigger, PoolTriggerResponse } from '../wire/codec.js';
import type { LeaderDirectory } from './leaders/leader-directory.js';
import type { AnyPoolMember } from './member.js';

/** The limit for this member's pending calls, and for the requests that it is serving. */
const MAX_PENDING = 1_000;

export interface PoolTriggersDeps {
  readonly member: AnyPoolMember;
  readonly leaders: LeaderDirectory;
  readonly schedules: Schedules;
  readonly clock: Clock;
}

/** Forwards this member's calls of `trigger()` to the leader, and serves those of other members and of operators. */
export class PoolTriggers {
  readonly #deps: PoolTriggersDeps;
  readonly #pending = new Map<string, { readonly sender: TriggerSender; readonly cancel: () => void }>();
  #calls = 0;
  #serving = 0;

  constructor(deps: PoolTriggersDeps) {
    this.#deps = deps;
  }

  /** See `Pool.trigger`. */
  async trigger(schedule: ElectionName, signal: AbortSignal | undefined): Promise<Date> {
    const { member, clock } = this.#deps;
    if (this.#pending.size >= MAX_PENDING) {
      throw new GraftError('BUSY', `${MAX_PENDING} calls of trigger() are pending: wait for them to settle`);
    }
    this.#calls += 1;
    const id = `${member.session}-${this.#calls}`;
    const abort = new AbortController();
    const call = { schedule, id, clock, timeoutMs: TRIGGER_TIMEOUT_MS, signal: abort.signal };
    const sender = new TriggerSender(member.triggerLink, call);
    this.#pending.set(id, { sender, cancel: () => abort.abort(unconfirmedTrigger(schedule, 'the pool is closing')) });
    const stopListening = onAbort(signal, () => abort.abort(signal?.reason));
    try {
      return await this.#forward(call, sender);
    } finally {
      stopListening();
      this.#pending.delete(id);
    }
  }

  receive(response: PoolTriggerResponse): void {
    this.#pending.get(response.id)?.sender.receive(response);
  }

  /** Drops an invalid request, and one beyond the limit, which its sender repeats. Never rejects. */
  async serve(request: PoolTrigger, respond: (response: PoolTriggerResponse) => void): Promise<void> {
    if (readTriggerRequest(request) === undefined || this.#serving >= MAX_PENDING) return;
    const { schedule, id, term, number, isProbe } = request;
    this.#serving += 1;
    const outcome = isProbe ? {} : await toTriggerOutcome(this.#deps.schedules.trigger(schedule, { id, term }));
    this.#serving -= 1;
    respond({ id, number, ...outcome });
  }

  close(): void {
    for (const { cancel } of this.#pending.values()) cancel();
  }

  #forward(call: TriggerCall & { readonly schedule: ElectionName }, sender: TriggerSender): Promise<Date> {
    const { leaders, schedules } = this.#deps;
    const { schedule, signal } = call;
    const findLeader = async () => {
      const leader = await untilAborted(leaders.leaderOf(schedule, { fresh: true }), signal);
      if (leader !== undefined) return leader;
      const advice = 'check its name, and that a member which is not drained has called schedule()';
      throw new GraftError('NO_LEADER', `nobody leads schedule ${schedule}: ${advice}`);
    };
    return triggerOnLeader(
      {
        findLeader,
        send: (leader, request) =>
          leader.isSelf ? schedules.trigger(schedule, { ...request, signal }) : sender.send(leader, request),
      },
      call,
    );
  }
}

import { causeText, GraftError } from '../../base/errors.ts';
import type { Clock } from '../../runtime/clock.ts';
import { forEachAtOnce } from '../../runtime/concurrency.ts';
import { ChildSignal, nextTurn, type Waiting } from '../../runtime/timeouts.ts';
import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import { parseScheduleStatus } from '../../schedule/core/schedule-json.ts';
import { readTriggerRequest, type TriggerOutcome } from '../../schedule/core/trigger.ts';
import { listSchedules } from '../../schedule/direct-access.ts';
import {
  NAMES_FOR_ADVICE,
  stillScheduled,
  TRIGGER_TIMEOUT_MS,
  type TriggerCall,
  toTriggerOutcome,
  unconfirmedTrigger,
} from '../../schedule/remote-trigger.ts';
import type { RemoveScheduleOptions, ScheduleAccess } from '../../schedule/schedule-controls.ts';
import type { Schedules } from '../../schedule/schedules.ts';
import { VERSION } from '../../version.ts';
import { routeInPool } from '../schedule-router.ts';
import { TriggerSender } from '../trigger-sender.ts';
import type { PoolTrigger, PoolTriggerResponse } from '../wire/codec.ts';
import type { LeaderDirectory } from './leaders/leader-directory.ts';
import type { AnyPoolMember } from './member.ts';

/** The limit for this member's pending calls, and for the requests that it is serving. */
const MAX_PENDING = 1_000;
const QUERIES_AT_ONCE = 32;

export interface PoolTriggersDeps {
  readonly member: AnyPoolMember;
  readonly leaders: LeaderDirectory;
  readonly schedules: Schedules;
  readonly clock: Clock;
}

/** Forwards this member's calls of `trigger()` and `schedules` to the leader, and serves those of other members and of operators. */
export class PoolTriggers implements ScheduleAccess {
  readonly #deps: PoolTriggersDeps;
  readonly #pending = new Map<string, TriggerSender>();
  readonly #closed = new AbortController();
  #calls = 0;
  #serving = 0;

  constructor(deps: PoolTriggersDeps) {
    this.#deps = deps;
  }

  async send(
    schedule: string,
    command: TriggerCall['command'],
    { store, signal }: RemoveScheduleOptions,
  ): Promise<TriggerOutcome> {
    const { member, schedules, clock } = this.#deps;
    if (this.#closed.signal.aborted) throw new GraftError('POOL_CLOSED', this.#closed.signal.reason.message);
    if (command === 'remove' && schedules.has(schedule)) throw stillScheduled(schedule);
    if (this.#pending.size >= MAX_PENDING) {
      throw new GraftError('BUSY', `${MAX_PENDING} requests to schedules are pending: wait for them to settle`);
    }
    this.#calls += 1;
    const id = `${member.session}-${this.#calls}`;
    const stop = new ChildSignal(signal, this.#closed.signal);
    const call = { schedule, id, command, clock, timeoutMs: TRIGGER_TIMEOUT_MS, signal: stop.signal };
    const sender = new TriggerSender(member.triggerLink, call);
    this.#pending.set(id, sender);
    try {
      return await this.#forward(call, sender, store);
    } catch (error) {
      const isCutOff = error === this.#closed.signal.reason && command !== 'status';
      throw isCutOff ? unconfirmedTrigger(schedule, 'the pool is closing') : error;
    } finally {
      stop.detach();
      this.#pending.delete(id);
    }
  }

  /** Reads the bucket. Only schedules with a store of their own cost a request to their leader. */
  async list({ signal }: Waiting): Promise<readonly ScheduleStatus[]> {
    const { member, schedules, clock } = this.#deps;
    const stop = new ChildSignal(signal, this.#closed.signal);
    try {
      stop.signal.throwIfAborted();
      const reports: ScheduleStatus[] = [];
      const unreachable = new Map<string, string>();
      await forEachAtOnce(schedules.names(), QUERIES_AT_ONCE, async (name) => {
        // Checking the patterns of a large group at once would block the event loop.
        await nextTurn(clock);
        const own = { ...schedules.statusOf(name), runs: undefined };
        const led = schedules.hasOwnStore(name) ? await this.#askLeader(name, unreachable, signal) : undefined;
        stop.signal.throwIfAborted();
        reports.push({ ...own, ...led, problem: own.problem ?? led?.problem });
      });
      return await listSchedules(reports, member.scheduleStore, { clock, signal: stop.signal });
    } finally {
      stop.detach();
    }
  }

  /** @param unreachable the failures so far, by election. Otherwise each schedule of a shard would wait for the same timeout. */
  async #askLeader(
    name: string,
    unreachable: Map<string, string>,
    signal: AbortSignal | undefined,
  ): Promise<Partial<ScheduleStatus> | undefined> {
    const election = this.#deps.schedules.electionOf(name);
    if (unreachable.has(election)) return { problem: unreachable.get(election) };
    try {
      return parseScheduleStatus((await this.send(name, 'status', { signal })).status);
    } catch (error) {
      if (error instanceof GraftError && (error.code === 'NO_LEADER' || error.code === 'NO_ANSWER')) {
        unreachable.set(election, `the leader of ${election} cannot be asked: ${error.message}`);
      }
      return { problem: causeText(error) };
    }
  }

  receive(response: PoolTriggerResponse): void {
    this.#pending.get(response.id)?.receive(response);
  }

  /** Drops an invalid request, and one beyond the limit, which its sender repeats. Never rejects. */
  async serve(request: PoolTrigger, respond: (response: PoolTriggerResponse) => void): Promise<void> {
    if (readTriggerRequest(request) === undefined || this.#serving >= MAX_PENDING) return;
    const { schedule, id, term, command, number, isProbe } = request;
    this.#serving += 1;
    // Release 3.0 sends only plain triggers to a leader whose response to the probe has no status.
    const outcome = isProbe
      ? { status: JSON.stringify({ version: VERSION }) }
      : await toTriggerOutcome(() => this.#deps.schedules.serve(schedule, { id, term, command }));
    this.#serving -= 1;
    respond({ id, number, ...outcome });
  }

  close(reason: GraftError): void {
    this.#closed.abort(reason);
  }

  #forward(call: TriggerCall, sender: TriggerSender, store: RemoveScheduleOptions['store']): Promise<TriggerOutcome> {
    const { member, leaders, schedules } = this.#deps;
    const { schedule, signal } = call;
    const names = () => (schedules.has(schedule) ? [schedule] : schedules.names(NAMES_FOR_ADVICE));
    return routeInPool(
      {
        ifLeaderless: ': check its name, and that a member which is not drained has called schedule()',
        leaderOf: (election) => leaders.leaderOf(election, { fresh: true }),
        send: (leader, request) =>
          leader.isSelf ? schedules.serve(schedule, { ...request, signal }) : sender.send(leader, request),
        candidates: () => member.candidates(),
        access: () => ({ bucket: member.scheduleStore, store, names }),
      },
      call,
    );
  }
}

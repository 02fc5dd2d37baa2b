import { causeText, GraftError, omittedCauseText } from '../../base/errors.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import type { MemberStep } from '../../replica/core/membership/membership-view.ts';
import type { ReplicaControl } from '../../replica/replica-control.ts';
import { bindContext } from '../../runtime/async-context.ts';
import { RANK } from '../capacity/rationed-queue.ts';
import { admissionWaitMs, type HostParts, settlingMs } from '../host-parts.ts';
import { type HostRequests, notRun } from '../links/host-requests.ts';
import type { RequestOutcome, SessionRequest } from '../links/request-sessions.ts';
import type { GroupCopy } from '../local/group-copy.ts';
import type { ServeOptions } from '../options.ts';
import { CallBudget } from './call-budget.ts';
import { CALL_KIND, CallCodec } from './call-codec.ts';

/** Asks a host to finish the calls on its copy. The payload is the version of the configuration, in decimal digits. */
const DRAIN_KIND = 'drain';

/** A follower's refusal of a call for the leader. Callers recognize it by this text, so it must not change. */
export const IS_FOLLOWER = 'is a follower';

/** Clients can make `serve` fail thousands of times a second, so each cause is logged once in an interval. */
const LOGGED_CAUSES = { max: 16, intervalMs: 60_000 } as const;

export interface CallParts<Group> extends HostParts<Group> {
  readonly requests: HostRequests;
}

/**
 * Runs the user's `serve` for the calls of all hosts (docs/internals/groups.md, rule G28, calls). Once `serve` has begun, a
 * call cannot go elsewhere, so a copy that is unlikely to complete it refuses it before that.
 */
export class CallServer<Group> {
  readonly running = new CallBudget();
  /** Typed as a method, so that a host of any groups stays assignable to one of `unknown` groups. */
  readonly serve: { serve(group: Group, request: unknown, name: string): unknown }['serve'] | undefined;
  readonly #host: CallParts<Group>;
  readonly #codec: CallCodec;
  readonly #settledAtMs: number;
  /** The copies that a leader is about to remove from the configuration of that version. The removal may never happen. */
  readonly #leaving = new WeakMap<GroupCopy<Group>, { readonly version: number; readonly untilMs: number }>();
  #logged = { causes: new Set<string>(), untilMs: Number.NEGATIVE_INFINITY };

  constructor(host: CallParts<Group>, serve: ServeOptions<Group>['serve']) {
    this.#host = host;
    this.serve = serve;
    this.#codec = new CallCodec(host.requests);
    this.#settledAtMs = host.clock.nowMs() + settlingMs(host.settings);
    // A local call keeps the async context of its caller, like any function call.
    const onRemoteCall = bindContext((request: SessionRequest) => this.#onCall(request));
    const onCall = (request: SessionRequest, from: NodeId): Promise<RequestOutcome> =>
      from === host.id ? this.#onCall(request) : onRemoteCall(request);
    host.requests.handle(CALL_KIND, onCall, { maxWaitMs: admissionWaitMs(host.settings) });
    host.requests.handle(DRAIN_KIND, (request) => this.#onDrain(request));
  }

  /**
   * Whether this host may act on what it knows. After a restart that may include groups which were removed long ago, so it
   * waits for the catalogue, but only as long as `open()` does (rule G2, catalogue).
   */
  get isSettled(): boolean {
    return this.#host.catalogue.isCurrent || this.#host.clock.nowMs() >= this.#settledAtMs;
  }

  /**
   * Called by a group's leader before it removes a member, whose pending proposals would never learn their outcome. A silent
   * host, or a call that hangs, delays the removal by `timeoutMs` at most.
   * @throws GraftError `BUSY` if that host may have running calls, and cannot be asked at the moment.
   */
  async drainMember(group: GroupNumber, { id, version }: MemberStep, signal: AbortSignal): Promise<void> {
    const { requests, settings } = this.#host;
    const request = { kind: DRAIN_KIND, group, payload: Buffer.from(`${version}`) };
    const outcome = await requests.send(id, request, { signal, timeoutMs: settings.catalogue.timeoutMs });
    signal.throwIfAborted();
    if (outcome.kind === 'notRun' && requests.hasSession(id))
      throw new GraftError('BUSY', `host ${id} ${outcome.reason}`);
  }

  async #onDrain({ group, payload }: SessionRequest): Promise<RequestOutcome> {
    const { groups, clock, reconciler, settings } = this.#host;
    const { timeoutMs } = settings.catalogue;
    const asked = Number(Buffer.from(payload).toString());
    if (!Number.isSafeInteger(asked)) return notRun('has received a malformed request to drain');
    const copy = groups.copies.get(group);
    if (copy !== undefined) {
      const version = Math.max(asked, this.#leaving.get(copy)?.version ?? 0);
      this.#leaving.set(copy, { version, untilMs: clock.nowMs() + 2 * timeoutMs });
      await reconciler.until(copy.name, () => !this.running.has(copy.name), { timeoutMs });
    }
    return { kind: 'answer', payload: new Uint8Array() };
  }

  async #onCall({ group, payload, leaderOnly }: SessionRequest): Promise<RequestOutcome> {
    const { groups, reconciler } = this.#host;
    const { serve } = this;
    if (serve === undefined) return notRun('was started without the option serve');
    if (reconciler.isStopped) return notRun('is closing');
    const { name, request } = this.#codec.decodeRequest(payload);
    if (name === undefined) return notRun('has received a malformed call');
    const copy = groups.get(name);
    if (copy === undefined || !this.isMeant(copy, group)) return notRun('has no copy');
    const { handle, replica, failure } = copy;
    if (handle === undefined || replica === undefined) {
      if (failure !== undefined) return notRun(`has a copy that has failed (${causeText(failure)})`);
      copy.prioritize(RANK.awaited);
      return notRun('has a copy that is not running');
    }
    const obstacle = this.obstacleOf(copy, { leaderOnly });
    if (obstacle !== undefined) {
      copy.run?.called();
      return notRun(obstacle);
    }
    this.#host.limits.clientRequests += 1;
    if (!this.running.tryAdd(name, payload)) {
      this.#host.limits.load.refused();
      return notRun('has too many running calls');
    }
    try {
      const isUpToDate = replica.isLeader && !copy.run?.isBehind;
      const isReady = isUpToDate && replica.reader?.migrations?.isOpen !== false;
      const refusal = isReady ? undefined : await this.tryRead(replica, { isUpToDate });
      if (refusal !== undefined) return notRun(refusal);
      return { kind: 'answer', payload: this.#codec.encodeResponse(await serve(handle, request, name)) };
    } catch (error) {
      this.#logCauses(name, error);
      return { kind: 'answer', payload: this.#codec.encodeError(error, { hasReturned: false }) };
    } finally {
      this.running.remove(name, payload);
      reconciler.wake(name);
    }
  }

  /**
   * Logs only what the caller does not get, since an ORM's own message has the query's parameters. This is no `asyncError`,
   * which a program may treat as fatal.
   */
  #logCauses(name: string, error: unknown): void {
    const [text, nowMs] = [omittedCauseText(error), this.#host.clock.nowMs()];
    if (nowMs >= this.#logged.untilMs) this.#logged = { causes: new Set(), untilMs: nowMs + LOGGED_CAUSES.intervalMs };
    const { causes } = this.#logged;
    if (text === '' || causes.has(text) || causes.size >= LOGGED_CAUSES.max) return;
    causes.add(text);
    const fields = { code: 'CALL_FAILED', group: name };
    this.#host.catalogue.control.reporter.warn(`serve threw for group ${describe(name)}, caused by: ${text}`, fields);
  }

  /**
   * A linearizable read shows that a copy is up to date and migrated. One that is behind must leave the caller time to try
   * another, whereas an up-to-date leader only waits for its migrations, which would be no faster elsewhere.
   * @returns the reason to refuse the call, if the read fails.
   */
  protected async tryRead(
    replica: ReplicaControl,
    { isUpToDate }: { readonly isUpToDate: boolean },
  ): Promise<string | undefined> {
    const { clock, settings } = this.#host;
    const { electionTimeoutMinMs } = settings.catalogue.settings.timings;
    const timeout = new AbortController();
    const timer = isUpToDate ? undefined : clock.setTimer(electionTimeoutMinMs, () => timeout.abort());
    try {
      await replica.reader?.read({ signal: timeout.signal });
      return undefined;
    } catch (error) {
      return timeout.signal.aborted ? 'has a copy that is behind' : `cannot read its copy (${causeText(error)})`;
    } finally {
      timer?.cancel();
    }
  }

  /** A lower number is that of a group which the caller knows to be removed. A higher one is news to the caller. */
  protected isMeant({ number }: GroupCopy<Group>, least: GroupNumber): boolean {
    return number === least || (number > least && this.isSettled);
  }

  protected obstacleOf(copy: GroupCopy<Group>, { leaderOnly }: Pick<SessionRequest, 'leaderOnly'>): string | undefined {
    const { clock, settings } = this.#host;
    const { replica } = copy;
    if (replica === undefined || replica.isFilling) return 'has a copy that is joining or has left';
    const leaving = this.#leaving.get(copy);
    if (leaving !== undefined && clock.nowMs() < leaving.untilMs && replica.view().version <= leaving.version)
      return 'is leaving the group';
    if (!replica.hasLeader) return 'knows no leader of the group';
    if (replica.isLeader) return undefined;
    if (settings.forGroups.forward === false) return 'does not lead the group';
    return leaderOnly ? IS_FOLLOWER : undefined;
  }
}

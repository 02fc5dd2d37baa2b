import { BackOff } from '../../base/backoff.ts';
import { GraftError } from '../../base/errors.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import { onAbort, type Waiting, within } from '../../runtime/timeouts.ts';
import type { Listing } from '../core/catalogue-records.ts';
import { unknownGroup } from '../core/catalogue-state.ts';
import { isDown } from '../core/condition.ts';
import { preferenceOrder } from '../core/preference-order.ts';
import { targetVoters, votersAmong } from '../core/target.ts';
import { admissionWaitMs, optionalWaitMs, settlingMs } from '../host-parts.ts';
import type { RequestOutcome } from '../links/request-sessions.ts';
import type { GroupCalls } from '../operations/group-calls.ts';
import { type OpenOptions, parsePlacement } from '../options.ts';
import { CallBudget } from './call-budget.ts';
import { CALL_KIND, CallCodec } from './call-codec.ts';
import { type CallParts, type CallServer, IS_FOLLOWER } from './call-server.ts';

/** The result of `ReplicaHost.locate`. */
export interface GroupLocation {
  /** The hosts whose copies vote, best first: reachable ones, then those that stay, then the preferred leader. */
  readonly hosts: readonly NodeId[];
  /** The hosts that should vote, the preferred leader first. They differ from `hosts` during a move. */
  readonly target: readonly NodeId[];
}

interface RouterParts<Group> extends CallParts<Group> {
  readonly calls: GroupCalls<Group>;
  readonly server: CallServer<Group>;
}

/** A group for which every host has refused a call. */
interface RefusedGroup {
  readonly reasons: readonly string[];
  /** No call is sent before then. */
  readonly untilMs: number;
  readonly isProbed: boolean;
}

interface Attempt {
  readonly host: NodeId;
  readonly leaderOnly: boolean;
}

interface Served {
  readonly response: unknown;
}

/** The pause after all hosts have refused a call. It doubles. */
const BACKOFF = { firstMs: 5, maxMs: 250, resetAfterMs: Number.POSITIVE_INFINITY } as const;
/** How many hosts an error names. */
const MAX_NAMED_HOSTS = 6;

/**
 * Takes calls to a host that has their group (docs/internals/groups.md, rule G28, calls). It goes by the local catalogue, which
 * may be stale: a wrong guess costs only a refusal.
 */
export class CallRouter<Group> {
  readonly #host: RouterParts<Group>;
  readonly #codec: CallCodec;
  readonly #waiting = new CallBudget();
  /** The host that last served each group, unless it is the preferred leader. At most `maxGroups`, oldest first. */
  readonly #foundOn = new Map<string, NodeId>();
  /** Only groups with waiting calls. */
  readonly #refused = new Map<string, RefusedGroup>();
  #hasCalled = false;
  /** When a closing host gives up the calls that nobody has accepted. */
  #closesAtMs = Number.POSITIVE_INFINITY;

  constructor(host: RouterParts<Group>) {
    this.#host = host;
    this.#codec = new CallCodec(host.requests);
  }

  /** Whether this host makes or serves calls. */
  get isInUse(): boolean {
    return this.#hasCalled || this.#host.server.serve !== undefined;
  }

  /** See `ReplicaHost.locate`. */
  async locate(name: string, signal: AbortSignal | undefined): Promise<GroupLocation> {
    const { catalogue, server, reconciler, settings } = this.#host;
    await reconciler.until(undefined, () => server.isSettled, { signal, timeoutMs: settlingMs(settings) });
    const listing = catalogue.machine.listings.get(name) ?? (await catalogue.read({ signal })).listings.get(name);
    if (listing === undefined) throw unknownGroup(name, catalogue.machine);
    return this.#locationOf(listing);
  }

  /** See `ReplicaHost.call`. */
  async call(name: string, request: unknown, options: OpenOptions): Promise<unknown> {
    parsePlacement(options);
    options.signal?.throwIfAborted();
    const payload = this.#codec.encodeRequest(name, request);
    if (!this.#waiting.tryAdd(name, payload)) {
      // Calls also pile up for a group that no host can serve, which is reported as such.
      if (!this.#refused.has(name)) this.#host.limits.load.refused();
      throw new GraftError(
        'BUSY',
        `${didNotRun(name)}, because too many calls of this host are waiting: try again later`,
      );
    }
    this.#hasCalled = true;
    try {
      return await this.#route(name, payload, options);
    } finally {
      this.#waiting.remove(name, payload);
      if (!this.#waiting.has(name)) this.#refused.delete(name);
    }
  }

  /** Lets the calls of this host finish, and then those that it serves. The groups must keep running meanwhile. */
  async drain(): Promise<void> {
    const { clock, requests, server, settings } = this.#host;
    // The timeout of `serve` begins only when the call has been admitted.
    const timeoutMs = admissionWaitMs(settings) + settings.catalogue.timeoutMs;
    this.#closesAtMs = clock.nowMs() + settlingMs(settings);
    await within(clock, timeoutMs, this.#waiting.untilEmpty());
    const served = requests.drain().then(() => server.running.untilEmpty());
    await within(clock, timeoutMs, served);
  }

  async #route(name: string, payload: Uint8Array, options: OpenOptions): Promise<unknown> {
    const { id, catalogue, clock, reconciler, settings } = this.#host;
    const { timeoutMs } = settings.catalogue;
    const { signal } = options;
    let sinceMs = clock.nowMs();
    let reasons: readonly string[] = [];
    const backoff = new BackOff(BACKOFF);
    for (;;) {
      const pauseMs = backoff.next(0);
      if (!catalogue.machine.listings.has(name) && !this.#foundOn.has(name) && catalogue.control.hasLeader) {
        const served = await this.#lookUpOrAsk(name, payload, options);
        if (served !== undefined) return served.response;
        // The creation has its own timeouts, and must not use up the time in which the new group elects a leader.
        if (catalogue.machine.listings.has(name)) sinceMs = clock.nowMs();
      }
      if (this.#mayAsk(name)) {
        const isOverdue = clock.nowMs() - sinceMs >= optionalWaitMs(settings);
        const result = await this.#askHosts(name, payload, { signal, isOverdue });
        if ('response' in result) return result.response;
        this.#refused.set(name, { reasons: result.reasons, untilMs: clock.nowMs() + pauseMs, isProbed: false });
      }
      reasons = this.#refused.get(name)?.reasons ?? reasons;
      await reconciler.until(name, () => false, { signal, timeoutMs: pauseMs });
      if (reconciler.isStopped || clock.nowMs() >= this.#closesAtMs)
        throw new GraftError('NODE_CLOSED', `${didNotRun(name)}, because host ${id} is closing`);
      if (clock.nowMs() - sinceMs >= timeoutMs) throw this.#unserved(name, reasons);
    }
  }

  /** While a group is unavailable, one call probes it for all. Thousands that each asked every host would delay the beats. */
  #mayAsk(name: string): boolean {
    const refused = this.#refused.get(name);
    if (refused === undefined) return true;
    const nowMs = this.#host.clock.nowMs();
    if (nowMs < refused.untilMs) return false;
    // A probe that has not been refused by now is probably running.
    if (refused.isProbed) this.#refused.delete(name);
    else this.#refused.set(name, { ...refused, untilMs: nowMs + BACKOFF.maxMs, isProbed: true });
    return true;
  }

  /**
   * Looks for the leader among the hosts, and then falls back on the followers: the leader may be cut off from this host only,
   * or be unable to run `serve`. Hosts that are down come last, even if they lead (rule G33, condition).
   * @throws GraftError `CALL_FAILED`, `OUTCOME_UNKNOWN`.
   */
  async #askHosts(
    name: string,
    payload: Uint8Array,
    { signal, isOverdue }: Waiting & { readonly isOverdue: boolean },
  ): Promise<Served | Pick<RefusedGroup, 'reasons'>> {
    const { catalogue, clock, facts, requests, settings } = this.#host;
    const { timeoutMs } = settings.catalogue;
    const endsAtMs = clock.nowMs() + timeoutMs;
    const group = this.#leastNumberOf(name);
    const listing = catalogue.machine.listings.get(name);
    const location = listing === undefined ? { hosts: [], target: [] } : this.#locationOf(listing);
    const attempts: Attempt[] = [];
    const lastResorts: Attempt[] = [];
    for (const host of this.#candidates(name, location, { isOverdue })) {
      (isDown(facts, host) ? lastResorts : attempts).push({ host, leaderOnly: true });
    }
    attempts.sort((one, other) => Number(this.isLate(one.host)) - Number(this.isLate(other.host)));
    const next = (): Attempt | undefined => attempts.shift() ?? lastResorts.shift();
    const reasons: string[] = [];
    for (let attempt = next(); attempt !== undefined; attempt = next()) {
      const { host, leaderOnly } = attempt;
      signal?.throwIfAborted();
      const request = { kind: CALL_KIND, group, payload, leaderOnly };
      const outcome = await requests.send(host, request, { signal, timeoutMs });
      if (outcome.kind === 'answer') {
        this.#refused.delete(name);
        this.#foundOn.delete(name);
        if (this.isWorthRemembering(host, location)) this.#remember(name, host);
        return { response: this.#codec.decodeResponse(outcome.payload, { name, host }) };
      }
      const reason = `host ${host} ${outcome.reason}`;
      if (!this.mayTryElsewhere(outcome)) {
        this.#foundOn.delete(name);
        throw mayHaveRun(name, reason, signal);
      }
      if (leaderOnly && outcome.reason === IS_FOLLOWER) attempts.push({ host, leaderOnly: false });
      else reasons.push(reason);
      if (clock.nowMs() >= endsAtMs) break;
    }
    this.#foundOn.delete(name);
    return { reasons };
  }

  /** A host behind so slow a route probably holds no lease, and its refusal may arrive only after the caller has given up. */
  protected isLate(host: NodeId): boolean {
    const { clock, facts, settings } = this.#host;
    return !facts.hasAnsweredSince(host, clock.nowMs() - settings.catalogue.settings.timings.electionTimeoutMinMs);
  }

  /** Also while the preferred leader is unreachable: in a crash loop, it would be asked first after each of its starts. */
  protected isWorthRemembering(host: NodeId, { target }: GroupLocation): boolean {
    return host !== target[0];
  }

  #remember(name: string, host: NodeId): void {
    if (this.#foundOn.set(name, host).size <= this.#host.settings.maxGroups) return;
    const [oldest = name] = this.#foundOn.keys();
    this.#foundOn.delete(oldest);
  }

  /** A silent host may have run the call. */
  protected mayTryElsewhere({ kind }: RequestOutcome): boolean {
    return kind === 'notRun';
  }

  /** A host whose disk hangs never learns of a new group, so the call is offered to all hosts if the lookup takes long. */
  async #lookUpOrAsk(name: string, payload: Uint8Array, options: OpenOptions): Promise<Served | undefined> {
    const { clock, settings } = this.#host;
    const { signal } = options;
    signal?.throwIfAborted();
    const cancellation = new AbortController();
    const stopListening = onAbort(signal, () => cancellation.abort(signal?.reason));
    const lookup = this.#lookUp(name, { ...options, signal: cancellation.signal });
    try {
      if (!(await within(clock, optionalWaitMs(settings), Promise.allSettled([lookup])))) {
        const result = await this.#askHosts(name, payload, { signal, isOverdue: true });
        if ('response' in result) return result;
      }
      await lookup;
      return undefined;
    } finally {
      stopListening();
      cancellation.abort('cancelled');
    }
  }

  /** Asks the catalogue's leader for a group that is not listed here, or creates it. */
  async #lookUp(name: string, options: OpenOptions): Promise<void> {
    const { catalogue, calls } = this.#host;
    const { create = true, signal } = options;
    try {
      if (!create || !catalogue.isCurrent) await catalogue.read({ signal });
      if (create) await calls.create(name, options);
    } catch (cause) {
      // It is the creation whose outcome is unknown, not the call.
      if (!(cause instanceof GraftError && cause.code === 'OUTCOME_UNKNOWN')) throw cause;
      const text = `${didNotRun(name)}, because the catalogue has not confirmed the group's creation: try again`;
      throw new GraftError('NO_LEADER', text, { cause });
    }
    const { machine } = catalogue;
    if (!create && !machine.listings.has(name) && machine.pendingOf(name) === undefined)
      throw unknownGroup(name, machine);
  }

  /** Any group of this name with a lower number has been removed. */
  #leastNumberOf(name: string): GroupNumber {
    const { listings, reservations, index } = this.#host.catalogue.machine;
    return (listings.get(name) ?? reservations.get(name))?.number ?? index + 1;
  }

  /** If the catalogue may be far behind, as after a restart without its quorum, any host may have the group. */
  #candidates(
    name: string,
    { hosts, target }: GroupLocation,
    { isOverdue }: { readonly isOverdue: boolean },
  ): readonly NodeId[] {
    const { catalogue, server } = this.#host;
    if (!server.isSettled) return [];
    const mayBeStale = isOverdue || !catalogue.isCurrent || !catalogue.control.hasLeader;
    const found = this.#foundOn.get(name);
    const others = mayBeStale ? catalogue.hosts.map(({ id }) => id) : [];
    // A host of the target may vote before the report says so.
    return [...new Set([...(found === undefined ? [] : [found]), ...hosts, ...target, ...others])];
  }

  #locationOf(listing: Listing): GroupLocation {
    const { catalogue, facts, disk } = this.#host;
    const { leader, report, turn } = listing;
    const target = preferenceOrder(targetVoters(catalogue.placementOf(listing)), turn, leader);
    const rank = (id: NodeId): number => {
      if (!facts.isReachable(id)) return target.length + 2;
      // A host whose disk is full hands over its groups, and may stop following them.
      if (disk.shortageOf(id) > 0) return target.length + 1;
      return target.includes(id) && id !== listing.refilling ? target.indexOf(id) : target.length;
    };
    const voters = report === undefined ? target : votersAmong(report.members);
    return { hosts: [...voters].sort((one, other) => rank(one) - rank(other)), target };
  }

  #unserved(name: string, refusals: readonly string[]): GraftError {
    const { catalogue, settings } = this.#host;
    const reasons = refusals.slice(0, MAX_NAMED_HOSTS);
    if (!catalogue.control.hasLeader) reasons.unshift('the catalogue has no leader');
    const text = `${didNotRun(name)}, because no host accepted it within ${settings.catalogue.timeoutMs} ms`;
    return new GraftError('NO_LEADER', `${text}: ${reasons.join('; ') || 'this host is still starting'}`);
  }
}

function didNotRun(name: string): string {
  return `the call to group ${describe(name)} did not run`;
}

function mayHaveRun(name: string, why: string, signal: AbortSignal | undefined): GraftError {
  const text = `the call to group ${describe(name)} may have run, or may still run: ${why}`;
  const advice = 'Repeat it only if running it twice does no harm';
  return new GraftError(
    'OUTCOME_UNKNOWN',
    `${text}. ${advice}`,
    signal?.aborted ? { cause: signal.reason } : undefined,
  );
}

// `getaddrinfo` runs in libuv's thread pool, cannot be cancelled, and by default gets two threads for the whole process.
// Reconnecting to a name whose lookup hangs would fill both, and block the lookups of live peers and of the host service.
// `dns.resolve` needs no thread, but it ignores /etc/hosts, search domains and NSS, so it is no substitute.
import dns, { type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { TimeLimit } from '../runtime/timeouts.ts';

/** How long callers wait for a lookup before they get the name's previous result. */
const REFRESH_TIMEOUT_MS = 250;
/** The same without a previous result. It limits the abandoned sockets that a hanging lookup keeps in memory. */
const FIRST_TIMEOUT_MS = 30_000;
/** After a lookup that took this long, its result is reused for as long as it took, up to {@link MAX_BACKOFF_MS}. */
const SLOW_MS = 1_000;
const MAX_BACKOFF_MS = 10_000;
/** How long after a peer has connected its name counts as that of a live peer. */
const ALIVE_MS = 2_000;
export const MAX_NAMES = 1_024;

export interface Resolution {
  /** Empty if there is an `error`. */
  readonly addresses: readonly LookupAddress[];
  readonly error: Error | undefined;
  /** Whether the latest lookup was slow or is overdue. Another lookup of the name might then block a thread. */
  readonly isSlow: boolean;
}

interface PendingLookup {
  readonly hints: number;
  readonly result: Promise<Resolution>;
  readonly settle: (resolution: Resolution) => void;
}

interface HostName {
  readonly host: string;
  last?: Resolution;
  /** Set while a lookup is queued or in flight. */
  pending: PendingLookup | undefined;
  backoffUntilMs: number;
  aliveUntilMs: number;
  /** Whether a request of the peer has expedited a lookup, and no lookup has been fast since. */
  wasWoken: boolean;
}

/**
 * The DNS lookups of one driver, inquirer or NATS connection (docs/internals/transports.md#dns-lookups).
 *
 * Lookups run one at a time, which leaves a thread to the host service however many names hang. Only those that a live
 * peer may depend on can take a second thread: the first of a name, and one for a peer that has just sent a request.
 */
export class NameResolver {
  /** The least recently used one comes first. */
  readonly #names = new Map<string, HostName>();
  readonly #queue = new Set<HostName>();
  #inFlight = 0;

  /** The `lookup` option of a socket. The socket keeps its host name, so TLS verifies the same name as without it. */
  readonly lookup: LookupFunction = (host, { all, hints }, done) => {
    void this.resolve(host, hints).then(({ addresses, error }) => {
      const [first] = addresses;
      if (first === undefined) done(error ?? lookupError(host, 'found no address'), []);
      else if (all === true) done(null, [...addresses]);
      else done(null, first.address, first.family);
    });
  };

  /** Concurrent calls for a name share one lookup, with the `hints` of the first. Never rejects. */
  async resolve(host: string, hints = 0): Promise<Resolution> {
    const family = isIP(host);
    if (family !== 0) return { addresses: [{ address: host, family }], error: undefined, isSlow: false };
    const name = this.#use(host);
    if (name.pending !== undefined) return await name.pending.result;
    if (name.last !== undefined && performance.now() < name.backoffUntilMs && !isAlive(name)) return name.last;
    const pending = pendingLookup(name, hints);
    name.pending = pending;
    this.#queue.add(name);
    this.#advance();
    return await pending.result;
  }

  /**
   * The peer at `host` has sent a request, so a lookup that is queued or backing off starts at once. This works once for
   * each series of slow lookups. Otherwise a live peer whose name hangs would hold the second thread with its heartbeats.
   */
  wake(host: string): void {
    const name = this.#names.get(host);
    if (name === undefined || (!this.#queue.has(name) && name.last?.isSlow !== true)) return;
    this.expect(host);
  }

  /**
   * Like {@link wake}, but also covers a lookup that is about to be requested. Call it only for a new connection: every
   * dead peer has sent a request shortly before its death.
   */
  expect(host: string): void {
    const name = this.#names.get(host);
    if (name === undefined) return;
    name.aliveUntilMs = performance.now() + ALIVE_MS;
    this.#advance();
  }

  /** Ends all waiting calls and drops the queue, so that only lookups in flight can keep the process alive. */
  cancel(): void {
    for (const name of this.#names.values()) this.#cancel(name);
  }

  #cancel(name: HostName): void {
    name.pending?.settle(fallback(name, 'was cancelled'));
    if (this.#queue.delete(name)) name.pending = undefined;
  }

  #use(host: string): HostName {
    const name = this.#names.get(host) ?? {
      host,
      pending: undefined,
      backoffUntilMs: 0,
      aliveUntilMs: 0,
      wasWoken: false,
    };
    this.#names.delete(host);
    this.#names.set(host, name);
    const [oldest] = this.#names.values();
    if (this.#names.size > MAX_NAMES && oldest !== undefined) {
      this.#cancel(oldest);
      this.#names.delete(oldest.host);
    }
    return name;
  }

  #advance(): void {
    while (this.#inFlight < 2) {
      const queued = [...this.#queue];
      const urgent = queued.find(isAlive) ?? queued.find(({ last }) => last === undefined);
      const next = urgent ?? (this.#inFlight === 0 ? queued[0] : undefined);
      if (next === undefined) return;
      void this.#run(next);
    }
  }

  async #run(name: HostName): Promise<void> {
    this.#queue.delete(name);
    this.#inFlight += 1;
    name.wasWoken ||= isAlive(name);
    const startedMs = performance.now();
    const found = await systemLookup(name.host, name.pending?.hints ?? 0);
    const tookMs = performance.now() - startedMs;
    const isSlow = tookMs >= SLOW_MS;
    // A failure replaces the addresses too. They may pass to another machine, which must not be sent our secret.
    name.last = { ...found, isSlow };
    name.backoffUntilMs = isSlow ? performance.now() + Math.min(tookMs, MAX_BACKOFF_MS) : 0;
    name.wasWoken &&= isSlow;
    name.pending?.settle(name.last);
    name.pending = undefined;
    this.#inFlight -= 1;
    this.#advance();
  }
}

function isAlive({ wasWoken, aliveUntilMs }: HostName): boolean {
  return !wasWoken && performance.now() < aliveUntilMs;
}

function pendingLookup(name: HostName, hints: number): PendingLookup {
  const { promise: result, resolve } = Promise.withResolvers<Resolution>();
  const timer = new TimeLimit(name.last === undefined ? FIRST_TIMEOUT_MS : REFRESH_TIMEOUT_MS, () =>
    resolve(fallback(name, 'has timed out')),
  );
  const settle = (resolution: Resolution): void => {
    timer.end();
    resolve(resolution);
  };
  return { hints, result, settle };
}

function fallback({ host, last }: HostName, what: string): Resolution {
  return { ...(last ?? { addresses: [], error: lookupError(host, what) }), isSlow: true };
}

/** Reads `dns.lookup` at each call, as sockets do, since caches and tracers replace it. Never rejects. */
function systemLookup(host: string, hints: number): Promise<Omit<Resolution, 'isSlow'>> {
  return new Promise<readonly LookupAddress[]>((resolve, reject) => {
    dns.lookup(host, { all: true, hints }, (error, found: string | LookupAddress[]) => {
      if (error) reject(error);
      // A replacement may ignore `all`.
      else resolve(typeof found === 'string' ? [{ address: found, family: isIP(found) }] : found);
    });
  }).then(
    (addresses) => ({ addresses, error: undefined }),
    (error: Error) => ({ addresses: [], error }),
  );
}

/** Has the code of a temporary failure of `getaddrinfo`, so that it counts as an unreachable host. */
export function lookupError(host: string, what: string): Error {
  return Object.assign(new Error(`the DNS lookup of ${host} ${what}`), { code: 'EAI_AGAIN' });
}

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, vi } from 'vitest';
import { KvClient, type KvClientOptions } from '../../../src/client/index.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { checkMapHistory, type MapCall, type MapOperation } from '../../verification/histories/map-history.ts';
import { carryOut, operateOn } from '../../verification/histories/map-workload.ts';
import { checkWatchers, type WatchHistory } from '../../verification/histories/watch-history.ts';
import { WAIT } from './cluster.ts';

/** The concurrent calls of each client. Pairs of them use the same keys. */
const CALLERS = [0, 1, 2, 3];

interface WorkloadOptions extends Pick<KvClientOptions, 'tls' | 'timeoutMs'> {
  readonly gateways?: readonly { url: string }[];
  /** The option `direct` of the client with this index. */
  readonly isDirect?: (at: number) => boolean;
  /** Adds a client and a watcher of an earlier release. */
  readonly OldClient?: typeof KvClient;
}

/** Runs the workload of the map's simulations, with a client and a watcher that begin at each node, and one for each gateway. */
export async function startWorkload(nodes: readonly { url: string }[], options: WorkloadOptions = {}) {
  const { gateways = [], OldClient, isDirect, tls, timeoutMs = 8_000 } = options;
  const orders = [
    ...nodes.map((_, at) => [...nodes.slice(at), ...nodes.slice(0, at)]),
    ...gateways.map((each) => [each]),
    ...(OldClient ? [nodes] : []),
  ];
  const history: MapOperation[] = [];
  const watchers: WatchHistory[] = [];
  const failures: { code: string; message: string; call: MapCall }[] = [];
  const problems: unknown[] = [];
  const answered = orders.map(() => 0);
  let [values, isRunning] = [0, true];
  onTestFinished(() => {
    isRunning = false;
  });
  const clientAt = (at: number, limitMs = timeoutMs) => {
    const Client = (at === orders.length - 1 && OldClient) || KvClient;
    const endpoints = orders[at % orders.length].map(({ url }) => url);
    const direct = Client === KvClient ? isDirect?.(at) : undefined;
    const client = new Client({ endpoints, tls, timeoutMs: limitMs, direct });
    onTestFinished(() => client.close());
    return client;
  };
  const clients = orders.map((_, at) => clientAt(at));
  /** Replaces the client that began at `node`, since one that has left a node does not return by itself. */
  const reconnectTo = (node: { url: string }): void => {
    const at = nodes.indexOf(node);
    clients[at] = clientAt(at);
  };
  const listing = await clientAt(0, WAIT.timeout).list();
  const watch = async (at: number) => {
    watchers[at] = { prefix: '', listing, batches: [] };
    for await (const batch of clientAt(at, WAIT.timeout).watch({ after: listing.version }))
      watchers[at].batches.push(batch);
  };
  const workers = orders.map(async (_, at) => {
    watch(at).catch((error) => problems.push(error));
    const random = { next: seededRandom(at + 1) };
    const call = async (call: MapCall) => {
      const calledAt = performance.now();
      try {
        const answer = await carryOut(clients[at], call);
        history.push({ call, answer, calledAt, returnedAt: performance.now() });
        answered[at] += 1;
        return answer;
      } catch (error) {
        // After any other error the call is left out, so the check fails if it had an effect.
        if (error.code === 'OUTCOME_UNKNOWN') history.push({ call, calledAt, returnedAt: undefined });
        failures.push({ code: error.code, message: error.message, call });
        return undefined;
      }
    };
    while (isRunning) {
      const client = { random, newValue: () => `v${++values}`, call };
      await Promise.all(
        CALLERS.map((caller) => operateOn(`${Math.floor(history.length / 120)}.${caller % 2}/`, client)),
      );
      // A client that is ahead slows down, so that waiting for the others costs little CPU time.
      await sleep(answered[at] > 40 ? 500 : 1);
    }
  });
  /** Waits until every watcher has seen a new write, and every client has had more answers. */
  const progress = async () => {
    const version = await vi.waitFor(() => clientAt(1).set('mark', `v${++values}`), WAIT);
    await vi.waitUntil(
      () => problems.length > 0 || watchers.every(({ batches }) => batches.at(-1)?.version >= version),
      WAIT,
    );
    expect(problems).toEqual([]);
    answered.fill(0);
    await vi.waitUntil(() => answered.every((count) => count >= 20), { ...WAIT, interval: 5 });
  };
  const check = async () => {
    isRunning = false;
    await Promise.all(workers);
    // The log's time has whole milliseconds, and the wall clock may be slewed.
    expect(checkMapHistory(history, { dueAt: ({ calledAt }, ttlMs) => calledAt + ttlMs - 5 })).toBeUndefined();
    expect(checkWatchers(watchers, history)).toBeUndefined();
    // A gateway whose nodes have all been slow responds with an error page.
    const outages = ['OUTCOME_UNKNOWN', 'NO_ANSWER', 'NO_LEADER', ...gateways.map(() => 'DRIVER_FAILED')];
    expect(failures.filter(({ code }) => !outages.includes(code))).toEqual([]);
    const written = watchers[0].batches.flatMap(({ changes }) => changes.flatMap(({ value }) => value ?? []));
    expect(written, 'no write is applied twice').toEqual([...new Set(written)]);
  };
  return { history, watchers, failures, reconnectTo, progress, check };
}

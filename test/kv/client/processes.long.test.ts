// KvClient and its commands against real processes of graft kv.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { freePorts, ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { GraftProcess } from '../../cli/graft-process.js';
import { codeBlocks } from '../../docs/code-blocks.js';
import { InstalledCommand } from '../../docs/installed-command.js';
import { readPage } from '../../docs/pages.js';
import { PATIENT_FLAGS } from '../../docs/patient-timings.js';
import { RunningService } from '../../docs/running-service.js';
import { ShellCommand } from '../../docs/shell-command.js';
import { UserProject } from '../../docs/user-project.js';
import { compiledSourceDir } from '../../support/compiled.js';
import { seededRandom } from '../../support/seeded-random.js';
import { Authority } from '../../transport/http/certificates.js';
import { checkMapHistory, type MapCall, type MapOperation } from '../../verification/histories/map-history.js';
import { carryOut, operateOn } from '../../verification/histories/map-workload.js';
import { checkWatchers, type WatchHistory } from '../../verification/histories/watch-history.js';
import { serve } from '../server/served-map.js';
import { clientOf, frozen, gateway, relay } from './gateway.js';
import { startNginx } from './nginx.js';
import { recordBatches, untilBatching } from './sent-batches.js';

const WAIT = { timeout: 90_000, interval: 50 };
/** The concurrent calls of each client. Pairs of them use the same keys. */
const CALLERS = [0, 1, 2, 3];
vi.setConfig({ testTimeout: 300_000 });

async function startCluster(program: string, ids: readonly string[]) {
  await using ports = await ReservedPorts.reserve(2 * ids.length);
  const cwd = await mkdtemp(join(tmpdir(), 'graft-kv-client-'));
  const peers = ids.map((id, at) => `${id}=http://127.0.0.1:${ports.all[ids.length + at]}`);
  for (const port of ports.all) await ports.take(port);
  const nodes = ids.map((id, at) => {
    const line = `kv -c flags --voters ${ids} --peers ${peers} --id ${id} --dir ${id} --serve ${ports.all[at]}`;
    const start = (main = program) => GraftProcess.startProgram(main, [...line.split(' '), ...PATIENT_FLAGS], { cwd });
    return { url: `http://127.0.0.1:${ports.all[at]}`, peerUrl: peers[at].split('=')[1], start, process: start() };
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.process.end('SIGKILL')));
    await rm(cwd, { recursive: true });
  });
  for (const node of nodes) await untilServing(node);
  return nodes;
}

const untilServing = (node: { url: string }) => clientOf([node], { timeoutMs: WAIT.timeout }).get('k');

/** Runs the workload of the map's simulations, with a client and a watcher that begin at each node, and one for each gateway. */
async function startWorkload(nodes: readonly { url: string }[], gateways: readonly { url: string }[] = []) {
  const orders = [
    ...nodes.map((_, at) => [...nodes.slice(at), ...nodes.slice(0, at)]),
    ...gateways.map((each) => [each]),
  ];
  const history: MapOperation[] = [];
  const watchers: WatchHistory[] = [];
  const rejected: string[] = [];
  const problems: unknown[] = [];
  const answered = orders.map(() => 0);
  let [values, isRunning] = [0, true];
  onTestFinished(() => {
    isRunning = false;
  });
  const clientAt = (at: number, timeoutMs = 8_000) => clientOf(orders[at % orders.length], { timeoutMs });
  const listing = await clientAt(0, WAIT.timeout).list();
  const watch = async (at: number) => {
    watchers[at] = { prefix: '', listing, batches: [] };
    for await (const batch of clientAt(at, WAIT.timeout).watch({ after: listing.version }))
      watchers[at].batches.push(batch);
  };
  const workers = orders.map(async (_, at) => {
    watch(at).catch((error) => problems.push(error));
    const kv = clientAt(at);
    const random = { next: seededRandom(at + 1) };
    const call = async (call: MapCall) => {
      const calledAt = performance.now();
      try {
        const answer = await carryOut(kv, call);
        history.push({ call, answer, calledAt, returnedAt: performance.now() });
        answered[at] += 1;
        return answer;
      } catch (error) {
        // After any other error the call is left out, so the check fails if it had an effect.
        if (error.code === 'OUTCOME_UNKNOWN') history.push({ call, calledAt, returnedAt: undefined });
        else rejected.push(error.code);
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
    const outages = ['NO_ANSWER', 'NO_LEADER', ...gateways.map(() => 'DRIVER_FAILED')];
    expect(rejected.filter((code) => !outages.includes(code))).toEqual([]);
    const written = watchers[0].batches.flatMap(({ changes }) => changes.flatMap(({ value }) => value ?? []));
    expect(written, 'no write is applied twice').toEqual([...new Set(written)]);
  };
  return { history, watchers, progress, check };
}

test('histories of batching clients are linearizable through an upgrade by kills, a frozen node and a rollback, also behind nginx', async () => {
  const [old, current] = [
    join(await builtRelease('9d60578c'), 'dist/cli/main.js'),
    `${await compiledSourceDir()}/cli/main.js`,
  ];
  const nodes = await startCluster(old, ['a', 'b', 'c']);
  const [port] = await freePorts(1);
  const nginx = await startNginx(port, nodes, 'proxy_set_header Host 127.0.0.1; proxy_read_timeout 1500ms;');
  const batches = recordBatches();
  const { history, watchers, progress, check } = await startWorkload(nodes, [nginx]);
  const replace = async (node, program: string) => {
    await node.process.end('SIGKILL');
    await progress();
    node.process = node.start(program);
    await untilServing(node);
    await progress();
  };
  /** Waits for shared writes, both through nginx and directly, and returns the node that has taken the last of those. */
  const untilShared = async () => {
    batches.length = 0;
    const shared = () => batches.filter(({ status, calls }) => status === 200 && calls.length > 1 && !calls[0].get);
    const isDirect = ({ url }) => !url.startsWith(nginx.url);
    await vi.waitUntil(() => new Set(shared().map(isDirect)).size === 2, WAIT);
    return nodes.find(({ url }) => shared().findLast(isDirect).url === `${url}/txn`);
  };
  await progress();
  expect(batches).toEqual([]);
  // Clients move to the next node, so in this order each kill hits some of them.
  for (const node of nodes) await replace(node, current);
  const stopped = await untilShared();
  stopped.process.signal('SIGSTOP');
  await progress();
  stopped.process.signal('SIGCONT');
  await untilServing(stopped);
  await replace(await untilShared(), old);
  await vi.waitUntil(() => batches.some(({ status }) => status === 400), WAIT);
  await check();

  // Mutant: the check notices a watcher that has skipped a batch.
  watchers[0].batches.splice(5, 1);
  expect(checkWatchers(watchers, history)).toMatch(/^a watcher/);
});

test.each([
  ['0.4', 'd0b6a89'],
  ['0.6', '23bc9617'],
])('a client of release %s shares a counter and a lock with this one', async (_, commit) => {
  const { KvClient } = await import(join(await builtRelease(commit), 'dist/client/index.js'));
  const { server } = await serve();
  await using old = new KvClient({ endpoints: [server.url] });
  const clients = [old, clientOf([server])];
  const watcher = old.watch({ after: 0 });
  for (const key of ['a/b', '/a//b']) {
    await Promise.all([...clients, ...clients].map((kv) => kv.update(key, (now = '') => `${now}x`)));
    const { value, version } = await old.getEntry(key);
    for (const kv of clients) expect(await kv.renew(key, { ttlMs: 60_000, version })).toBe(true);
    expect([value, await old.delete(key), await clients[1].get(key)]).toEqual(['xxxx', true, undefined]);
  }
  expect((await watcher.next()).value.changes).toMatchObject([{ key: 'a/b', value: 'x' }]);
});

test('a program with idle TLS connections and an abandoned read exits without close()', async () => {
  await using authority = await Authority.create();
  await using project = await UserProject.create();
  const tls = await authority.issue(['localhost']);
  const node = await gateway((await serve()).port, frozen, /silent/, { tls });
  const program = `import { KvClient } from 'graft-election/client';
    const kv = new KvClient(${JSON.stringify({ endpoints: [node.url], tls: { ca: `${tls.ca}` } })});
    for (let round = 0; round < 10; round++) await Promise.all([kv.set('a', 'v'), kv.set('b', 'v')]);
    await kv.get('silent', { signal: AbortSignal.timeout(100) }).catch(() => undefined);
    await new Promise((resolve) => setImmediate(resolve));
    console.log(process.getActiveResourcesInfo().filter((name) => /TCP|Timeout/.test(name)));`;
  await using service = new RunningService(await project.program('idle', program), [], project.folder);
  expect([await service.end(), service.output]).toEqual([0, '[]\n']);
});

test('the client sends batches to a node of release 0.6', async () => {
  const nodes = await startCluster(join(await builtRelease('23bc9617'), 'dist/cli/main.js'), ['a']);
  const batches = recordBatches();
  const { progress, check } = await startWorkload(nodes);
  await vi.waitUntil(() => batches.some(({ status, calls }) => status === 200 && calls.length > 1), WAIT);
  await progress();
  await check();
});

test.each(Object.entries({ '0.3': '413ddf5', '0.4': 'd0b6a89', '0.5': '9d60578c' }))(
  'the client works with a node of release %s',
  async (_, commit) => {
    const nodes = await startCluster(join(await builtRelease(commit), 'dist/cli/main.js'), ['a']);
    await expect(clientOf([{ url: nodes[0].peerUrl }]).get('k')).rejects.toThrow(/refused.*peer port/);
    const kv = clientOf(nodes);
    for (const key of ['..', 'a/%+ b']) {
      const version = await kv.set(key, 'v', { ttlMs: 315_359_999_999 });
      expect(await kv.getEntry(key)).toEqual({ key, value: 'v', version, expiresAtMs: expect.any(Number) });
      expect(await kv.delete(key)).toBe(true);
    }

    // A node is rolled back between two requests, and gets batches of the largest size.
    const [node, batches] = [await gateway((await serve()).port, relay), recordBatches()];
    const surprised = clientOf([node], { timeoutMs: WAIT.timeout });
    await untilBatching(surprised, batches);
    node.port = Number(new URL(nodes[0].url).port);
    const writes = Array.from({ length: 8 }, (_, at) => surprised.set(`big/${at}`, 'x'.repeat(8_000)));
    const [versions] = await Promise.all([Promise.all(writes), surprised.get('k')]);
    expect((await kv.list({ prefix: 'big/' })).entries.map(({ version }) => version)).toEqual(versions);
    expect(new Set(batches.map(({ status }) => status))).toEqual(new Set([400]));

    const { progress, check } = await startWorkload(nodes);
    await progress();
    await check();
  },
);

test('a write that gets no response is unknown, and a watcher outlasts an outage beyond the timeout', async () => {
  const { port, apply } = await serve();
  const node = await gateway(port, relay, /^POST|changes/);
  const kv = clientOf([node], { timeoutMs: 2_000 });
  apply({ key: 'k', value: 'v' });
  // On a slow machine any call can miss this timeout, so each is repeated until it has reached the node.
  const watcher = await vi.waitFor(async () => {
    const started = kv.watch({ after: 0 });
    await started.next();
    return started;
  }, WAIT);
  node.fault = frozen;
  let failure: unknown;
  while (!node.requests.includes('POST /txn')) failure = await kv.set('k', 'lost').catch((error) => error);
  expect(failure).toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  node.server.closeAllConnections();
  const next = watcher.next();
  node.requests.length = 0;
  // One timeout has room for two attempts.
  await vi.waitUntil(() => node.requests.length >= 3, WAIT);
  node.fault = relay;
  apply({ key: 'k', value: 'w' });
  expect((await next).value.changes).toEqual([{ key: 'k', value: 'w', version: 2 }]);
});

test("the guide's commands and program run and exit, and pipes carry text only", async () => {
  const { server, port, apply } = await serve();
  const { path, text } = await readPage('docs/guide/kv.md');
  const blocks = codeBlocks(path, text.replace(/\b750[012]\b/g, `${port}`));
  const marked = (mark: string) => blocks.find((block) => block.mark === `runs: ${mark}`).code;
  await using command = await InstalledCommand.create();
  await using project = await UserProject.create();
  const prints = async (script: string, code: number, output: RegExp) => {
    const env = { PATH: command.path, GRAFT_KV_ENDPOINTS: server.url, SCRIPT: script };
    await using shell = new ShellCommand('bash -eo pipefail -c "$SCRIPT"', { cwd: project.folder, env });
    expect(await shell.end(), shell.output).toBe(code);
    await vi.waitFor(() => expect(shell.output).toMatch(output), WAIT);
  };
  await prints(marked('with the client'), 0, /^\{"on":true\}\nflags\/colour=blue\n$/);
  await prints("printf '\\377' | graft kv put k", 2, /base64/);
  await prints('graft kv put k < /dev/zero', 5, /at most 131072 bytes/);
  for (let at = 0; at < 2_000; at++) apply({ key: `big/${at}`, value: 'x'.repeat(200) });
  await prints('graft kv list | head -c 6; graft kv watch --after 0 | head -c 5', 0, /^big\/0=1 put$/);
  // As on a disk that fills up, the write that crosses the limit is short, and only the next one fails.
  apply({ key: 'long', value: 'x'.repeat(2_000) });
  for (const line of ['get long', 'watch --after 0'])
    await prints(`ulimit -f 1; graft kv ${line} > out`, 7, /output is incomplete.*EFBIG/);

  await using service = new RunningService(
    await project.program('shown', marked('against graft kv')),
    [],
    project.folder,
  );
  expect([await service.end(), service.output]).toEqual([0, 'jobs/7 queued\njobs/7 running\n']);
});

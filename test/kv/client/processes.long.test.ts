// KvClient and its commands against real processes of graft kv.
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { codeBlocks } from '../../docs/code-blocks.ts';
import { InstalledCommand } from '../../docs/installed-command.ts';
import { readPage } from '../../docs/pages.ts';
import { RunningService } from '../../docs/running-service.ts';
import { ShellCommand } from '../../docs/shell-command.ts';
import { UserProject } from '../../docs/user-project.ts';
import { GRAFT_MAIN } from '../../support/built.ts';
import { Authority } from '../../transport/http/certificates.ts';
import { checkWatchers } from '../../verification/histories/watch-history.ts';
import { serve, until } from '../server/served-map.ts';
import { releasedProgram, startCluster, untilServing, WAIT } from './cluster.ts';
import { clientOf, frozen, gateway, relay } from './gateway.ts';
import { startNginx } from './nginx.ts';
import { recordBatches } from './sent-batches.ts';
import { startWorkload } from './workload.ts';

vi.setConfig({ testTimeout: 300_000 });

test('histories of batching clients are linearizable through an upgrade by kills, a frozen node and a rollback, also behind nginx', async () => {
  const [old, current] = [releasedProgram(), GRAFT_MAIN];
  const nodes = await startCluster(old, ['a', 'b', 'c']);
  const [port] = await freePorts(1);
  const nginx = await startNginx(port, nodes, 'proxy_set_header Host 127.0.0.1; proxy_read_timeout 1500ms;');
  const batches = recordBatches();
  const { history, watchers, progress, check } = await startWorkload(nodes, { gateways: [nginx] });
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
  // Clients move to the next node, so in this order each kill hits some of them.
  for (const node of nodes) await replace(node, current);
  const stopped = await untilShared();
  stopped.process.signal('SIGSTOP');
  await progress();
  stopped.process.signal('SIGCONT');
  await untilServing(stopped);
  await replace(await untilShared(), old);
  await check();

  // Mutant: the check notices a watcher that has skipped a batch.
  watchers[0].batches.splice(5, 1);
  expect(checkWatchers(watchers, history)).toMatch(/^a watcher/);
});

test('a client of release 3.0 shares a counter and a lock with this one', async () => {
  const { KvClient } = await import(join(builtRelease(), 'dist/client/index.js'));
  const { server } = await serve({ machineVersion: 4 });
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

test('a program exits without close() while its search for the leader waits for a frozen node', async () => {
  await using project = await UserProject.create();
  const { port, replica } = await serve();
  replica.election.state = 'FOLLOWER';
  const silent = await gateway(port, frozen);
  // The call that starts the search ends only once the probe has its connection.
  const follower = await gateway(
    port,
    (...args) => until(() => silent.requests.length > 0).then(() => relay(...args)),
    /second/,
  );
  const program = `import { KvClient } from 'graft-election/client';
    const kv = new KvClient(${JSON.stringify({ endpoints: [follower.url, silent.url], timeoutMs: 60_000 })});
    for (const key of ['first', 'second']) await kv.get(key);
    console.log(process.getActiveResourcesInfo().filter((name) => /TCP|Timeout/.test(name)));`;
  await using service = new RunningService(await project.program('searching', program), [], project.folder);
  expect([await service.end(), service.output, silent.requests[0]]).toEqual([0, '[]\n', 'GET /kv/graft-probe']);
});

test('the client works with a node of release 3.0, and sends it batches', async () => {
  const nodes = await startCluster(releasedProgram(), ['a']);
  await expect(clientOf([{ url: nodes[0].peerUrl }]).get('k')).rejects.toThrow(/refused.*peer port/);
  const kv = clientOf(nodes);
  for (const key of ['..', 'a/%+ b']) {
    const version = await kv.set(key, 'v', { ttlMs: 315_359_999_999 });
    expect(await kv.getEntry(key)).toEqual({ key, value: 'v', version, expiresAtMs: expect.any(Number) });
    expect(await kv.delete(key)).toBe(true);
  }
  const batches = recordBatches();
  const { progress, check } = await startWorkload(nodes);
  await vi.waitUntil(() => batches.some(({ status, calls }) => status === 200 && calls.length > 1), WAIT);
  await progress();
  await check();
});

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

// Real processes of graft kv that serve their clients over TLS.
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/built-release.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { KvClient } from '../../../src/client/index.js';
import { PATIENT_FLAGS } from '../../docs/patient-timings.js';
import { compiledSourceDir } from '../../support/compiled.js';
import { temporaryFiles } from '../../support/temporary-files.js';
import { Authority } from '../../transport/http/certificates.js';
import { HttpNetwork } from '../../verification/chaos/http-network.js';
import { graftHere } from '../graft-here.js';
import { GraftProcess } from '../graft-process.js';

const IDS = ['a', 'b', 'c'];
const TOKEN = 'Zq8sVb2LmXw4Tn6RkYp0';
const HTTPS = ['--serve-cert=served.cert', '--serve-key=served.key', '--client-ca=served.ca'];
const WAIT = { timeout: 120_000, interval: 100 };
const CLIENTS = 300;
/** Long enough for a slow machine. A fault lasts until every lock has been renewed, so none can simply outlast it. */
const LOCK_TTL_MS = 60_000;
const RENEW_EVERY_MS = 1_000;
vi.setConfig({ testTimeout: 600_000 });

/** Three nodes that are not started yet. They reach each other with mutual TLS, through links that can be cut. */
async function createCluster() {
  await using peerAuthority = await Authority.create();
  await using authority = await Authority.create();
  const write = await temporaryFiles();
  const cwd = dirname(await write('tokens', TOKEN));
  const identities = { peer: await peerAuthority.issue(IDS), served: await authority.issue(['localhost']) };
  for (const [name, parts] of Object.entries(identities))
    for (const [part, pem] of Object.entries(parts)) await write(`${name}.${part}`, pem);
  const tls = await authority.issue(['client']);
  const [network, ports] = [await HttpNetwork.start(IDS), await freePorts(2 * IDS.length)];
  const current = `${await compiledSourceDir()}/cli/main.js`;
  const peerFlags = (id: string) => [
    '--cluster=locks',
    `--peers=${Object.entries(network.driverOf(id).peers).map(([to, url]) => `${to}=${url.replace('http', 'https')}`)}`,
    ...['cert', 'key', 'ca'].map((part) => `--tls${part}=${join(cwd, `peer.${part}`)}`),
  ];
  const nodes = IDS.map((id, at) => {
    const [port, health] = ports.slice(2 * at);
    const line = `kv --voters=${IDS} --id=${id} --dir=${id} --serve=${port} --http=${health} --token-file=tokens`;
    return {
      id,
      address: `localhost:${port}`,
      process: undefined as GraftProcess | undefined,
      ready: () =>
        vi.waitFor(
          async () => expect(await (await fetch(`http://127.0.0.1:${health}/ready`)).text(), id).toBe('ready\n'),
          WAIT,
        ),
      /** Stops the previous process, if there is one, and resolves when the new one is ready. */
      async start(flags: readonly string[], program = current) {
        if (this.process) expect(await this.process.end('SIGTERM'), this.process.output).toBe(0);
        this.process = GraftProcess.startProgram(
          program,
          [...line.split(' '), ...peerFlags(id), ...PATIENT_FLAGS, ...flags],
          { cwd },
        );
        await this.ready();
      },
    };
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.process?.stop()));
    await network[Symbol.asyncDispose]();
  });
  const leader = () =>
    vi.waitUntil(async () => {
      const { stdout } = await graftHere(['status', ...peerFlags('a')]);
      return nodes.find(({ id }) => stdout.startsWith(`locks: ${id} leads`));
    }, WAIT);
  const client = (first: number) => {
    const endpoints = nodes.map((_, at) => nodes[(first + at) % nodes.length].address);
    const kv = new KvClient({ endpoints, token: TOKEN, tls, timeoutMs: LOCK_TTL_MS });
    onTestFinished(() => kv.close());
    return kv;
  };
  return { nodes, network, leader, client };
}

test('300 clients keep their locks and see every change, while a leader is frozen, one is cut off, and all nodes restart', async () => {
  const { nodes, network, leader, client } = await createCluster();
  await Promise.all(nodes.map((node) => node.start(HTTPS)));
  const holders = await Promise.all(
    Array.from({ length: CLIENTS }, async (_, at) => {
      const [kv, key] = [client(at), `locks/${at}`];
      return { kv, key, version: await create(kv, key, LOCK_TTL_MS), renewedIn: '', seen: [] as string[] };
    }),
  );
  const writer = client(0);
  const { version: after } = await writer.list();
  const written: string[] = [];
  const problems = new Set<string>();
  let phase = 'start';
  // Each of these ends with an error when its client is closed, after the test.
  const inBackground = (name: string, work: () => Promise<void>) =>
    void work().catch((error) => problems.add(`${phase}, ${name}: ${error.code} ${error.message}`));

  for (const [at, holder] of holders.entries()) {
    const { kv, key, version, seen } = holder;
    // Without a prefix, the expiry of any lock would show up here too.
    inBackground('watcher', async () => {
      for await (const { changes } of kv.watch({ after })) seen.push(...changes.map((change) => change.key));
    });
    inBackground('renewal', async () => {
      await sleep((at / CLIENTS) * RENEW_EVERY_MS);
      for (;;) {
        const calledIn = phase;
        if (!(await kv.renew(key, { version, ttlMs: LOCK_TTL_MS }))) throw new Error('the lock is lost');
        holder.renewedIn = calledIn;
        await sleep(RENEW_EVERY_MS);
      }
    });
  }
  inBackground('writer', async () => {
    for (;;) {
      const key = `changes/${written.length}`;
      await create(writer, key);
      written.push(key);
      await sleep(250);
    }
  });
  /** Waits until every client has renewed its lock and seen a write, both of which began after this call. */
  const expectProgress = async (name: string) => {
    phase = name;
    const count = written.length + 2;
    const behind = () => holders.filter(({ renewedIn, seen }) => renewedIn !== name || seen.length < count).length;
    await vi.waitFor(
      () => problems.size > 0 || expect([behind(), written.length >= count], name).toEqual([0, true]),
      WAIT,
    );
    expect([...problems]).toEqual([]);
    for (const { seen } of holders) expect(seen.slice(0, count), name).toEqual(written.slice(0, count));
  };
  await expectProgress('healthy');

  const frozen = await leader();
  frozen.process.signal('SIGSTOP');
  await expectProgress('frozen');
  frozen.process.signal('SIGCONT');
  await frozen.ready();

  // Its clients still reach it.
  const cutOff = await leader();
  const repairs = network
    .linesAt({ kind: 'member', member: cutOff.id })
    .flatMap(({ link }) => [link.up, link.down].map((way) => way.add({ kind: 'silence' })));
  await expectProgress('cut off');
  for (const repair of repairs) repair();
  await cutOff.ready();

  for (const node of nodes) {
    await node.start(HTTPS);
    await expectProgress(`${node.id} restarted`);
  }
  const versions = (locks) => Object.fromEntries(locks.map(({ key, version }) => [key, version]));
  expect(versions((await writer.list({ prefix: 'locks/' })).entries)).toEqual(versions(holders));
});

/** Creates a key that no other client writes, and returns its version. The condition makes it safe to repeat. */
async function create(kv: KvClient, key: string, ttlMs?: number): Promise<number> {
  const transaction = { conditions: [{ key, version: 0 }], writes: [{ key, value: 'mine', ttlMs }] };
  for (let timeoutMs = 3_000; ; timeoutMs *= 2) {
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      const result = await kv.transaction(transaction, { signal });
      return result.succeeded ? result.version : result.conflicts[0].version;
    } catch (error) {
      if (!signal.aborted && error.code !== 'OUTCOME_UNKNOWN') throw error;
    }
  }
}

test('a cluster of release 0.4 moves to HTTPS node by node, and serves old and new clients meanwhile', async () => {
  const old = join(await builtRelease('d0b6a89'), 'dist/cli/main.js');
  const { nodes, client } = await createCluster();
  const [a, b, c] = nodes;
  const readAsOldClient = async (key: string) => {
    const env = { GRAFT_KV_TOKEN: TOKEN, GRAFT_KV_ENDPOINTS: nodes.map(({ address }) => `http://${address}`).join() };
    await using get = GraftProcess.startProgram(old, ['kv', 'get', key, '--timeout=2m'], { env });
    await get.end();
    return get.output;
  };
  // Node c has been upgraded, and has kept its command line.
  await Promise.all([a.start([], old), b.start([], old), c.start([])]);
  const kv = client(1);
  for (const node of [a, b]) {
    await node.start(HTTPS);
    await create(kv, node.id);
    expect(await readAsOldClient(node.id)).toBe('mine');
  }
  await c.start(HTTPS);
  expect((await kv.list()).entries.map(({ key }) => key)).toEqual(['a', 'b']);
  expect(await readAsOldClient('a')).toContain('use https://');
});

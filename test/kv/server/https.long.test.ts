// Real processes of graft kv that serve their clients over TLS.
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { KvClient } from '../../../src/client/index.ts';
import { graftHere } from '../../cli/graft-here.ts';
import { GraftProcess } from '../../cli/graft-process.ts';
import { PATIENT_FLAGS } from '../../docs/patient-timings.ts';
import { GRAFT_MAIN } from '../../support/built.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority } from '../../transport/http/certificates.ts';

const IDS = ['a', 'b', 'c'];
const TOKEN = 'Zq8sVb2LmXw4Tn6RkYp0';
const HTTPS = ['--serve-cert=served.cert', '--serve-key=served.key', '--client-ca=served.ca'];
const WAIT = { timeout: 120_000, interval: 100 };
const CLIENTS = 300;
const LOCK_TTL_MS = 30_000;
const RENEW_EVERY_MS = 3_000;
vi.setConfig({ testTimeout: 600_000 });

const RELAY = `for (const [from, port] of JSON.parse(process.argv[1]))
  net.createServer({ noDelay: true }, (socket) =>
    stream.pipeline(socket, net.connect({ host: '127.0.0.1', port, noDelay: true }), socket, () => {}),
  ).listen(from, '127.0.0.1');`;

/** Links each pair of nodes through a process. A proxy in this one would delay heartbeats while the clients are busy. */
async function startNetwork() {
  const ports = await freePorts(IDS.length ** 2);
  const port = (from: string, to: string) => ports[IDS.indexOf(from) * IDS.length + IDS.indexOf(to)];
  const links = ['ab', 'bc', 'ca'].map(([one, other]) => {
    const routes = [
      [port(one, other), port(other, other)],
      [port(other, one), port(one, one)],
    ];
    const relay = new Subprocess(process.execPath, ['-e', RELAY, JSON.stringify(routes)]);
    onTestFinished(() => relay.stop());
    return { ends: [one, other], relay };
  });
  const signalLinks = (id: string, signal: NodeJS.Signals) => {
    for (const { ends, relay } of links) if (ends.includes(id)) relay.signal(signal);
  };
  return { port, signalLinks };
}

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
  const [network, ports] = [await startNetwork(), await freePorts(2 * IDS.length)];
  const current = GRAFT_MAIN;
  const peerFlags = (id: string) => [
    '--cluster=locks',
    `--peers=${IDS.map((to) => `${to}=https://127.0.0.1:${network.port(id, to)}`)}`,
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
      async start(flags: readonly string[]) {
        if (this.process) expect(await this.process.end('SIGTERM'), this.process.output).toBe(0);
        this.process = GraftProcess.startProgram(
          current,
          [...line.split(' '), ...peerFlags(id), ...PATIENT_FLAGS, ...flags],
          { cwd },
        );
        await this.ready();
      },
    };
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.process?.stop()));
  });
  onTestFailed(() => console.log(nodes.map((node) => node.process?.output.slice(-4_000)).join('\n')));
  const leader = () =>
    vi.waitUntil(async () => {
      const { stdout } = await graftHere(['status', ...peerFlags('a')]);
      return nodes.find(({ id }) => stdout.startsWith(`locks: ${id} leads`));
    }, WAIT);
  const client = (first = 0) => {
    const endpoints = nodes.map((_, at) => nodes[(first + at) % nodes.length].address);
    const kv = new KvClient({ endpoints, token: TOKEN, tls, timeoutMs: WAIT.timeout });
    onTestFinished(() => kv.close());
    return kv;
  };
  return { nodes, network, leader, client };
}

test('300 clients keep their locks and see every change, while a leader is frozen, one is cut off, and all nodes restart', async () => {
  const { nodes, network, leader, client } = await createCluster();
  await Promise.all(nodes.map((node) => node.start(HTTPS)));
  const problems = new Set<string>();
  const writer = client();
  const after = await create(writer, 'start');
  const written = ['changes/0'];
  await create(writer, written[0]);
  let phase = 'start';
  const addHolder = async (at: number) => {
    const [kv, key] = [client(at), `locks/${at}`];
    const holder = { key, version: await create(kv, key, LOCK_TTL_MS), seen: [], renewedIn: '' };
    const watch = async () => {
      for await (const { changes } of kv.watch({ prefix: 'changes/', after }))
        holder.seen.push(...changes.map((change) => change.key));
    };
    const keepRenewing = async () => {
      for (;;) {
        await sleep(RENEW_EVERY_MS);
        const calledIn = phase;
        if (!(await kv.renew(key, { version: holder.version, ttlMs: LOCK_TTL_MS }))) throw new Error('a lock is lost');
        holder.renewedIn = calledIn;
      }
    };
    // Both end when the client is closed, after the test.
    for (const work of [watch, keepRenewing]) work().catch((error) => problems.add(`${phase}: ${error}`));
    return holder;
  };
  const holders = [];
  while (holders.length < CLIENTS)
    holders.push(...(await Promise.all(Array.from({ length: 30 }, (_, at) => addHolder(holders.length + at)))));
  // Once this has expired, every lock that remains owes that to its renewals.
  await create(writer, 'unrenewed', LOCK_TTL_MS);
  const write = async (count: number) => {
    for (let left = count; left > 0; left--) {
      written.push(`changes/${written.length}`);
      await create(writer, written.at(-1));
    }
  };
  /** Every client renews its lock, and then sees a new write and all earlier ones. */
  const expectProgress = async (name: string) => {
    phase = name;
    await write(5);
    await vi.waitUntil(() => problems.size > 0 || holders.every(({ renewedIn }) => renewedIn === name), WAIT);
    await write(1);
    await vi.waitUntil(() => problems.size > 0 || holders.every(({ seen }) => seen.length >= written.length), WAIT);
    expect([...problems], name).toEqual([]);
    for (const { seen } of holders) expect(seen, name).toEqual(written);
  };

  const frozen = await leader();
  frozen.process.signal('SIGSTOP');
  await expectProgress('frozen');
  frozen.process.signal('SIGCONT');
  await frozen.ready();

  // Its clients still reach it.
  const cutOff = await leader();
  network.signalLinks(cutOff.id, 'SIGSTOP');
  await expectProgress('cut off');
  network.signalLinks(cutOff.id, 'SIGCONT');
  await cutOff.ready();

  for (const node of nodes) await Promise.all([node.start(HTTPS), expectProgress(`${node.id} restarts`)]);
  await vi.waitUntil(async () => (await writer.get('unrenewed')) === undefined, WAIT);
  await expectProgress('restarted');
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

test('a cluster moves to HTTPS node by node, and serves clients of either scheme meanwhile', async () => {
  const { nodes, client } = await createCluster();
  const [a, b, c] = nodes;
  const readOverHttp = async (key: string) => {
    const env = { GRAFT_KV_TOKEN: TOKEN, GRAFT_KV_ENDPOINTS: nodes.map(({ address }) => `http://${address}`).join() };
    await using get = await GraftProcess.start(['kv', 'get', key, '--timeout=2m'], { env });
    await get.end();
    return get.output;
  };
  await Promise.all(nodes.map((node) => node.start([])));
  const kv = client();
  for (const node of [a, b]) {
    await node.start(HTTPS);
    await create(kv, node.id);
    expect(await readOverHttp(node.id)).toBe('mine');
  }
  await c.start(HTTPS);
  expect((await kv.list()).entries.map(({ key }) => key)).toEqual(['a', 'b']);
  expect(await readOverHttp('a')).toContain('use https://');
});

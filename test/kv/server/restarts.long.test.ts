// Real processes of graft kv under load: clean restarts, and few descriptors.
import { once } from 'node:events';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { KvClient } from '../../../src/client/index.ts';
import { GRAFT_MAIN } from '../../support/built.ts';

const LIMIT = { timeout: 60_000, interval: 100 };

async function startCluster(ids: string[], { descriptors = 1_024, flags = [] as string[] }) {
  const folder = await mkdtemp(join(tmpdir(), 'graft-kv-restarts-'));
  const [peers, ports, nodes] = [[] as string[], [] as number[], [] as Subprocess[]];
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    await rm(folder, { recursive: true });
  });
  for (const id of ids) {
    peers.push(`${id}=http://127.0.0.1:${await freePort()}`);
    ports.push(await freePort());
  }
  const endpoints = ports.map((port) => `http://127.0.0.1:${port}`);
  const start = async (at: number) => {
    const args = `kv -c flags --voters ${ids} --peers ${peers} --id ${ids[at]} --serve ${ports[at]}`.split(' ');
    const command = [
      process.execPath,
      GRAFT_MAIN,
      ...args,
      ...flags,
      '--initial-cluster-state=new',
      '--dir',
      join(folder, ids[at]),
    ];
    nodes[at] = new Subprocess('sh', ['-c', `ulimit -n ${descriptors} && exec "$@"`, 'sh', ...command]);
    await vi.waitFor(async () => expect((await fetch(`${endpoints[at]}/kv/none`)).status).toBe(404), LIMIT);
  };
  await Promise.all(ids.map((_, at) => start(at)));
  return { nodes, ports, endpoints, start };
}

test('a rolling restart under load gives no error to clients of this release or of 3.0', async () => {
  const old = await import(pathToFileURL(join(builtRelease(), 'dist/client/index.js')).href);
  const { nodes, endpoints, start } = await startCluster(['a', 'b', 'c'], { flags: ['--timings', 'relaxed'] });
  for (const at of nodes.keys()) {
    const ordered = [...endpoints.slice(at), ...endpoints.slice(0, at)];
    const clients = [KvClient, old.KvClient].map((Client) => new Client({ endpoints: ordered, timeoutMs: 60_000 }));
    for (const client of clients) onTestFinished(() => client.close());
    const errors: string[] = [];
    const stopping = nodes[at];
    let [writes, isWriting] = [0, true];
    const writers = Array.from({ length: 32 }, async (_, key) => {
      for (; isWriting; writes++) {
        await clients[key % 2].set(`${key}`, 'v').catch(({ message }) => errors.push(message));
        // The shutdown needs requests in flight. The next process needs processor time to start.
        if (stopping.hasEnded) await sleep(500);
      }
    });
    try {
      await vi.waitUntil(() => writes > 200, LIMIT);
      await stopping.end('SIGTERM');
      await start(at);
    } finally {
      isWriting = false;
      await Promise.all(writers);
    }
    expect(errors).toEqual([]);
  }
}, 240_000);

test('more clients than descriptors leave some for the log, and the node says what to raise', async () => {
  const {
    nodes: [node],
    ports: [port],
  } = await startCluster(['a'], { descriptors: 256 });
  const sockets = Array.from({ length: 300 }, () =>
    connect(port, '127.0.0.1')
      .on('error', () => undefined)
      .resume(),
  );
  onTestFinished(() => sockets.forEach((socket) => void socket.destroy()));
  await once(sockets[299], 'close');
  if (process.platform === 'linux') expect((await readdir(`/proc/${node.pid}/fd`)).length).toBeLessThan(192);
  await node.prints(/refuses clients, because 96 connections are open.*ulimit -n/);
}, 120_000);

// graft run with a program that does not run: another node runs it, and people can see the problem. Also programs that
// have finished.
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { ClusterClient } from '../../../src/client/index.ts';
import { NatsInquirer } from '../../../src/transport/nats/index.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';

let server: NatsServer;
const folder = fileDirectory();
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(async () => {
  await server.stop();
});

const LIMIT = { timeout: 30_000, interval: 50 };
/** Timings with which a busy machine causes no change of leader. */
const STEADY = ['--election-timeout-min', '3s', '--election-timeout-max', '3.3s', '--heartbeat-interval', '300ms'];

function start(id: string, cluster: string, program: readonly string[], more: readonly string[] = []) {
  const node = ['--cluster', cluster, '--voters', 'a,b', '--id', id, '--log', join(folder, `${cluster}-${id}.json`)];
  return GraftProcess.start(['run', ...node, '--server', server.url, ...STEADY, ...more, '--', ...program]);
}

function clientOf(cluster: string) {
  return new ClusterClient({ cluster, inquirer: new NatsInquirer({ servers: server.url }) });
}

test('if the folder of the program is gone, another node runs it, and status shows why until the folder is back', async () => {
  const installed = async (id: string) => {
    await mkdir(join(folder, id));
    const program = join(folder, id, 'worker');
    await writeFile(program, '#!/bin/sh\necho "$GRAFT_NODE_ID works as $$"\nexec sleep 600\n', { mode: 0o755 });
    return [program];
  };
  await using a = await start('a', 'moved', await installed('a'));
  await using b = await start('b', 'moved', await installed('b'));
  await vi.waitUntil(() => /works/.test(a.stdout + b.stdout), LIMIT);
  const [first, second, id] = /works/.test(a.stdout) ? ([a, b, 'a'] as const) : ([b, a, 'b'] as const);

  await rename(join(folder, id), join(folder, 'gone'));
  process.kill(Number(/works as (\d+)/.exec(first.stdout)?.[1]), 'SIGKILL');
  await second.says(/works/);
  await first.logs(/failed 5 times in a row, the last time with spawn .*worker ENOENT; .* backs off for/);
  await using client = clientOf('moved');
  const { leader, troubles } = await client.status();
  expect(leader).toBe(id === 'a' ? 'b' : 'a');
  expect(troubles).toEqual([`${id} does not stand for election, since its work has failed: see its log`]);
  expect((await graftHere(['status', '-c', 'moved', '--server', server.url])).code).toBe(4);

  await rename(join(folder, 'gone'), join(folder, id));
  await vi.waitFor(async () => {
    const { nodes, troubles: left } = await client.status();
    expect([left, nodes.find((node) => node.isLeader)?.heir]).toEqual([[], id]);
  }, LIMIT);
  second.signal('SIGTERM');
  await vi.waitFor(() => expect(first.stdout.match(/works/g)).toHaveLength(2), LIMIT);
});

test('a leader whose program keeps failing is shown as one without working work, to people and to Prometheus', async () => {
  const options = ['--priority', '0'];
  await using _witness = await start('b', 'failing', ['true'], options);
  const [port = 0] = await freePorts(1);
  await using _leader = await start('a', 'failing', ['false'], ['--metrics', String(port)]);
  await using client = clientOf('failing');
  const scrape = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  await vi.waitFor(async () => {
    const [{ troubles }, metrics] = await Promise.all([client.status(), scrape()]);
    expect(troubles).toEqual(['a leads, and its work fails again and again: see its log']);
    expect(metrics).toContain('graft_work{cluster="failing",id="a",state="failing"} 1');
  }, LIMIT);
});

test('a leader whose guard is stopped, so that nothing runs, is shown as one without working work until the guard goes on', async () => {
  await using a = await start('a', 'stopped', ['sh', '-c', 'echo ran; sleep 0.5']);
  await using _witness = await start('b', 'stopped', ['true'], ['--priority', '0']);
  await a.says(/ran/);
  const guard = await a.guard();
  await using client = clientOf('stopped');
  const workOf = async () => (await client.status()).nodes.find(({ id }) => id === 'a')?.work;
  process.kill(guard, 'SIGSTOP');
  try {
    await vi.waitUntil(async () => (await workOf()) === 'failing', LIMIT);
  } finally {
    process.kill(guard, 'SIGCONT');
  }
  await vi.waitUntil(async () => (await workOf()) === 'running', LIMIT);
});

test('with --on-exit stay, a successful program runs once in a term and its node keeps leading; a failing one runs again', async () => {
  const mark = join(folder, 'was-here');
  const script = `echo ran $GRAFT_TERM; test -e ${mark} || { touch ${mark}; exit 1; }`;
  const program = ['sh', '-c', script];
  await using a = await start('a', 'stays', program, ['--on-exit', 'stay']);
  await using b = await start('b', 'stays', program, ['--on-exit', 'stay']);
  const isDone = /done for this term: this node stays leader/;
  await vi.waitUntil(() => isDone.test(a.stderr + b.stderr), LIMIT);
  const [first, second, id] = isDone.test(a.stderr) ? ([a, b, 'a'] as const) : ([b, a, 'b'] as const);
  const ran = first.stdout;
  expect(ran).toMatch(/^(ran \d+\n)\1$/);
  await using client = clientOf('stays');
  await vi.waitFor(async () => {
    const { leader, nodes, missing } = await client.status();
    expect([leader, nodes.find((node) => node.id === leader)?.work, missing]).toEqual([id, 'done', []]);
  }, LIMIT);
  expect(second.stdout).toBe('');
  await first.end('SIGKILL');
  expect(first.stdout).toBe(ran);
});

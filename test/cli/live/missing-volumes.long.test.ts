// graft init and missing volumes, with real processes over NATS. Members a and b have the default initial cluster state.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { graftInit } from '../../docs/graft-init.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess, NEEDS_INIT } from '../graft-process.ts';

const LIMIT = { timeout: 60_000, interval: 200 };
const IDS = ['a', 'b', 'c'];
const NOT_FOUND = /found no working cluster.*\(empty directory: a, b, c\)/;

test.each([
  { command: ['kv', '-c', 'flags', '--serve', '0'], query: ['status', '-c', 'flags'], exitCode: 3, refill: [] },
  { command: ['voters'], query: ['voters', 'status'], exitCode: 4, refill: ['--replace'] },
])('graft $command.0 waits for missing volumes', { timeout: 240_000 }, async ({ command, query, exitCode, refill }) => {
  await using server = await NatsServer.start();
  const cwd = await mkdtemp(join(tmpdir(), 'graft-missing-volumes-'));
  const ports = await ReservedPorts.reserve(1);
  const [port] = ports.all;
  await ports.take(port);
  const running = new Map<string, GraftProcess>();
  const stopAll = () => Promise.all([...running.values()].map((each) => each.end('SIGKILL')));
  onTestFinished(() => stopAll().then(() => rm(cwd, { recursive: true })));

  async function start(id: string, volume: string, more: readonly string[] = []): Promise<void> {
    const args = [...command, '--voters', IDS.join(), '--id', id, '--dir', `${volume}-${id}`, ...more];
    const options = { cwd, env: { NATS_URL: server.url, ...NEEDS_INIT } };
    if (id === 'c') args.push('--initial-cluster-state', 'existing', '--http', `127.0.0.1:${port}`);
    running.set(id, await GraftProcess.start(args, options));
  }
  async function restartAll(volume: string): Promise<void> {
    await stopAll();
    for (const id of IDS) await start(id, volume);
  }
  const untilStatus = (code: number, readiness: RegExp) =>
    vi.waitFor(async () => {
      const response = await fetch(`http://127.0.0.1:${port}/ready`);
      expect(`${response.status} ${await response.text()}`).toMatch(readiness);
      const status = await graftHere([...query, '--server', server.url, '--json']);
      expect(status.code, status.stdout).toBe(code);
      expect(JSON.parse(status.stdout).missing).toEqual([]);
      return JSON.parse(status.stdout);
    }, LIMIT);
  const identityOf = ({ nodes, voters }) => nodes?.[0].replica.clusterId ?? voters[0].listNumber;

  await graftInit(cwd, 'volume-a');
  await restartAll('volume');
  await running.get('b').logs(/volume-b belongs to no cluster.* run graft init .* If a volume is missing/);
  await untilStatus(exitCode, /^503 has an empty directory/);
  await graftInit(cwd, 'volume-b');
  await restartAll('volume');
  await untilStatus(exitCode, /^503 has an empty directory/);
  await graftInit(cwd, 'volume-c');
  const identity = identityOf(await untilStatus(0, /^200/));
  expect(identity).toBeGreaterThan(0);

  await restartAll('unmounted');
  for (const id of IDS) await running.get(id).logs(/CLUSTER_NOT_FOUND/);
  const { troubles } = await untilStatus(exitCode, /^503 has an empty directory/);
  expect(troubles).toEqual([expect.stringMatching(NOT_FOUND)]);

  await restartAll('volume');
  expect(identityOf(await untilStatus(0, /^200/))).toBe(identity);

  await running.get('c').end('SIGKILL');
  await start('c', 'unmounted', refill);
  await untilStatus(0, /^200/);
});

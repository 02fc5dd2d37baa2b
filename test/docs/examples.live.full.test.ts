// The programs in examples/ do what its README says. test/transport/http/example.long.test.ts runs examples/leader.
import { readFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect, onTestFailed, test, vi } from 'vitest';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { REPEATED_SIGNALS } from '../support/repeated-signals.ts';
import { initAsShown } from './graft-init.ts';
import { manualPath } from './pages.ts';
import { PATIENT_TIMINGS } from './patient-timings.ts';
import { RunningService } from './running-service.ts';
import { UserProject } from './user-project.ts';

const WAIT = { timeout: 90_000, interval: 200 };
vi.setConfig({ testTimeout: 300_000 });

/** Copies an example into a project that has the library installed, and returns its path there. */
async function install(example: string, project: UserProject): Promise<string> {
  const program = join(project.folder, basename(example));
  const source = await readFile(manualPath(`examples/${example}`), 'utf8');
  // With the default timings, replicas that get a small share of a processor keep losing their leases.
  const timings = `$& timings: ${JSON.stringify(PATIENT_TIMINGS)},`;
  await writeFile(program, source.replace(/Replica(?:Host)?\.start\(\{/, timings));
  return program;
}

function shardCountOf({ output }: RunningService): number {
  return (output.match(/^took /gm)?.length ?? 0) - (output.match(/^released /gm)?.length ?? 0);
}

test('shards: two workers own six each, one owns all twelve after the other has stopped, and a new tenant gets its jobs', async () => {
  await using server = await JetstreamCluster.start(1);
  await using project = await UserProject.create();
  const program = await install('shards/worker.mjs', project);
  const environment = { ...REPEATED_SIGNALS, NATS_URL: server.urls.join() };
  const start = () => new RunningService(program, [], project.folder, environment);
  await using a = start();
  await using b = start();
  await vi.waitFor(() => expect([a, b].map(shardCountOf)).toEqual([6, 6]), WAIT);
  expect(await a.end('SIGINT'), a.output).toBe(0);
  await vi.waitFor(() => expect([a, b].map(shardCountOf)).toEqual([0, 12]), WAIT);
  const send = await install('shards/send.mjs', project);
  await using known = new RunningService(send, ['7', 'hello'], project.folder, { NATS_URL: server.urls.join() });
  await using _new = new RunningService(send, ['acme', 'welcome'], project.folder, { NATS_URL: server.urls.join() });
  await vi.waitFor(() => expect(known.output).toMatch(/^queued for the worker with pid \d+\n/), WAIT);
  await vi.waitFor(() => expect(b.output).toContain('tenant 7: hello\n'), WAIT);
  await vi.waitFor(() => expect(b.output).toContain('tenant acme: welcome\n'), WAIT);
});

test('shared-state: the stock never goes below zero, and a replica recovers it after a lost disk', async () => {
  await using project = await UserProject.create();
  await using ports = await ReservedPorts.reserve(6);
  const program = await install('shared-state/stock.mjs', project);
  await initAsShown('examples/README.md', project.folder, 'stock-a stock-b stock-c');
  const [peerPorts, apiPorts] = [ports.all.slice(0, 3), ports.all.slice(3)];
  const start = (at: number) =>
    new RunningService(
      program,
      ['abc'.charAt(at), peerPorts.join(), String(apiPorts[at])],
      project.folder,
      REPEATED_SIGNALS,
    );
  const request = async (at: number, change?: number) => {
    const method = change === undefined ? 'GET' : 'POST';
    const response = await fetch(`http://127.0.0.1:${apiPorts[at]}/apples?change=${change}`, { method });
    return `${response.status} ${(await response.text()).trim()}`;
  };
  const untilReads = (at: number, count: number) =>
    vi.waitFor(async () => expect(await request(at)).toBe(`200 ${count}`), WAIT);

  for (const port of ports.all) await ports.take(port);
  await using a = start(0);
  await using b = start(1);
  await using c = start(2);
  onTestFailed(() => console.error([a, b, c].map(({ output }) => output).join('\n')));
  for (const at of [0, 1, 2]) await untilReads(at, 0);
  expect(await request(0, 5)).toBe('200 5');
  expect(await request(1, -2)).toBe('200 3');
  expect(await request(2, -4)).toBe('409 only 3 in stock');

  await a.end('SIGKILL');
  await rm(join(project.folder, 'stock-a'), { recursive: true });
  await using _replacement = start(0);
  await untilReads(0, 3);
  expect(await b.end('SIGTERM'), b.output).toBe(0);
});

test('sharded-map: keys go to different groups, and a host serves all of them after a lost disk or after joining', async () => {
  await using project = await UserProject.create();
  await using ports = await ReservedPorts.reserve(8);
  const program = await install('sharded-map/map.mjs', project);
  await initAsShown('examples/README.md', project.folder, 'sharded-a sharded-b sharded-c');
  const [peerPorts, apiPorts] = [ports.all.slice(0, 4), ports.all.slice(4)];
  const start = (at: number) =>
    new RunningService(
      program,
      ['abcd'.charAt(at), peerPorts.join(), String(apiPorts[at])],
      project.folder,
      REPEATED_SIGNALS,
    );
  // Every request is idempotent, so it is repeated while a process starts or a group has no leader.
  const answers = (at: number, key: string, expected: string, init?: RequestInit) =>
    vi.waitFor(async () => {
      const response = await fetch(`http://127.0.0.1:${apiPorts[at]}/${key}`, init);
      expect(`${response.status} ${(await response.text()).trim()}`).toBe(expected);
    }, WAIT);

  for (const port of ports.all) await ports.take(port);
  await using a = start(0);
  await using b = start(1);
  await using _c = start(2);
  await answers(0, 'apple', '200 stored in shard-2', { method: 'PUT', body: 'red' });
  await answers(1, 'pear', '200 stored in shard-7', { method: 'PUT', body: 'green' });
  await answers(2, 'apple', '200 red');

  await a.end('SIGKILL');
  await rm(join(project.folder, 'sharded-a'), { recursive: true });
  await using _replacement = start(0);
  await answers(0, '', '200 apple\npear');
  await answers(0, 'pear', '404 not found', { method: 'DELETE' });
  await using _d = start(3);
  await answers(3, '', '200 apple');
  expect(await b.end('SIGTERM'), b.output).toBe(0);
});

// docs/reference/client.md: its first example is run against a cluster.
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { AskedCluster, VOTERS } from '../client/inquirers.ts';
import { codeBlocks } from './code-blocks.ts';
import { readPage } from './pages.ts';
import { RunningService } from './running-service.ts';
import { UserProject } from './user-project.ts';

const { path, text } = await readPage('docs/reference/client.md');
const programs = codeBlocks(path, text).filter(({ language }) => language === 'ts');
const address = 'nats://127.0.0.1:4222';

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server.stop());

test('its first example names the leader and every node', async () => {
  const [block] = programs.filter(({ mark }) => mark === 'runs: against three nodes');
  await using cluster = new AskedCluster(server.url);
  for (const id of VOTERS) await cluster.start(id, { cluster: { name: 'reports', voters: VOTERS } });
  await vi.waitUntil(() => cluster.leader !== undefined, 20_000);
  await using project = await UserProject.create();
  const program = await project.program('asks', block?.code.replace(address, server.url) ?? '');
  await using service = new RunningService(program, [], project.folder);
  expect(await service.end(), service.output).toBe(0);
  expect(service.output).toMatch(/^[abc] leads term \d+\na (?:LEADER|FOLLOWER) \d/);
  expect(service.output.match(/ LEADER /g)).toHaveLength(1);
  expect(service.output.match(/ FOLLOWER /g)).toHaveLength(2);
});

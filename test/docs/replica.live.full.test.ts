// The replicated map and the hosts in the guides do what the text around them says, on three real processes.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { codeBlocks } from './code-blocks.ts';
import { initAsShown } from './graft-init.ts';
import { readPage } from './pages.ts';
import { RunningService } from './running-service.ts';
import { UserProject } from './user-project.ts';

const { path, text } = await readPage('docs/guide/map.md');

test('three copies count their starts: one of them through a kill and a lost disk', async () => {
  const code = codeBlocks(path, text).find(({ mark }) => mark === 'runs: three replicas')?.code ?? '';
  await using server = await NatsServer.start();
  await using project = await UserProject.create();
  const address = 'nats://127.0.0.1:4222';
  expect(code).toContain(address);
  const program = await project.program('owners', code.replace(address, server.url));
  await initAsShown(path, project.folder, 'owners-a owners-b owners-c');
  const start = (id: string) => new RunningService(program, [id], project.folder);

  await using a = start('a');
  await using b = start('b');
  await using c = start('c');
  await Promise.all([a, b, c].map((copy) => copy.prints(/^\w has started 1 times$/m)));

  await a.end('SIGKILL');
  await rm(join(project.folder, 'owners-a'), { recursive: true });
  await using again = start('a');
  await again.prints(/^a has started 2 times$/m);
  await b.prints(/^a has started 2 times$/m);
  expect(await c.end('SIGTERM'), c.output).toBe(0);
});

test('three hosts create a group each, and one finds all of them after a restart', async () => {
  const guide = await readPage('docs/guide/groups.md');
  const code = codeBlocks(guide.path, guide.text).find(({ mark }) => mark === 'runs: three hosts')?.code ?? '';
  await using server = await NatsServer.start();
  await using project = await UserProject.create();
  const address = 'nats://127.0.0.1:4222';
  expect(code).toContain(address);
  const program = await project.program('shop', code.replace(address, server.url));
  await initAsShown(guide.path, project.folder, 'shop-a shop-b shop-c');
  const start = (id: string) => new RunningService(program, [id], project.folder);

  await using a = start('a');
  await using b = start('b');
  await using c = start('c');
  await Promise.all([a, b, c].map((host) => host.prints(/^start 1 of (\w); groups: .*tenant-\1/m)));

  expect(await a.end('SIGTERM'), a.output).toBe(0);
  await using again = start('a');
  await again.prints(/^start 2 of a; groups: tenant-a,tenant-b,tenant-c$/m);
});

// The start of docs/reference/grpc.md on real processes, with other ports.
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { REPEATED_SIGNALS } from '../support/repeated-signals.ts';
import { codeBlocks } from './code-blocks.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';
import { RunningService } from './running-service.ts';
import { UserProject } from './user-project.ts';

const LIMIT = { timeout: 45_000, interval: 100 };

test('three nodes elect over gRPC, the commands show the leader and make it hand over, and Ctrl-C ends them', async () => {
  const { path, text } = await readPage('docs/reference/grpc.md');
  await using ports = await ReservedPorts.reserve(3);
  const withPorts = text.replace(/:740(\d)\b/g, (_, place) => `:${ports.all[Number(place)]}`);
  const marked = (mark: string) => codeBlocks(path, withPorts).find((block) => block.mark === `runs: ${mark}`)?.code;
  await using project = await UserProject.create();
  await using command = await InstalledCommand.create();
  await writeFile(join(project.folder, 'node.mjs'), marked('three times over gRPC') ?? '');
  await ports[Symbol.asyncDispose]();
  const nodes = ['a', 'b', 'c'].map((id) => new RunningService('node.mjs', [id], project.folder, REPEATED_SIGNALS));
  for (const node of nodes) onTestFinished(() => node[Symbol.asyncDispose]());
  const leaders = () => nodes.filter(({ output }) => /^\w leads term \d+$/m.test(output));
  await vi.waitUntil(() => leaders().length > 0, LIMIT);

  const script = marked('against the nodes over gRPC') ?? '';
  const run = () => promisify(execFile)('sh', ['-ec', script], { env: { PATH: command.path } });
  // `graft status` fails until all three have started.
  expect((await vi.waitFor(run, LIMIT)).stdout).toMatch(/\bleads\b/);
  await vi.waitUntil(() => leaders().length > 1, LIMIT);
  expect(await Promise.all(nodes.map((node) => node.end('SIGINT')))).toEqual([0, 0, 0]);
}, 150_000);

// docs/reference/cli.md: what it shows is typed, and its table of exit codes is the program's.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { EXIT } from '../../src/cli/exit.ts';
import { graftHere } from '../cli/graft-here.ts';
import { fileDirectory } from '../support/temporary-files.ts';
import { codeBlocks } from './code-blocks.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';
import { PATIENT_FLAGS } from './patient-timings.ts';
import { ShellCommand } from './shell-command.ts';

const { path, text } = await readPage('docs/reference/cli.md');
const blocks = codeBlocks(path, text);
const marked = (mark: string) => blocks.find((block) => block.mark === mark)?.code ?? '';

// One test starts a dozen processes, which is slow on a busy machine.
vi.setConfig({ testTimeout: 180_000 });

let server: NatsServer;
const folder = fileDirectory();
let command: InstalledCommand;
let env: NodeJS.ProcessEnv;
beforeAll(async () => {
  server = await NatsServer.start();
  command = await InstalledCommand.create();
  env = { PATH: command.path, NATS_URL: server.url };
});
afterAll(async () => {
  await server.stop();
  await command[Symbol.asyncDispose]();
});

test('the HTTP client is named in a version that the library takes', () => {
  const [, name = '', major] = /`graft run --peers` needs `(\w+)@(\d+)`/.exec(text) ?? [];
  expect(manifest.peerDependencies).toHaveProperty([name]);
  expect(manifest.devDependencies[name]).toMatch(`^${major}.`);
});

test('the exit codes are those that the program has', () => {
  const rows = [...text.matchAll(/^\| (\d+) \| /gm)].map(([, code]) => Number(code));
  expect(rows).toEqual(Object.values(EXIT).sort((one, other) => one - other));
});

test('three terminals, as shown: one program works; killed, another one works; the commands beside it do what they say', async () => {
  await writeFile(join(folder, 'worker.sh'), marked('runs: worker.sh'));
  const line = marked('runs: three terminals').trim();
  expect(line).toContain('--id a --log ./a.vote');
  const flagsOf = (id: string) => `--id ${id} --log ./${id}.vote ${PATIENT_FLAGS.join(' ')}`;
  const start = (id: string) =>
    new ShellCommand(line.replace('--id a --log ./a.vote', flagsOf(id)), { cwd: folder, env });
  await using a = start('a');
  await using b = start('b');
  await using c = start('c');
  const terminals = [a, b, c];
  const tokens = (one: ShellCommand) =>
    [...one.output.matchAll(/works, token (\d+)/g)].map(([, token]) => Number(token));
  const newestToken = () => Math.max(0, ...terminals.flatMap(tokens));
  await vi.waitUntil(() => newestToken() > 0, 30_000);
  // Two nodes are enough to elect, and `graft status` fails until the third one has started.
  const status = ['status', '--cluster', 'reports', '--server', server.url];
  await vi.waitFor(async () => expect(await graftHere(status)).toMatchObject({ code: 0 }), 30_000);

  const lines = marked('runs: each line').trim().split('\n');
  expect(lines.map((each) => each.split(' ')[1])).toEqual(['status', 'status', 'step-down', 'watch', 'log']);
  for (const each of lines) {
    await using typed = new ShellCommand(each, { cwd: folder, env });
    const before = newestToken();
    expect(await typed.end(), `${each}\n${typed.output}`).toBe(0);
    if (each.includes('step-down')) await vi.waitUntil(() => newestToken() > before, 30_000);
  }
  await vi.waitFor(() => expect(terminals.map((one) => one.output).join('')).toMatch(/^\w tidies up$/m), 30_000);

  const token = newestToken();
  expect(token).toBeGreaterThan(1);
  await terminals.find((one) => tokens(one).includes(token))?.end('SIGKILL');
  await vi.waitUntil(() => newestToken() > token, 30_000);
});

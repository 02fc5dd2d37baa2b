// The manual's listings for pools on PostgreSQL, on a real server.
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { PASSWORD, PostgresServer } from '../../scripts/harness/postgres-server.mjs';
import { ensurePostgres } from '../../scripts/install/ensure-postgres.mjs';
import { codeBlocks } from './code-blocks.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';
import { RunningService } from './running-service.ts';
import { ShellCommand } from './shell-command.ts';
import { UserProject } from './user-project.ts';

const pages = await Promise.all(['docs/guide/pools.md', 'docs/reference/postgres.md'].map(readPage));
const blocks = pages.flatMap(({ path, text }) => codeBlocks(path, text));
const shown = (mark: string) => blocks.find((each) => each.mark === `runs: ${mark}`)?.code ?? '';

let server: PostgresServer;
let project: UserProject;
let program: string;

beforeAll(async () => {
  server = await PostgresServer.start(await ensurePostgres());
  project = await UserProject.create();
  program = await project.program('service', shown('copies on PostgreSQL'));
}, 600_000);

afterAll(async () => {
  await server?.[Symbol.asyncDispose]();
  await project?.[Symbol.asyncDispose]();
});

const start = (url: string) => new RunningService(program, [], project.folder, { DATABASE_URL: url });
const tokenOf = ({ output }: RunningService) => Number(output.match(/(?<= leads with token )\d+/g)?.at(-1) ?? 0);

function newLeader(copies: readonly RunningService[], former = 0): Promise<RunningService> {
  return vi.waitFor(() => copies.find((copy) => tokenOf(copy) > former) ?? Promise.reject(new Error('nobody leads')), {
    timeout: 30_000,
  });
}

test('copies elect one of them, which the status shows; after Ctrl-C and after SIGTERM another one leads', async () => {
  await using a = start(server.url);
  await using b = start(server.url);
  await using c = start(server.url);
  const first = await newLeader([a, b, c]);

  await using command = await InstalledCommand.create();
  const env = { PATH: command.path, DATABASE_URL: server.url };
  await using status = new ShellCommand(`sh -c '${shown('status on PostgreSQL')}'`, { cwd: project.folder, env });
  expect(await status.end(), status.output).toBe(0);
  expect(status.output).toContain('nightly-report');

  await first.end('SIGINT');
  const second = await newLeader([a, b, c], tokenOf(first));
  expect(await second.end('SIGTERM'), second.output).toBe(0);
  await newLeader([a, b, c], tokenOf(second));
});

test('a role that may not create tables leads after the grants of the reference', async () => {
  await server.sql(`CREATE ROLE app LOGIN PASSWORD '${PASSWORD}'`, 'CREATE DATABASE restricted');
  const adminUrl = server.url.replace(/postgres$/, 'restricted');
  const asAdmin = (text: string) => server.run('psql', adminUrl, '-Xq', '-v', 'ON_ERROR_STOP=1', '-c', text);
  await asAdmin('REVOKE ALL ON SCHEMA public FROM PUBLIC');
  const url = adminUrl.replace('graft:', 'app:');

  await using refused = start(url);
  expect(await refused.end()).toBe(1);
  const [, creation = '', grants] = /administrator run: (.*?)(GRANT .*)/.exec(refused.output) ?? [];
  expect(grants?.replaceAll('"', ''), refused.output).toBe(shown('grants').trim().replaceAll('\n', ' '));

  await asAdmin(creation + shown('grants'));
  await using admitted = start(url);
  await newLeader([admitted]);
});

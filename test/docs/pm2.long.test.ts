// The pm2 command of docs/operations/deploying.md, with the real pm2.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test, vi } from 'vitest';
import { installNpmPackages } from '../../scripts/install/install-npm-package.mjs';
import { toolFolder } from '../../scripts/install/install-package.mjs';
import { codeOf, readPage } from './pages.ts';
import { UserProject } from './user-project.ts';

const VERSION = '7.1.4';
const HOME = toolFolder(`pm2-${VERSION}`);
const WAIT = { timeout: 30_000, interval: 100 };
const SERVICE = `
import { Node } from 'graft-election';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

const rpc = new MockRpcDriver(new MemoryNetwork());
const node = await Node.start({ id: 'a', cluster: { name: 'pm2', voters: ['a'] }, rpc, log: './a.json' });
process.once('SIGINT', () => node.close().then(() => process.exit()));
node.on('elected', () => console.log(process.pid + ' leads'));
`;

beforeAll(async () => {
  if (!existsSync(HOME)) await installNpmPackages(HOME, { pm2: VERSION });
}, 600_000);

test('a new process leads after `pm2 reload` in cluster mode, which starts it beside the old one', async () => {
  const { spans } = codeOf(await readPage('docs/operations/deploying.md'));
  const flags =
    spans
      .find((span) => span.startsWith('pm2 start service.mjs '))
      ?.split(' ')
      .slice(3) ?? [];
  await using project = await UserProject.create();
  const cwd = project.folder;
  const env = {
    ...process.env,
    PM2_HOME: join(cwd, 'pm2'),
    PM2_DISABLE_VERSION_CHECK: 'true',
    PM2_NO_INTERACTION: 'true',
  };
  await mkdir(env.PM2_HOME);
  // Without this file, pm2 looks for a newer version online.
  await writeFile(join(env.PM2_HOME, 'touch'), '1');
  await writeFile(join(cwd, 'service.mjs'), SERVICE);
  const pm2 = (...args: string[]) =>
    promisify(execFile)(process.execPath, [join(HOME, 'node_modules/pm2/bin/pm2'), ...args], { cwd, env });
  const leaders = async () => new Set((await readFile(join(cwd, 'a.log'), 'utf8')).match(/\d+ leads/g)).size;
  try {
    await pm2('start', 'service.mjs', ...flags, '-i', '1', '--merge-logs', '--log', 'a.log');
    await vi.waitFor(async () => expect(await leaders()).toBe(1), WAIT);
    await pm2('reload', 'all');
    await vi.waitFor(async () => expect(await leaders()).toBe(2), WAIT);
  } finally {
    await pm2('kill');
  }
}, 120_000);

// examples/leader: three terminals, no server, curl.
import { execFile } from 'node:child_process';
import { cp, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { manualPath } from '../../docs/pages.ts';
import { DIST } from '../../support/built.ts';
import { REPEATED_SIGNALS } from '../../support/repeated-signals.ts';
import { fileDirectory } from '../../support/temporary-files.ts';

const IDS = ['a', 'b', 'c'];

const folder = fileDirectory();
let ports: readonly number[];
const terminals = new Map<string, Subprocess>();

/** Makes the folder of a user: the example, and the package where `npm install` would put it. */
beforeAll(async () => {
  await cp(manualPath('examples/leader'), folder, { recursive: true });
  const installed = join(folder, 'node_modules/graft-election');
  await mkdir(installed, { recursive: true });
  await symlink(DIST, join(installed, 'dist'), 'dir');
  const exports = { '.': './dist/index.js', './http': './dist/transport/http/index.js' };
  await writeFile(join(installed, 'package.json'), JSON.stringify({ name: 'graft-election', type: 'module', exports }));
  await using reserved = await ReservedPorts.reserve(IDS.length);
  ports = reserved.all;
});

afterAll(async () => {
  await Promise.all([...terminals.values()].map((terminal) => terminal.stop()));
});

function open(id: string): void {
  const env = { ...process.env, ...REPEATED_SIGNALS };
  terminals.set(id, new Subprocess(process.execPath, ['node.mjs', id, ports.join(',')], { cwd: folder, env }));
}

async function curl(...args: readonly string[]): Promise<{ status: number; body: Record<string, unknown> }> {
  const { stdout } = await promisify(execFile)('curl', ['--silent', '--write-out', '%{http_code}', ...args]);
  return { status: Number(stdout.slice(-3)), body: JSON.parse(stdout.slice(0, -3)) };
}

const urlOf = (id: string) => `http://127.0.0.1:${ports[IDS.indexOf(id)]}/cluster`;
const printed = () => [...terminals.values()].map(({ output }) => output).join('');

async function leader(): Promise<string> {
  return await vi.waitFor(async () => {
    for (const id of IDS) {
      if (terminals.get(id)?.hasEnded) continue;
      const { body } = await curl(`${urlOf(id)}/status`);
      if (body['isLeader'] === true) return id;
    }
    throw new Error(`nobody leads: ${printed()}`);
  }, 30_000);
}

/** Waits until all three nodes name the same leader, and that has a successor. */
async function agreedLeader(): Promise<string> {
  return await vi.waitFor(async () => {
    const found = await leader();
    for (const id of IDS) {
      const { body } = await curl(`${urlOf(id)}/status`);
      expect(body).toMatchObject({ id, leader: found, ...(id === found && { heir: expect.any(String) }) });
    }
    return found;
  }, 30_000);
}

const untilPrinted = (id: string, text: string) =>
  expect.poll(() => terminals.get(id)?.output, { timeout: 30_000 }).toContain(`${id}: ${text}`);

test('three terminals elect; curl shows the status, steps the leader down, and another takes over; so does Ctrl-C, and kill -9', async () => {
  for (const id of IDS) open(id);
  const first = await agreedLeader();
  await untilPrinted(first, 'at work in term ');

  const follower = IDS.find((id) => id !== first) ?? '';
  expect((await curl('-X', 'POST', `${urlOf(follower)}/stepdown`)).status).toBe(409);
  expect(await curl('-X', 'POST', `${urlOf(first)}/stepdown`)).toMatchObject({
    status: 200,
    body: { isLeader: false },
  });
  const second = await leader();
  expect(second).not.toBe(first);
  await untilPrinted(first, 'work has ended');
  expect((await curl(`${urlOf(first)}/id`)).body).toEqual({ id: first, cluster: 'example' });

  expect(await terminals.get(second)?.end('SIGINT')).toBe(0);
  expect(await leader()).not.toBe(second);

  open(second);
  const third = await agreedLeader();
  expect(await terminals.get(third)?.end('SIGKILL')).toBe('SIGKILL');
  expect(await leader()).not.toBe(third);
});

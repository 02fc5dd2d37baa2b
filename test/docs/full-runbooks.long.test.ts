// The runbooks for a full map and a full disk, with their commands as they are written.
import { exec } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { GraftProcess } from '../cli/graft-process.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';
import { PATIENT_FLAGS } from './patient-timings.ts';

const { text } = await readPage('docs/operations/recovery.md');
const PATIENTLY = { timeout: 30_000, interval: 100 };

async function startNode(maxSize: string) {
  const cwd = scratchDirectory();
  const [server, command] = await Promise.all([NatsServer.start(), InstalledCommand.create()]);
  const marker = join(cwd, 'full');
  const env = { NATS_URL: server.url, GRAFT_CLUSTER: 'flags', PATH: command.path };
  const args = `kv --id a --voters a --dir a --allow-admin --serve 127.0.0.1:0 --max-size ${maxSize}`.split(' ');
  const fullDisk = { FULL_MARKER: marker, NODE_OPTIONS: `--import ${new URL('./full-disk.mjs', import.meta.url)}` };
  const node = await GraftProcess.start([...args, ...PATIENT_FLAGS], { cwd, env: { ...env, ...fullDisk } });
  onTestFinished(async () => {
    for (const each of [node, server, command]) await each[Symbol.asyncDispose]();
  });
  const served = /(?<=http:\/\/)127\.0\.0\.1:\d+/;
  await node.says(served);
  const [address] = served.exec(node.stdout + node.stderr);
  const put = async (key: string, body = 'value') =>
    (await fetch(`http://${address}/kv/${key}`, { method: 'PUT', body })).status;
  const run = (mark: string) => {
    const script = text.split(`<!-- runs: ${mark} -->`)[1].split(/```(?:sh)?/)[1];
    return promisify(exec)(`set -e${script.replaceAll('127.0.0.1:7500', address)}`, { cwd, env });
  };
  return { node, marker, put, run, rescued: () => readFile(join(cwd, 'rescue.snapshot'), 'latin1') };
}

test('a full map takes two more keys after one is deleted and one has expired', async () => {
  const { put, run } = await startNode('1KiB');
  for (let key = 1; key <= 8; key++) expect(await put(`jobs/${key}`)).toBe(200);
  expect(await put('jobs/a')).toBe(507);
  await run('shrink');
  for (const key of ['jobs/a', 'jobs/b']) await expect.poll(() => put(key), PATIENTLY).toBe(200);
}, 60_000);

test('a full disk gives a backup, also once the log has failed, and takes writes when there is room', async () => {
  const { node, marker, put, run, rescued } = await startNode('64MiB');
  for (const key of [1, 2, 3]) expect(await put(`jobs/${key}`)).toBe(200);
  await writeFile(marker, '');
  await node.says(/the disk is full/);
  expect(await put('more')).toBe(507);
  await run('rescue');
  expect(await rescued()).toContain('jobs/3');
  await run('shrink');
  await rm(marker);
  await expect.poll(() => put('resumed'), PATIENTLY).toBe(200);

  await writeFile(marker, 'quota');
  const writes = Promise.all(Array.from({ length: 80 }, () => put('large', 'x'.repeat(60_000))));
  await node.says(/the log in .* could not be written/);
  await run('rescue');
  expect(await rescued()).toContain('resumed');
  await rm(marker);
  await writes;
  await expect.poll(() => put('more'), PATIENTLY).toBe(200);
}, 90_000);

// The commands of docs/operations/recovery.md, on real processes of graft kv over HTTP.
import { mkdtemp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { withFixedFileName } from '../../docs/code-blocks.ts';
import { readPage } from '../../docs/pages.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess, graft } from '../graft-process.ts';

const IDS = ['a', 'b', 'c'];
const EVENTUALLY = { timeout: 40_000, interval: 300 };

test('a backup is saved, two of three disks are lost and recovered, and the backup is restored', async () => {
  const cwd = await mkdtemp(join(tmpdir(), 'graft-recovery-'));
  const running = new Map<string, GraftProcess>();
  const kill = (...ids: string[]) => Promise.all(ids.map((id) => running.get(id)?.end('SIGKILL')));
  onTestFinished(() => kill(...IDS).then(() => rm(cwd, { recursive: true })));
  const ports = await freePorts(2 * IDS.length);
  const peers = IDS.map((id, at) => `${id}=http://127.0.0.1:${ports[3 + at]}`).join();
  const options = { cwd, env: { GRAFT_CLUSTER: 'flags', GRAFT_VOTERS: IDS.join(), GRAFT_PEERS: peers } };
  const start = async (...ids: string[]) => {
    for (const id of ids) {
      const args = ['kv', '--id', id, '--dir', `./${id}`, '--serve', `${ports[IDS.indexOf(id)]}`, '--allow-admin'];
      running.set(id, await GraftProcess.start(args, options));
    }
  };
  const pages = await Promise.all([readPage('docs/operations/backups.md'), readPage('docs/operations/recovery.md')]);
  const page = pages.map(({ text }) => text).join('\n');
  const asShown = async (mark: string) => {
    const [, block = ''] = new RegExp(`<!-- runs: ${mark} -->\\s*\`\`\`sh([^\`]*)`).exec(page) ?? [];
    for (const line of withFixedFileName(block).trim().split('\n')) {
      expect(await graft(line.trim().split(' ').slice(1), options), line).toMatchObject({ code: 0 });
    }
  };
  const healthy = () =>
    vi.waitFor(async () => {
      const { code, stdout } = await graftHere(['status', '--json'], options);
      const status = JSON.parse(stdout);
      expect([code, status.nodes.filter(({ replica }) => replica.counts).length], stdout).toEqual([0, 3]);
      return status.term;
    }, EVENTUALLY);
  const ask = async (at: number, path: string, init?: RequestInit) => {
    const response = await fetch(`http://127.0.0.1:${ports[at]}${path}`, init);
    return {
      status: response.status,
      text: await response.text(),
      version: Number(response.headers.get('etag')?.slice(1, -1)),
    };
  };

  await start(...IDS);
  const firstTerm = await healthy();
  await ask(0, '/kv/colour', { method: 'PUT', body: 'blue' });
  await asShown('save');
  const green = await ask(0, '/kv/colour', { method: 'PUT', body: 'green' });

  await kill(...IDS);
  await rm(join(cwd, 'b'), { recursive: true });
  await rename(join(cwd, 'c'), join(cwd, 'c.old'));
  await start(...IDS);
  await running.get('a')?.logs(/MAJORITY_LOST.*graft force-new-cluster/);
  await vi.waitFor(async () => {
    expect((await graftHere(['status'], options)).stdout).toMatch(
      /a majority is lost.*force-new-cluster --dir DIR on a /,
    );
  }, EVENTUALLY);
  expect((await ask(0, '/kv?stale')).status).toBe(503);
  const saved = await readFile(join(cwd, 'flags.snapshot'));
  expect((await graft(['snapshot', 'save', 'flags.snapshot', '--stale'], options)).code).toBe(3);
  expect(await readFile(join(cwd, 'flags.snapshot'))).toEqual(saved);
  expect((await readdir(cwd)).filter((name) => name.endsWith('.part'))).toEqual([]);

  await kill(...IDS);
  await asShown('force');
  await start(...IDS);
  const forcedTerm = await healthy();
  const forced = await ask(2, '/kv/colour');
  expect([forced.text, forced.version > green.version, forcedTerm > firstTerm]).toEqual(['green', true, true]);

  await kill('c');
  await rename(join(cwd, 'c'), join(cwd, 'c.new'));
  await rename(join(cwd, 'c.old'), join(cwd, 'c'));
  await start('c');
  expect(await running.get('c')?.end()).toBe(7);
  await running.get('c')?.logs(/CLUSTER_REPLACED/);

  await kill(...IDS);
  for (const id of IDS) await rm(join(cwd, id), { recursive: true });
  await asShown('restore');
  await start(...IDS);
  const restoredTerm = await healthy();
  const restored = await ask(1, '/kv/colour');
  expect([restored.text, restored.version > forced.version, restoredTerm > forcedTerm]).toEqual(['blue', true, true]);
  const put = (version: number) =>
    ask(2, '/kv/colour', { method: 'PUT', body: 'red', headers: { 'if-match': `"${version}"` } });
  expect([(await put(forced.version)).status, (await put(restored.version)).status]).toEqual([412, 200]);
}, 180_000);

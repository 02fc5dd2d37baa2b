// SQLite folders that are named only after the tenant, with real files and kills (rule G24). sqlite.long.test.ts runs these tests.
import { execFile, execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { FIXTURES } from '../compatibility/stored-data-fixtures.ts';
import { codeBlocks } from '../docs/code-blocks.ts';
import { readPage } from '../docs/pages.ts';
import { packages } from './example-copy.ts';

const root = join(tmpdir(), `graft-tenants-${randomUUID()}`);
const node = (cwd, ...args) => promisify(execFile)(process.execPath, args, { cwd, timeout: 50_000 });
const foldersIn = (folder) => readdirSync(join(folder, 'tenants'));

async function run(folder, steps, options = {}) {
  const settings = JSON.stringify({ library: packages.library, driver: packages.sqlite, steps, ...options });
  const { stdout, stderr } = await node(folder, join(import.meta.dirname, 'tenant-host.mjs'), settings);
  return { results: stdout.split('\n').slice(0, -1), stderr };
}

const crash = (...args) => expect(run(...args)).rejects.toMatchObject({ signal: 'SIGKILL' });

/** Unpacks a sample of test/fixtures/stored-tenant-folders. By default, `acme` has three rows and its backup one. */
function storedHost(sample = 'closed') {
  const folder = mkdtempSync(join(root, 'host-'));
  execFileSync('tar', [
    '-xzf',
    join(FIXTURES, `stored-tenant-folders/${sample}.tar.gz`),
    '--no-same-owner',
    '-C',
    folder,
  ]);
  // The log might rebuild a deleted database, but not this file.
  writeFileSync(join(folder, 'tenants/acme/marker'), '');
  return folder;
}

const isOriginal = (folder) => readdirSync(join(folder, 'tenants/acme')).includes('marker');

async function renameFolders(folder) {
  const { path, text } = await readPage('docs/operations/upgrading.md');
  writeFileSync(
    join(folder, 'rename.mjs'),
    codeBlocks(path, text).find(({ code }) => code.includes('renameSync')).code,
  );
  symlinkSync(join(packages.sqlite, '..'), join(folder, 'node_modules'));
  for (const _ of ['once', 'again']) await node(folder, 'rename.mjs', 'tenants');
}

describe('folders of tenants', () => {
  beforeAll(() => void mkdirSync(root));
  afterAll(() => rmSync(root, { recursive: true }));

  test('a failed restore keeps the database, and succeeds after the folders are renamed as the guide says', async () => {
    const folder = storedHost();
    const { results, stderr } = await run(folder, ['restore', 'untilKept', 'count acme']);
    expect([results, isOriginal(folder)]).toEqual([['STATE_MACHINE_FAILED', '3'], true]);
    expect(stderr.match(/folderOf\(\) returned .*acme.* without the id/g)).toHaveLength(1);

    await renameFolders(folder);
    const renamed = await run(folder, ['count acme', 'restore', 'untilDeleted', 'count acme'], { hasId: true });
    expect([renamed.results, foldersIn(folder).length]).toEqual([['3', 'restored', '1'], 1]);
    expect(renamed.stderr).not.toMatch(/folderOf|deleteDatabase/);
  });

  test('the script of the guide renames the folder of a name with a slash', async () => {
    const folder = storedHost();
    await run(folder, ['insert org/eu']);
    await renameFolders(folder);
    expect(readdirSync(join(folder, 'tenants/org'))).toEqual([expect.stringMatching(/^eu\.\d+-\d+$/)]);
  });

  test('the script of the guide changes nothing if one database is inside the folder of another', async () => {
    const folder = storedHost();
    await run(folder, ['insert acme/eu']);
    await expect(renameFolders(folder)).rejects.toThrow('is inside');
    expect(foldersIn(folder)).toEqual(['acme']);
  });

  test('a failed restore keeps the database despite a kill after the refusal', async () => {
    const folder = storedHost();
    await crash(folder, ['restore', 'untilKilled'], { killAt: 'refused' });
    expect([(await run(folder, ['untilKept', 'count acme'])).results, isOriginal(folder)]).toEqual([['3'], true]);
  });

  test('a failed restore keeps the database despite a stored deletion that is pending', async () => {
    const folder = storedHost('pending');
    expect([(await run(folder, ['untilKept', 'count acme'])).results, isOriginal(folder)]).toEqual([['3'], true]);
  });

  test('a restored database survives the pending deletion of the one that was moved away for it', async () => {
    const folder = storedHost('moved-away');
    expect((await run(folder, ['untilKept', 'count acme'], { killAt: 'delete' })).results).toEqual(['1']);
  });

  test.each(['delete', 'halfway', 'deleted'])('a removal that is killed at "%s" is completed', async (killAt) => {
    const folder = storedHost();
    await crash(folder, ['remove acme'], { killAt });
    const { results } = await run(folder, ['untilDeleted', 'count acme', 'remove acme']);
    expect([results, foldersIn(folder)]).toEqual([['0'], []]);
  });

  test('a folder is kept if start refuses its tenant, since that of a similar name may be inside it', async () => {
    const [folder, options] = [storedHost(), { hasId: 'ACME', idSeparator: '/', unknownTenant: 'acme' }];
    await run(folder, ['insert ACME', 'remove acme', 'untilKept'], options);
    expect([isOriginal(folder), (await run(folder, ['count ACME'], options)).results]).toEqual([true, ['1']]);
  });

  test('a folder that a second name has taken over is kept before that starts, although another has its id', async () => {
    const [folder, options] = [storedHost(), { hasId: 'newer', killAt: 'delete' }];
    rmSync(join(folder, 'tenants/acme'), { recursive: true });
    await run(folder, ['insert newer', 'insert ACME'], { ...options, unknownTenant: 'acme' });
    await run(folder, ['count newer', 'remove acme', 'untilKept'], {
      ...options,
      unknownTenant: 'acme',
      slowTenant: 'ACME',
    });
    expect((await run(folder, ['count ACME'], options)).results).toEqual(['1']);
  });

  test.each([
    ['a second name for a folder', ['count acme', 'count ACME', 'remove ACME']],
    ['a name whose folder contains another', ['insert acme/eu', 'remove acme']],
  ])('the removal of %s keeps that', async (_title, steps) => {
    const folder = storedHost();
    const { stderr } = await run(folder, steps);
    expect(isOriginal(folder)).toBe(true);
    expect(stderr).toContain('deleteDatabase() was not called');
  });
});

// graft snapshot in the pipelines and redirections of a real shell.
import { execFile, execFileSync } from 'node:child_process';
import { open, readdir, readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { verifySnapshot } from '../../../src/replica/index.ts';
import { GRAFT_MAIN } from '../../support/built.ts';
import { BARE_ENV, GraftProcess } from '../graft-process.ts';
import { servedMap } from './stage.ts';

async function shell() {
  const stage = await servedMap(12);
  const env = { ...BARE_ENV, ...stage.env, NODE: process.execPath, MAIN: GRAFT_MAIN };
  const run = (line: string) =>
    new Promise((resolve) => {
      const script = `set -o pipefail; snapshot() { "$NODE" "$MAIN" snapshot "$@"; }; ${line}`;
      execFile('bash', ['--norc', '-c', script], { env, cwd: stage.folder }, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, text: stdout + stderr }),
      );
    });
  return { ...stage, run };
}

test('a backup passes through the standard streams and other descriptors', async () => {
  const { run, path } = await shell();
  for (const line of [
    'snapshot save - --json 2> result | gzip | tee 1 | snapshot restore - --dir b --id b',
    'ln -s /dev/stdout out; snapshot save out > 2 && snapshot verify - < 2',
    'snapshot save /dev/fd/3 3>&1 > /dev/null | cat > 3 && snapshot verify <(cat 3)',
  ]) {
    expect(await run(line), line).toMatchObject({ code: 0 });
  }
  const { bytes } = JSON.parse((await readFile(path('result'), 'utf8')).trim().split('\n').at(-1));
  expect(await verifySnapshot(path('1'))).toMatchObject({ bytes });
  expect(await readdir(path('.'))).toEqual(['1', '2', '3', 'a', 'b', 'out', 'result']);
});

test('without a whole backup the exit code is not 0, and the previous one is intact', async () => {
  const { run, save, path } = await shell();
  await save('good');
  const limited = 'trap "" XFSZ; ulimit -f 100;';
  for (const [line, code, text] of [
    ['snapshot save - | head -c 1 > /dev/null', 7, /reader has not taken all/],
    ['snapshot save - 2>&1 | cat', 2, /also the standard error/],
    ['snapshot save - >> good', 2, /already has \d+ bytes/],
    ['snapshot save - >&-', 2, /is a device/],
    ['snapshot save /dev/fd/5', 7, /was not passed/],
    [`${limited} snapshot save good`, 7, /EFBIG/],
    [`${limited} snapshot save - > cut`, 7, /EFBIG/],
    [`${limited} snapshot restore - --dir b --id b < good`, 7, /could not be copied/],
    ['gzip < cut | snapshot restore /dev/stdin --dir b --id b', 7, /truncated/],
  ] as const) {
    expect(await run(line), line).toEqual({ code, text: expect.stringMatching(text) });
  }
  expect(await verifySnapshot(path('good'))).toMatchObject({ name: 'flags' });
  expect(await readdir(path('.'))).toEqual(['a', 'cut', 'good']);
});

test('a signal ends a command whose pipe has stalled, with exit code 10', async () => {
  const { path, env } = await servedMap(12);
  execFileSync('mkfifo', [path('out'), path('in')]);
  await using saving = await GraftProcess.start(['snapshot', 'save', path('out')], { env });
  await using reader = await open(path('out'), 'r');
  await reader.read();
  expect(await saving.end('SIGTERM')).toBe(10);
  await using restoring = await GraftProcess.start([
    'snapshot',
    'restore',
    path('in'),
    '--dir',
    path('b'),
    '--id',
    'b',
  ]);
  await using _writer = await open(path('in'), 'w');
  expect(await restoring.end('SIGTERM')).toBe(10);
  expect(await readdir(path('.'))).toEqual(['a', 'in', 'out']);
});

// Token files that graft kv refuses at a start, and what they do to a running node.
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { graftHere } from '../../cli/graft-here.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { until } from './served-map.ts';

const TOKEN = 'Zq8sVb2LmXw4Tn6RkYp0';
const REFUSED = { code: 2, stderr: expect.stringContaining('has only comments') };

async function nodeWith(content: string) {
  const file = await (await temporaryFiles())('tokens', content);
  const [directory, port, peer] = [join(dirname(file), 'a'), await freePort(), await freePort()];
  const line = `kv -c c --voters a --id a --peers a=http://127.0.0.1:${peer} --serve ${port} --election-timeout-min 100ms --heartbeat-interval 20ms`;
  const run = (signal = AbortSignal.timeout(10_000)) =>
    graftHere([...line.split(' '), '--dir', directory, '--token-file', file], { signal });
  const statusFor = (token: string) =>
    fetch(`http://127.0.0.1:${port}/kv`, { headers: { authorization: `Bearer ${token}`, connection: 'close' } }).then(
      ({ status }) => status,
      () => 0,
    );
  /** Resolves, once `token` is admitted, with a function that stops the node. */
  const start = async (token: string) => {
    const exit = new AbortController();
    const ended = run(exit.signal);
    const stop = async () => {
      exit.abort();
      await ended;
    };
    onTestFinished(stop);
    expect(await Promise.race([ended, until(async () => (await statusFor(token)) === 200)])).toBe(true);
    return stop;
  };
  return { file, directory, run, start, statusFor };
}

test.each([
  [`#${TOKEN}`, 'has only comments'],
  [`# ${TOKEN}`, 'has only comments'],
  [`#${TOKEN}\n#2${TOKEN}`, 'has only comments'],
  ['#', 'has only comments'],
  ['', 'is empty'],
  [`short\n${TOKEN}`, 'is not 16 to 1024'],
  [`${'-'.repeat(20)}\n${TOKEN}`, 'begin it with #'],
  [`${TOKEN} # read-only`, 'write the line as `read-only TOKEN`'],
])('the file %j is refused before anything is written: %s', async (content, advice) => {
  const node = await nodeWith(content);
  const { code, stderr } = await node.run();
  expect([code, stderr]).toEqual([2, expect.stringContaining(advice)]);
  expect(stderr).not.toContain(TOKEN);
  expect(existsSync(node.directory)).toBe(false);
});

test.each(['token-literal', 'token-comments'])('the stored marker %s is ignored', async (marker) => {
  const node = await nodeWith(`#${TOKEN}`);
  await mkdir(node.directory);
  await writeFile(join(node.directory, marker), '');
  expect(await node.run()).toMatchObject(REFUSED);
  await writeFile(node.file, TOKEN);
  await node.start(TOKEN);
  expect((await readdir(node.directory)).filter((name) => name.startsWith('token-'))).toEqual([marker]);
});

test('at a reload a refused line admits nobody, and the rest of the file applies', async () => {
  const [warnings, ruler] = [recordWarnings(), '-'.repeat(20)];
  const node = await nodeWith(`demoted-${TOKEN}\nremoved-${TOKEN}`);
  await node.start(`demoted-${TOKEN}`);
  await writeFile(node.file, `demoted-${TOKEN} # read-only\n${ruler}\nadded-${TOKEN}`);
  await until(async () => (await node.statusFor(`added-${TOKEN}`)) === 200);
  for (const token of [`demoted-${TOKEN}`, `removed-${TOKEN}`, ruler]) expect(await node.statusFor(token)).toBe(401);
  expect(String(await warnings())).toMatch(/line 1 of --token-file .*read-only TOKEN.*next start fails/);
  expect(String(await warnings())).not.toContain(TOKEN);
});

test.each([`#${TOKEN}`, `${TOKEN} # read-only`, ''])('the last token is revoked by a reload of %j', async (content) => {
  const node = await nodeWith(TOKEN);
  await node.start(TOKEN);
  await writeFile(node.file, content);
  await until(async () => (await node.statusFor(TOKEN)) === 401);
  expect(await node.statusFor(`#${TOKEN}`)).toBe(401);
});

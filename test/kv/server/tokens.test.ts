// A token file whose only line begins with #, across restarts of graft kv.
import { rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { KvAccess } from '../../../src/kv/server/kv-access.js';
import { graftHere } from '../../cli/graft-here.js';
import { SAMPLES, SAMPLES_413DDF5, UnpackedSample } from '../../compatibility/stored-data-fixtures.js';
import { temporaryFiles } from '../../support/temporary-files.js';
import { recordWarnings } from '../../support/warnings.js';
import { until } from './served-map.js';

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

test('a lone token that begins with # is accepted with a warning, also after a restart', async () => {
  const warnings = recordWarnings();
  const node = await nodeWith(`#${TOKEN}\n`);
  await (await node.start(`#${TOKEN}`))();
  await node.start(`#${TOKEN}`);
  expect(await node.statusFor(TOKEN)).toBe(401);
  expect(String(await warnings())).toMatch(/the only line of --token-file .* is accepted as a token/);
  expect(String(await warnings())).not.toContain(TOKEN);
});

test('a token that is commented out while the node is stopped stays retired; mutant: not without the marker', async () => {
  const node = await nodeWith(`#first-${TOKEN}`);
  await (await node.start(`#first-${TOKEN}`))();
  await writeFile(node.file, TOKEN);
  await (await node.start(TOKEN))();
  await writeFile(node.file, `#${TOKEN}\n`);
  expect(await node.run()).toMatchObject(REFUSED);
  await rm(join(node.directory, 'token-comments'));
  await writeFile(join(node.directory, 'token-literal'), '');
  await node.start(`#${TOKEN}`);
});

test('a token that replaces a lone # line and is then commented out stays retired, while running and after a restart', async () => {
  const node = await nodeWith(`#first-${TOKEN}`);
  const stop = await node.start(`#first-${TOKEN}`);
  await writeFile(node.file, TOKEN);
  await until(async () => (await node.statusFor(TOKEN)) === 200);
  await writeFile(node.file, `#${TOKEN}`);
  await until(async () => (await node.statusFor(TOKEN)) === 401);
  expect(await node.statusFor(`#${TOKEN}`)).toBe(401);
  await stop();
  expect(await node.run()).toMatchObject(REFUSED);
});

test.each([
  ['0.2 wrote', 'accepted', SAMPLES.kv],
  ['0.3 founded', 'has only comments', SAMPLES_413DDF5.kv],
])('a lone # line in a directory that release %s: %s', async (_release, expected, stored) => {
  await using sample = await UnpackedSample.of(stored);
  const tokenFile = await (await temporaryFiles())('tokens', `#${TOKEN}\n`);
  const open = async () => {
    using _access = await KvAccess.open({
      host: '127.0.0.1',
      tokenFile,
      directory: sample.path('a'),
      warn: expect.fail,
    });
    return 'accepted';
  };
  expect(await open().catch(String)).toContain(expected);
  expect(await open().catch(String)).toContain(expected);
});

test.each([`# ${TOKEN}`, `##${TOKEN}`, `#${TOKEN}\n#2${TOKEN}`, '#the tokens of the shop', `#${'-'.repeat(20)}`, '#'])(
  'the file %j has no token, even for a new node',
  async (content) => expect(await (await nodeWith(content)).run()).toMatchObject(REFUSED),
);

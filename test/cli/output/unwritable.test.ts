// A command whose result cannot be written fails, unless the reader has chosen to leave.

import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough, Writable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { Output } from '../../../src/cli/output/output.ts';
import { runProgram } from '../../../src/cli/program.ts';
import { ReplicaHost } from '../../../src/replica/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { takeText } from '../../support/written.ts';
import { HttpCluster } from '../../transport/http/http-cluster.ts';

async function graftInto(out: Writable, line: string): Promise<{ code: number; stderr: string }> {
  const error = new PassThrough();
  const streams = { out: new Output(out), error: new Output(error) };
  const code = await runProgram({ args: line.split(' '), env: {}, ...streams, onExitRequest: () => () => undefined });
  return { code, stderr: takeText(error) };
}

async function readOnlyFile(): Promise<Writable> {
  const path = join(scratchDirectory(), 'out');
  await writeFile(path, '');
  const file = await open(path, 'r');
  onTestFinished(() => file.close());
  return Object.assign(new Writable(), { fd: file.fd });
}

function failingStream(code: string): Writable {
  return new Writable({ write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })) });
}

test.each(['--version', 'groups --help', 'demo'])('graft %s exits with 7, but with 0 after head', async (line) => {
  const failed = { code: 7, stderr: expect.stringMatching(/^graft: the output is incomplete .*\n$/) };
  expect(await graftInto(await readOnlyFile(), line)).toEqual(failed);
  expect(await graftInto(failingStream('ENOBUFS'), line)).toEqual(failed);
  expect(await graftInto(failingStream('EPIPE'), line)).toEqual({ code: 0, stderr: '' });
});

test('queries report it as JSON, and a watch ends', async () => {
  await using cluster = await HttpCluster.of(['a']);
  await cluster.vacate('a');
  const address = cluster.peers['a'];
  await using host = await ReplicaHost.start({
    id: 'a',
    cluster: { name: 'shop', voters: ['a'] },
    initialClusterState: 'new',
    directory: scratchDirectory(),
    rpc: new HttpRpcDriver({ address, allowAdmin: true }),
    timeoutMs: 60_000,
  });
  await host.open('tenant');
  for (const command of ['groups list', 'members', 'watch']) {
    const { code, stderr } = await graftInto(await readOnlyFile(), `${command} --json -c shop --endpoints ${address}`);
    expect(code, command).toBe(7);
    expect(JSON.parse(stderr)).toMatchObject({ error: 'LOG_WRITE_FAILED' });
  }
});

test('a command that has failed keeps its own exit code', async () => {
  const backup = scratchDirectory();
  const missing = [{ name: 'tenant', code: 'NO_LEADER', message: 'no leader' }];
  await writeFile(join(backup, 'manifest.json'), JSON.stringify({ version: 1, groups: [], missing }));
  expect(await graftInto(await readOnlyFile(), `snapshot verify ${backup}`)).toEqual({
    code: 4,
    stderr: expect.stringContaining('the output is incomplete'),
  });
});

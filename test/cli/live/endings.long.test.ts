// Every command ends when its work has ended, whatever is still open. So a supervisor can rely on the exit code alone.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { REPEATED_SIGNALS } from '../../support/repeated-signals.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { GraftProcess } from '../graft-process.ts';

/** Accepts connections and sends nothing, like a server that was stopped or has run out of memory. */
let silent: Server;
const taken = new Set<Socket>();
const folder = fileDirectory();
beforeAll(async () => {
  silent = createServer((socket) => taken.add(socket.on('error', () => undefined))).listen(0, '127.0.0.1');
  await once(silent, 'listening');
});
afterAll(async () => {
  for (const socket of taken) socket.destroy();
  silent.close();
});

const silentPort = () => (silent.address() as AddressInfo).port;
const nodeOptions = (id: string) => ['--voters', 'a', '--id', id, '--log', join(folder, `${id}.json`)];

/** Far longer than any command waits, and far shorter than the sockets would keep it alive. */
const LIMIT = { timeout: 30_000, interval: 20 };

describe('with a server that accepts connections and sends nothing', () => {
  test.concurrent.each([
    'status --cluster jobs',
    'tune --cluster jobs',
    'watch --cluster jobs',
    'dashboard --listen 0 --cluster jobs',
    'step-down --cluster jobs',
    'status --pool jobs',
    'watch --pool jobs',
    'step-down --member m1 --pool jobs',
    'voters status',
  ])('graft %s ends with code 6 when it has printed the reason', async (command) => {
    await using process = await GraftProcess.start([...command.split(' '), '--server', `127.0.0.1:${silentPort()}`]);
    await process.says(/^graft: .+\n/);
    await vi.waitUntil(() => process.hasEnded, { timeout: 3_000, interval: 20 });
    expect(await process.end()).toBe(6);
  });

  test.concurrent.each([
    ['run', () => ['run', '--cluster', 'jobs', ...nodeOptions('a')], ['--', 'true']],
    ['run --pool', () => ['run', '--pool', 'jobs', '--election', 'nightly'], ['--', 'true']],
    ['voters', () => ['voters', '--id', 'v1', '--voters', 'v1', '--dir', join(folder, 'v1')], []],
  ])('graft %s says why it waits, and ends when it is asked to', async (_, command, program) => {
    await using process = await GraftProcess.start([
      ...command(),
      ...['--server', `127.0.0.1:${silentPort()}`],
      ...program,
    ]);
    await process.says(/no connection to NATS at \S+: no answer in time.*; it is tried again/);
    process.signal('SIGTERM');
    await vi.waitUntil(() => process.hasEnded, LIMIT);
    expect(await process.end()).toBe(0);
  });

  test('graft status ends with code 10 on Ctrl-C, without waiting for an answer', async () => {
    const asked = ['--cluster', 'jobs', '--server', `127.0.0.1:${silentPort()}`];
    const before = taken.size;
    await using process = await GraftProcess.start(['status', ...asked, '--timeout', '10m']);
    await vi.waitUntil(() => taken.size > before, LIMIT);
    process.signal('SIGINT');
    await vi.waitUntil(() => process.hasEnded, LIMIT);
    expect(await process.end()).toBe(10);
  });
});

test('graft run over HTTP ends together with its program, even if a peer holds connections open and sends nothing', async () => {
  await using ports = await ReservedPorts.reserve(1);
  const [port = 0] = ports.all;
  await ports.take(port);
  const peers = `a=http://127.0.0.1:${port},b=http://127.0.0.1:${silentPort()}`;
  const node = ['run', '--cluster', 'web', ...nodeOptions('a'), '--peers', peers, '--on-exit', 'exit'];
  await using process = await GraftProcess.start([...node, '--', 'sh', '-c', 'exit 7']);
  await vi.waitUntil(() => process.hasEnded, LIMIT);
  expect(await process.end()).toBe(7);
});

test('graft kv closes its replica when one Ctrl-C arrives twice, as under npm', async () => {
  await using ports = await ReservedPorts.reserve(2);
  for (const port of ports.all) await ports.take(port);
  const node = ['kv', '--cluster', 'flags', '--id', 'a', '--voters', 'a', '--dir', join(folder, 'repeated')];
  const addresses = ['--peers', `a=http://127.0.0.1:${ports.all[0]}`, '--serve', `${ports.all[1]}`];
  await using process = await GraftProcess.start([...node, ...addresses], { env: REPEATED_SIGNALS });
  await process.says(/a leads in term/);
  expect(await process.end('SIGINT'), process.output).toBe(0);
});

test('graft log of a file that cannot be read to its end, as on a disk that hangs, ends at the second Ctrl-C', async () => {
  const file = join(folder, 'hangs');
  await promisify(execFile)('mkfifo', [file]);
  await using process = await GraftProcess.start(['log', file]);
  // Opening it blocks until somebody reads it. The reader then waits for data that is never written.
  await using writer = await open(file, 'w');
  // The system merges two signals that come together.
  await vi.waitFor(
    () => {
      process.signal('SIGINT');
      expect(process.hasEnded).toBe(true);
    },
    { timeout: 30_000, interval: 200 },
  );
  expect([await process.end(), (await writer.stat()).isFIFO()]).toEqual(['SIGINT', true]);
});

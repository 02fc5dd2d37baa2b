// Output that nobody reads is lost, and nothing else changes. The readers are closed pipes, pipes that nobody reads,
// terminals that are stopped with Ctrl-S, and full disks.
import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { NO_OUTPUT, Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { GRAFT_MAIN } from '../../support/built.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { GraftProcess } from '../graft-process.ts';

const execute = promisify(execFile);

let server: NatsServer;
const folder = fileDirectory();
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(async () => {
  await server.stop();
});

const LIMIT = { timeout: 30_000, interval: 20 };
/** Timings with which a busy machine causes no change of leader. */
const STEADY = ['--election-timeout-min', '3s', '--election-timeout-max', '3.3s', '--heartbeat-interval', '300ms'];

/**
 * Returns the arguments of a node whose program writes to a file when it starts, when it is asked to end, and when it
 * has cleaned up.
 */
function tidying(cluster: string, voters = 'a', id = 'a'): readonly string[] {
  const node = ['--cluster', cluster, '--voters', voters, '--id', id, '--log', join(folder, `${cluster}-${id}.json`)];
  const note = `>> ${diaryOf(cluster)}`;
  // The shell reports its own errors, and would die if nobody could read them.
  const script = `exec 2>/dev/null; trap "sleep 0.3; echo tidied ${id} ${note}; exit 0" TERM; echo up ${id} ${note}; while :; do sleep 0.05; done`;
  return ['run', ...node, '--server', server.url, ...STEADY, '--', 'sh', '-c', script];
}

const diaryOf = (cluster: string) => join(folder, `${cluster}.txt`);
const diary = async (cluster: string) => (await readFile(diaryOf(cluster), 'utf8').catch(() => '')).trim().split('\n');

/** Starts `graft` in a shell that redirects its output. */
async function graftInShell(args: readonly string[], redirection: string): Promise<Subprocess> {
  const line = `exec "$0" "$@" ${redirection}`;
  const child = new Subprocess('sh', ['-c', line, process.execPath, GRAFT_MAIN, ...args], NO_OUTPUT);
  onTestFinished(() => child.stop());
  return child;
}

describe('graft run', () => {
  test('with a dead log collector lets its program end on SIGTERM, hands over, and ends with code 0', async () => {
    await using a = await GraftProcess.start(tidying('deaf', 'a,b', 'a'));
    await using b = await GraftProcess.start(tidying('deaf', 'a,b', 'b'));
    await vi.waitFor(async () => expect((await diary('deaf'))[0]).toMatch(/^up \w$/), LIMIT);
    const [first, second] = (await diary('deaf'))[0] === 'up a' ? [a, b] : [b, a];
    await second.says(/leads term \d+/);
    first.hangUp();
    first.signal('SIGTERM');
    expect(await first.end()).toBe(0);
    await vi.waitFor(async () => expect(await diary('deaf')).toHaveLength(3), LIMIT);
    const [one, other] = first === a ? ['a', 'b'] : ['b', 'a'];
    expect(await diary('deaf')).toEqual([`up ${one}`, `tidied ${one}`, `up ${other}`]);
  });

  test('with its log on a full disk leads, and lets its program end on SIGTERM', async () => {
    const node = await graftInShell(tidying('full'), '2>/dev/full');
    await vi.waitFor(async () => expect(await diary('full')).toEqual(['up a']), LIMIT);
    node.signal('SIGTERM');
    expect(await node.exited).toBe(0);
    expect(await diary('full')).toEqual(['up a', 'tidied a']);
  });

  test('on a terminal that was stopped with Ctrl-S keeps leading and running its program, and ends on SIGTERM', async () => {
    // Each run fills the terminal. The end of a run, and the start of the next one, are written there too.
    const script = `yes & echo "term $GRAFT_TERM" >> ${diaryOf('stopped')}; sleep 0.2`;
    const [command = '', ...rest] = tidying('stopped').slice(0, -1);
    const node = [command, '--first-term', '1', ...rest, script];
    const words = [process.execPath, GRAFT_MAIN, ...node];
    const pidFile = join(folder, 'stopped.pid');
    const line = `echo $$ > ${pidFile}; exec ${words.map((word) => `'${word}'`).join(' ')}`;
    // Nobody reads the output, so it blocks.
    const terminal = new Subprocess('script', ['-qec', line, '/dev/null'], { stderr: 'ignore' });
    const resumeReading = terminal.stopReading();
    onTestFinished(() => terminal.stop());
    await vi.waitFor(async () => expect((await diary('stopped')).length).toBeGreaterThanOrEqual(5), LIMIT);
    expect(new Set(await diary('stopped'))).toEqual(new Set(['term 1']));
    const pid = Number(await readFile(pidFile, 'utf8'));
    process.kill(pid, 'SIGTERM');
    // Its parent waits for a reader too, and does not notice yet.
    await vi.waitFor(
      async () => expect((await execute('ps', ['-o', 'stat=', '-p', `${pid}`])).stdout).toMatch(/^Z/),
      LIMIT,
    );
    resumeReading();
    expect(await terminal.exited).toBe(0);
  });
});

test('graft run that was started with setsid survives its terminal, and hands over when it is asked to', async () => {
  const pidFile = join(folder, 'outliving.pid');
  const words = [process.execPath, GRAFT_MAIN, ...tidying('outliving')];
  const quoted = words.map((word) => `'${word}'`).join(' ');
  // The terminal is closed when the program has started. Nobody is told that this node keeps leading.
  const session = `setsid sh -c 'echo $$ > ${pidFile}; exec "$@"' sh ${quoted} & until test -e ${diaryOf('outliving')}; do sleep 0.1; done`;
  const terminal = new Subprocess('script', ['-qec', session, '/dev/null'], NO_OUTPUT);
  expect(await terminal.exited).toBe(0);
  const pid = Number(await readFile(pidFile, 'utf8'));
  onTestFinished(() => void execute('kill', ['-9', `${pid}`]).catch(() => undefined));
  process.kill(pid, 'SIGTERM');
  await vi.waitFor(async () => expect(await diary('outliving')).toEqual(['up a', 'tidied a']), LIMIT);
  // A process that dies leaves the lock of its log behind.
  const locks = async () =>
    (await readdir(folder)).filter((name) => name.startsWith('outliving') && name.endsWith('.lock'));
  await vi.waitFor(async () => expect(await locks()).toEqual([]), LIMIT);
});

describe('commands whose output nobody reads', () => {
  const asked = () => ['--cluster', 'nobody', '--server', server.url, '--voters', 'x', '--timeout', '100ms'];

  test('graft status has its usual exit code: "graft status | head -1" in a script with pipefail', async () => {
    await using status = await GraftProcess.start(['status', ...asked()]);
    status.hangUp();
    expect(await status.end()).toBe(3);
  });

  test('graft dashboard keeps serving', async () => {
    await using ports = await ReservedPorts.reserve(1);
    const [port = 0] = ports.all;
    await ports.take(port);
    await using dashboard = await GraftProcess.start(['dashboard', '--listen', `127.0.0.1:${port}`, ...asked()]);
    dashboard.hangUp();
    const isServed = () => fetch(`http://127.0.0.1:${port}/`).then(({ ok }) => ok);
    await vi.waitUntil(() => isServed().catch(() => false), LIMIT);
    for (let times = 0; times < 30; times += 1) expect(await isServed()).toBe(true);
    expect(await dashboard.end('SIGTERM')).toBe(0);
  });

  test.each([['watch'], ['demo']])('graft %s, whose output is its purpose, ends with code 0', async (command) => {
    await using reading = await GraftProcess.start([command, '--json', ...(command === 'watch' ? asked() : [])]);
    reading.hangUp();
    await vi.waitUntil(() => reading.hasEnded, LIMIT);
    expect(await reading.end()).toBe(0);
  });
});

// graft run as the first process of a container, which becomes the parent of every process that outlives its own
// parent.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { INIT_SCRIPT, staysFirstProcess } from '../../../src/cli/run/first-process.ts';
import { ShellCommand } from '../../docs/shell-command.ts';
import { GRAFT_MAIN } from '../../support/built.ts';
import { fileDirectory } from '../../support/temporary-files.ts';

const folder = fileDirectory();

/** Makes a process the parent of orphans, like the first one in a container: prctl(2). */
const ADOPTING = `perl -e 'syscall(${process.arch === 'arm64' ? 167 : 157}, 36, 1, 0, 0, 0) == 0 or die; exec @ARGV'`;

/** Starts a program that fails at once, each time with a helper that lives a little longer. */
async function failing(id: string, before = '') {
  const [port = 0] = await freePorts(1);
  const node = `--cluster x --voters ${id} --id ${id} --log ${id}.json --peers ${id}=http://127.0.0.1:${port}`;
  const line = `${ADOPTING} ${before} ${process.execPath} ${GRAFT_MAIN} run ${node} -- sh -c 'sleep 60 & exit 1'`;
  return new ShellCommand(line, { cwd: folder, env: process.env });
}

/** Returns the number of dead children of `command` that it has not reaped. */
async function deadChildren({ pid }: ShellCommand): Promise<number> {
  const { stdout } = await promisify(execFile)('ps', ['-o', 'stat=', '--ppid', `${pid}`]);
  return stdout.split('\n').filter((state) => state.startsWith('Z')).length;
}

const LIMIT = { timeout: 30_000, interval: 50 };
const runs = ({ output }: ShellCommand) => output.match(/the program has ended/g)?.length ?? 0;

test('behind its shell it leaves no dead process, and SIGTERM ends it in good order', async () => {
  await using command = await failing('a', `sh -c ${quoted(INIT_SCRIPT)} graft`);
  await vi.waitUntil(() => runs(command) >= 3, LIMIT);
  await vi.waitFor(async () => expect(await deadChildren(command)).toBe(0), LIMIT);
  expect(await command.end('SIGTERM')).toBe(0);
  await vi.waitFor(() => expect(command.output).toMatch(/has left\n$/), LIMIT);
});

test('twin: without the shell it leaves a dead process after each run', async () => {
  await using command = await failing('b');
  await vi.waitUntil(() => runs(command) >= 3, LIMIT);
  await vi.waitFor(async () => expect(await deadChildren(command)).toBeGreaterThanOrEqual(3), LIMIT);
  expect(await command.end('SIGTERM')).toBe(0);
});

describe('the first process of a container', () => {
  const started = { execPath: '/bin/node', execArgv: ['--no-warnings'], argv: ['/bin/node', '/graft', 'run'], env: {} };

  test('is replaced by the shell, and starts again behind it with the same arguments', () => {
    const execve = vi.fn();
    staysFirstProcess({ ...started, pid: 1, ...{ execve } });
    const words = ['sh', '-c', INIT_SCRIPT, 'graft', '/bin/node', '--no-warnings', '/graft', 'run'];
    expect(execve).toHaveBeenCalledExactlyOnceWith('/bin/sh', words, {});
  });

  test('says if it is still the first process; other processes change nothing', () => {
    const execve = vi.fn();
    expect(staysFirstProcess({ ...started, pid: 1 })).toBe(true);
    expect(staysFirstProcess({ ...started, pid: 2, ...{ execve } })).toBe(false);
    expect(execve).not.toHaveBeenCalled();
  });
});

const quoted = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

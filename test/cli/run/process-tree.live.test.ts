import { expect, onTestFinished, test, vi } from 'vitest';
import { NO_OUTPUT, Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ProcessTable } from '../../../src/cli/run/guard/process-table.ts';
import { ProcessTree } from '../../../src/cli/run/guard/process-tree.ts';
import { imitatePlatform } from '../../support/platform.ts';
import { LAUNCHERS, LaunchedWorkers, until } from './launched-workers.ts';

async function launch(line: string) {
  const workers = new LaunchedWorkers();
  const program = new Subprocess('sh', ['-c', workers.script('w', line)], { ...NO_OUTPUT, group: true });
  onTestFinished(async () => {
    await program.stop();
    workers[Symbol.dispose]();
  });
  await workers.started();
  const table = new ProcessTable();
  const tree = new ProcessTree(table, [{ id: program.pid, start: table.startOf(program.pid) }]);
  return { workers, program, table, tree };
}

/** Records the signals that are really sent. */
function spyOnSignals() {
  const kill = vi.spyOn(process, 'kill');
  onTestFinished(() => kill.mockRestore());
  return kill.mock.calls;
}

const emptied = (tree: ProcessTree) => until(() => tree.remaining(0)?.length === 0);

test.each(['timeout', 'job control', 'setsid'])('on macOS, ps finds the worker behind %s', async (launcher) => {
  imitatePlatform('darwin');
  const { workers, tree } = await launch(LAUNCHERS[launcher]);
  tree.terminate();
  await until(() => {
    tree.terminateOrphans();
    return workers.hasFlushed('w');
  });
  expect(tree.kill({ isLast: true })).toBe(true);
  await emptied(tree);
  expect(workers.isRunning('w')).toBe(false);
});

test('SIGKILL without SIGTERM finds nested sessions, whatever the names of their commands', async () => {
  const { workers, tree } = await launch(`ln -s /bin/sh 'a) Z 1 (b'; setsid './a) Z 1 (b' -c 'setsid ./worker; :'; :`);
  tree.kill();
  await emptied(tree);
  expect(workers.isRunning('w')).toBe(false);
});

test.each([
  ['a detached child that a cached listing lacks is killed with the next one', false],
  ['mutant: SIGKILL by a cached listing lets a new detached child escape', true],
])('%s', async (_title, isLast) => {
  const { workers, program, table, tree } = await launch('setsid ./worker; :');
  const { begunMs, entries } = table.list();
  const earlier = { begunMs, entries: entries.filter(({ session }) => session === program.pid) };
  vi.spyOn(table, 'list')
    .mockImplementation(() => new ProcessTable().list())
    .mockReturnValueOnce(earlier);
  tree.kill({ isLast });
  if (isLast) await program.exited;
  await until(() => {
    tree.kill();
    return tree.remaining(0)?.length === 0;
  });
  expect(workers.isRunning('w')).toBe(isLast);
});

test('mutant: without a list of processes the first group is killed, but the worker behind timeout survives', async () => {
  const { workers, program, table, tree } = await launch(LAUNCHERS.timeout);
  vi.spyOn(table, 'list').mockReturnValue({ begunMs: 0, entries: undefined });
  expect(tree.remaining(0)).toEqual([program.pid]);
  tree.kill();
  expect(await program.exited).toBe('SIGKILL');
  expect(workers.isRunning('w')).toBe(true);
});

test('a detached child gets no SIGTERM while its parent runs, and the parent gets only one', async () => {
  const { program, tree } = await launch('trap : TERM; setsid ./worker; :');
  const signals = spyOnSignals();
  tree.terminate();
  tree.terminateOrphans();
  expect(signals).toEqual([[-program.pid, 'SIGTERM']]);
});

test('a zombie is not waited for', async () => {
  const { program, table, tree } = await launch('./worker & exec sleep 600');
  const worker = () => table.list().entries.find(({ parent }) => parent === program.pid);
  process.kill(worker().pid, 'SIGKILL');
  await until(() => worker().isZombie);
  expect(tree.remaining(0)).toContain(program.pid);
  expect(tree.remaining(0)).not.toContain(worker().pid);
});

test('a process that has reused the pid gets no signal; mutant: without the start time it is killed', async () => {
  const { program, table } = await launch(LAUNCHERS.direct);
  const earlier = [{ id: program.pid, start: table.startOf(process.pid) }];
  const signals = spyOnSignals();
  new ProcessTree(table, earlier).terminate();
  new ProcessTree(table, earlier).kill();
  expect(signals).toEqual([]);
  new ProcessTree(table, [{ id: program.pid }]).kill({ isLast: true });
  expect(await program.exited).toBe('SIGKILL');
});

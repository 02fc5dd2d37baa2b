// Runs before each test file (vitest.config.ts). Tests provoke hundreds of the library's warnings, among which a real
// problem would go unseen. So these are printed only with a failure. Other warnings, such as Node's own, print as usual.
import { afterAll, beforeEach, type RunnerTask, TestRunner } from 'vitest';
import { collectedWarnings } from './collected-warnings.ts';

const { file } = TestRunner.getCurrentSuite();
collectedWarnings.length = 0;

beforeEach(({ onTestFailed, task }) => {
  const first = countWarnings();
  onTestFailed(async () => printFrom(await first, `Warnings during the failed test "${task.name}":`));
});

afterAll(async () => {
  if (hasFailedHook(file)) await printFrom(0, `Warnings of ${file.name}, in which a hook failed:`);
});

function hasFailedHook(task: RunnerTask): boolean {
  return task.type === 'suite' && (task.result?.errors !== undefined || task.tasks.some(hasFailedHook));
}

/** Counts the warnings up to this call. Node.js delivers each in the next tick. */
function countWarnings(): Promise<number> {
  return new Promise((resolve) => process.nextTick(() => resolve(collectedWarnings.length)));
}

async function printFrom(first: number, heading: string): Promise<void> {
  if ((await countWarnings()) > first) console.error([heading, ...collectedWarnings.slice(first)].join('\n'));
}

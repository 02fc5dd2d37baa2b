import { expect, test } from 'vitest';
import { scheduleViewOf } from '../../../src/cli/text/schedule-text.ts';
import { nightly, RUN_MS } from '../health/deployments.ts';

const run = (state: string, instance: string, error?: string) => ({ atMs: RUN_MS, attempt: 1, state, instance, error });

test.each([
  ['web-1', [run('failed', 'web-1', '...')]],
  ['web-1', [run('running', 'web-2'), run('failed', 'web-1', '...')]],
  // A retry has replaced the name of the instance that failed.
  ['the instance that ran it', [run('running', 'web-2', '...'), run('failed', 'web-3', '...')]],
  ['the instance that ran it', undefined],
])("the rest of a schedule's error is in the log of %s", (failedOn, runs) => {
  expect(scheduleViewOf(nightly({ state: 'failed' }, { error: '...', runs }))).toMatchObject({ failedOn });
});

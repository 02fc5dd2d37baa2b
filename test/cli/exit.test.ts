import { expect, test } from 'vitest';
import { GraftError, type GraftErrorCode } from '../../src/base/errors.ts';
import { EXIT, exitCodeOf } from '../../src/cli/exit.ts';

test.each<[GraftErrorCode, number]>([
  ['DRIVER_FAILED', EXIT.unreachable],
  ['NO_ANSWER', EXIT.unanswered],
  ['NO_HEIR', EXIT.refused],
  // Leadership was given up, so nothing was refused.
  ['NO_SUCCESSOR', EXIT.noLeader],
])('a step-down that fails with %s ends with code %i', (code, exit) => {
  expect(exitCodeOf(new GraftError(code, 'as told'))).toBe(exit);
});

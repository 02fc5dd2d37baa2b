// The advice after a blocked event loop names flags, since the user of a command cannot change its code.

import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { Output } from '../../../src/cli/output/output.ts';
import { Terminal } from '../../../src/cli/output/terminal.ts';
import { terminalLogger } from '../../../src/cli/output/terminal-logger.ts';
import { RunLog } from '../../../src/cli/run/run-log.ts';
import { EventLoopDelay } from '../../../src/election/node/event-loop-delay.ts';
import { describeBlock } from '../../../src/pool/member/member.ts';
import { lineWriter } from '../../../src/runtime/logger.ts';
import { Reporter } from '../../../src/runtime/reporter.ts';
import { takeText } from '../../support/written.ts';

function command(json = false) {
  const stream = new PassThrough();
  const out = new Output(stream);
  const terminal = new Terminal({ out, error: out, env: {}, json, noColor: true });
  const clock = { atMs: 0, nowMs: () => clock.atMs };
  const writeLine = lineWriter(terminalLogger(terminal));
  const { report } = new Reporter({ clock, events: { asyncError: true }, writeLine, name: 'graft a' });
  return { terminal, clock, report, printed: () => takeText(stream) };
}

test('a report keeps its numbers and the count of suppressed ones, and names a flag', () => {
  const { clock, report, printed } = command();
  const delay = new EventLoopDelay({ leaseMs: 450, remedy: 'unblockNode', report });
  const line =
    'graft a: EVENT_LOOP_BLOCKED: the event loop was blocked, or the process stopped, for 200 ms or more, and the lease ' +
    'lasts 450 ms. If it happens often, give this process more processor time, or all nodes longer timings, such as ' +
    '--timings relaxed';
  for (let count = 0; count < 3; count++) delay.note(200);
  expect(printed()).toContain(`${line}\n`);
  clock.atMs = 1_000;
  delay.note(200);
  expect(printed()).toContain(`${line} (and 2 more since the last report)\n`);
});

test.each([false, true])('both logs of commands give their own advice, also for a pool (json: %s)', (json) => {
  const { terminal, report, printed } = command(json);
  const error = describeBlock({ delayMs: 200, leaseMs: 450, remedy: 'unblockVoterPool' });
  report(error);
  new RunLog(terminal, 'a').noteError(error);
  expect(printed().match(/processor time, or raise --promise of the voters/g)).toHaveLength(2);
});

test('an error without a remedy stays as it is, whatever its words', () => {
  const { report, printed } = command();
  report(new GraftError('WORK_FAILED', 'the lease lasts 450 ms: break long work up'));
  expect(printed()).toContain('WORK_FAILED: the lease lasts 450 ms: break long work up\n');
});

// The advice after a blocked event loop names flags, since the user of a command cannot change its code.

import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { Output } from '../../../src/cli/output/output.js';
import { Terminal } from '../../../src/cli/output/terminal.js';
import { terminalLogger, withBlockAdvice } from '../../../src/cli/output/terminal-logger.js';
import { RunLog } from '../../../src/cli/run/run-log.js';
import { EventLoopDelay } from '../../../src/node/health.js';
import { describeBlock } from '../../../src/pool/member/member.js';

test.each(['', ' (and 2 more since the last report)'])('a report keeps its numbers, and names a flag%s', (more) => {
  const texts: string[] = [];
  new EventLoopDelay({ leaseMs: 450, inThread: false, report: ({ message }) => texts.push(message + more) }).note(200);
  expect(texts.map(withBlockAdvice)).toEqual([
    'the event loop was blocked, or the process stopped, for 200 ms or more, and the lease lasts 450 ms: if it happens ' +
      `often, give this process more processor time, or all nodes longer timings, such as --timings relaxed${more}`,
  ]);
});

test.each([false, true])('both logs of commands replace the advice, also that of a pool (json: %s)', (json) => {
  const stream = new PassThrough();
  const out = new Output(stream);
  const terminal = new Terminal({ out, error: out, env: {}, json, noColor: true });
  const message = describeBlock({ delayMs: 200, leaseMs: 450, remedy: 'raise promiseMs of the voters' })?.message ?? '';
  terminalLogger(terminal).warn(message);
  new RunLog(terminal, 'a').note({ what: 'error', code: 'EVENT_LOOP_BLOCKED', message });
  expect(String(stream.read()).match(/processor time, or raise --promise of the voters/g)).toHaveLength(2);
});

test('twin: any other text stays as it is', () => {
  expect(withBlockAdvice('the lease lasts 450 ms: see its log')).toBe('the lease lasts 450 ms: see its log');
});

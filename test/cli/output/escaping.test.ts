// Text from users and other processes stays text in logs and on terminals.

import { Console } from 'node:console';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { Output } from '../../../src/cli/output/output.ts';
import { Terminal } from '../../../src/cli/output/terminal.ts';
import { systemClock } from '../../../src/runtime/clock.ts';
import { lineWriter } from '../../../src/runtime/logger.ts';
import { Reporter } from '../../../src/runtime/reporter.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { takeText } from '../../support/written.ts';
import { graftHere } from '../graft-here.ts';

const RAW = 'größe\r\n    at forged\u001b[2J\u009b\u202e';
const ESCAPED = 'größe\\r\\n    at forged\\u001b[2J\\u009b\\u202e';
const failure = () => new GraftError('WORK_FAILED', `the work failed: ${RAW}`, { cause: new Error(RAW) });
const options = { clock: systemClock, events: { asyncError: true } } as const;

test('an error of the work is one line on a console, followed by the frames of its stack', () => {
  const stream = new PassThrough();
  new Reporter({ ...options, name: 'graft', writeLine: lineWriter(new Console(stream)) }).report(failure());
  const [first, second, frame] = takeText(stream).split('\n');
  expect([first, second]).toEqual([`graft: WORK_FAILED: the work failed: ${ESCAPED}`, `Error: ${ESCAPED}`]);
  expect(frame).toMatch(/^ +at .*escaping.test/);
});

test('without a logger it is one line in a warning', async () => {
  const warnings = recordWarnings();
  new Reporter(options).report(failure());
  expect(await warnings()).toMatchObject([{ message: `the work failed: ${ESCAPED}` }]);
});

function terminalWith(json: boolean) {
  const stream = Object.assign(new PassThrough(), { isTTY: true });
  const output = new Output(stream);
  return { terminal: new Terminal({ out: output, error: output, env: {}, json, noColor: false }), stream };
}

test('a terminal escapes results, notes and screens, and keeps its own colours', () => {
  const { terminal, stream } = terminalWith(false);
  const line = `${RAW} ${terminal.paint('red', RAW)} \u001b[31m`;
  const shown = `${ESCAPED} \u001b[31m${ESCAPED}\u001b[0m \\u001b[31m\n`;
  terminal.result({}, [line]);
  terminal.note(RAW);
  terminal.repaint([line]);
  expect(takeText(stream)).toBe(`${shown}${ESCAPED}\n\u001b[H\u001b[J${shown}`);
});

test('escaped JSON keeps its meaning', () => {
  const { terminal, stream } = terminalWith(true);
  terminal.result({ text: RAW }, []);
  const line = takeText(stream);
  expect([line, JSON.parse(line)]).toEqual([`{"text":"${ESCAPED}"}\n`, { text: RAW }]);
});

test('a path in an error of a command is escaped', async () => {
  const { stderr } = await graftHere(['log', `/nonexistent/${RAW}`]);
  expect(stderr).toContain(`/nonexistent/${ESCAPED}`);
  expect(stderr.trimEnd()).not.toMatch(/[\p{Cc}\p{Cf}]/u);
});

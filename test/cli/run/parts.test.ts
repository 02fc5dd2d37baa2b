import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { BackOff } from '../../../src/base/backoff.ts';
import { DEFAULT_TIMINGS, RELAXED_TIMINGS } from '../../../src/base/timings.ts';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { NODE_FLAGS, readTimingFlags, TIMING_FLAGS } from '../../../src/cli/flags/node-flags.ts';
import { table } from '../../../src/cli/output/terminal.ts';
import { isProgram } from '../../../src/cli/run/find-program.ts';
import type { ProgramEnd } from '../../../src/cli/run/guard/guard-messages.ts';
import { PROGRAM_FLAGS, readMarginFlags, readOnExitFlag } from '../../../src/cli/run/run-flags.ts';
import { FailedRuns, RESTART_BACKOFF } from '../../../src/cli/run/supervisor.ts';
import { brief, durationText, elapsed } from '../../../src/cli/text/time-text.ts';

const given = (...args: readonly string[]) =>
  parseFlags({ ...NODE_FLAGS, ...PROGRAM_FLAGS, ...TIMING_FLAGS }, args, {});
const margins = (...args: readonly string[]) => readMarginFlags(given(...args), readTimingFlags(given(...args)));

describe('the margins before the end of the lease', () => {
  test('are two fifths and one fifth of it', () => {
    expect(margins()).toEqual({ warnMs: expect.closeTo(181, 0), killMs: expect.closeTo(90.5, 0) });
    expect(margins('--election-timeout-min', '5s').killMs).toBeCloseTo(904.8, 0);
  });

  test.each([
    [['--kill-before', '5ms'], 'killing takes time'],
    [['--warn-before', '50ms'], 'less than --kill-before'],
    [['--warn-before', '400ms'], 'no room between heartbeats'],
    [['--heartbeat-interval', '200ms'], 'no room between heartbeats'],
  ])('%j leave no time to kill the program, or too little room, and are refused', (args, text) => {
    expect(() => margins(...args)).toThrow(text);
  });
});

test('the longest election timeout follows the shortest one, unless it is given', () => {
  expect(TIMING_FLAGS['election-timeout-max'].default).toBe('twice the minimum');
  expect(DEFAULT_TIMINGS.electionTimeoutMaxMs).toBe(2 * DEFAULT_TIMINGS.electionTimeoutMinMs);
  expect(readTimingFlags(given())).toEqual({});
  expect(readTimingFlags(given('--election-timeout-min', '2s'))).toEqual({
    ...{ electionTimeoutMinMs: 2_000, electionTimeoutMaxMs: 4_000 },
  });
  expect(readTimingFlags(given('--election-timeout-max', '3s'))).toEqual({ electionTimeoutMaxMs: 3_000 });
});

test('timings by name: the relaxed ones are those of the library, and single options override them', () => {
  expect(readTimingFlags(given('--timings', 'default'))).toEqual({});
  expect(readTimingFlags(given('--timings', 'relaxed'))).toEqual(RELAXED_TIMINGS);
  expect(readTimingFlags(given('--timings', 'relaxed', '--election-timeout-min', '4s'))).toEqual({
    ...RELAXED_TIMINGS,
    ...{ electionTimeoutMinMs: 4_000, electionTimeoutMaxMs: 8_000 },
  });
  expect(() => readTimingFlags(given('--timings', 'slow'))).toThrow('--timings is "slow": give default or relaxed');
});

test('--on-exit is one of four', () => {
  const policies = ['restart', 'stay', 'step-down', 'exit'];
  expect(policies.map((policy) => readOnExitFlag(given('--on-exit', policy)))).toEqual(policies);
  expect(() => readOnExitFlag(given('--on-exit', 'again'))).toThrow(
    '--on-exit is "again": give restart, stay, step-down or exit',
  );
});

test('the pauses before a restart double from 100 ms to 30 s, and begin again after a run of 10 s', () => {
  const backOff = new BackOff(RESTART_BACKOFF);
  const waits = Array.from({ length: 11 }, () => backOff.next(50));
  expect(waits).toEqual([100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000]);
  expect([backOff.next(10_000), backOff.next(50)]).toEqual([100, 200]);
});

test('a program fails if it does not start, or ends within 10 s with a code other than 0; five failures in a row are too many', () => {
  const runs = new FailedRuns();
  const failures: readonly ProgramEnd[] = [
    { how: 'exit', code: 1 },
    { how: 'signal', signal: 'SIGSEGV' },
    { how: 'unable', errno: 'ENOENT', message: 'spawn worker ENOENT' },
  ];
  const seen = [0, 1, 2, 0, 1].map((index) => {
    runs.note(failures[index] ?? { how: 'late' }, 9_999);
    return [runs.isFailing, runs.areTooMany];
  });
  expect(seen).toEqual([[false, false], ...Array(3).fill([true, false]), [true, true]]);
  for (const [ending, ranMs] of [
    [{ how: 'exit', code: 0 }, 10],
    [{ how: 'exit', code: 1 }, 10_000],
  ] as const) {
    runs.note({ how: 'exit', code: 1 }, 10);
    runs.note(ending, ranMs);
    expect(runs.inARow).toBe(0);
  }
});

test('a program is found as a shell does it: on the path, or by its own path; a folder is no program', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'graft-path-'));
  await writeFile(join(folder, 'tool'), '#!/bin/sh\n');
  const path = `/nonexistent:${folder}`;
  expect(await isProgram('tool', path)).toBe(false);
  await chmod(join(folder, 'tool'), 0o755);
  expect(await isProgram('tool', path)).toBe(true);
  expect(await isProgram(join(folder, 'tool'), '')).toBe(true);
  expect(await isProgram(folder, '')).toBe(false);
  await rm(folder, { recursive: true });
});

test('the columns of a table are as wide as their visible text, without colour codes', () => {
  const red = '\u001b[31mno\u001b[0m';
  expect(
    table([
      ['id', 'state', 'x'],
      ['a', red, 'y'],
    ]),
  ).toEqual(['id  state  x', `a   ${red}     y`]);
});

test('durations are written in units that people use', () => {
  expect([0, 999, 61_000, 3_600_000, 90_061_000].map(elapsed)).toEqual(['0s', '0s', '1m 1s', '1h', '1d 1h']);
  expect([500, 1_500, 60_000].map(durationText)).toEqual(['500ms', '1500ms', '60s']);
  expect([0.44, 12.4, Number.POSITIVE_INFINITY].map(brief)).toEqual(['0.4 ms', '12 ms', 'no end']);
});

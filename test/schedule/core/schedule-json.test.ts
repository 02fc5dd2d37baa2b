import { expect, test } from 'vitest';
import {
  fitPoolSchedules,
  fitSchedules,
  jsonBytes,
  parseRelayedSchedules,
  readListedSchedules,
} from '../../../src/schedule/core/schedule-json.ts';

const BARE = { name: 'report', pattern: '@daily', timezone: 'UTC' };

test('every field of a status survives the wire', () => {
  const last = { atMs: 1, attempt: 2, state: 'failed', isManual: true } as const;
  const times = { nextMs: 2, lastSuccessMs: 3, lastSkipMs: 4, retryAtMs: 5, overdueMs: 6 };
  const schedules = [{ ...BARE, ...times, last, problem: 'blocked', error: 'SMTP 451' }];
  expect(readListedSchedules(JSON.parse(JSON.stringify(fitSchedules(schedules, 1_000))))).toEqual({ schedules });
});

test('500 schedules never exceed the room, the unhealthy one is kept, and the others are counted', () => {
  const healthy = Array.from({ length: 499 }, (_, index) => ({ ...BARE, name: `s${index}`, nextMs: 1 }));
  for (let room = 400; room < 5_000; room += 37) {
    const fitted = fitSchedules([...healthy, { ...BARE, error: '€'.repeat(200) }], room);
    expect(jsonBytes(fitted)).toBeLessThanOrEqual(room);
    expect(fitted.schedules?.[0]?.name).toBe('report');
    expect(Number(fitted.schedules?.length) + Number(fitted.omittedSchedules)).toBe(500);
  }
});

test("a pool's report exceeds its room only if it is fragmented anyway, or would hide a failure", () => {
  const [healthy, failed] = [[{ ...BARE, nextMs: 1 }], [{ ...BARE, error: 'SMTP 451' }]];
  expect(fitPoolSchedules(healthy, 50)).toEqual({ omittedSchedules: 1 });
  expect(fitPoolSchedules(healthy, -1)).toEqual({ schedules: healthy });
  expect(fitPoolSchedules(failed, 50)).toEqual({ schedules: failed });
});

test('remote text loses control characters and credentials, and invalid values are skipped', () => {
  const sent = { ...BARE, error: `\u001b[2Jpg://u:hunter2@db\n${'x'.repeat(900)}`, nextMs: 1e300, last: 7 };
  const { schedules } = readListedSchedules({ schedules: [null, { ...BARE, name: 'a b' }, sent] });
  expect(schedules).toEqual([{ ...BARE, error: expect.stringMatching(/^(?!.*hunter2)\P{Cc}{200}$/u) }]);
  expect(['{', 'null', '[null]'].flatMap(parseRelayedSchedules)).toEqual([]);
});

// A pattern, a zone or `since` changes while runs are due, or a schedule is new.
import { expect, test } from 'vitest';
import { removedRecord } from '../../src/schedule/core/request-rules.ts';
import { nextScheduleStep } from '../../src/schedule/core/schedule-rules.ts';
import { parseStored } from '../../src/schedule/cron.ts';
import { EPOCH_MS, every, Stage } from './stage.ts';

const HOUR = 3_600;

/** A leader with `pattern` stops just after midnight, and one with `options` follows at `hour`. */
async function editedAt(hour: number, pattern, options) {
  const stage = new Stage();
  const one = stage.start({ pattern }).elect();
  await stage.until(1);
  one.kill();
  await stage.until(hour * HOUR);
  const two = stage.start(options).elect();
  await stage.until(hour * HOUR + 1);
  return { stage, two, history: two.history.map((line) => line.replace(/^[\d.]+/, (second) => second / HOUR)) };
}

test.each([
  ['a run that is due still starts', '0 8 * * *', { pattern: '0 7 * * *' }, ['8 finished 1']],
  ['so it does in another zone', '0 8 * * *', { pattern: '0 8 * * *', timezone: 'Europe/Berlin' }, ['8 finished 1']],
  [
    'a due run of the new pattern takes its place',
    '0 8 * * *',
    { pattern: '0 9 * * *' },
    ['9 finished 1', '8 skipped edited'],
  ],
  ['further missed times are recorded', '0 6-9 * * *', { pattern: '0 5 * * *' }, ['6 finished 1', '7 skipped edited']],
  [
    'times that both patterns have are no skips',
    '0 6,8 * * *',
    { pattern: '0 6-8 * * *' },
    ['8 finished 1', '7 finished 1', '6 finished 1'],
  ],
  ['new times before the edit are not made up', '0 20 * * *', { pattern: '0 * * * *' }, []],
  ['the due run keeps to catchUpMs', '0 8 * * *', { pattern: '0 7 * * *', catchUpMs: 1_000 }, ['8 skipped tooLate']],
])('after an edit at 09:30, %s', async (_what, pattern, options, expected) => {
  expect((await editedAt(9.5, pattern, options)).history).toEqual(expected);
});

test('of a pattern that cannot be parsed, all that follows the due run counts as skipped', async () => {
  const { two } = await editedAt(9.5, every(8 * HOUR), { pattern: '0 7 * * *' });
  expect(two.history).toEqual([`${8 * HOUR} finished 1`, `${8 * HOUR + 0.001} skipped edited`]);
});

test('a due run outlasts an edit, a pause and a further change of leader', async () => {
  const stage = new Stage();
  let leader = stage.start({ pattern: '0 1 * * *' }).elect();
  await stage.until(1);
  await leader.command('pause');
  for (const hour of [1.1, 1.2]) {
    leader.kill();
    await stage.until(hour * HOUR);
    leader = stage.start({ pattern: '0 2 * * *' }).elect();
    await stage.clock.advance(100);
  }
  await stage.until(2.1 * HOUR);
  await leader.command('continue');
  await stage.clock.advance(100);
  expect(stage.started).toEqual([HOUR, 2 * HOUR]);
});

const timetable = parseStored({ pattern: '0 8 * * *', timezone: 'UTC' });
const at = (time: string) => Date.parse(`2024-01-01T${time}Z`);

test.each([
  ['a recent since', undefined, '07:59:40', at('08:00:00')],
  ['a since that is the time of a run', undefined, '08:00:00', at('08:00:00')],
  ['a since of over ten minutes ago', undefined, '07:50:00', at('08:00:00') + 86_400_000],
  ['a recent since, after a removal', removedRecord(undefined, EPOCH_MS), '07:59:40', at('08:00:00')],
  [
    'a recent since, and a removal after its run',
    removedRecord(undefined, at('08:00:10')),
    '07:59:40',
    at('08:00:00') + 86_400_000,
  ],
])('at 08:00:20, a new schedule with %s gets the right first run', (_what, record, since, nextMs) => {
  const step = nextScheduleStep(record, { token: 1, timetable, policy: { sinceMs: at(since) } }, at('08:00:20'));
  expect([step.record.nextMs, step.skipped]).toEqual([nextMs, undefined]);
});

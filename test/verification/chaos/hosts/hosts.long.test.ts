import { expect, test } from 'vitest';
import { ChaosProcess } from '../chaos-process.js';

test('three hosts keep 40 groups through removal, refill, move, restore, kills, a pause, a lost disk and a replaced host', async () => {
  await using chaos = await ChaosProcess.start(['--hosts', '--groups', '40', '--seed', '1']);
  expect(await chaos.end(), chaos.output).toBe(0);
  const { violations, counts } = await chaos.report();
  expect(violations).toEqual([]);
  expect(counts['groupsRead']).toBe(40);
  // A run that was idle shows nothing.
  expect(counts['writesDone']).toBeGreaterThan(0);
  expect(counts['leaderships']).toBeGreaterThan(40);
  expect(await chaos.leftovers()).toEqual([]);
}, 600_000);

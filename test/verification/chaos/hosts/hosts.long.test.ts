import { expect, test } from 'vitest';
import { ChaosProcess } from '../chaos-process.ts';

// More groups than a host starts at once, which is 16 at first. Two are removed, and only one is created again at once.
test('three hosts keep 20 groups through removal, refill, move, restore, kills, a pause, a lost disk and a replaced host', async () => {
  await using chaos = await ChaosProcess.start(['--hosts', '--groups', '20', '--seed', '1']);
  expect(await chaos.end(), chaos.output).toBe(0);
  const { violations, counts } = await chaos.report();
  expect(violations).toEqual([]);
  expect(counts['groupsRead']).toBe(20);
  // A run that was idle shows nothing.
  expect(counts['writesDone']).toBeGreaterThan(0);
  expect(counts['leaderships']).toBeGreaterThan(20);
  expect(await chaos.leftovers()).toEqual([]);
}, 600_000);

// Rule 8 in real processes whose wall clocks are set, as a time service does: that is no sleep of the machine's.
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { describe, expect } from 'vitest';
import { ensureFaketime } from '../../../scripts/install/ensure-faketime.mjs';
import { fileDirectory } from '../../support/temporary-files.ts';
import { WallClock } from '../../support/wall-clock.ts';
import { PATIENT, scenario } from './scenario.ts';

const folder = fileDirectory();
const faketime = ensureFaketime();
const clockNamed = (name: string) =>
  new WallClock(join(folder, name), 'library' in faketime ? faketime.library : undefined);

/** All but the first are more than the lease, which lasts 1.8 s. */
const STEPS_S = [0.4, 2, 3600, -2, -3600];

describe('Three members whose wall clocks are set together, forward and back', () => {
  const nodes = [
    { where: 'on the main thread', options: {} },
    { where: 'in threads of their own', options: { thread: {} } },
  ];
  for (const { where, options } of nodes) {
    const clock = clockNamed(where);
    scenario(`keep their leader, ${where}`, { timings: PATIENT, env: clock.env, ...options }, async ({ cluster }) => {
      const leader = await cluster.untilLed();
      const { leads: term } = leader;
      const told = leader.changes.length;
      for (const step of STEPS_S) {
        clock.step(step);
        // It asks itself every few milliseconds, and the lease is prolonged ten times a second.
        await setTimeout(300);
        expect(leader.leads, `after ${step} s`).toBe(term);
      }
      expect(leader.changes.slice(told)).toEqual([]);
    });
  }
});

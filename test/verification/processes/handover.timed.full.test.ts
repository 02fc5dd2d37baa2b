// Rule 9 in real processes over a real nats-server: leadership that is handed over costs no election timeout.
import { describe, expect } from 'vitest';
import { gapsMs, untilReadyToHandOver } from './handovers.ts';
import { PATIENT, scenario } from './scenario.ts';

/** Nobody campaigns by himself in less: whoever leads sooner than this after another was handed leadership. */
const { electionTimeoutMinMs } = PATIENT;

describe('A leader of three', () => {
  scenario(
    'hands over at SIGTERM long before an election could end, and exits with code 0',
    { timings: PATIENT },
    async ({ cluster }) => {
      const leader = await untilReadyToHandOver(cluster);
      expect(await leader.terminate()).toEqual({ by: 'exit', code: 0 });
      const heir = await cluster.untilLed();
      expect(heir.name).not.toBe(leader.name);
      expect(gapsMs(cluster, leader)).toEqual([expect.toSatisfy((gap) => gap < electionTimeoutMinMs / 2)]);
      expect(leader.changes.slice(-2).map(({ from, to, reason }) => [from, to, reason])).toEqual([
        ['LEADER', 'FOLLOWER', 'steppedDown'],
        ['FOLLOWER', 'CLOSED', 'closed'],
      ]);
    },
  );
});

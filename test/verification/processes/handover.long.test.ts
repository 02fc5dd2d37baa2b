/** More ways to hand leadership over, in real processes (rule 9, leadership transfer). */
import { describe, expect } from 'vitest';
import { withoutMachineDelays } from '../../support/machine-delays.ts';
import { exitsAfterLead, gapsMs, untilReadyToHandOver } from './handovers.ts';
import { PATIENT, scenario } from './scenario.ts';

const { electionTimeoutMinMs } = PATIENT;

describe('A leader of three', () => {
  scenario(
    'hands over as soon if its process exits when lead() has resolved',
    { timings: PATIENT },
    async ({ cluster }) => {
      await exitsAfterLead(cluster);
    },
  );

  scenario(
    'the twin: killed instead, it is missed for an election timeout',
    { timings: PATIENT },
    async ({ cluster }) => {
      const leader = await untilReadyToHandOver(cluster);
      await leader.kill();
      await cluster.untilLed();
      expect(gapsMs(cluster, leader)).toEqual([expect.toSatisfy((gap) => gap > electionTimeoutMinMs / 2)]);
    },
  );

  scenario(
    'hands over as soon if its process exits when lead() has resolved, its node in a thread',
    { timings: PATIENT, thread: {} },
    async ({ cluster }) => {
      await exitsAfterLead(cluster);
    },
  );

  scenario(
    'hands over to the member that it is asked to, and to and fro',
    { timings: PATIENT },
    async ({ cluster }) => {
      const first = await untilReadyToHandOver(cluster);
      for (const heir of [...cluster.others(first), first]) {
        const leader = await cluster.untilLed();
        expect(await cluster.handOver(leader, heir)).toBe(heir.id);
        expect((await cluster.untilLed()).name).toBe(heir.name);
        expect(Math.max(...gapsMs(cluster, leader))).toBeLessThan(electionTimeoutMinMs / 2);
      }
    },
  );
});

describe('A cluster of three', () => {
  scenario(
    'is restarted member by member with SIGTERM, its logs kept, and reports nothing',
    {},
    async ({ cluster }) => {
      for (const id of ['a', 'b', 'c']) {
        await cluster.untilLed();
        const former = cluster.running.find((member) => member.id === id);
        expect(await former?.terminate()).toEqual({ by: 'exit', code: 0 });
        await cluster.start(id);
      }
      await cluster.untilLed();
      expect(cluster.running).toHaveLength(3);
      expect(withoutMachineDelays(cluster.members.flatMap(({ errors }) => errors))).toEqual([]);
    },
  );
});

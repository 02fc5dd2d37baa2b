// Rules 7 and 8 in real processes over a real nats-server that stands still, or is missed for good.
import { setTimeout } from 'node:timers/promises';
import { describe, expect } from 'vitest';
import { withoutMachineDelays } from '../../support/machine-delays.ts';
import { nowUs } from './clock.ts';
import type { Cluster } from './cluster.ts';
import { spansOfAnswers } from './history.ts';
import { PATIENT, scenario } from './scenario.ts';

/** At the default timings (rule 8). */
const LEASE_US = 452_381;
const FREEZE_MS = 3000;

/** When the last answer was given that anybody led. */
function lastAnswerUs({ members }: Cluster): number {
  return Math.max(...members.flatMap(spansOfAnswers).map(({ untilUs }) => untilUs));
}

describe('A cluster of three', () => {
  scenario(
    `has no leader a lease after its nats-server froze, and one leader when ${FREEZE_MS} ms later all that was said comes late`,
    {},
    async ({ cluster, server }) => {
      const { leads: term = 0 } = await cluster.untilLed();
      await server.freeze();
      const frozenUs = nowUs();
      await setTimeout(FREEZE_MS);
      expect(cluster.leaders).toEqual([]);
      expect(lastAnswerUs(cluster)).toBeLessThan(frozenUs + LEASE_US);
      server.thaw();
      expect((await cluster.untilLed()).leads).toBeGreaterThan(term);
      expect(withoutMachineDelays(cluster.members.flatMap(({ errors }) => errors))).toEqual([]);
    },
  );

  scenario(
    'whose clients give up for good closes and says so, and leads again when it is started anew',
    // The leader has to give up before its lease ends.
    { timings: PATIENT, connection: { maxReconnectAttempts: 2, reconnectTimeWait: 50 } },
    async ({ cluster, server }) => {
      const leader = await cluster.untilLed();
      await server.kill();
      await cluster.until('all have given up', () =>
        cluster.members.every(({ errors }) => errors.some(({ code }) => code === 'DRIVER_CLOSED')),
      );
      expect(await cluster.untilLoss(leader)).toMatchObject({ reason: 'steppedDown' });
      await cluster.until('nobody leads', () => cluster.leaders.length === 0);

      await server.restart();
      for (const member of cluster.running) {
        expect(await member.terminate()).toEqual({ by: 'exit', code: 0 });
        await cluster.start(member.id);
      }
    },
  );
});

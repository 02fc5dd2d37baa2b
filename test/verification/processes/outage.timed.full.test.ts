// Rules 7 and 8 in real processes over a real nats-server that dies.
import { describe, expect } from 'vitest';
import { withoutMachineDelays } from '../../support/machine-delays.ts';
import { nowUs } from './clock.ts';
import type { Cluster } from './cluster.ts';
import { spansOfAnswers } from './history.ts';
import { scenario } from './scenario.ts';

/** At the default timings (rule 8). */
const LEASE_US = 452_381;

/** When the last answer was given that anybody led. */
function lastAnswerUs({ members }: Cluster): number {
  return Math.max(...members.flatMap(spansOfAnswers).map(({ untilUs }) => untilUs));
}

describe('A cluster of three', () => {
  scenario(
    'has no leader a lease after its nats-server was killed, and one when it is back',
    {},
    async ({ cluster, server }) => {
      for (let outages = 1; outages <= 2; outages++) {
        const { leads: term = 0 } = await cluster.untilLed();
        await server.kill();
        const killedUs = nowUs();
        await cluster.until('nobody leads', () => cluster.leaders.length === 0);
        expect(lastAnswerUs(cluster)).toBeLessThan(killedUs + LEASE_US);
        await cluster.until('all have noticed', () =>
          cluster.members.every(({ errors }) => withoutMachineDelays(errors).length === outages),
        );
        await server.restart();
        expect((await cluster.untilLed()).leads).toBeGreaterThan(term);
      }
      const errors = withoutMachineDelays(cluster.members.flatMap((member) => member.errors));
      expect(new Set(errors.map(({ code }) => code))).toEqual(new Set(['DRIVER_DISCONNECTED']));
    },
  );
});

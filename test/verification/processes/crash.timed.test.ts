// Rules 1, 5, 7, 8 and 10 in real processes over a real nats-server: members that start, and members that are killed.
import { describe, expect } from 'vitest';
import { withoutMachineDelays } from '../../support/machine-delays.ts';
import { rounds } from '../../support/rounds.ts';
import { CLIENTS } from './clients.ts';
import { scenario } from './scenario.ts';

describe.each(CLIENTS.slice(0, rounds({ quick: 1, all: 2 })))('A cluster whose members use $client', ({ client }) => {
  scenario('of three elects a leader, and another each time that it is killed', { client }, async ({ cluster }) => {
    expect((await cluster.untilLed()).leads).toBeGreaterThan(0);
    for (let kills = 0; kills < rounds({ quick: 1, all: 2 }); kills++) {
      const leader = await cluster.untilLed();
      const { leads: term = 0 } = leader;
      await leader.kill();
      const next = await cluster.untilLed();
      expect(next.leads).toBeGreaterThan(term);
      await cluster.start(leader.id);
    }
    expect(withoutMachineDelays(cluster.members.flatMap(({ errors }) => errors))).toEqual([]);
  });
});

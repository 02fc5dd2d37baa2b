// The advice on timings after leases have expired, from simulated clusters.
import { expect, test } from 'vitest';
import { Round } from '../../src/client/cluster-status.ts';
import { adviseCluster } from '../../src/client/cluster-timings.ts';
import { readArrival } from '../../src/transport/control/node-report.ts';
import { CLUSTER, Sim } from '../election/node/sim.ts';

const FAULTS = {
  'delays all messages': ({ network }) => {
    network.hold();
    return () => network.release();
  },
  'drops all messages': ({ network }) => {
    network.partition(['a'], ['b'], ['c']);
    return () => network.heal();
  },
  'pauses the leader': ({ elected: { leader } }) => {
    leader.clock.pause();
    return () => leader.clock.resume();
  },
};

async function adviceAfter({
  fault = FAULTS['delays all messages'],
  times = 3,
  forMs = 700,
  calmMs = 15_000,
  timings,
}) {
  const sim = new Sim();
  await sim.elect(() => ({ timings }));
  for (let time = 0; time < times; time++) {
    await sim.clock.advance(calmMs);
    const end = fault(sim);
    await sim.clock.advance(forMs);
    end();
  }
  await sim.clock.advance(calmMs);
  const round = new Round(CLUSTER, undefined);
  const members = [...sim.members.values()];
  for (const { node } of members) {
    round.add(
      readArrival({ payload: Buffer.from(JSON.stringify({ v: 1, ...node.status() })), roundTripMs: 1 }, CLUSTER),
    );
  }
  const losses = members.flatMap(({ told }) => told.changes).filter(({ reason }) => reason === 'leaseExpired').length;
  return { ...adviseCluster(round.end(0)), losses };
}

test.each(Object.entries(FAULTS))(
  'a recurring stall that %s is too tight, and the advice cures it',
  async (_name, fault) => {
    const advice = await adviceAfter({ fault });
    expect(advice).toMatchObject({ losses: 3, verdict: 'tooTight' });
    expect(await adviceAfter({ fault, timings: advice.recommended })).toMatchObject({ losses: 0 });
  },
);

test('lost leases need no minimum of round trips', async () => {
  expect(await adviceAfter({ calmMs: 2_000 })).toMatchObject({ verdict: 'tooTight' });
});

test.each([
  ['one stall', { times: 1 }],
  ['long outages', { forMs: 7_000 }],
])('after %s the timings fit, but the losses are shown and no shorter timings are advised', async (_name, faults) => {
  const { verdict, recommended, reasons, losses } = await adviceAfter(faults);
  expect([verdict, recommended.electionTimeoutMinMs]).toEqual(['fits', 500]);
  expect(reasons.map(({ text }) => text).join()).toContain(`${losses} expired`);
});

test('rare stalls that relaxed timings survive are also survived by the recommended ones', async () => {
  const { losses, recommended } = await adviceAfter({ timings: 'relaxed', calmMs: 100_000 });
  expect(losses).toBe(0);
  expect(await adviceAfter({ timings: recommended })).toMatchObject({ losses: 0 });
});

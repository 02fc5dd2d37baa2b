// Rule 30, damage: it stops the replica, also if a running one meets it.
import { expect, test } from 'vitest';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('a replica that finds its log damaged when it opens that again says so, and closes', async () => {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const damaged = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || damaged === undefined) throw new Error('nobody leads');
  damaged.isDiskFull = true;
  await world.settled(leader.replica.propose('while the disk is full'));
  await world.until(() => damaged.errors.includes('LOG_WRITE_FAILED'));
  const files = await damaged.disk.mount(async () => undefined).readdir('/');
  const segment = `/${files.find((name) => name.endsWith('.log'))}`;
  damaged.disk.install(
    segment,
    damaged.disk.read(segment).map((byte, at) => (at === 30 ? byte ^ 1 : byte)),
  );
  damaged.isDiskFull = false;
  await world.until(() => damaged.errors.includes('LOG_CORRUPT'));
  await expect(damaged.replica.propose('after that')).rejects.toMatchObject({ code: 'NODE_CLOSED' });
  await world.settled(damaged.replica.close());
  await world.settled(leader.replica.propose('without the damaged one'));
});

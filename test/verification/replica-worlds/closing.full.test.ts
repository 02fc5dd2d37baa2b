import { expect, test } from 'vitest';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('a leader that closes serves the others until its work has ended', async () => {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const other = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || other === undefined) throw new Error('nobody leads');
  let endWork = (): void => undefined;
  const mayEnd = new Promise<void>((resolve) => {
    endWork = resolve;
  });
  let hasBegun = false;
  const work = leader.replica.lead(async () => {
    hasBegun = true;
    await mayEnd;
  });
  await world.until(() => hasBegun);
  let isClosed = false;
  const closing = leader.replica.close().then(() => {
    isClosed = true;
  });
  await world.settled(other.replica.propose('while the leader closes'));
  expect(await world.settled(other.replica.read(({ commands }) => commands))).toBe(1);
  expect(isClosed).toBe(false);
  endWork();
  await world.settled(Promise.all([closing, work]));
});

test('a replica whose disk hangs closes all the same, and reports it', async () => {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const hanging = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || hanging === undefined) throw new Error('nobody leads');
  hanging.isDiskHanging = true;
  await world.settled(leader.replica.propose('while the disk hangs'));
  // By then the entry is on its way to that disk.
  await world.clock.advance(100);
  await world.settled(hanging.replica.close());
  expect(hanging.errors).toContain('LOG_WRITE_FAILED');
});

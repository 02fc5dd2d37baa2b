import { expect, test } from 'vitest';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('a read on a replica that lags behind ends with its signal, or after timeoutMs', async () => {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const lagging = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || lagging === undefined) throw new Error('nobody leads');
  lagging.isDiskHanging = true;
  await world.settled(leader.replica.propose('not on the disk that hangs'));
  const abort = new AbortController();
  const aborted = lagging.replica.read(({ commands }) => commands, { signal: abort.signal });
  const late = lagging.replica.read(({ commands }) => commands);
  // By then the leader has said what the reads have to see.
  await world.clock.advance(1_000);
  abort.abort(new Error('no longer needed'));
  await expect(world.settled(aborted)).rejects.toThrow('no longer needed');
  await expect(world.settled(late)).rejects.toMatchObject({ code: 'NO_ANSWER' });
  lagging.isDiskHanging = false;
  expect(await world.settled(lagging.replica.read(({ commands }) => commands))).toBe(1);
});

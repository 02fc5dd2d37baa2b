// Faults that random worlds have found (`npm run simulate -- --replicas`).
import { expect, test } from 'vitest';
import { Cluster, isLog } from './cluster.js';

test('a replica whose admission was lost with its leader joins again, though it has entries', async () => {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc');
  cluster.drop((flight) => isLog(flight) && flight.from === a && [b, c].includes(flight.to));
  const d = await cluster.start('d', { join: true });
  await cluster.until(() => d.status.lastIndex > 0);
  a.kill();
  await cluster.until(() => d.role === 'voter' || d.role === 'removed');
  expect([d.role, d.codes]).toEqual(['voter', []]);
});

test('a voter that has missed its promotion gets the log from a new leader, while the third voter is dead', async () => {
  const cluster = new Cluster('subjects');
  const [a, b] = await cluster.found('ab');
  const isPromoted = (): boolean => a.roles === 'a b c';
  const reconnect = cluster.drop((flight) => isLog(flight) && flight.to.id === 'c' && isPromoted());
  const c = await cluster.start('c', { join: true });
  await cluster.until(isPromoted);
  await cluster.write('second');
  await cluster.run(200);
  a.kill();
  reconnect();
  expect(c.role).toBe('staging');
  await cluster.write('third', b);
  expect(c.role).toBe('voter');
});

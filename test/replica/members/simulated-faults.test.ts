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

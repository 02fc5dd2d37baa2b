import { expect, test } from 'vitest';
import { Cluster } from './cluster.js';

/** Makes the round trips to this id longer than the interval between heartbeats. */
function moveAway(cluster: Cluster, id: string): void {
  cluster.delay(({ from, to }) => from.id === id || to.id === id, 75);
}

test.each([1, 2])('in format %i, a distant voter that has lost its disk votes again', async (format) => {
  const cluster = new Cluster();
  const [, , c] = await cluster.found('abc', () => ({ isOld: format === 1 }));
  moveAway(cluster, 'c');
  c.kill();
  const empty = await cluster.start('c', c.options);
  await cluster.until(() => empty.role === 'voter');
  expect(empty.map.peek('first')).toBe(true);
});

test('a distant replica that joins is promoted', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('abc');
  moveAway(cluster, 'd');
  await cluster.join('d');
  expect(a.roles).toBe('a b c d');
});

// Whole replicas, as they ship, in simulated worlds: processes are killed, machines lose their power or their disks, disks
// fill up or hang, processes stand still, and links are cut in one direction or both. `npm run simulate -- --replicas`
// runs more of them.
import { expect, test } from 'vitest';
import { rounds } from '../../support/rounds.js';
import { describeReplicaFailure, runReplicaWorld } from '../simulation/replicas/run-replica-world.js';

test('a map is linearizable in every world, and works again when all faults are over', {
  timeout: 600_000,
}, async () => {
  const seeds = rounds({ quick: 4, all: 100 });
  const sum = new Map<string, number>();
  for (let seed = 1; seed <= seeds; seed++) {
    const report = await runReplicaWorld(seed);
    if (report.verdict !== 'passed') {
      throw new Error(describeReplicaFailure(report, { command: 'npm run simulate -- --replicas' }));
    }
    for (const { name, count } of report.sometimes) sum.set(name, (sum.get(name) ?? 0) + count);
  }
  expect([...sum].filter(([, count]) => count === 0)).toEqual([]);
});

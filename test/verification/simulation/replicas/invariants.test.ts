// The deliberate bugs show that the other invariants of replicas can break: `npm run simulate -- --replicas --bugs`.
import { afterEach, expect, test, vi } from 'vitest';
import { MapMachine } from '../../../../src/replica/map/map-machine.js';
import { KEYS } from './replica-machine.js';
import { drawReplicaPlan } from './replica-plan.js';
import { ReplicaWorld } from './replica-world.js';

afterEach(() => void vi.restoreAllMocks());

test('a world notices that an acknowledged change is missing, though no client has read it', async () => {
  const { apply } = MapMachine.prototype;
  vi.spyOn(MapMachine.prototype, 'apply').mockImplementation(function (this: MapMachine<string>, command, entry) {
    return !KEYS.some((key) => key === command.key) || apply.call(this, command, entry);
  });
  const schedule = [{ atMs: 4_000, kind: 'healedNetwork', at: 'a', forMs: 0 }] as const;
  const calm = { longestSyncMs: 8, dropProbability: 0, worksAlone: undefined, schedule };
  const world = new ReplicaWorld({ ...drawReplicaPlan(1), ...calm });
  await expect(world.play(() => false)).rejects.toThrow(/lacks \w+, which was acknowledged/);
});

// The mutants show that the other invariants of replicas can break: `npm run simulate -- --replicas --bugs`.
import { afterEach, expect, test, vi } from 'vitest';
import { MapMachine } from '../../../../src/replica/map/map-machine.js';
import { CALM_NETWORK } from '../../../../src/testing/engine/plan.js';
import { drawReplicaPlan } from '../../../../src/testing/replicas/plan.js';
import { KEYS, MapWorld } from './map-world.js';

afterEach(() => void vi.restoreAllMocks());

test('a world notices that an acknowledged change is missing, though no client has read it', async () => {
  const { apply } = MapMachine.prototype;
  vi.spyOn(MapMachine.prototype, 'apply').mockImplementation(function (this: MapMachine<string>, command, entry) {
    const isKept = KEYS.some((key) => key === command.key);
    return isKept ? apply.call(this, command, entry) : { outcome: 'changed', version: entry.index };
  });
  const calm = { maxSyncMs: 8, network: CALM_NETWORK, worksAlone: undefined, schedule: [], quietAtMs: 4_000 };
  const world = new MapWorld({ ...drawReplicaPlan(1), ...calm });
  await expect(world.play()).rejects.toThrow(/lacks \w+, which was acknowledged/);
});

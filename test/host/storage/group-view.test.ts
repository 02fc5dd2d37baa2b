import { describe, test } from 'vitest';
import type { HostStorage, SharedLog } from '../../../src/host/storage/host-storage.ts';
import type { LogStorage } from '../../../src/replica/storage/log-storage.ts';
import { describeLogStorage, SimulatedHostStorage, seededRng } from '../../../src/testing/index.ts';
import { copyOf, owner, Ports } from './hosts.ts';

/** A group's view, for which each opening restarts the host. */
function restarting(host: HostStorage, group: number): LogStorage & { forget(): void } {
  let shared: SharedLog | undefined;
  return {
    format: 2,
    async open(ports) {
      await shared?.close();
      shared = await host.open(new Ports());
      if (!shared.has(group)) await shared.create([copyOf(group)]);
      return await shared.storageOf(group).open(ports);
    },
    forget() {
      shared = undefined;
    },
  };
}

for (const [name, group, cleaning] of [
  ['the catalogue in a shared log', 0, {}],
  ['a group in a shared log that is cleaned all the time', 2 ** 53 - 1, { afterBytes: 1 }],
] as const) {
  describeLogStorage({
    runner: { describe, test },
    name,
    cutsPower: true,
    createStorage() {
      const host = new SimulatedHostStorage({ owner, rng: seededRng(1), cleaning });
      const storage = restarting(host, group);
      const cutPower = (): void => {
        host.cutPower();
        storage.forget();
      };
      return { storage, cutPower };
    },
  });
}

describeLogStorage({
  runner: { describe, test },
  name: 'a group that is reopened while its host runs',
  cutsPower: false,
  async createStorage() {
    const shared = await new SimulatedHostStorage({ owner, rng: seededRng(2) }).open(new Ports());
    await shared.create([copyOf(5)]);
    return { storage: shared.storageOf(5) };
  },
});

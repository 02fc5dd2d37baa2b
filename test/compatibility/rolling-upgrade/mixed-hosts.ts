// Hosts of release 3.0 and of the current code in one cluster, in simulated time.
import { createRequire } from 'node:module';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { ReplicaHost } from '../../../src/replica/index.ts';
import { MockRpcDriver, NodeClock, SimulatedHostStorage, seededRng } from '../../../src/testing/index.ts';
import { Hosts } from '../../host/hosts.ts';

export const CURRENT = { ReplicaHost, SimulatedHostStorage };

/** Returns the counterpart of {@link CURRENT} in the release. */
export function releasedLibrary() {
  const require = createRequire(`${builtRelease()}/package.json`);
  return { ...require('graft-election/replica'), ...require('graft-election/testing') };
}

export class MixedHosts extends Hosts {
  /** By id: the library that the host runs. Default: the current code. */
  libraries = new Map();
  #starts = 0;

  /** Each library reads and writes the host's files with its own storage code. */
  override async start(id, options = {}) {
    const library = this.libraries.get(id) ?? CURRENT;
    const rng = seededRng(++this.#starts);
    const passage = async (step, land) => {
      await this.beforeWrite.get(id)?.(step);
      land();
    };
    const storage = new library.SimulatedHostStorage({ owner: { cluster: 'shop', id }, rng, passage });
    const previous = this.disks.get(id)?.disk;
    for (const name of (await previous?.mount(passage).readdir('/')) ?? []) {
      storage.disk.install(`/${name}`, previous.read(`/${name}`));
    }
    this.disks.set(id, storage);
    const clock = new NodeClock(this.clock);
    const rpc = new MockRpcDriver(this.network, { clock });
    const handler = { asyncError: ({ code, message }) => void this.errors.push({ id, code, message }) };
    const isFounder = this.voters.includes(id);
    const cluster = { name: 'shop', ...(isFounder && { voters: this.voters }) };
    const own = { id, cluster, join: !isFounder, rpc, clock, rng, handler, storage };
    const host = await library.ReplicaHost.start({ ...own, ...this.options, ...options });
    this.processes.set(id, { host, clock, rpc });
    return host;
  }

  /** Cuts a host's power, and starts it with this library. */
  async restartWith(library, id, options = {}) {
    this.kill(id);
    this.libraries.set(id, library);
    await this.start(id, options);
  }
}

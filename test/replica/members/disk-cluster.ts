import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { seededRng } from '../../../src/testing/index.ts';
import { Cluster, type StartOptions } from './cluster.ts';

/** A cluster whose disks a test can break and repair, by id. */
export class DiskCluster extends Cluster {
  readonly faults = new Map<string, 'fails' | 'hangs'>();

  override start(id: string, options: StartOptions = {}) {
    const storage = new SimulatedLogStorage({
      owner: { cluster: parseClusterName('map'), id: parseNodeId(id) },
      rng: seededRng(this.all.length),
      passage: async (step, land) => {
        while (this.faults.get(id) === 'hangs') await new Promise<void>((resolve) => this.clock.setTimer(50, resolve));
        if (this.faults.get(id) === 'fails' && step !== 'close') throw new Error('input/output error');
        land();
      },
    });
    return super.start(id, { storage, ...options });
  }
}

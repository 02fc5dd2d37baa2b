import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { PlacedCluster } from './placement/cluster.mjs';

const FULL = { groups: 900, sizes: [3, 9], keys: 4, valueBytes: 16_384, restMs: 12_000, timings: 'relaxed' };
const TINY = { groups: 4, sizes: [3, 4], keys: 1, valueBytes: 16, restMs: 10 };
const FIGURES = [
  { key: 'copies', figure: 'copies', unit: '', maxRatio: 0.4 },
  { key: 'writtenMb', figure: 'written to its disk', unit: 'MB', maxRatio: 0.4 },
  { key: 'heapMb', figure: 'its whole heap', unit: 'MB' },
];

/**
 * Compares two new clusters with the same history. In `placement`, the larger cluster has grown from the smaller one, so its
 * logs also contain the earlier writes and the replicas that have moved away.
 */
export const capacity = {
  name: 'capacity',
  about: 'what the fullest host holds and writes for 900 groups of three copies, in a new cluster of 9 beside one of 3',
  async run({ library, tiny, progress }) {
    const plan = tiny ? TINY : FULL;
    const server = await NatsServer.start();
    const config = { library: library.folder, natsUrl: server.url, groups: plan.groups };
    const measure = async (size) => {
      progress(`${size} hosts`);
      const options = { timings: plan.timings, timeoutMs: 30_000 };
      const cluster = new PlacedCluster({ ...config, name: `of-${size}`, options });
      try {
        await cluster.found(size);
        return await cluster.measureCapacity(plan);
      } finally {
        await cluster.close();
      }
    };
    try {
      const [few, many] = plan.sizes;
      const [small, large] = [await measure(few), await measure(many)];
      const rows = FIGURES.map(({ key, figure, unit, maxRatio }) => ({
        figure: `a host among ${many}: ${figure}`,
        value: large[key],
        unit,
        beside: { name: `among ${few}`, value: small[key] },
        aim: maxRatio && { atMost: maxRatio * small[key] },
      }));
      return { rows };
    } finally {
      await server.kill();
    }
  },
};

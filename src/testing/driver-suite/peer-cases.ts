import assert from 'node:assert';
import type { DriverCase } from './bench.ts';
import { heartbeat, SAMPLES, voteResponse } from './samples.ts';

const CASES: readonly DriverCase[] = [
  {
    title: 'it declares format 2, and carries the cluster id of every kind of message and the format of a heartbeat',
    async run(bench) {
      const to = await bench.member({ id: 'receiver' });
      const from = await bench.member({ id: 'sender' }, [to.listing]);
      assert.equal(from.driver.format, 2, 'the driver has no format: 2');
      for (const [sample] of Object.values(SAMPLES)) {
        if (sample !== undefined) await bench.deliver({ ...sample, clusterId: 2 ** 48 - 1 }, { from, to: [to] });
      }
      await bench.deliver({ ...heartbeat(2), format: 2 }, { from, to: [to] });
    },
  },
  {
    title: 'a member that is added while the driver runs gets its broadcasts',
    async run(bench) {
      const b = await bench.member({ id: 'b' });
      const a = await bench.member({ id: 'a' }, [b.listing]);
      await bench.deliver(heartbeat(1), { from: a, to: [b] });
      const c = await bench.member({ id: 'c' });
      a.driver.setPeers?.([b.listing, c.listing]);
      await bench.deliver(heartbeat(2), { from: a, to: [b, c] });
    },
  },
  {
    title: 'a node that is not listed, or was removed, can send and be answered',
    async run(bench) {
      const a = await bench.member({ id: 'a' });
      const b = await bench.member({ id: 'b' }, [a.listing]);
      await bench.deliver(heartbeat(1), { from: b, to: [a] });
      await bench.deliver(voteResponse(1), { from: a, to: [b] });
      a.driver.setPeers?.([b.listing]);
      a.driver.setPeers?.([]);
      await bench.deliver(voteResponse(2), { from: a, to: [b] });
    },
  },
  {
    title: 'a member that restarts elsewhere is reached once it has sent something, whatever the list says',
    async run(bench) {
      const before = await bench.member({ id: 'b' });
      const a = await bench.member({ id: 'a' }, [before.listing]);
      await bench.deliver(heartbeat(1), { from: a, to: [before] });
      await before.driver.close();
      const after = await bench.member({ id: 'b' }, [a.listing]);
      await bench.deliver(heartbeat(2), { from: after, to: [a] });
      await bench.deliver(heartbeat(3), { from: a, to: [after] });
    },
  },
  {
    title: 'the listed address is tried when the announced one leads to another node',
    async run(bench) {
      const [b, c] = [await bench.member({ id: 'b' }), await bench.member({ id: 'c' })];
      const a = await bench.member({ id: 'a' }, [{ ...b.listing, announced: c.driver.address }]);
      await bench.deliver(voteResponse(1), { from: a, to: [b] });
    },
  },
];

/** The duties of a driver for replicas whose members change (rule 41, addresses are hints). */
export const PEER_CASES: readonly DriverCase[] = CASES.map((each) => ({
  ...each,
  claimedBy: ({ changingPeers }) => changingPeers === true,
}));

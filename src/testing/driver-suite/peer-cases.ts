import assert from 'node:assert';
import type { DriverPeer } from '../../transport/rpc-driver.js';
import type { Bench, DriverCase, RecordingPeer } from './bench.js';
import { heartbeat, SAMPLES, voteResponse } from './samples.js';

/** Starts a peer as a replica does: it sets its peers first, even if it knows none. */
async function member(bench: Bench, id: string, peers: readonly DriverPeer[] = []): Promise<RecordingPeer> {
  const peer = await bench.newcomer({ id, isMember: true });
  peer.driver.setPeers?.(peers);
  await bench.within(peer.driver.init(peer.context), `init of ${id}`);
  return peer;
}

function listed({ id, driver }: RecordingPeer): DriverPeer {
  return { id, address: driver.address, announced: undefined };
}

const CASES: readonly DriverCase[] = [
  {
    title: 'it declares format 2, and carries the cluster id of every kind of message and the format of a heartbeat',
    async run(bench) {
      const to = await member(bench, 'receiver');
      const from = await member(bench, 'sender', [listed(to)]);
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
      const b = await member(bench, 'b');
      const a = await member(bench, 'a', [listed(b)]);
      await bench.deliver(heartbeat(1), { from: a, to: [b] });
      const c = await member(bench, 'c');
      a.driver.setPeers?.([listed(b), listed(c)]);
      await bench.deliver(heartbeat(2), { from: a, to: [b, c] });
    },
  },
  {
    title: 'a node that is not listed, or was removed, can send and be answered',
    async run(bench) {
      const a = await member(bench, 'a');
      const b = await member(bench, 'b', [listed(a)]);
      await bench.deliver(heartbeat(1), { from: b, to: [a] });
      await bench.deliver(voteResponse(1), { from: a, to: [b] });
      a.driver.setPeers?.([listed(b)]);
      a.driver.setPeers?.([]);
      await bench.deliver(voteResponse(2), { from: a, to: [b] });
    },
  },
  {
    title: 'a member that restarts elsewhere is reached once it has sent something, whatever the list says',
    async run(bench) {
      const before = await member(bench, 'b');
      const a = await member(bench, 'a', [listed(before)]);
      await bench.deliver(heartbeat(1), { from: a, to: [before] });
      await before.driver.close();
      const after = await member(bench, 'b', [listed(a)]);
      await bench.deliver(heartbeat(2), { from: after, to: [a] });
      await bench.deliver(heartbeat(3), { from: a, to: [after] });
    },
  },
  {
    title: 'the listed address is tried when the announced one leads to another node',
    async run(bench) {
      const [b, c] = [await member(bench, 'b'), await member(bench, 'c')];
      const a = await member(bench, 'a', [{ ...listed(b), announced: c.driver.address }]);
      await bench.deliver(voteResponse(1), { from: a, to: [b] });
    },
  },
];

/** The duties of a driver for replicas whose members change (rule 41, addresses are hints). */
export const PEER_CASES: readonly DriverCase[] = CASES.map((each) => ({
  ...each,
  claimedBy: ({ changingPeers }) => changingPeers === true,
}));

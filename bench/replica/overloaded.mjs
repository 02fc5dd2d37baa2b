// One process of a `Trio` that can be offered writes at a fixed rate: a ReplicatedMap, or a slow state machine.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { load, takeOrders } from './orders.mjs';

const { system, library, place, directory, peerPorts } = JSON.parse(process.argv[2]);
const { Replica, ReplicatedMap } = await import(pathToFileURL(join(library, 'replica/index.js')).href);
const { HttpRpcDriver } = await import(pathToFileURL(join(library, 'transport/http/index.js')).href);

const APPLY_MS = 2;
/** A generator that has fallen behind must not block the event loop until it has caught up. */
const MAX_WRITES_PER_TURN = 2_000;
const VALUE = 'x'.repeat(100);

const voters = ['a', 'b', 'c'];
const peers = Object.fromEntries(voters.map((id, at) => [id, `http://127.0.0.1:${peerPorts[at]}`]));
const options = {
  cluster: { name: 'bench', voters },
  id: voters[place],
  rpc: new HttpRpcDriver({ peers }),
  initialClusterState: 'new',
  directory,
  handler: { asyncError: () => undefined },
};
const cell = new Int32Array(new SharedArrayBuffer(4));
const machine = { apply: () => void Atomics.wait(cell, 0, 0, APPLY_MS), snapshot: () => [], restore: () => undefined };
const map = system === 'map' ? await ReplicatedMap.start(options) : undefined;
const replica = map?.replica ?? (await Replica.start({ ...options, machine }));
let writes = 0;
const write = () => map?.set(`key-${writes++ % 10_000}`, VALUE) ?? replica.propose(VALUE);

await takeOrders({
  leads: () => replica.election.isLeader(),
  load: (order) => load(write, order),

  /** `inTime` counts the writes that have succeeded while the load lasted. */
  async offer({ perSecond, ms }) {
    const counts = { offered: 0, done: 0, refused: 0, unknown: 0 };
    const succeeded = () => counts.done++;
    const failed = ({ code }) => counts[code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'refused']++;
    for (const begunMs = performance.now(); performance.now() - begunMs < ms; await sleep(1)) {
      const due = Math.min(((performance.now() - begunMs) * perSecond) / 1_000, counts.offered + MAX_WRITES_PER_TURN);
      for (; counts.offered < due; counts.offered++) write().then(succeeded, failed);
    }
    const inTime = counts.done;
    while (counts.done + counts.refused + counts.unknown < counts.offered) await sleep(10);
    return { ...counts, inTime, peakBytes: process.resourceUsage().maxRSS * 1_024 };
  },
});

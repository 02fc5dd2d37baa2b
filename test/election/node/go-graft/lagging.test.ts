// Rule 15: Go graft rejects a candidate whose data is behind without adopting its term, and ignores the terms of
// rejections. So it can win only by counting past that candidate, one term per election timeout.
import { expect, test } from 'vitest';
import { MemoryLog, Node } from '../../../../src/index.ts';
import { MemoryNetwork, MockRpcDriver, SimulatedClock, seededRng } from '../../../../src/testing/index.ts';

const PLAIN = { incarnation: 0, round: 0 };
const REJECTION = {
  kind: 'voteResponse',
  granted: false,
  preVote: false,
  standsBy: false,
  retryAfterMs: 0,
  leastTerm: 0,
};
const QUICK = { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 30 };

/** Whether the only up-to-date survivor, which behaves like Go graft, wins one of its first 15 campaigns. */
async function goPeerWins({ lagging, timings }, seed) {
  const [clock, rng] = [new SimulatedClock(), seededRng(seed)];
  const network = new MemoryNetwork({ clock, rng, delayMs: 1 });
  const options = { cluster: { name: 'mixed', size: 2 * lagging.length + 1 }, interop: true, timings, clock, rng };
  const nodes = await Promise.all(
    lagging.map((id) => Node.start({ ...options, id, rpc: new MockRpcDriver(network), log: new MemoryLog() })),
  );
  const rpc = new MockRpcDriver(network);
  let [term, votes] = [0, 0];
  const receive = (message) => {
    if (message.kind === 'voteRequest') rpc.send(message.candidate, { ...REJECTION, ...PLAIN, term });
    else if (message.granted && message.term === term) votes += 1;
  };
  await rpc.init({ cluster: 'mixed', id: 'go', interop: true, receive, report: () => undefined });
  await clock.advance(2_000);
  while (votes < lagging.length && term < 15) {
    [term, votes] = [term + 1, 0];
    rpc.broadcast({ kind: 'voteRequest', term, candidate: 'go', transferTerm: 0, standBy: false, ...PLAIN });
    await clock.advance(500 + 500 * rng.next());
  }
  await clock.settled(Promise.all(nodes.map((node) => node.close())));
  return votes === lagging.length;
}

test.each([
  { what: 'one lagging node', lagging: ['a'], timings: 'default' },
  { what: 'one lagging node with much shorter timings', lagging: ['a'], timings: QUICK },
  { what: 'two lagging nodes that vote for each other', lagging: ['a', 'b'], timings: 'default' },
])('an up-to-date Go peer wins an election against $what', async (setup) => {
  for (let seed = 1; seed <= 10; seed++) expect(await goPeerWins(setup, seed), `seed ${seed}`).toBe(true);
});

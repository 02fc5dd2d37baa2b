/** Rule P14, clones: two processes with copies of one directory. */
import { expect, test } from 'vitest';
import { MemoryJournal } from '../../../src/pool/index.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { ELECTION, PoolSim, VOTERS } from '../pool-sim.ts';

/** Opens the channel under another network address, so that the links of the two clones can be cut separately. */
function addressedAs(sim, id) {
  const driver = new MockRpcDriver(sim.network);
  return { openChannel: (context, signal) => driver.openChannel({ ...context, id }, signal) };
}

async function copyOf(journal) {
  const ports = { create: () => durable.journal, written: () => undefined, failed: () => undefined };
  const durable = await journal.open(ports);
  await journal.close();
  const copy = new MemoryJournal();
  const copied = await copy.open(ports);
  for (const record of durable.records()) copied.apply(record);
  await copy.close();
  return copy;
}

/** Three voters, of which v1 was stopped, copied and restarted. The copy is not running yet. */
async function withCopy() {
  const sim = new PoolSim();
  const codes = [];
  const start = async (name, changes) => {
    const original = sim.voters.get('v1');
    const voter = await sim.startVoter('v1', changes);
    sim.voters.set('v1', original).set(name, voter);
    return voter.on('asyncError', ({ code }) => codes.push(`${name}: ${code}`));
  };
  await sim.startVoters();
  await sim.clock.advance(100);
  await sim.run(sim.voters.get('v1').close());
  const directory = await copyOf(sim.journals.get('v1'));
  const original = await start('v1');
  const startCopy = () => start('copy', { directory, rpc: addressedAs(sim, 'copy') });
  return { sim, codes, original, startCopy };
}

function cut(sim, one, others) {
  for (const other of others) {
    sim.network.cut({ from: one, to: other });
    sim.network.cut({ from: other, to: one });
  }
}

/** m1 reaches the original and v2, m2 the copy and v3. Each pair would be a quorum. Returns the most leaders at once. */
async function mostLeaders(sim, startCopy) {
  cut(sim, 'm1', ['copy', 'v3']);
  cut(sim, 'm2', ['v1', 'v2']);
  for (const name of ['m1', 'm2']) {
    const { pool, job } = await sim.join(name);
    void pool.lead(ELECTION, job.work);
  }
  await sim.untilLed();
  await startCopy();
  let most = 0;
  for (let step = 0; step < 150; step++) {
    most = Math.max(most, sim.members.filter(({ pool }) => pool.isLeader(ELECTION)).length);
    await sim.clock.advance(20);
  }
  return most;
}

test('both report DUPLICATE_ID and stop voting, the leader goes on, and the original resumes when the copy has stopped', async () => {
  const { sim, codes, original, startCopy } = await withCopy();
  const { pool, job, told } = await sim.join('m1');
  void pool.lead(ELECTION, job.work);
  await sim.untilLed();
  await sim.clock.advance(1_000);
  const copy = await startCopy();
  await sim.clock.advance(5_000);
  expect(codes.toSorted()).toEqual(['copy: DUPLICATE_ID', 'v1: DUPLICATE_ID']);
  for (const voter of [original, copy]) expect(voter.status()).toMatchObject({ votes: false, inStepMs: undefined });

  await sim.run(copy.close());
  await sim.clock.advance(3_000);
  sim.network.isolate('v2');
  await sim.clock.advance(2_000);
  expect([original.status().votes, told]).toEqual([true, [`elected ${ELECTION}`]]);
});

test('clones that reach each other do not grant two leases', async () => {
  const { sim, startCopy } = await withCopy();
  expect(await mostLeaders(sim, startCopy)).toBe(1);
});

test('mutant: they do while they cannot reach each other, and stop when the partition heals', async () => {
  const { sim, codes, startCopy } = await withCopy();
  cut(sim, 'v1', ['copy']);
  expect([await mostLeaders(sim, startCopy), codes]).toEqual([2, []]);

  sim.network.heal();
  cut(sim, 'm1', ['copy', 'v3']);
  cut(sim, 'm2', ['v1', 'v2']);
  await sim.clock.advance(1_600);
  expect(codes.toSorted()).toEqual(['copy: DUPLICATE_ID', 'v1: DUPLICATE_ID']);
  expect(sim.members.filter(({ pool }) => pool.isLeader(ELECTION))).toEqual([]);
});

test('a restart is no alarm, even if the messages of earlier lives arrive afterwards', async () => {
  const sim = new PoolSim();
  sim.network.setConditions({ delayMs: [1, 700], reorder: true, repeatProbability: 0.5 });
  await sim.startVoters();
  await sim.clock.advanceUntil(() => VOTERS.every((id) => sim.voters.get(id).status().votes), 10_000);
  const errors = [];
  for (let life = 0; life < 10; life++) {
    await sim.run(sim.voters.get('v1').close());
    (await sim.startVoter('v1')).on('asyncError', (error) => errors.push(error));
    await sim.clock.advance(250);
  }
  await sim.clock.advance(2_000);
  expect([errors, sim.voters.get('v1').status().votes]).toEqual([[], true]);
});

// Rule L1: a node whose elector has thrown must not look alive. It stops leading, reports the error and closes.
import { once } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import { Elector } from '../../../src/election/core/elector.ts';
import { Node } from '../../../src/election/node/node.ts';
import { Sim } from './sim.ts';

afterEach(() => void vi.restoreAllMocks());

const BUG = new TypeError('a bug');
const FAILURE = { code: 'INTERNAL', cause: BUG, message: expect.stringMatching(/the node closes: a bug$/) };

/** Makes the elector of `id` throw after it has handled an input of this kind. */
function breakElector(id: string, kind: string) {
  const { handle } = Elector.prototype;
  const broken = { hasThrown: false, laterInputs: 0 };
  vi.spyOn(Elector.prototype, 'handle').mockImplementation(function (input) {
    const outcome = handle.call(this, input);
    if (this.settings.id !== id) return outcome;
    if (broken.hasThrown) broken.laterInputs += 1;
    if (input.kind !== kind) return outcome;
    broken.hasThrown = true;
    throw BUG;
  });
  return broken;
}

test.each(['message', 'deadline'])('a leader whose elector throws at a %s stops leading and closes', async (kind) => {
  const sim = new Sim();
  const { leader, followers } = await sim.elect();
  const { node, told } = leader;
  const { term } = node;
  const deposed = vi.fn();
  node.on('deposed', deposed);
  let work: AbortSignal | undefined;
  const leading = node.lead(async ({ signal }) => {
    work = signal;
    await once(signal, 'abort');
  });
  const rejected = expect(leading).rejects.toMatchObject(FAILURE);
  let whenReported: unknown;
  node.on('asyncError', () => {
    whenReported = { isLeader: node.isLeader(), token: node.fencingToken, leader: node.leader };
  });
  const broken = breakElector(node.id, kind);
  await sim.clock.advanceUntil(() => broken.hasThrown, 1_000);
  expect(whenReported).toEqual({ isLeader: false, token: undefined, leader: undefined });
  expect(work?.aborted).toBe(true);
  await sim.run(rejected);
  expect(told.errors).toMatchObject([FAILURE]);
  expect(told.path.slice(-3)).toEqual(['LEADER', 'FOLLOWER', 'CLOSED']);
  expect(deposed.mock.calls).toEqual([[{ term, reason: 'closed' }]]);
  await sim.clock.advanceUntil(() => followers.some((each) => each.node.isLeader()), 5_000);
  expect(broken.laterInputs).toBe(0);
});

test('mutant: without abandon(), a leader whose elector has thrown still claims the lease', async () => {
  vi.spyOn(Elector.prototype, 'abandon').mockReturnValue();
  const sim = new Sim();
  const { leader } = await sim.elect();
  let isLeader = false;
  leader.node.on('asyncError', () => {
    isLeader = leader.node.isLeader();
  });
  const broken = breakElector(leader.node.id, 'message');
  await sim.clock.advanceUntil(() => broken.hasThrown, 1_000);
  expect(isLeader).toBe(true);
});

test('close() resolves and reports the error if the elector throws during the handover', async () => {
  const sim = new Sim();
  const { leader } = await sim.elect();
  breakElector(leader.node.id, 'stepDown');
  await sim.run(leader.node.close());
  expect(leader.told.errors).toMatchObject([FAILURE]);
  expect(leader.told.path.slice(-3)).toEqual(['LEADER', 'FOLLOWER', 'CLOSED']);
});

test('transfer() rejects with NO_SUCCESSOR if the elector throws', async () => {
  const sim = new Sim();
  const { leader } = await sim.elect();
  breakElector(leader.node.id, 'transfer');
  await expect(sim.run(leader.node.transfer())).rejects.toMatchObject({ code: 'NO_SUCCESSOR' });
});

test('a pending untilLeader() rejects with NODE_CLOSED if the elector throws', async () => {
  const sim = new Sim();
  const { node } = await sim.start('a');
  breakElector('a', 'deadline');
  await expect(sim.run(node.untilLeader())).rejects.toMatchObject({ code: 'NODE_CLOSED' });
});

test('a vote that was being written when the elector threw is not sent', async () => {
  const sim = new Sim();
  const writes: (() => void)[] = [];
  const log = {
    open: async () => ({ term: 1, votedFor: undefined, nodeId: 'a', isNew: false }),
    save: () => new Promise<void>((resolve) => writes.push(resolve)),
    close: async () => undefined,
  };
  const { node, told } = await sim.start('a', { log, preVote: false });
  await sim.clock.advanceUntil(() => writes.length > 0, 5_000);
  const broken = breakElector('a', 'deadline');
  await sim.clock.advanceUntil(() => broken.hasThrown, 1_000);
  const { sent } = sim.network.counts;
  writes[0]();
  await sim.run(node.close());
  expect([sim.network.counts.sent, told.codes]).toEqual([sent, ['INTERNAL']]);
});

test('start() rejects if the elector throws on its first input', async () => {
  const sim = new Sim();
  breakElector('a', 'start');
  await expect(sim.run(Node.start(sim.options('a')))).rejects.toMatchObject(FAILURE);
  expect(sim.clock.pendingTimers).toBe(0);
});

/**
 * A failed write grants no vote and no leadership. The node remains a follower, and retries
 * (docs/internals/election.md, section 5).
 */
import { describe, expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import type { Message } from '../../../src/base/messages.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { decodeFrame } from '../../../src/election/wire/codec.ts';
import { FaultyLog } from './faulty-log.ts';
import { type Member, Sim } from './sim.ts';

/** Starts `b`, a witness whose disk can fail or hang. Only `a`, which the test starts, can lead. */
async function pair(): Promise<{ sim: Sim; voter: Member; log: FaultyLog; said: Message[] }> {
  const sim = new Sim(['a', 'b']);
  const log = new FaultyLog();
  const sent: Message[] = [];
  sim.network.tap(({ kind, from, bytes }) => {
    if (kind === 'sent' && from === 'b') sent.push(decodeFrame(bytes));
  });
  const voter = await sim.start('b', { log, priority: 0 });
  // Let the startup wait of a new log end, and its end be persisted.
  await sim.clock.advance(1500);
  return { sim, voter, log, said: sent };
}

const grants = (sent: readonly Message[]): readonly Message[] =>
  sent.filter((message) => message.kind === 'voteResponse' && message.granted && !message.preVote);

describe('the disk of a voter fails', () => {
  test('a voter grants no vote while its disk fails, reports LOG_WRITE_FAILED once a second, and votes after recovery', async () => {
    const { sim, voter, log, said: sent } = await pair();
    const full = new Error('ENOSPC');
    log.fail(full);
    const candidate = await sim.start('a');
    await sim.clock.advance(5000);
    expect({ grants: grants(sent), leads: candidate.node.isLeader() }).toEqual({ grants: [], leads: false });
    expect(voter.told.errors[0]).toMatchObject({ code: 'LOG_WRITE_FAILED', cause: full });
    expect(voter.told.codes.length).toBeLessThanOrEqual(5);
    expect(voter.told.errors.at(-1)?.message).toMatch(/and \d+ more since the last report/);
    log.heal();
    await sim.clock.advanceUntil(() => candidate.node.isLeader(), 5000);
    expect(log.saved.at(-1)).toMatchObject({ term: candidate.node.term, votedFor: 'a' });
  });

  test('a GraftError from the log is reported unchanged', async () => {
    const { sim, voter, log } = await pair();
    const failure = new GraftError('LOG_WRITE_FAILED', 'log x could not be written');
    log.fail(failure);
    await sim.start('a');
    await sim.clock.advanceUntil(() => voter.told.errors.length > 0, 5000);
    expect(voter.told.errors[0]).toBe(failure);
  });

  test('a voter whose disk fails still follows the leader that the others elect', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const voter = await sim.start('c', { log });
    await sim.clock.advance(1500);
    log.fail(new Error('EIO'));
    await sim.start('a');
    await sim.start('b');
    await sim.clock.advanceUntil(() => sim.isAgreed(), 10_000);
    expect(sim.elected.leader).not.toBe(voter);
    const { leader } = sim.elected;
    await sim.clock.advance(5000);
    expect({ known: voter.node.leader, leads: leader.node.isLeader() }).toEqual({
      known: leader.node.id,
      leads: true,
    });
  });

  test('a leader that receives a newer term steps down even if the term cannot be saved', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const { leader } = await sim.elect((id) => (id === 'a' ? { log } : { priority: 0 }));
    log.fail(new Error('EIO'));
    await newerTerm(sim, leader);
    expect(leader.told.changes.at(-1)).toMatchObject({ from: 'LEADER', reason: 'newerTerm', term: 1 });
  });

  test('the only voter does not lead while its disk fails, and leads once the disk recovers', async () => {
    const sim = new Sim(['a']);
    const log = new FaultyLog();
    const { node, told } = await sim.start('a', { log });
    log.fail(new Error('EROFS'));
    await sim.clock.advance(10_000);
    expect(told.path).not.toContain('LEADER');
    log.heal();
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
  });
});

describe('the disk of a voter hangs', () => {
  test('a vote is not granted until its write has finished', async () => {
    const { sim, log, said: sent } = await pair();
    log.hang();
    const candidate = await sim.start('a');
    await sim.clock.advance(10_000);
    expect({ writing: log.saving, grants: grants(sent), leads: candidate.node.isLeader() }).toEqual({
      writing: 1,
      grants: [],
      leads: false,
    });
    log.heal();
    await sim.clock.advanceUntil(() => candidate.node.isLeader(), 5000);
  });

  test('a second candidate in the same term is rejected while the first vote is being written (liferaft)', async () => {
    const sim = new Sim(['a', 'b', 'c']);
    const log = new FaultyLog();
    const sent: Message[] = [];
    sim.network.tap(({ kind, from, bytes }) => {
      if (kind === 'sent' && from === 'b') sent.push(decodeFrame(bytes));
    });
    await sim.start('b', { log, priority: 0 });
    await sim.clock.advance(1500);
    log.hang();
    for (const candidate of ['a', 'c', 'a']) {
      sim.inject('b', {
        kind: 'voteRequest',
        term: 9,
        candidate: parseNodeId(candidate),
        position: undefined,
        transferTerm: 0,
        standBy: false,
        incarnation: 7,
        round: 1,
      });
      await sim.clock.advance(100);
    }
    expect(grants(sent)).toEqual([]);
    log.heal();
    await sim.clock.advance(100);
    const responses = sent.filter(
      (message) => message.kind === 'voteResponse' && message.round === 1 && !message.preVote,
    );
    // The second response to `a` has replaced the first.
    expect(responses.map((message) => message.kind === 'voteResponse' && message.granted)).toEqual([false, true]);
    expect(log.saved.at(-1)).toMatchObject({ term: 9, votedFor: 'a' });
  });

  test('a candidate whose write hangs sends no vote request, and stays in its old term', async () => {
    const sim = new Sim(['a', 'b']);
    const log = new FaultyLog();
    const sentKinds: string[] = [];
    sim.network.tap(({ kind, from, bytes }) => {
      if (kind === 'sent' && from === 'a') sentKinds.push(decodeFrame(bytes).kind);
    });
    await sim.start('b', { priority: 0 });
    const { node, told } = await sim.start('a', { log });
    log.hang();
    await sim.clock.advance(5000);
    expect(sentKinds).not.toContain('voteRequest');
    expect({ term: node.term, leads: node.isLeader() }).toEqual({ term: 0, leads: false });
    log.heal();
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    expect(told.path.slice(-2)).toEqual(['CANDIDATE', 'LEADER']);
  });

  test('a leader that receives a newer term steps down and aborts its work before the term is saved', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const { leader } = await sim.elect((id) => (id === 'a' ? { log } : { priority: 0 }));
    let aborted = false;
    void leader.node.lead(({ signal }) => {
      signal.addEventListener('abort', () => {
        aborted = true;
      });
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
    });
    log.hang();
    await newerTerm(sim, leader);
    expect(log.saving).toBe(1);
    expect(leader.told.changes.at(-1)).toMatchObject({ from: 'LEADER', reason: 'newerTerm' });
    expect({ aborted, isLeader: leader.node.isLeader() }).toEqual({ aborted: true, isLeader: false });
    log.heal();
  });

  test('a voter whose write hangs follows the leader, reports the hang once, and then responds only to the newest heartbeat', async () => {
    const { sim, voter, log, said: sent } = await pair();
    log.hang();
    const leader = parseNodeId('a');
    const heartbeat = (round: number): Message => ({
      kind: 'heartbeat',
      term: 5,
      leader,
      round,
      heir: undefined,
      incarnation: 7,
    });
    sent.length = 0;
    for (let round = 1; round <= 60; round += 1) {
      sim.inject('b', heartbeat(round));
      await sim.clock.advance(100);
    }
    expect({ term: voter.node.term, leader: voter.node.leader, said: sent }).toEqual({ term: 5, leader, said: [] });
    expect(voter.told.errors).toMatchObject([{ code: 'LOG_WRITE_HANGS' }]);
    expect(voter.node.status().errors).toEqual({ LOG_WRITE_HANGS: 1 });
    log.heal();
    await sim.clock.advance(10);
    expect(sent).toMatchObject([{ kind: 'heartbeatResponse', round: 60 }]);
  });
});

async function newerTerm(sim: Sim, leader: Member): Promise<void> {
  const before = leader.told.changes.length;
  sim.inject(leader.node.id, {
    kind: 'heartbeatResponse',
    term: leader.node.term + 1,
    voter: parseNodeId('b'),
    round: 1,
    incarnation: sim.member('b').node.status().incarnation,
    priority: 0,
    newLog: false,
  });
  await sim.clock.advanceUntil(() => leader.told.changes.length > before, 10);
}

// The early notice and NO_LEADER name what this node has seen, and nothing that is over.
import { describe, expect, test } from 'vitest';
import { Recorder, Sim } from './sim.js';

/** Collects the notices of the nodes that are given its logger, without their names. */
function recordNotices() {
  const notices: { text: string; waitingFor: string[] }[] = [];
  const ignore = () => undefined;
  const info = (text, { waitingFor }) => waitingFor && notices.push({ text: text.replace(/^.*?: /, ''), waitingFor });
  return { notices, logger: { debug: ignore, info, warn: ignore, error: ignore } };
}

const noLeaderOf = ({ errors }: Recorder) => errors.find(({ code }) => code === 'NO_LEADER')?.message;
const NO_CAUSE = /one among them that may lead$/;

describe('grantVote', () => {
  const REJECTED =
    "this node's grantVote hook has rejected a candidate: check that it accepts an equal position, and that positions " +
    'stop advancing without a leader';

  test.each([{}, { preVote: false }])(
    'that rejects everybody is named, although no voter is silent: %o',
    async (more) => {
      const sim = new Sim();
      const { notices, logger } = recordNotices();
      const told = Object.assign(new Recorder(), { grantVote: () => false });
      for (const id of sim.voters) await sim.start(id, { ...more, logger, handler: told });
      await sim.clock.advance(3_100);
      expect(notices).toEqual(Array(3).fill({ text: `no leader yet: ${REJECTED}`, waitingFor: [] }));
      await sim.clock.advance(27_000);
      expect(noLeaderOf(told)).toBe(
        'no leader was known for 30 s: a majority of the voters must run, reach each other, and have one among them ' +
          `that may lead; ${REJECTED}`,
      );
    },
  );

  test('is not named long after the last candidate has gone', async () => {
    const sim = new Sim();
    const { notices, logger } = recordNotices();
    const told = Object.assign(new Recorder(), { grantVote: () => false });
    await sim.start('a', { logger, handler: told, priority: 0 });
    await sim.start('b');
    await sim.clock.advance(3_100);
    expect(notices.map(({ text }) => text)).toEqual([
      `no leader yet: waiting for voter c; ${REJECTED}; this node has priority 0, and so never leads`,
    ]);
    sim.crash('b');
    await sim.clock.advance(27_000);
    expect(noLeaderOf(told)).toMatch(/may lead; this node has priority 0/);
  });

  test.each(['a', 'unlisted'])('is not named for a request from %s, which gets no vote anyway', async (candidate) => {
    const sim = new Sim();
    const told = Object.assign(new Recorder(), { grantVote: () => false });
    const { node } = await sim.start('a', { handler: told });
    await sim.clock.advance(29_000);
    const { incarnation } = node.status();
    sim.inject('a', { kind: 'preVoteRequest', term: node.term + 1, candidate, incarnation, round: 1 });
    await sim.clock.advance(2_000);
    expect(noLeaderOf(told)).toMatch(NO_CAUSE);
  });

  test('is not named for a rejection before the last leader', async () => {
    const sim = new Sim();
    let grants = false;
    const { notices, logger } = recordNotices();
    for (const id of sim.voters) await sim.start(id, { logger, handler: { grantVote: () => grants } });
    await sim.clock.advance(2_000);
    grants = true;
    await sim.clock.advanceUntil(() => sim.isAgreed(), 900);
    const { leader, heir } = sim.elected;
    for (const { node } of [leader, heir]) sim.crash(node.id);
    await sim.clock.advance(5_000);
    expect(notices.map(({ text }) => text)).toEqual([expect.stringMatching(/waiting for voters \w, \w$/)]);
  });
});

test('the notice of nodes that all back off after failed work says so', async () => {
  const sim = new Sim();
  const { notices, logger } = recordNotices();
  await sim.elect(() => ({ logger }));
  const retry = { firstPauseMs: 100_000 };
  for (const { node } of sim.members.values())
    void node.lead(() => Promise.reject(new Error('no database')), { retry });
  await sim.clock.advance(10_000);
  const reason = /^no leader yet: .*this node does not campaign, since its work under lead\(\) has failed$/;
  expect(notices.map(({ text }) => text)).toEqual(Array(3).fill(expect.stringMatching(reason)));
});

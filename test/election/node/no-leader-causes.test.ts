// The early "no leader yet" notice and NO_LEADER name the causes that this node has seen, unless they no longer apply.
import { describe, expect, test } from 'vitest';
import { SimulatedReplicas } from '../../verification/replica-worlds/simulated-replicas.ts';
import { FaultyLog } from './faulty-log.ts';
import { Recorder, Sim } from './sim.ts';

/** Returns a logger that collects the notices, without the prefix that names the node. */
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
    'a grantVote that rejects every candidate is named as the cause when no voter is silent: %o',
    async (more) => {
      const sim = new Sim();
      const { notices, logger } = recordNotices();
      const events = Object.assign(new Recorder(), { grantVote: () => false });
      for (const id of sim.voters) await sim.start(id, { ...more, logger, handler: events });
      await sim.clock.advance(3_100);
      expect(notices).toEqual(Array(3).fill({ text: `no leader yet: ${REJECTED}`, waitingFor: [] }));
      await sim.clock.advance(27_000);
      expect(noLeaderOf(events)).toBe(
        'no leader was known for 30 s: a majority of the voters must run, reach each other, and have one among them ' +
          `that may lead; ${REJECTED}`,
      );
    },
  );

  test('grantVote is not named as a cause long after the last candidate has crashed', async () => {
    const sim = new Sim();
    const { notices, logger } = recordNotices();
    const events = Object.assign(new Recorder(), { grantVote: () => false });
    await sim.start('a', { logger, handler: events, priority: 0 });
    await sim.start('b');
    await sim.clock.advance(3_100);
    expect(notices.map(({ text }) => text)).toEqual([
      `no leader yet: waiting for voter c; ${REJECTED}; this node has priority 0, and so never leads`,
    ]);
    sim.crash('b');
    await sim.clock.advance(27_000);
    expect(noLeaderOf(events)).toMatch(/may lead; this node has priority 0/);
  });

  test('grantVote is not named while a majority is silent, since a correct hook also rejects some candidates', async () => {
    const sim = new Sim([...'abcde']);
    const { notices, logger } = recordNotices();
    await sim.start('a', { logger, handler: { grantVote: () => false } });
    await sim.start('b');
    await sim.clock.advance(3_100);
    expect(notices.map(({ text }) => text)).toEqual(['no leader yet: waiting for voters c, d, e']);
  });

  test.each(['a', 'unlisted'])(
    'grantVote is not named for a request from %s, which would get no vote anyway',
    async (candidate) => {
      const sim = new Sim();
      const events = Object.assign(new Recorder(), { grantVote: () => false });
      const { node } = await sim.start('a', { handler: events });
      await sim.clock.advance(29_000);
      const { incarnation } = node.status();
      sim.inject('a', { kind: 'preVoteRequest', term: node.term + 1, candidate, incarnation, round: 1 });
      await sim.clock.advance(2_000);
      expect(noLeaderOf(events)).toMatch(NO_CAUSE);
    },
  );

  test('grantVote is not named for a rejection from before the last leader was elected', async () => {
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

test('if all nodes back off after failed work, each notice names that as the cause', async () => {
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

describe('slow writes', () => {
  const ADVICE = "check the disk, and whether other work keeps Node's thread pool busy (UV_THREADPOOL_SIZE)";

  /** Elects a leader and kills it. The one other survivor votes for the node that is returned, but never campaigns. */
  async function failOver(writeMs: number) {
    const sim = new Sim();
    const { notices, logger } = recordNotices();
    const log = new FaultyLog();
    const options = { a: { priority: 2 }, b: { log, logger }, c: { priority: 0 } };
    await sim.elect((id) => options[id]);
    if (sim.member('b').node.isLeader()) await sim.run(sim.member('b').node.transfer({ to: 'a' }));
    await sim.clock.advance(1_000);
    log.hang();
    sim.crash('a');
    await sim.clock.advanceUntil(() => log.saving > 0, 2_000);
    sim.crash('c');
    sim.clock.setTimer(writeMs, () => log.heal());
    return { sim, notices, told: sim.member('b').told };
  }

  test('the notice gives the duration of the last slow write, and suggests the disk and the thread pool as causes', async () => {
    const { sim, notices } = await failOver(800);
    await sim.clock.advance(3_000);
    expect(notices.map(({ text }) => text)).toEqual([
      `no leader yet: waiting for voter a; this node's last write of term and vote has taken 800 ms: ${ADVICE}`,
    ]);
  });

  test('NO_LEADER omits a slow write that finished long ago', async () => {
    const { sim, told } = await failOver(800);
    await sim.clock.advance(31_000);
    expect(noLeaderOf(told)).toMatch(NO_CAUSE);
  });

  test('NO_LEADER names a pending write, and both it and LOG_WRITE_HANGS suggest the disk and the thread pool', async () => {
    const { sim, told } = await failOver(40_000);
    await sim.clock.advance(41_000);
    expect(told.codes).toEqual(['LOG_WRITE_HANGS', 'NO_LEADER']);
    expect(noLeaderOf(told)).toMatch(/may lead; this node's last write of term and vote has taken \d{5} ms: /);
    for (const { message } of told.errors) expect(message).toContain(ADVICE);
  });

  test('control: a write of 100 ms is not named as a cause', async () => {
    const { sim, notices } = await failOver(100);
    await sim.clock.advance(3_000);
    expect(notices.map(({ text }) => text)).toEqual(['no leader yet: waiting for voter a']);
  });
});

describe('replicas', () => {
  const STALLED = 'this replica did not campaign while a write was pending for over a second';
  const noLeaderMessages = (replicas) =>
    replicas.flatMap(({ messages }) => messages.filter((text) => text.startsWith('no leader was known')));

  async function start() {
    const { notices, logger } = recordNotices();
    const world = await SimulatedReplicas.start({ logger });
    await world.clock.advance(1_000);
    const { leader } = world;
    return { world, notices, leader, followers: world.replicas.filter((each) => each !== leader) };
  }

  test('replicas whose writes take over a second name the stall as the cause', async () => {
    const { world, notices, leader, followers } = await start();
    world.syncMs = 1_500;
    leader.clock.kill();
    await world.clock.advance(32_000);
    const named = expect.stringMatching(new RegExp(`has taken \\d+ ms; ${STALLED}: .*UV_THREADPOOL_SIZE`));
    expect(notices.map(({ text }) => text)).toContainEqual(named);
    expect(noLeaderMessages(followers)).toEqual([named, named]);
  });

  test('replicas whose disks hang while writing entries name the stall, although they write no vote', async () => {
    const { world, leader, followers } = await start();
    for (const follower of followers) follower.isDiskHanging = true;
    void leader.replica.propose('x').catch(() => undefined);
    await world.clock.advance(1_100);
    leader.clock.kill();
    await world.clock.advance(32_000);
    const named = expect.stringContaining(`may lead; ${STALLED}: check the disk`);
    expect(noLeaderMessages(followers)).toEqual([named, named]);
  });

  test('replicas name neither a stall that ended under the last leader, nor grantVote for a candidate that lacks entries', async () => {
    const { world, notices, leader, followers } = await start();
    const [ahead, behind] = followers;
    ahead.isDiskHanging = true;
    await world.settled(leader.replica.propose('x'));
    await world.clock.advance(2_000);
    ahead.isDiskHanging = false;
    world.network.isolate(behind.id);
    await world.settled(leader.replica.propose('y'));
    leader.clock.kill();
    // Only `ahead` could win, and its requests are lost.
    world.network.heal();
    world.network.cut({ from: ahead.id, to: behind.id });
    await world.clock.advance(5_000);
    expect(notices.map(({ text }) => text)).toContain(`no leader yet: waiting for voter ${leader.id}`);
    expect(notices.filter(({ text }) => text.includes(';'))).toEqual([]);
  });
});

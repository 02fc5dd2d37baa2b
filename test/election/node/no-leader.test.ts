/** If nobody leads, or nobody ever could, the user is told: by a warning at the call, or after a while. */
import { describe, expect, test } from 'vitest';
import { Node } from '../../../src/election/node/node.js';
import { recordWarnings } from '../../support/warnings.js';
import { Recorder, Sim } from './sim.js';

describe('every copy of a service is set up as an observer', () => {
  const observers = async (sim: Sim) => {
    const told = new Recorder();
    const start = (id: string) =>
      sim.run(Node.start({ ...sim.options(id, { handler: told, observer: true }), log: undefined }));
    return { told, nodes: [await start('x'), await start('y'), await start('z')] };
  };

  test('lead() warns that it runs nothing, names the voters, and waits until the node closes', async () => {
    const warnings = recordWarnings();
    const sim = new Sim();
    const { nodes } = await observers(sim);
    let settled = 0;
    const leading = nodes.map((node) => node.lead(() => undefined).then(() => settled++));
    await sim.clock.advance(5000);
    expect(settled).toBe(0);
    const message = expect.stringMatching(/^node \w is an observer, and observers never lead.*voters \(a, b, c\)/);
    expect(await warnings()).toMatchObject(nodes.map(() => ({ code: 'NEVER_LEADS', message })));
    await sim.run(Promise.all([...nodes.map((node) => node.close()), ...leading]));
    expect(settled).toBe(3);
  });

  test('after 30 s each of them says, once, that nobody leads, whom it does not hear, and that it never leads itself', async () => {
    const sim = new Sim();
    const { told, nodes } = await observers(sim);
    await sim.clock.advance(29_000);
    expect(told.codes).toEqual([]);
    await sim.clock.advance(600_000);
    expect(told.codes).toEqual(['NO_LEADER', 'NO_LEADER', 'NO_LEADER']);
    expect(told.errors[0]?.message).toMatch(
      /^no leader was known for 30 s, and no message arrived from a, b, c: .*observers never/,
    );
    await sim.run(Promise.all(nodes.map((node) => node.close())));
  });
});

describe('nobody leads for 30 s', () => {
  test('as one voter of three is alive: it names the others', async () => {
    const sim = new Sim();
    const { told } = await sim.start('b');
    await sim.clock.advance(31_000);
    expect(told.errors).toMatchObject([
      {
        code: 'NO_LEADER',
        message: expect.stringContaining('and no message arrived from a, c: a majority of the voters must run'),
      },
    ]);
  });

  test('as every node backs off after a failure: each says that it does not stand, and hears the others', async () => {
    const sim = new Sim();
    await sim.elect();
    const all = [...sim.members.values()];
    const retry = { firstPauseMs: 100_000 };
    for (const { node } of all) void node.lead(() => Promise.reject(new Error('no database')), { retry });
    await sim.clock.advance(60_000);
    for (const { node, told } of all) {
      expect(node.status()).toMatchObject({ leader: undefined, work: 'failed' });
      expect(told.codes).toEqual(['WORK_FAILED', 'NO_LEADER']);
      expect(told.errors[1]?.message).toMatch(/does not campaign, since its work under lead\(\) has failed$/);
    }
  });

  test('as all are witnesses', async () => {
    const sim = new Sim();
    for (const id of sim.voters) await sim.start(id, { priority: 0 });
    await sim.clock.advance(31_000);
    expect(sim.member('a').told.errors[0]?.message).toMatch(/this node has priority 0, and so never leads$/);
  });

  test('control: nothing is said while somebody leads, nor of a few seconds without a leader', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    await sim.clock.advance(100_000);
    sim.crash(leader.node.id);
    await sim.clock.advance(100_000);
    expect([...sim.members.values()].flatMap(({ told }) => told.codes)).toEqual([]);
  });
});

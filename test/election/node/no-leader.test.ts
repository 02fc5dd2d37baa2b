/** lead() warns immediately on a node that can never lead, and NO_LEADER is reported after 30 s without a leader. */
import { describe, expect, test } from 'vitest';
import { Node } from '../../../src/election/node/node.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { Recorder, Sim } from './sim.ts';

describe('every instance of a service is configured as an observer', () => {
  const observers = async (sim: Sim) => {
    const events = new Recorder();
    const start = (id: string) =>
      sim.run(Node.start({ ...sim.options(id, { handler: events, observer: true }), log: undefined }));
    return { told: events, nodes: [await start('x'), await start('y'), await start('z')] };
  };

  test('lead() on an observer warns with NEVER_LEADS, names the voters, and resolves when the node closes', async () => {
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

  test('after 30 s, each observer reports NO_LEADER once, naming the silent voters and that observers never lead', async () => {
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

describe('no leader for 30 s', () => {
  test('NO_LEADER on the only live voter of three names the other two', async () => {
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

  test('if every node backs off after failed work, each NO_LEADER says why its node does not campaign', async () => {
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

  test('if all voters are witnesses, NO_LEADER says that the node has priority 0', async () => {
    const sim = new Sim();
    for (const id of sim.voters) await sim.start(id, { priority: 0 });
    await sim.clock.advance(31_000);
    expect(sim.member('a').told.errors[0]?.message).toMatch(/this node has priority 0, and so never leads$/);
  });

  test('control: no error is reported while there is a leader, or during a failover', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    await sim.clock.advance(100_000);
    sim.crash(leader.node.id);
    await sim.clock.advance(100_000);
    expect([...sim.members.values()].flatMap(({ told }) => told.codes)).toEqual([]);
  });
});

// JavaScript accepts these calls, although part of each would be silently ignored.
import { on, once } from 'node:events';
import { describe, expect, test, vi } from 'vitest';
import { ChanHandler } from '../../../src/index.ts';
import { MockRpcDriver } from '../../../src/testing/index.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { Sim } from './sim.ts';

const invalidOption = (text) =>
  expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringContaining(text) });

describe('Node.start', () => {
  test.each([null, false])('Node.start() treats a hook that is %o as absent', async (absent) => {
    const hooks = { stateChange: absent, asyncError: absent, currentState: absent, grantVote: absent };
    const { leader } = await new Sim().elect((id) => ({ handler: id === 'a' ? new ChanHandler(hooks) : hooks }));
    expect(leader.node.status().errors).toEqual({});
  });

  test('Node.start() treats a priority or rng that is null as absent', async () => {
    const { leader } = await new Sim(['a']).elect(() => ({ priority: null, rng: null }));
    expect(leader.node.status().priority).toBe(1);
  });
});

describe('a method of a node', () => {
  test.each([
    ['stepDown', 'b', 'stepDown() was given "b": give it an object, { signal }'],
    ['stepDown', { to: 'b' }, 'to is not an option: the options are signal'],
    ['stepDown', { signal: null }, 'signal is null: give an AbortSignal'],
    ['transfer', 'b', 'transfer() was given "b": give it an object, { to, signal }'],
    ['transfer', { id: 'b' }, 'id is not an option: the options are to, signal'],
    ['untilLeader', 500, 'untilLeader() was given 500'],
    ['untilLeader', { timeoutMs: 500 }, 'timeoutMs is not an option'],
  ])('%s(%o) rejects, and the leader keeps leading', async (name, argument, text) => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    await sim.clock.advance(300);
    await expect(sim.run(leader.node[name](argument))).rejects.toEqual(invalidOption(text));
    await sim.clock.advance(300);
    expect(sim.elected.leader).toBe(leader);
  });

  test('stepDown() can be used as the listener of a process signal', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    await sim.clock.advance(300);
    await sim.run(leader.node.stepDown.bind(leader.node)('SIGTERM', 15));
    expect(sim.elected.leader).not.toBe(leader);
  });

  test.each([
    [{ name: 'report' }, 'name is not an option: the options are signal, retry'],
    [{ longestPauseMs: 5 }, 'longestPauseMs is not an option: did you mean retry.longestPauseMs?'],
    [AbortSignal.abort(), 'lead() was given an object of the class AbortSignal'],
  ])('lead(work, %o) rejects, and runs nothing', async (options, text) => {
    const sim = new Sim(['a']);
    const { node } = (await sim.elect()).leader;
    const work = vi.fn();
    await expect(sim.run(node.lead(work, options))).rejects.toEqual(invalidOption(text));
    await sim.clock.advance(300);
    expect(work).not.toHaveBeenCalled();
  });

  test('lead() on an observer warns once, however often it is called', async () => {
    const warnings = recordWarnings();
    const { node } = await new Sim().start('web', { observer: true });
    for (let call = 0; call < 3; call++) void node.lead(() => undefined);
    expect(await warnings()).toMatchObject([{ code: 'NEVER_LEADS' }]);
  });

  test.each(['on', 'once', 'off'])('%s() throws for an unknown event', async (method) => {
    const { node } = await new Sim(['a']).start('a');
    const listen = (name) => () => node[method](name, () => undefined);
    expect(listen('leader')).toThrow(invalidOption('"leader" is not an event: did you mean leaderChange?'));
    expect(listen('demoted')).toThrow(
      invalidOption('"demoted" is not an event: there are stateChange, elected, deposed'),
    );
  });
});

describe("the helpers of node:events, which also listen for 'error'", () => {
  test("events.once() waits for a node's event without a warning", async () => {
    const warnings = recordWarnings();
    const sim = new Sim(['a']);
    const { node } = await sim.start('a');
    expect(await sim.run(once(node, 'elected'))).toEqual([{ term: 1 }]);
    expect(await warnings()).toEqual([]);
  });

  test("events.once() stops waiting for a node's event when its signal aborts", async () => {
    const { node } = await new Sim(['a']).start('a');
    const stop = new AbortController();
    const elected = once(node, 'elected', { signal: stop.signal });
    stop.abort();
    await expect(elected).rejects.toMatchObject({ name: 'AbortError' });
  });

  test("events.on() iterates over a node's events until the loop exits", async () => {
    const sim = new Sim(['a']);
    const { node } = await sim.start('a');
    const firstTerm = async () => {
      for await (const [{ term }] of on(node, 'elected')) return term;
    };
    expect(await sim.run(firstTerm())).toBe(1);
  });
});

test('a driver that cannot encode `presence` is reported like any other that throws', async () => {
  const sim = new Sim(['a']);
  class SixKinds extends MockRpcDriver {
    send(to, message) {
      if (message.kind === 'presence') throw new Error('unknown kind');
      super.send(to, message);
    }
  }
  const { leader } = await sim.elect(() => ({ rpc: new SixKinds(sim.network) }));
  await sim.clock.advance(30_000);
  expect(new Set(leader.told.codes)).toEqual(new Set(['DRIVER_FAILED']));
});

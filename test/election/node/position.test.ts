/** Rule 13: vote and pre-vote requests carry the application's position, and grantVote may reject the candidate. */
import { describe, expect, test } from 'vitest';
import type { Handler } from '../../../src/election/node/handler.ts';
import { decodeFrame } from '../../../src/election/wire/codec.ts';
import { Recorder, Sim } from './sim.ts';

/** A handler with these hooks that also records state changes and errors. */
function withHooks(hooks: Pick<Handler, 'currentState' | 'grantVote'>): Handler & { readonly told: Recorder } {
  const events = new Recorder();
  return {
    told: events,
    stateChange: (change) => events.stateChange(change),
    asyncError: (error) => events.asyncError(error),
    ...hooks,
  };
}

describe('currentState', () => {
  test('the position is sent in pre-vote and vote requests, but not in heartbeats', async () => {
    const sim = new Sim(['a', 'b']);
    const carried: Record<string, Set<string>> = {};
    sim.network.tap(({ kind, from, bytes }) => {
      if (kind !== 'sent' || from !== 'a') return;
      const message = decodeFrame(bytes);
      const position = 'position' in message ? String(message.position) : 'none';
      carried[message.kind] = (carried[message.kind] ?? new Set()).add(position);
    });
    await sim.elect((id) => ({
      priority: id === 'a' ? 1 : 0,
      ...(id === 'a' && { handler: { currentState: () => Uint8Array.of(1, 2, 3) } }),
    }));
    expect(carried).toMatchObject({
      preVoteRequest: new Set(['1,2,3']),
      voteRequest: new Set(['1,2,3']),
      heartbeat: new Set(['none']),
    });
  });

  test('currentState is called once per round, and repeated requests carry the same position to grantVote', async () => {
    const sim = new Sim(['a', 'b']);
    const memory = new Uint8Array(1);
    const received: number[] = [];
    const rounds = new Map<number, Set<number>>();
    sim.network.tap(({ kind, from, bytes }) => {
      const message = kind === 'sent' && from === 'a' ? decodeFrame(bytes) : undefined;
      if (message?.kind !== 'preVoteRequest' && message?.kind !== 'voteRequest') return;
      rounds.set(message.round, (rounds.get(message.round) ?? new Set()).add(message.position?.[0] ?? -1));
    });
    const currentState = (): Uint8Array => {
      memory[0] = (memory[0] ?? 0) + 1;
      return memory;
    };
    await sim.start('a', { handler: { currentState } });
    await sim.start('b', {
      priority: 0,
      handler: {
        grantVote: (position) => {
          received.push(position[0] ?? -1);
          return true;
        },
      },
    });
    await sim.clock.advanceUntil(() => sim.isAgreed(), 5000);
    const positions = [...rounds.values()].flatMap((sent) => [...sent]);
    expect(positions).toHaveLength(rounds.size);
    expect(positions).toEqual([...new Set(positions)]);
    expect(new Set(positions)).toEqual(new Set([...positions, ...received]));
    expect(received.length).toBeGreaterThan(rounds.size);
  });

  const unusable: readonly [string, () => unknown][] = [
    [
      'throws',
      () => {
        throw new Error('cannot tell');
      },
    ],
    ['returns too many bytes', () => new Uint8Array(32_769)],
    ['returns a string', () => 'position 7'],
    ['returns null', () => null],
    ['returns a promise', () => Promise.resolve(Uint8Array.of(1))],
    ['returns a promise that rejects', () => Promise.reject(new Error('later'))],
  ];

  test.each(unusable)('a currentState that %s is reported, and its node does not lead', async (_what, position) => {
    const sim = new Sim(['a', 'b']);
    const hooks: unknown = { currentState: position };
    const handler = withHooks(hooks as Handler);
    const { node } = await sim.start('a', { handler });
    await sim.start('b', { priority: 0 });
    await sim.clock.advance(5000);
    expect(node.isLeader()).toBe(false);
    expect(handler.told.errors[0]).toMatchObject({
      code: 'HANDLER_FAILED',
      message: expect.stringContaining('handler.currentState'),
    });
    // At most one report a second, however often the hook is called.
    expect(handler.told.errors.length).toBeLessThanOrEqual(5);
    expect(node.status().errors.HANDLER_FAILED).toBeGreaterThan(handler.told.errors.length);
  });

  test('a candidate with a position of 32 KiB is elected', async () => {
    const sim = new Sim(['a', 'b']);
    const { leader } = await sim.elect((id) => ({
      priority: id === 'a' ? 1 : 0,
      ...(id === 'a' && { handler: { currentState: () => new Uint8Array(32_768) } }),
    }));
    expect(leader.node.id).toBe('a');
  });
});

describe('grantVote', () => {
  test('a grantVote that rejects lower positions keeps a lagging node from being elected', async () => {
    const sim = new Sim();
    const positions: Record<string, number> = { a: 1, b: 2, c: 2 };
    const { leader } = await sim.elect((id) => ({
      priority: id === 'a' ? 9 : 1,
      handler: {
        currentState: () => Uint8Array.of(positions[id] ?? 0),
        grantVote: (position) => (position[0] ?? 0) >= (positions[id] ?? 0),
      },
    }));
    expect(leader.node.id).not.toBe('a');
  });

  test('grantVote receives an empty position from a candidate without currentState', async () => {
    const sim = new Sim(['a', 'b']);
    const lengths = new Set<number>();
    await sim.elect((id) => ({
      priority: id === 'a' ? 1 : 0,
      ...(id === 'b' && {
        handler: {
          grantVote: (position: Uint8Array) => {
            lengths.add(position.length);
            return true;
          },
        },
      }),
    }));
    expect([...lengths]).toEqual([0]);
  });

  const rejections: readonly [string, () => unknown, string | undefined][] = [
    ['returns false', () => false, undefined],
    [
      'throws',
      () => {
        throw new Error('broke');
      },
      'broke',
    ],
    ['returns a promise of true', () => Promise.resolve(true), 'a promise'],
    ['returns a promise that rejects', () => Promise.reject(new Error('later')), 'a promise'],
    ['returns 1', () => 1, 'it answered 1'],
    ['returns nothing', () => undefined, 'undefined'],
  ];

  test.each(rejections)(
    'a grantVote that %s rejects the candidate, and is reported unless it returned a boolean',
    async (_what, grantVote, reported) => {
      const sim = new Sim(['a', 'b']);
      const hooks: unknown = { grantVote };
      const handler = withHooks(hooks as Handler);
      const { node } = await sim.start('a');
      await sim.start('b', { handler, priority: 0 });
      await sim.clock.advance(5000);
      expect(node.isLeader()).toBe(false);
      if (reported === undefined) expect(handler.told.errors).toEqual([]);
      else {
        expect(handler.told.errors[0]).toMatchObject({
          code: 'HANDLER_FAILED',
          message: expect.stringContaining(reported),
        });
      }
    },
  );
});

/** A ChanHandler never blocks the node, never grows without bound, and never leaves a reader with an outdated state. */
import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import type { State } from '../../../src/base/states.ts';
import { ChanHandler, type ObservedChange } from '../../../src/election/node/chan-handler.ts';
import { processWarnings, Sim } from './sim.ts';

/** Reports the changes between consecutive `states` to a handler, with terms counting from 1. */
function emitChanges(handler: ChanHandler, ...states: readonly State[]): void {
  for (let index = 1; index < states.length; index += 1) {
    const [from, to] = [states[index - 1], states[index]];
    if (from !== undefined && to !== undefined) handler.stateChange({ from, to, term: index, reason: 'won' });
  }
}

async function readAll<T>(reader: AsyncIterable<T>): Promise<readonly T[]> {
  const read: T[] = [];
  for await (const entry of reader) read.push(entry);
  return read;
}

const summarize = ({ from, to, missed }: ObservedChange): readonly unknown[] => [from, to, missed];

describe('stateChanges()', () => {
  test('stateChanges() yields each state change of a node in order, and ends after CLOSED', async () => {
    const sim = new Sim(['a']);
    const handler = new ChanHandler();
    const reader = handler.stateChanges();
    const { leader } = await sim.elect(() => ({ handler }));
    await sim.run(leader.node.close());
    expect((await readAll(reader)).map(summarize)).toEqual([
      ['FOLLOWER', 'PRE_CANDIDATE', 0],
      ['PRE_CANDIDATE', 'CANDIDATE', 0],
      ['CANDIDATE', 'LEADER', 0],
      ['LEADER', 'FOLLOWER', 0],
      ['FOLLOWER', 'CLOSED', 0],
    ]);
  });

  test('pending next() calls resolve with the state changes that come later', async () => {
    const handler = new ChanHandler();
    const reader = handler.stateChanges();
    const waiting = [reader.next(), reader.next()];
    emitChanges(handler, 'FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE');
    expect((await Promise.all(waiting)).map(({ value }) => value?.to)).toEqual(['PRE_CANDIDATE', 'CANDIDATE']);
  });

  test('pending next() calls end when the node closes', async () => {
    const handler = new ChanHandler();
    const reader = handler.stateChanges();
    const waiting = [reader.next(), reader.next(), reader.next()];
    emitChanges(handler, 'FOLLOWER', 'CLOSED');
    expect((await Promise.all(waiting)).map(({ done }) => done)).toEqual([false, true, true]);
  });

  test('a new reader starts with the latest state change, and gets none before it', async () => {
    const handler = new ChanHandler();
    emitChanges(handler, 'FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE', 'LEADER');
    const reader = handler.stateChanges();
    emitChanges(handler, 'LEADER', 'FOLLOWER', 'CLOSED');
    expect((await readAll(reader)).map(summarize)).toEqual([
      ['CANDIDATE', 'LEADER', 0],
      ['LEADER', 'FOLLOWER', 0],
      ['FOLLOWER', 'CLOSED', 0],
    ]);
  });

  test('a reader created after CLOSED gets only that change, and then ends', async () => {
    const handler = new ChanHandler();
    emitChanges(handler, 'FOLLOWER', 'CLOSED');
    expect((await readAll(handler.stateChanges())).map(summarize)).toEqual([['FOLLOWER', 'CLOSED', 0]]);
    expect(await readAll(handler.errors())).toEqual([]);
  });

  test('a fast reader gets every state change, even if another reader is slow', async () => {
    const handler = new ChanHandler({ capacity: 2 });
    const [slow, fast] = [handler.stateChanges(), handler.stateChanges()];
    const fastRead: (string | undefined)[] = [];
    for (const to of ['PRE_CANDIDATE', 'CANDIDATE', 'LEADER', 'FOLLOWER'] as const) {
      emitChanges(handler, 'FOLLOWER', to);
      fastRead.push((await fast.next()).value?.to);
    }
    emitChanges(handler, 'FOLLOWER', 'CLOSED');
    expect(fastRead).toEqual(['PRE_CANDIDATE', 'CANDIDATE', 'LEADER', 'FOLLOWER']);
    expect((await readAll(slow)).at(-1)).toMatchObject({ to: 'CLOSED' });
  });

  test("a slow reader's oldest changes are merged into one, which keeps the first `from` and counts the missed", async () => {
    const handler = new ChanHandler({ capacity: 2 });
    const reader = handler.stateChanges();
    emitChanges(handler, 'FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE', 'LEADER', 'FOLLOWER', 'CLOSED');
    expect((await readAll(reader)).map(summarize)).toEqual([
      ['FOLLOWER', 'FOLLOWER', 3],
      ['FOLLOWER', 'CLOSED', 0],
    ]);
  });

  test.each([1, 2, 3, 64])(
    'with capacity %i, 10 000 unread changes fit the buffer, are all counted, and end in the current state',
    async (capacity) => {
      const handler = new ChanHandler({ capacity });
      const reader = handler.stateChanges();
      for (let round = 0; round < 5000; round += 1) emitChanges(handler, 'FOLLOWER', 'LEADER', 'FOLLOWER');
      emitChanges(handler, 'FOLLOWER', 'CLOSED');
      const read = await readAll(reader);
      expect(read.length).toBe(capacity);
      expect(read.reduce((sum, { missed }) => sum + missed + 1, 0)).toBe(10_001);
      expect(read.at(-1)).toMatchObject({ to: 'CLOSED' });
      // Each entry starts in the state in which the previous one ended.
      expect(read.slice(1).map(({ from }) => from)).toEqual(read.slice(0, -1).map(({ to }) => to));
    },
  );

  test('breaking out of the loop ends the reader, and discards buffered and later changes', async () => {
    const handler = new ChanHandler();
    const reader = handler.stateChanges();
    emitChanges(handler, 'FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE');
    for await (const change of reader) {
      expect(change.to).toBe('PRE_CANDIDATE');
      break;
    }
    emitChanges(handler, 'CANDIDATE', 'LEADER');
    expect(await reader.next()).toEqual({ done: true, value: undefined });
  });

  test('asyncError() returns false once the only reader of errors() has ended', async () => {
    const handler = new ChanHandler();
    const reader = handler.errors();
    expect(handler.asyncError(new GraftError('INTERNAL', 'x'))).toBe(true);
    await reader.return?.();
    expect(handler.asyncError(new GraftError('INTERNAL', 'x'))).toBe(false);
  });

  test('return() on a reader ends its pending next()', async () => {
    const reader = new ChanHandler().stateChanges();
    const waiting = reader.next();
    await reader.return?.();
    expect(await waiting).toEqual({ done: true, value: undefined });
  });
});

describe('errors()', () => {
  test('errors() yields only new errors, drops the oldest for a slow reader, and ends at CLOSED', async () => {
    const handler = new ChanHandler({ capacity: 2 });
    handler.asyncError(new GraftError('INTERNAL', 'before'));
    const reader = handler.errors();
    for (const text of ['1', '2', '3']) handler.asyncError(new GraftError('INTERNAL', text));
    emitChanges(handler, 'FOLLOWER', 'CLOSED');
    expect((await readAll(reader)).map(({ message }) => message)).toEqual(['2', '3']);
  });

  test('errors() yields an error that occurs while the node closes', async () => {
    const sim = new Sim(['a']);
    const handler = new ChanHandler();
    const reader = handler.errors();
    const { leader } = await sim.elect(() => ({ handler, drainTimeoutMs: 10 }));
    void leader.node.lead(() => new Promise(() => undefined));
    await sim.clock.advance(1);
    await sim.run(leader.node.close());
    expect((await readAll(reader)).map(({ code }) => code)).toEqual(['WORK_FAILED']);
  });

  test('an error becomes a process warning only if errors() has no reader', async () => {
    const warnings = processWarnings();
    const sim = new Sim(['a']);
    const handler = new ChanHandler();
    await sim.elect(() => ({ handler }));
    sim.inject('a', Uint8Array.of(0xff));
    await sim.clock.advance(2000);
    await new Promise((resolve) => process.nextTick(resolve));
    expect(warnings).toMatchObject([{ name: 'GraftWarning', code: 'MALFORMED_MESSAGE' }]);
    const reader = handler.errors();
    sim.inject('a', Uint8Array.of(0xff));
    await sim.clock.advance(2000);
    await new Promise((resolve) => process.nextTick(resolve));
    expect((await reader.next()).value).toMatchObject({ code: 'MALFORMED_MESSAGE' });
    expect(warnings).toHaveLength(1);
  });
});

describe('options', () => {
  test.each([0, -1, 1.5, 65_537, Number.NaN, Number.POSITIVE_INFINITY])('capacity %d is rejected', (capacity) => {
    const invalidOption = expect.objectContaining({
      code: 'INVALID_OPTION',
      message: expect.stringContaining(String(capacity)),
    });
    expect(() => new ChanHandler({ capacity })).toThrow(invalidOption);
  });

  test('hooks given as options are called with the options object as `this`', async () => {
    const sim = new Sim(['a', 'b']);
    const application = {
      position: Uint8Array.of(7),
      heard: [] as number[],
      currentState(): Uint8Array {
        return this.position;
      },
      grantVote(position: Uint8Array): boolean {
        this.heard.push(position[0] ?? -1);
        return true;
      },
    };
    await sim.elect((id) => ({ handler: new ChanHandler(application), priority: id === 'a' ? 1 : 0 }));
    expect(new Set(application.heard)).toEqual(new Set([7]));
  });

  test('a ChanHandler created without hooks has neither currentState nor grantVote', () => {
    const handler = new ChanHandler();
    expect({ currentState: handler.currentState, grantVote: handler.grantVote }).toEqual({
      currentState: undefined,
      grantVote: undefined,
    });
  });
});

describe('a subclass', () => {
  class Positioned extends ChanHandler {
    seen = new Set();

    currentState() {
      return Uint8Array.of(7);
    }

    grantVote([position]) {
      this.seen.add(position);
      return false;
    }
  }

  test('the currentState() and grantVote() methods of a subclass are called, so a rejected candidate does not lead', async () => {
    const sim = new Sim(['a', 'b']);
    const handlers = { a: new Positioned(), b: new Positioned() };
    for (const id of sim.voters) await sim.start(id, { handler: handlers[id] });
    await sim.clock.advance(5000);
    expect([handlers.a.seen, handlers.b.seen]).toEqual([new Set([7]), new Set([7])]);
    expect(sim.member('a').node.leader).toBeUndefined();
  });

  test('a subclass rejects an option that would hide one of its methods', () => {
    expect(() => new Positioned({ grantVote: () => true })).toThrow('would hide the method grantVote()');
  });
});

describe.each(['stateChanges', 'errors'] as const)('%s({ signal })', (method) => {
  const reason = new Error('stopping');

  test('a reader throws the abort reason and unsubscribes, even if the signal was already aborted', async () => {
    const [handler, stopping] = [new ChanHandler(), new AbortController()];
    const reading = readAll(handler[method]({ signal: stopping.signal }));
    stopping.abort(reason);
    await expect(reading).rejects.toBe(reason);
    emitChanges(handler, 'FOLLOWER', 'CANDIDATE');
    await expect(readAll(handler[method]({ signal: stopping.signal }))).rejects.toBe(reason);
    expect(handler.asyncError(new GraftError('INTERNAL', 'unread'))).toBe(false);
  });

  test('a reader that has ended leaves no listener on the signal', async () => {
    const [handler, { signal }] = [new ChanHandler(), new AbortController()];
    const [left] = [handler[method]({ signal }), handler[method]({ signal })];
    await left.return();
    emitChanges(handler, 'FOLLOWER', 'CLOSED');
    await readAll(handler[method]({ signal }));
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test.each([new AbortController().signal, { singal: 1 }, { signal: 1 }])(
    'options other than a valid { signal } are rejected (%#)',
    (options) => {
      expect(() => new ChanHandler()[method](options)).toThrow(expect.objectContaining({ code: 'INVALID_OPTION' }));
    },
  );
});

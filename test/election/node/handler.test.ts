/**
 * A handler receives every change and error. The election continues whatever the user's code does
 * (docs/guide/elections.md).
 */
import { describe, expect, test } from 'vitest';
import type { GraftError } from '../../../src/base/errors.ts';
import type { StateChange } from '../../../src/base/node-events.ts';
import type { Handler } from '../../../src/election/node/handler.ts';
import { MemoryLog } from '../../../src/election/storage/term-log.ts';
import { JumpingClock } from './jumping-clock.ts';
import { processWarnings, Recorder, Sim } from './sim.ts';

/** Waits for pending process warnings, which are emitted in the next tick. */
const nextTick = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

describe('a state change', () => {
  test('a state change goes to the handler, with its `this`, then to stateChange listeners, then to elected or deposed', async () => {
    const sim = new Sim(['a']);
    const events: string[] = [];
    class Application implements Handler {
      readonly name = 'application';
      stateChange({ to }: StateChange): void {
        events.push(`${this.name}: ${to}`);
      }
    }
    const { node } = await sim.start('a', { handler: new Application() });
    node.on('stateChange', ({ to }) => events.push(`stateChange: ${to}`));
    node.on('elected', ({ term }) => events.push(`elected: ${term}`));
    node.on('deposed', ({ term, reason }) => events.push(`deposed: ${term} ${reason}`));
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    await sim.run(node.stepDown());
    expect(events.slice(-6)).toEqual([
      'application: LEADER',
      'stateChange: LEADER',
      'elected: 1',
      'application: FOLLOWER',
      'stateChange: FOLLOWER',
      'deposed: 1 steppedDown',
    ]);
  });

  test('over five handovers, gains and losses of leadership alternate, and each loss has the term of its gain', async () => {
    const sim = new Sim();
    await sim.elect();
    for (let round = 0; round < 5; round += 1) {
      await sim.run(sim.elected.leader.node.stepDown());
      await sim.clock.advanceUntil(() => sim.isAgreed(), 5000);
      await sim.clock.advance(1500);
    }
    await sim.end();
    let gains = 0;
    for (const { told } of sim.members.values()) {
      let ledTerm: number | undefined;
      for (const { from, to, term } of told.changes) {
        if (from === 'LEADER') {
          expect(term).toBe(ledTerm);
          ledTerm = undefined;
        }
        if (to === 'LEADER') {
          expect(ledTerm).toBeUndefined();
          ledTerm = term;
          gains += 1;
        }
      }
      expect(ledTerm).toBeUndefined();
      // Nothing is skipped: each change starts in the state in which the previous one ended.
      expect(told.changes.slice(1).map(({ from }) => from)).toEqual(told.changes.slice(0, -1).map(({ to }) => to));
    }
    expect(gains).toBe(6);
  });

  test('leaderChange fires on a follower after a transfer, and again when the new leader crashes', async () => {
    const sim = new Sim();
    const { leader, heir, other } = await sim.elect();
    const received: (string | undefined)[] = [];
    other.node.on('leaderChange', ({ leader: known }) => received.push(known));
    await sim.run(leader.node.transfer({ to: heir.node.id }));
    await sim.clock.advanceUntil(() => other.node.leader === heir.node.id, 1000);
    expect(received.at(-1)).toBe(heir.node.id);
    sim.crash(heir.node.id);
    await sim.clock.advanceUntil(() => received.at(-1) !== heir.node.id, 2000);
    expect(received.at(-1)).not.toBe(heir.node.id);
  });
});

describe('a handler that fails', () => {
  const failures: readonly [string, Handler][] = [
    [
      'throws',
      {
        stateChange() {
          throw new Error('handler broke');
        },
      },
    ],
    [
      'is async and rejects',
      {
        async stateChange() {
          throw new Error('handler broke');
        },
      },
    ],
    [
      'throws a value that cannot be converted to a string',
      {
        stateChange() {
          throw Object.create(null);
        },
      },
    ],
  ];

  test.each(failures)(
    'a handler that %s is reported as HANDLER_FAILED, and the node is still elected',
    async (_how, handler) => {
      const sim = new Sim(['a']);
      const errors: GraftError[] = [];
      const { leader } = await sim.elect(() => ({
        handler: { ...handler, asyncError: (error) => void errors.push(error) },
      }));
      await sim.clock.advance(5000);
      expect(leader.node.isLeader()).toBe(true);
      expect(errors).toMatchObject([
        { code: 'HANDLER_FAILED', message: expect.stringContaining('handler.stateChange') },
      ]);
      // The three changes on the way to LEADER fall within one second, so they are counted but reported only once.
      expect(leader.node.status().errors).toEqual({ HANDLER_FAILED: 3 });
    },
  );

  test('if an `elected` listener blocks past the lease, no work starts in that term, and the loss is reported', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.run(heir.node.close());
    const clock = new JumpingClock(sim.clock);
    const terms: number[] = [];
    const { node, told } = await sim.start(heir.node.id, { clock, log: new MemoryLog() });
    void node.lead(({ term }) => {
      terms.push(term);
    });
    await sim.clock.advance(2000);
    node.once('elected', () => clock.jump(600));
    await sim.run(leader.node.transfer({ to: node.id }));
    await sim.clock.advanceUntil(() => told.path.includes('LEADER'), 1000);
    const ledTerm = node.term;
    expect(node.isLeader()).toBe(false);
    await sim.clock.advance(3000);
    expect(told.changes.find(({ from }) => from === 'LEADER')).toMatchObject({ term: ledTerm, reason: 'leaseExpired' });
    expect(terms).not.toContain(ledTerm);
  });

  test('if asyncError throws, the node keeps leading, and one process warning contains both errors', async () => {
    const warnings = processWarnings();
    const sim = new Sim(['a']);
    const { leader } = await sim.elect(() => ({
      handler: {
        stateChange() {
          throw new Error('first');
        },
        asyncError() {
          throw new Error('second');
        },
      },
    }));
    await nextTick();
    expect(leader.node.isLeader()).toBe(true);
    expect(warnings).toMatchObject([
      { name: 'GraftWarning', code: 'HANDLER_FAILED', message: expect.stringMatching(/second.*first/) },
    ]);
  });

  test('if asyncError is async and rejects, one process warning contains both errors', async () => {
    const warnings = processWarnings();
    const sim = new Sim(['a']);
    await sim.elect(() => ({
      handler: {
        stateChange() {
          throw new Error('first');
        },
        async asyncError() {
          throw new Error('second');
        },
      },
    }));
    await nextTick();
    expect(warnings).toMatchObject([{ message: expect.stringMatching(/second.*first/) }]);
  });

  test('an error becomes a process warning if nobody listens for errors', async () => {
    const warnings = processWarnings();
    const sim = new Sim(['a']);
    await sim.elect(() => ({
      handler: {
        stateChange() {
          throw new Error('unheard');
        },
      },
    }));
    await nextTick();
    expect(warnings).toMatchObject([{ name: 'GraftWarning', code: 'HANDLER_FAILED' }]);
  });

  test('an error does not become a process warning if the asyncError event has a listener', async () => {
    const warnings = processWarnings();
    const sim = new Sim(['a']);
    const received: GraftError[] = [];
    const { node } = await sim.start('a', {
      handler: {
        stateChange() {
          throw new Error('heard');
        },
      },
    });
    node.on('asyncError', (error) => received.push(error));
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    await nextTick();
    expect(received).toHaveLength(1);
    expect(warnings).toEqual([]);
  });
});

describe('listeners', () => {
  test('a listener that throws is reported with the name of its event, and the other listeners are still called', async () => {
    const sim = new Sim(['a']);
    const { node, told } = await sim.start('a');
    const received: string[] = [];
    const broken = (): void => {
      throw new Error('listener broke');
    };
    node.on('stateChange', broken).on('elected', broken);
    node.on('elected', () => received.push('elected'));
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    expect(received).toEqual(['elected']);
    expect(told.errors.map(({ message }) => message)).toEqual([
      "a listener of 'stateChange' failed: listener broke",
      "a listener of 'elected' failed: listener broke",
    ]);
  });

  test('an async listener that rejects is reported, and does not end the process', async () => {
    const sim = new Sim(['a']);
    const { node, told } = await sim.start('a');
    node.on('elected', async () => {
      throw new Error('later');
    });
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    await sim.clock.advance(1);
    expect(told.codes).toEqual(['HANDLER_FAILED']);
  });

  test('an asyncError listener that throws does not cause an infinite loop', async () => {
    const sim = new Sim(['a']);
    const { node, told } = await sim.start('a');
    const broken = (): void => {
      throw new Error('again and again');
    };
    node.on('elected', broken).on('asyncError', broken);
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    expect(told.errors.map(({ message }) => message)).toEqual([
      "a listener of 'elected' failed: again and again",
      "a listener of 'asyncError' failed: again and again",
    ]);
  });

  test('once() delivers one event, and off() removes a listener from the given event only', async () => {
    const sim = new Sim(['a']);
    const { node } = await sim.start('a');
    const received: string[] = [];
    const both = (event: object): void => void received.push('from' in event ? 'stateChange' : 'elected');
    node.once('stateChange', () => received.push('once'));
    node.on('stateChange', both).on('elected', both).off('stateChange', both);
    const onceOff = (): void => void received.push('never');
    node.once('elected', onceOff).off('elected', onceOff);
    node.off('deposed', () => undefined);
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    expect(received).toEqual(['once', 'elected']);
  });
});

describe('calls from inside stateChange', () => {
  test('close() in an `elected` listener reports LEADER, FOLLOWER and CLOSED in order, and starts no work', async () => {
    const sim = new Sim();
    const events = new Recorder();
    const { node } = await sim.start('a', { handler: events });
    let closing: Promise<void> | undefined;
    let runs = 0;
    const leading = node.lead(() => {
      runs += 1;
    });
    node.on('elected', () => {
      closing = node.close();
    });
    await sim.start('b', { priority: 0 });
    await sim.start('c', { priority: 0 });
    await sim.clock.advanceUntil(() => closing !== undefined, 5000);
    await sim.run(Promise.all([closing, leading]));
    expect(events.path.slice(-3)).toEqual(['LEADER', 'FOLLOWER', 'CLOSED']);
    expect({ runs, codes: events.codes }).toEqual({ runs: 0, codes: [] });
  });

  test('stepDown() in an `elected` listener gives up leadership, and no work starts in that term', async () => {
    const sim = new Sim(['a']);
    const { node, told } = await sim.start('a');
    const terms: number[] = [];
    void node.lead(({ term }) => {
      terms.push(term);
    });
    let down: Promise<void> | undefined;
    node.once('elected', () => {
      down = node.stepDown();
    });
    await sim.clock.advanceUntil(() => down !== undefined, 5000);
    await sim.run(down ?? Promise.resolve());
    expect(told.path.slice(-2)).toEqual(['LEADER', 'FOLLOWER']);
    expect(terms).toEqual([]);
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    await sim.clock.advance(1);
    expect(terms).toEqual([2]);
  });

  test('lead() in an `elected` listener starts the work immediately, and only once', async () => {
    const sim = new Sim(['a']);
    const { node } = await sim.start('a');
    const terms: number[] = [];
    node.on('elected', () => {
      void node.lead(({ term }) => {
        terms.push(term);
      });
    });
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    await sim.clock.advance(1);
    expect(terms).toEqual([1]);
  });
});

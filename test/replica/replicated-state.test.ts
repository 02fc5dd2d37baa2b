import { expect, onTestFinished, test } from 'vitest';
import { jsonCodec } from '../../src/replica/machine/json-codec.ts';
import { type ProposalOutcome, ReplicatedState } from '../../src/replica/machine/replicated-state.ts';
import type { StateMachine } from '../../src/replica/state-machine.ts';
import { encodeCommandBatches } from '../../src/replica/wire/codec.ts';
import { streamOf } from '../support/snapshot-files.ts';

/** Adds numbers up. Its snapshot is a generator, which does nothing before its first chunk is asked for. */
class Sum implements StateMachine<number, number> {
  sum = 0;

  apply(more: number): number {
    this.sum += more;
    return this.sum;
  }

  *snapshot(): Generator<Uint8Array> {
    yield Buffer.from(String(this.sum));
  }

  restore([chunk = Buffer.from('0')]: Iterable<Uint8Array>): void {
    this.sum = Number(Buffer.from(chunk));
  }
}

const outcomes = new WeakMap<object, ProposalOutcome<unknown>>();

function stateOf<Result>(machine: StateMachine<number, Result>): ReplicatedState<number, Result> {
  const state = new ReplicatedState(machine, jsonCodec<number>(), ({ outcome }) => void outcomes.set(state, outcome));
  return state;
}

/** Applies the whole entry `index`, which has these commands. */
function applyEntry<Result>(state: ReplicatedState<number, Result>, index: number, numbers: readonly number[]) {
  const commands = numbers.map((number) => Buffer.from(String(number)));
  const batch = { origin: 1, serial: index, appliedIndex: 0, timeMs: 0, commands };
  outcomes.delete(state);
  const payload = Buffer.concat(encodeCommandBatches([batch], 0));
  Array.from(state.apply({ index, term: 1, payload }, () => true));
  return outcomes.get(state);
}

test('an error of apply is the result of the command, and the next command is applied', () => {
  const machine = new Sum();
  const failing: StateMachine<number, number> = {
    apply(more) {
      if (more < 0) throw new RangeError('only positive numbers');
      return machine.apply(more);
    },
    snapshot: () => machine.snapshot(),
    restore: (chunks) => machine.restore(chunks),
  };
  const state = stateOf(failing);
  expect(applyEntry(state, 1, [-1, 5])).toEqual([
    { kind: 'threw', error: new RangeError('only positive numbers') },
    { kind: 'applied', result: 5 },
  ]);
});

test('an apply that is asynchronous is refused, and its rejection ends no process', async () => {
  const unheard: unknown[] = [];
  const hear = (error: unknown) => unheard.push(error);
  process.on('unhandledRejection', hear);
  onTestFinished(() => void process.off('unhandledRejection', hear));
  const machine: StateMachine<number, Promise<number>> = {
    apply: async () => {
      throw new RangeError('too little');
    },
    snapshot: () => [],
    restore: () => undefined,
  };
  const state = stateOf(machine);
  const message = expect.stringMatching(/^apply\(\) of the state machine has returned a promise/);
  expect(applyEntry(state, 1, [1])?.[0]).toMatchObject({ kind: 'threw', error: { code: 'INVALID_OPTION', message } });
  // Node.js reports unhandled rejections before the next turn of the event loop.
  await new Promise((resolve) => setImmediate(resolve));
  expect(unheard).toEqual([]);
});

test('a snapshot that a generator writes has the state of the moment when it was captured', async () => {
  const machine = new Sum();
  const state = stateOf(machine);
  applyEntry(state, 1, [1]);
  const captured = state.capture();
  applyEntry(state, 2, [2]);
  expect(machine.sum).toBe(3);
  await state.restore(streamOf(captured));
  expect(machine.sum).toBe(1);
});

test.each([
  ['a codec gets each command in a buffer of its own', undefined, true],
  ['one that reads in place gets a part of the entry', true, false],
])('%s', (_claim, readsInPlace, isOwn) => {
  const found: boolean[] = [];
  const decode = ({ buffer, length }: Uint8Array) => found.push(buffer.byteLength === length);
  applyEntry(
    new ReplicatedState(new Sum(), { ...jsonCodec<number>(), decode, readsInPlace }, () => undefined),
    1,
    [1, 2],
  );
  expect(found).toEqual([isOwn, isOwn]);
});

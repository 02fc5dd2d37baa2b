import { GraftError } from '../base/errors.ts';

/** A call that a client made, with its start and end. All times come from one clock, in any unit. */
export interface HistoryOperation {
  readonly calledAt: number;
  /**
   * The time of the response. Undefined if there was none, or one that leaves the outcome open. Such an operation may
   * have taken effect at any time since the call, or never.
   */
  readonly returnedAt: number | undefined;
}

/** The sequential specification of the service. */
export interface HistoryModel<State, Operation extends HistoryOperation> {
  readonly initial: State;
  /**
   * Returns the states that can follow. There are none if the operation cannot have had its result in this state.
   * States are compared as the keys of a Map are, so serialize an object to a string. Must not change its arguments.
   */
  readonly apply: (state: State, operation: Operation) => readonly State[];
}

/** The place where a history cannot be explained. */
export interface HistoryViolation<State, Operation> {
  /** The operation whose result no order explains. All orders agree with the history before it returned. */
  readonly operation: Operation;
  /** The states that were possible just before it returned. */
  readonly possible: readonly State[];
}

/**
 * Checks whether a history is linearizable: whether there is an order of all operations that explains every result, in
 * which each operation takes effect at one instant between its call and its return (Herlihy and Wing, 1990).
 *
 * The time that it takes grows in proportion to the history. It grows much faster with the number of operations that
 * overlap, and of those that never returned. If a state has independent parts, such as the keys of a map, check a
 * history for each.
 * @returns undefined if it is linearizable.
 * @throws GraftError `INVALID_OPTION` for an operation that returns before it was called.
 */
export function checkHistory<State, Operation extends HistoryOperation>(
  history: readonly Operation[],
  model: HistoryModel<State, Operation>,
): HistoryViolation<State, Operation> | undefined {
  const returns = returnsOf(history);
  const seen = returns.map(() => new SeenAttempts<State>());
  const first = { at: 0, state: model.initial, done: 0n, doneWithoutReturn: 0n };
  seen[0]?.add(first);
  const attempts: Attempt<State>[] = [first];
  let furthest = 0;
  // Depth first. An operation takes effect as late as possible: just before the return of one that needs it.
  for (let attempt = attempts.pop(); attempt !== undefined; attempt = attempts.pop()) {
    const next = returns[attempt.at];
    if (next === undefined) return undefined;
    furthest = Math.max(furthest, attempt.at);
    for (const after of following(attempt, next, model)) if (seen[after.at]?.add(after) !== false) attempts.push(after);
  }
  const stuck = returns[furthest];
  return stuck && { operation: stuck.returning.operation, possible: seen[furthest]?.states() ?? [] };
}

/** An operation that has been called and has not returned. */
interface OpenOperation<Operation> {
  readonly operation: Operation;
  /** The bit for it in {@link Attempt}. Bits are used again when an operation has returned. */
  readonly bit: bigint;
}

/** The return of an operation, and those that are open then. */
interface Return<Operation> {
  readonly returning: OpenOperation<Operation>;
  /** The others that will return. */
  readonly others: readonly OpenOperation<Operation>[];
  /** Those that never return. */
  readonly withoutReturn: readonly OpenOperation<Operation>[];
}

/** A possible past: the state, and the open operations that have taken effect. */
interface Attempt<State> {
  /** The number of returns that it explains. */
  readonly at: number;
  readonly state: State;
  readonly done: bigint;
  readonly doneWithoutReturn: bigint;
}

/** Returns the attempts that one more operation makes possible. The most promising one is the last. */
function following<State, Operation extends HistoryOperation>(
  attempt: Attempt<State>,
  { returning, others, withoutReturn }: Return<Operation>,
  { apply }: HistoryModel<State, Operation>,
): readonly Attempt<State>[] {
  const { at, state, done, doneWithoutReturn } = attempt;
  if (done & returning.bit) return [{ ...attempt, at: at + 1, done: done & ~returning.bit }];
  const found: Attempt<State>[] = [];
  for (const { operation, bit } of withoutReturn) {
    if (doneWithoutReturn & bit) continue;
    for (const after of apply(state, operation)) {
      found.push({ at, state: after, done, doneWithoutReturn: doneWithoutReturn | bit });
    }
  }
  for (const { operation, bit } of others) {
    if (done & bit) continue;
    for (const after of apply(state, operation)) found.push({ ...attempt, state: after, done: done | bit });
  }
  for (const after of apply(state, returning.operation)) found.push({ ...attempt, at: at + 1, state: after });
  return found;
}

/** Remembers the attempts that were made at one return, so that none is made twice. */
class SeenAttempts<State> {
  readonly #byState = new Map<State, Attempt<State>[]>();

  /**
   * @returns false if an attempt was made that can do all that this one can. Operations without a return never have to
   * take effect, so an attempt that has used fewer of them can do more.
   */
  add(attempt: Attempt<State>): boolean {
    const { state, done, doneWithoutReturn } = attempt;
    const made = this.#byState.get(state) ?? [];
    if (made.some((other) => other.done === done && (other.doneWithoutReturn & ~doneWithoutReturn) === 0n))
      return false;
    made.push(attempt);
    this.#byState.set(state, made);
    return true;
  }

  states(): readonly State[] {
    return [...this.#byState.keys()];
  }
}

/** Returns the returns of a history in order, each with the operations that are open at that time. */
function returnsOf<Operation extends HistoryOperation>(history: readonly Operation[]): readonly Return<Operation>[] {
  // Each has an object of its own here, since a history may have one object several times.
  const calls = history.map((operation) => ({ operation }));
  calls.sort((one, other) => one.operation.calledAt - other.operation.calledAt);
  const ends = calls.flatMap((call) => {
    const { returnedAt } = call.operation;
    return returnedAt === undefined ? [] : [{ call, at: checkedReturn(call.operation, returnedAt) }];
  });
  const returns: Return<Operation>[] = [];
  const open = new Map<{ readonly operation: Operation }, OpenOperation<Operation>>();
  let withoutReturn: readonly OpenOperation<Operation>[] = [];
  let called = 0;
  for (const { call, at } of ends.sort((one, other) => one.at - other.at)) {
    // Operations that touch in one instant may have overlapped.
    for (let next = calls[called]; next && next.operation.calledAt <= at; next = calls[called]) {
      const { operation } = next;
      if (operation.returnedAt === undefined) {
        withoutReturn = [...withoutReturn, { operation, bit: 1n << BigInt(withoutReturn.length) }];
      } else open.set(next, { operation, bit: freeBit(open.values()) });
      called += 1;
    }
    const returning = open.get(call);
    if (returning === undefined) throw new GraftError('INTERNAL', 'an operation returned that was never called');
    open.delete(call);
    returns.push({ returning, others: [...open.values()], withoutReturn });
  }
  return returns;
}

function checkedReturn({ calledAt }: HistoryOperation, returnedAt: number): number {
  if (calledAt <= returnedAt) return returnedAt;
  throw new GraftError(
    'INVALID_OPTION',
    `an operation returned at ${returnedAt}, and was called at ${calledAt}: take both times from one clock`,
  );
}

function freeBit(open: Iterable<{ readonly bit: bigint }>): bigint {
  let used = 0n;
  for (const { bit } of open) used |= bit;
  return ~used & (used + 1n);
}

/**
 * A call on one key of a map. `undefined` is the value of a key that is not there, so writing it removes the key.
 * Values are compared as the keys of a Map are.
 */
export type RegisterOperation = HistoryOperation & { readonly key: string } & (
    | { readonly kind: 'read'; readonly value: unknown }
    | { readonly kind: 'write'; readonly value: unknown }
    | {
        readonly kind: 'compareAndSet';
        readonly expected: unknown;
        readonly value: unknown;
        /** Whether the key had the expected value. Ignored where the operation did not return. */
        readonly succeeded: boolean;
      }
  );

/**
 * Checks whether the history of a map is linearizable (see `checkHistory`). The map starts empty.
 *
 * @example checkRegisters([ { kind: 'write', key: 'a', value: 1, calledAt: 0, returnedAt: 2 }, { kind: 'read', key:
 *   'a', value: undefined, calledAt: 3, returnedAt: 4 }, // too late: 1 was there ]); // { operation: the read,
 *   possible: [1] }
 *
 * @returns undefined if it is linearizable; otherwise an operation that cannot be explained, and the values that were
 *   possible at that time.
 * @throws GraftError `INVALID_OPTION` for an operation that returns before it was called.
 */
export function checkRegisters(
  history: readonly RegisterOperation[],
): HistoryViolation<unknown, RegisterOperation> | undefined {
  for (const operations of Map.groupBy(history, ({ key }) => key).values()) {
    const violation = checkHistory(operations, REGISTER);
    if (violation !== undefined) return violation;
  }
  return undefined;
}

const REGISTER: HistoryModel<unknown, RegisterOperation> = {
  initial: undefined,
  apply(state, operation) {
    const hasReturned = operation.returnedAt !== undefined;
    switch (operation.kind) {
      case 'write':
        return [operation.value];
      case 'read':
        return hasReturned && !isSame(state, operation.value) ? [] : [state];
      case 'compareAndSet': {
        const succeeds = isSame(state, operation.expected);
        if (hasReturned && succeeds !== operation.succeeded) return [];
        return [succeeds ? operation.value : state];
      }
    }
  },
};

/** Compares as a Map does: 0 equals -0, and NaN equals itself. */
function isSame(one: unknown, other: unknown): boolean {
  return one === other || Object.is(one, other);
}

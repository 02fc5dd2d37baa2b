import { inspect } from 'node:util';
import { fullCauseText, rawMessage } from '../../base/errors.ts';
import type { Rng } from '../../base/random.ts';
import { isDecodedList } from '../../replica/machine/persistent/managed-database.ts';
import {
  isPersistent,
  type PersistentStateMachine,
} from '../../replica/machine/persistent/persistent-state-machine.ts';
import { type CommandCodec, type Entry, isThenable, type StateMachine } from '../../replica/state-machine.ts';
import type { InvariantLabel } from '../engine/monitor.ts';

export type TestedMachine<Command> = StateMachine<Command, unknown> | PersistentStateMachine<Command, unknown>;

/** A user's state machine, and how to exercise it. */
export interface StateMachineUnderTest<Command, Machine extends TestedMachine<Command>> {
  /**
   * Creates a state machine in its initial state. Called for every process that starts. A `PersistentStateMachine` must keep a
   * separate database for each id that its `open` is given.
   */
  readonly machine: () => Machine;
  /** Draws a command. Use only `random`, or the seed cannot replay the run. */
  readonly command: (random: Rng) => Command;
  /**
   * Draws a query for `Replica.read`. Its result must equal that of a machine that applied the same commands and was
   * never restored, which finds state that `snapshot()` leaves out. Default: clients only propose.
   */
  readonly read?: ((random: Rng) => (machine: Machine) => unknown) | undefined;
  /** Your own invariant. Called after every command and every restore; throws to fail the run. */
  readonly check?: ((machine: Machine) => void) | undefined;
  /**
   * Returns the state, for comparing replicas. Maps, sets and object keys are compared in any order; private fields are
   * not compared. Default: the bytes of `snapshot()`. Set it if equal states can have different snapshots. Required for a
   * `PersistentStateMachine`, where it leaves out the bookmark, and is also called inside transactions.
   */
  readonly state?: ((machine: Machine) => unknown) | undefined;
  /** As for `Replica.start`. Default: JSON. */
  readonly codec?: CommandCodec<Command> | undefined;
}

const label = (name: string, source: string): InvariantLabel => ({ name, kind: 'safety', source });

const SAME_COMMANDS = label('replicas apply the same commands', 'CommandCodec');
const SAME_RESULTS = label('replicas return the same results', 'StateMachine.apply');
const SAME_STATE = label('replicas reach the same state', 'StateMachine.apply');
const RESTORES_STATE = label('a snapshot restores the state', 'StateMachine.snapshot and restore');
const SAME_READS = label('reads match the commands', 'Replica.read');
const USER_CHECK = label('the check passes', 'option check');

/** A command, as the first replica to apply it saw it. All strings come from {@link canonical}. */
interface AppliedCommand<Command> {
  readonly by: string;
  readonly copy: Command;
  readonly entry: Entry;
  readonly command: string;
  readonly result: string;
  readonly state: string;
}

interface RecordedRead<Machine> {
  readonly by: string;
  readonly query: (machine: Machine) => unknown;
  readonly result: string;
}

/** A user's state machine in one process, with the number of the last command that it reflects. */
export interface TrackedMachine<Machine> {
  readonly by: string;
  readonly inner: Machine;
  index: number;
}

type InMemory<Command, Machine> = StateMachine<Command, unknown> & Machine;

export interface CheckedMachine<Command, Machine>
  extends TrackedMachine<InMemory<Command, Machine>>,
    StateMachine<Command, unknown> {}

export function isInMemory<Command>(machine: TestedMachine<Command>): machine is StateMachine<Command, unknown> {
  return !isPersistent(machine);
}

/** Compares what the state machines of one world do: at each command, after each restore, and at the end. */
export class StateMachineChecker<Command, Machine extends TestedMachine<Command>> {
  readonly counts = { commands: 0, reads: 0, restores: 0 };
  /** The number of the last command that any replica has applied. */
  lastIndex = 0;
  readonly #subject: StateMachineUnderTest<Command, Machine>;
  readonly #fail: (invariant: InvariantLabel, text: string) => void;
  /** By `Entry.index`, in ascending order. */
  readonly #applied = new Map<number, AppliedCommand<Command>>();
  /** By the number of the last command that the read saw. */
  readonly #reads = new Map<number, RecordedRead<Machine>[]>();
  #initialState: string | undefined;

  constructor(
    subject: StateMachineUnderTest<Command, Machine>,
    fail: (invariant: InvariantLabel, text: string) => void,
  ) {
    this.#subject = subject;
    this.#fail = fail;
  }

  /** Wraps the in-memory state machine of one process. */
  wrap(by: string, inner: InMemory<Command, Machine>): CheckedMachine<Command, Machine> {
    const checked: CheckedMachine<Command, Machine> = {
      by,
      inner,
      index: 0,
      machineVersion: inner.machineVersion,
      ...(typeof inner.stateChecksum === 'function' && { stateChecksum: inner.stateChecksum.bind(inner) }),
      apply: (command, entry) => this.apply(checked, command, entry),
      snapshot: () => withIndex(checked.index, inner.snapshot()),
      restore: (chunks) => this.#restore(checked, [...chunks]),
    };
    this.checkState(checked, 'at its start');
    return checked;
  }

  /** Runs a query, and records its result for {@link replay}. */
  read({ by, inner, index }: TrackedMachine<Machine>, query: (machine: Machine) => unknown): void {
    this.counts.reads += 1;
    const read = { by, query, result: outcomeOf(() => query(inner)) };
    this.#reads.getOrInsert(index, []).push(read);
  }

  /** Compares a machine's state with that of the first replica that reached the same command. */
  checkState({ by, inner, index }: TrackedMachine<Machine>, when: string, invariant = SAME_STATE): void {
    this.#initialState ??= this.#stateOf(inner);
    const first = this.#applied.get(index);
    const [expected = '', state] = [first?.state ?? this.#initialState, this.#stateOf(inner)];
    if (state === expected) return;
    this.#fail(invariant, `${when}, ${by} has ${contrast(state, `${first?.by ?? 'the first machine'} had`, expected)}`);
  }

  /** Applies all commands to a new machine that is never restored, and compares results and reads with it. */
  replay(machine: Machine = this.#subject.machine()): void {
    const checkReads = (index: number): void => {
      for (const { by, query, result } of this.#reads.get(index) ?? []) {
        const expected = outcomeOf(() => query(machine));
        if (result === expected) continue;
        this.#fail(SAME_READS, `after command ${index}, ${by} read ${contrast(result, 'a replay reads', expected)}`);
      }
    };
    checkReads(0);
    for (const [index, { by, result }] of this.#applied) {
      let expected = '';
      const apply = (): string => {
        expected = this.reapply(machine, index);
        return `command ${index}`;
      };
      if (isPersistent(machine)) machine.transaction(apply);
      else apply();
      if (result !== expected) {
        this.#fail(SAME_RESULTS, `command ${index} on ${by} gave ${contrast(result, 'a replay gives', expected)}`);
      }
      checkReads(index);
    }
  }

  /** Gives a machine a command that some replica has applied. @returns the outcome. */
  reapply(machine: Machine, index: number): string {
    const first = this.#applied.get(index);
    return outcomeOf(() => first && machine.apply(this.#copy(first.copy), first.entry));
  }

  indexesAfter(index: number): readonly number[] {
    return [...this.#applied.keys()].filter((each) => each > index);
  }

  entryOf(index: number): Entry {
    return { timeMs: 0, ...this.#applied.get(index)?.entry, index };
  }

  /** Applies a command, and compares the outcome and the state with those of the first replica. */
  apply(checked: TrackedMachine<Machine>, given: Command, entry: Entry): void {
    const { by, inner } = checked;
    const { index, timeMs } = entry;
    const first = this.#applied.get(index);
    // `apply` may modify the command, so it is captured first.
    const command = canonical({ command: given, timeMs, follows: checked.index });
    const copy = first?.copy ?? this.#copy(given);
    const result = outcomeOf(
      () => {
        const returned = inner.apply(given, entry);
        if (isThenable(returned)) this.#fail(SAME_RESULTS, 'apply() returned a promise: it must be synchronous');
        return returned;
      },
      (error) => {
        if (!isPersistent(inner) || inner.isRejection?.(error) === true) return;
        const text = `command ${index} threw an error that isRejection() does not accept, which closes every replica`;
        this.#fail(SAME_RESULTS, `${text}: ${fullCauseText(error)}`);
      },
    );
    checked.index = index;
    if (first === undefined) {
      const state = this.#stateOf(inner);
      this.#applied.set(index, { by, copy, entry: { ...entry }, command, result, state });
      this.lastIndex = Math.max(this.lastIndex, index);
      this.counts.commands += 1;
    } else if (command !== first.command) {
      this.#fail(SAME_COMMANDS, `command ${index} on ${by} is ${contrast(command, `${first.by} had`, first.command)}`);
    } else if (result !== first.result) {
      const what = `command ${index}, ${excerpt(canonical(copy), 0)}, on ${by}`;
      this.#fail(SAME_RESULTS, `${what} gave ${contrast(result, `on ${first.by}`, first.result)}`);
    } else this.checkState(checked, `after command ${index}, ${excerpt(canonical(copy), 0)}`);
    this.#runUserCheck(checked);
  }

  async #restore(checked: CheckedMachine<Command, Machine>, [header, ...chunks]: readonly Uint8Array[]): Promise<void> {
    const index = Number(new TextDecoder().decode(header));
    const { inner } = checked;
    const entry = this.entryOf(index);
    const stream = async function* () {
      yield* chunks;
    };
    try {
      await (typeof inner.restoreStream === 'function' ? inner.restoreStream(stream(), entry) : inner.restore(chunks));
    } catch (cause) {
      this.#fail(
        RESTORES_STATE,
        `${checked.by} could not restore the snapshot of command ${index}: ${fullCauseText(cause)}`,
      );
      return;
    }
    this.restored(checked, index);
  }

  /** Checks a machine that has restored the snapshot of a command. */
  restored(checked: TrackedMachine<Machine>, index: number): void {
    checked.index = index;
    this.counts.restores += 1;
    this.checkState(checked, `after restoring the snapshot of command ${index}`, RESTORES_STATE);
    this.#runUserCheck(checked);
  }

  #runUserCheck({ by, inner, index }: TrackedMachine<Machine>): void {
    try {
      this.#subject.check?.(inner);
    } catch (cause) {
      this.#fail(USER_CHECK, `on ${by} after command ${index}: ${fullCauseText(cause)}`);
    }
  }

  #stateOf(machine: Machine): string {
    const { state } = this.#subject;
    try {
      return state === undefined && isInMemory(machine)
        ? Buffer.concat([...machine.snapshot()]).toString('latin1')
        : canonical(state?.(machine));
    } catch (cause) {
      this.#fail(RESTORES_STATE, `${state === undefined ? 'snapshot' : 'state'}() failed: ${fullCauseText(cause)}`);
      return '';
    }
  }

  #copy(command: Command): Command {
    // Only the library's code gets a list of SQL statements, and does not modify it.
    if (isDecodedList(command)) return command;
    const { codec } = this.#subject;
    return codec === undefined ? structuredClone(command) : codec.decode(Uint8Array.from(codec.encode(command)));
  }
}

/** Puts the number of the last command before the user's chunks, which stay as lazy as the replica's reading of them. */
function* withIndex(index: number, chunks: Iterable<Uint8Array>): Iterable<Uint8Array> {
  yield new TextEncoder().encode(String(index));
  yield* chunks;
}

/** A string that is the same for deeply equal values, and unaffected by later changes to them. */
export function canonical(value: unknown): string {
  const all = Number.POSITIVE_INFINITY;
  // A Buffer would be cut off after 50 bytes by its custom inspection.
  const options = { customInspect: false, compact: true, sorted: true };
  return inspect(value, { ...options, depth: all, maxArrayLength: all, maxStringLength: all, breakLength: all });
}

/** A thrown error is a result too, and must be the same on all replicas. Its stack trace may differ. */
function outcomeOf(call: () => unknown, onError?: (error: unknown) => void): string {
  try {
    return canonical(call());
  } catch (cause) {
    onError?.(cause);
    return `the error ${canonical(rawMessage(cause))}`;
  }
}

const EXCERPT_LENGTH = 160;

/** Shows two strings around their first difference. */
function contrast(one: string, who: string, other: string): string {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at += 1;
  const from = Math.max(0, at - EXCERPT_LENGTH / 2);
  return `${excerpt(one, from)}, but ${who} ${excerpt(other, from)}`;
}

function excerpt(text: string, from: number): string {
  const part = text
    .slice(from, from + EXCERPT_LENGTH)
    .replace(/\p{Cc}/gu, (char) => `\\x${Buffer.from(char, 'latin1').toString('hex')}`);
  return `${from > 0 ? '...' : ''}${part}${from + EXCERPT_LENGTH < text.length ? '...' : ''}`;
}

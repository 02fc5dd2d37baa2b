import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import { checkValue, integerIn, oneOf } from '../../base/options.ts';
import { type CommandCodec, describeRefused, type StateMachine, tagOf } from '../state-machine.ts';
import { isPersistent, type PersistentStateMachine } from './persistent/persistent-state-machine.ts';

// Checks the user's code at the start. Otherwise a mistake would show only after a commit, at a snapshot or in a recovery.

/** The methods of one kind of state machine. */
interface Methods {
  readonly required: readonly string[];
  readonly optional: readonly string[];
  readonly mayBeAsync: readonly string[];
}

const IN_MEMORY: Methods = {
  required: ['apply', 'snapshot', 'restore'],
  optional: ['stateChecksum', 'recovered', 'restoreStream'],
  mayBeAsync: ['restore', 'restoreStream'],
};
const PERSISTENT: Methods = {
  required: [...IN_MEMORY.required, 'open', 'transaction', 'sync', 'close'],
  optional: ['stateChecksum', 'recovered', 'isRejection'],
  mayBeAsync: ['open', 'sync', 'restore', 'close'],
};
const VERSION = integerIn(1, 2 ** 32 - 1, 'give an integer from 1 to 2^32 - 1, or rename the field');

/** @throws GraftError `INVALID_OPTION`. */
export function checkMachine<Command, Result>(
  machine: StateMachine<Command, Result> | PersistentStateMachine<Command, Result>,
): void {
  checkMethods(machine, isPersistent(machine) ? PERSISTENT : IN_MEMORY);
  if (machine.machineVersion !== undefined) checkValue('machine.machineVersion', machine.machineVersion, VERSION);
  if (!isPersistent(machine))
    checkValue('machine.snapshotIsRepeatable', machine.snapshotIsRepeatable ?? false, oneOf(true, false));
}

function checkMethods(machine: unknown, { required, optional, mayBeAsync }: Methods): void {
  for (const name of [...required, ...optional]) {
    const method: unknown = Object(machine)[name];
    if (typeof method !== 'function' && required.includes(name)) {
      throw new GraftError('INVALID_OPTION', `machine is ${describe(machine)}: it has no method ${name}()`);
    }
    if (typeof method !== 'function' && method !== undefined) {
      const text = `machine.${name} is ${describeRefused(method)}: give a method, or rename the field`;
      throw new GraftError('INVALID_OPTION', text);
    }
    if (isAsync(method) && !mayBeAsync.includes(name)) {
      const text = `${name}() of the state machine is async: only ${mayBeAsync.join('(), ')}() may be`;
      throw new GraftError('INVALID_OPTION', `${text}. Make it synchronous`);
    }
  }
}

/** @throws GraftError `INVALID_OPTION`. */
export function checkCodec<Command>(codec: CommandCodec<Command>): void {
  if ([codec?.encode, codec?.decode].some((method) => typeof method !== 'function' || isAsync(method))) {
    const text = `codec is ${describe(codec)}: it needs the methods encode() and decode(), and neither may be async`;
    throw new GraftError('INVALID_OPTION', text);
  }
  checkValue('codec.readsInPlace', codec.readsInPlace ?? false, oneOf(true, false));
}

function isAsync(method: unknown): boolean {
  return tagOf(method).startsWith('Async');
}

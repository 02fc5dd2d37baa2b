import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import {
  checkNames,
  type OnIgnored,
  type OptionGroup,
  type OptionNames,
  throwIgnored,
} from '../../base/option-names.js';
import type { TransferOptions, Waiting } from '../election-node.js';

/** The options of a call that waits, if it takes more than those of {@link Waiting}. */
export interface WaitingGroups {
  readonly group: OptionGroup;
  readonly elsewhere?: readonly OptionGroup[];
}

export const WAITING_GROUPS: WaitingGroups = {
  group: { prefix: '', names: { signal: true } satisfies OptionNames<Waiting> },
};

export const TRANSFER_GROUPS: WaitingGroups = {
  group: { prefix: '', names: { to: true, signal: true } satisfies OptionNames<TransferOptions> },
};

/**
 * Checks the options of the method that is called `call`.
 * @param onIgnored handles unknown options, and an argument that is not an options object, such as the signal name in
 *   `process.on('SIGUSR2', node.stepDown.bind(node))`.
 * @returns the `signal` option.
 * @throws GraftError `INVALID_OPTION`
 */
export function checkWaiting(
  call: string,
  options: Waiting,
  { group, elsewhere }: WaitingGroups = WAITING_GROUPS,
  onIgnored: OnIgnored = throwIgnored,
): AbortSignal | undefined {
  if (typeof options !== 'object' || options === null || Array.isArray(options) || isSignal(options)) {
    const names = Object.keys(group.names).join(', ');
    const text = `${call}() was given ${describe(options)}: give it an object, { ${names} }`;
    (options === null ? throwIgnored : onIgnored)(new GraftError('INVALID_OPTION', text));
    return undefined;
  }
  checkNames(options, group, elsewhere, onIgnored);
  if (options.signal === null) onIgnored(new GraftError('INVALID_OPTION', 'signal is null: leave it out'));
  const signal = options.signal ?? undefined;
  checkSignal(signal);
  return signal;
}

/** @throws GraftError `INVALID_OPTION` unless `signal` is undefined or an AbortSignal. */
export function checkSignal(signal: unknown): void {
  if (signal === undefined || isSignal(signal)) return;
  const advice =
    signal instanceof AbortController ? 'give its signal' : 'give an AbortSignal, such as AbortSignal.timeout(5_000)';
  throw new GraftError('INVALID_OPTION', `signal is ${describe(signal)}: ${advice}`);
}

function isSignal(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'aborted' in value && 'throwIfAborted' in value;
}

import { expect, test } from 'vitest';
import {
  checkOptions,
  integerIn,
  milliseconds,
  type OptionGroup,
  ofType,
  oneOf,
  orNull,
  required,
  withMethods,
} from '../../src/base/options.ts';

const GROUP: OptionGroup = {
  call: 'start',
  prefix: '',
  names: {
    rpc: required(withMethods(['close'], 'give a driver'), 'MISSING_DRIVER'),
    timeoutMs: milliseconds(1, 1000),
    priority: orNull(integerIn(0, 255)),
    reads: oneOf('lease', 'quorum'),
    name: ofType('string', 'give a string'),
    anything: true,
  },
};
const rpc = { close: () => undefined };

test.each([
  { rpc },
  { rpc, timeoutMs: undefined, priority: null, anything: Number.NaN },
  { rpc, timeoutMs: 1, priority: 255, reads: 'quorum', name: '' },
])('the table accepts %o', (options) => {
  expect(() => checkOptions(options, GROUP)).not.toThrow();
});

test.each<[options: object, code: string, message: string]>([
  [{}, 'MISSING_DRIVER', 'rpc is undefined: give a driver'],
  [{ rpc: {} }, 'MISSING_DRIVER', 'rpc is an object: give a driver. It lacks close()'],
  [{ timeoutMS: 5 }, 'INVALID_OPTION', 'timeoutMS is not an option: did you mean timeoutMs?'],
  [{ rpc, timeoutMs: null }, 'INVALID_OPTION', 'timeoutMs is null: milliseconds, from 1 to 1000'],
  [{ rpc, timeoutMs: '5' }, 'INVALID_OPTION', 'timeoutMs is "5": it is a string, and needs a number'],
  [{ rpc, timeoutMs: '5s' }, 'INVALID_OPTION', 'timeoutMs is "5s": milliseconds, from 1 to 1000'],
  [{ rpc, timeoutMs: Number.NaN }, 'INVALID_OPTION', 'timeoutMs is NaN: milliseconds, from 1 to 1000'],
  [{ rpc, priority: 1.5 }, 'INVALID_OPTION', 'priority is 1.5: a whole number from 0 to 255'],
  [{ rpc, reads: 'stale' }, 'INVALID_OPTION', `reads is "stale": give 'lease' or 'quorum'`],
  [() => undefined, 'INVALID_OPTION', 'start() was given a function: give it an object of options'],
])('the table rejects %o', (options, code, message) => {
  expect(() => checkOptions(options, GROUP)).toThrow(expect.objectContaining({ code, message }));
});

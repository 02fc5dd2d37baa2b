import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';
import { nearestName, type OptionNames } from '../../../base/options.js';
import { warnIgnored } from '../../../runtime/warnings.js';
import type { Handler } from './handler.js';

const HOOKS: OptionNames<Handler> = { stateChange: true, asyncError: true, currentState: true, grantVote: true };

/**
 * Warns about a hook whose name is misspelled: it would never be called, and nobody would notice. Only plain objects are
 * checked for that, since a class may have other methods.
 * @throws GraftError `INVALID_OPTION` when `handler` is no object, or has a hook that is no function.
 */
export function checkHandler(handler: Handler): void {
  if (typeof handler !== 'object' || handler === null) {
    throw new GraftError('INVALID_OPTION', `handler is ${describe(handler)}: give a ChanHandler or a Handler, or none`);
  }
  checkHooks(handler, 'handler');
  if (Object.getPrototypeOf(handler) !== Object.prototype) return;
  for (const [name, value] of Object.entries(handler)) {
    if (typeof value !== 'function' || Object.hasOwn(HOOKS, name)) continue;
    const meant = nearestName(name, Object.keys(HOOKS));
    const advice =
      meant === undefined
        ? `there are ${Object.keys(HOOKS).join(', ')}; events are heard with node.on(), and methods of your own go into a class`
        : `did you mean ${meant}?`;
    warnIgnored(new GraftError('INVALID_OPTION', `handler.${name} is not a hook: ${advice}`));
  }
}

/**
 * Checks that the hooks of `owner` are functions, or absent: `undefined`, `null` or `false`. Messages call it `what`.
 * @throws GraftError `INVALID_OPTION`
 */
export function checkHooks(owner: Handler, what: string): void {
  for (const name of Object.keys(HOOKS)) {
    const hook: unknown = Reflect.get(owner, name);
    if (hook === undefined || hook === null || hook === false || typeof hook === 'function') continue;
    throw new GraftError('INVALID_OPTION', `${what}.${name} is ${describe(hook)}: give a function`);
  }
}

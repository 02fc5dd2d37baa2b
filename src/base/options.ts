import { GraftError } from './errors.js';
import { describe } from './names.js';

/** Lists every option of `Options`. The compiler reports a missing name and a surplus one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** Options of one kind. */
export interface OptionGroup {
  /** The way its options are written: `timings.`, or nothing for those of the outermost object. */
  readonly prefix: string;
  readonly names: Readonly<Record<string, true>>;
}

/** Handles input that would have no effect: throws the error, or warns where an earlier release accepted the input. */
export type OnIgnored = (error: GraftError) => void;

/** The {@link OnIgnored} that throws. */
export function throwIgnored(error: GraftError): never {
  throw error;
}

/**
 * Refuses unknown options: to ignore a typo would silently apply the default. An option that is `undefined` counts as
 * not given.
 * @param elsewhere other groups in which an unknown name may belong.
 * @throws GraftError `INVALID_OPTION`, with the name and what is likely to be meant.
 */
export function checkOptions(
  given: object,
  group: OptionGroup,
  elsewhere: readonly OptionGroup[] = [],
  onIgnored: OnIgnored = throwIgnored,
): void {
  const { prefix, names } = group;
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    const what = prefix === '' ? 'the options are' : `${prefix.slice(0, -1)} is`;
    throw new GraftError('INVALID_OPTION', `${what} ${describe(given)}: give an object with ${listed(names)}`);
  }
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || Object.hasOwn(names, name)) continue;
    const meant = nearestOption(name, [group, ...elsewhere]);
    const advice = meant === undefined ? `the options are ${listed(names)}` : `did you mean ${meant}?`;
    onIgnored(new GraftError('INVALID_OPTION', `${prefix}${name} is not an option: ${advice}`));
  }
}

function listed(names: OptionGroup['names']): string {
  return Object.keys(names).join(', ');
}

/** Finds the option that `name` is, or nearly is, as it is written; `undefined` where none comes close. */
function nearestOption(name: string, groups: readonly OptionGroup[]): string | undefined {
  for (const { prefix, names } of groups) if (Object.hasOwn(names, name)) return `${prefix}${name}`;
  for (const { prefix, names } of groups) {
    const meant = nearestName(name, Object.keys(names));
    if (meant !== undefined) return `${prefix}${meant}`;
  }
  return undefined;
}

/**
 * Finds the one of `names` that was probably meant by `name`; `undefined` where none comes close. A name is close when
 * it differs in one letter of four at most, or when one of the two begins or ends with the other.
 */
export function nearestName(name: string, names: readonly string[]): string | undefined {
  const given = name.toLowerCase();
  let nearest: string | undefined;
  let least = Number.POSITIVE_INFINITY;
  for (const candidate of names) {
    const known = candidate.toLowerCase();
    const [long, short] = known.length > given.length ? [known, given] : [given, known];
    const isPart = short.length > 2 && (long.startsWith(short) || long.endsWith(short));
    const distance = distanceOf(given, known);
    if ((isPart || distance <= long.length / 4) && distance < least) {
      nearest = candidate;
      least = distance;
    }
  }
  return nearest;
}

/** Counts the letters to insert, remove or replace to make one text of the other (Levenshtein's distance). */
function distanceOf(one: string, other: string): number {
  let row = Array.from({ length: other.length + 1 }, (_, index) => index);
  for (let at = 1; at <= one.length; at++) {
    const next = [at];
    for (let index = 1; index <= other.length; index++) {
      const replaced = (row[index - 1] ?? 0) + (one[at - 1] === other[index - 1] ? 0 : 1);
      next.push(Math.min(replaced, (row[index] ?? 0) + 1, (next[index - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[other.length] ?? 0;
}

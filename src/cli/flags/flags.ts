import { access, constants } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { causeText } from '../../base/errors.js';
import { UsageError } from '../exit.js';
import { durationText } from '../text/time-text.js';

/** An option of a command. */
export interface Flag {
  readonly help: string;
  /** The short form, a single letter. */
  readonly short?: string;
  /** The placeholder for the value in `--help`. An option without it is a switch. */
  readonly value?: string;
  /** The environment variable to use when the flag is not on the command line. */
  readonly env?: string;
  /** The default value, for `--help`. */
  readonly default?: string;
}

export type Flags = Readonly<Record<string, Flag>>;

/** `isTyped` is true for a value from the command line, and false for one from the environment. */
interface FlagValue {
  readonly value: string | boolean;
  readonly isTyped: boolean;
}

/** The values of a command's options, from the command line and the environment. */
export class FlagValues {
  readonly #values: ReadonlyMap<string, FlagValue>;
  readonly #flags: Flags;
  /** The positional arguments. */
  readonly words: readonly string[];

  constructor(flags: Flags, values: ReadonlyMap<string, FlagValue>, words: readonly string[]) {
    this.#flags = flags;
    this.#values = values;
    this.words = words;
  }

  /** Returns the value of `--name`. An empty one counts as absent. */
  text(name: string): string | undefined {
    const value = this.#values.get(name)?.value;
    return typeof value === 'string' && value !== '' ? value : undefined;
  }

  /** Returns the value of `--name` from the command line, and ignores the environment. */
  typed(name: string): string | undefined {
    return this.#values.get(name)?.isTyped === true ? this.text(name) : undefined;
  }

  /** @throws UsageError when the value is absent. */
  required(name: string): string {
    const value = this.text(name);
    if (value !== undefined) return value;
    throw new UsageError(`--${name} ${this.#flags[name]?.value ?? ''} is missing`);
  }

  switch(name: string): boolean {
    return this.#values.get(name)?.value === true;
  }

  /** Splits a comma-separated value. */
  list(name: string): readonly string[] | undefined {
    return this.text(name)
      ?.split(',')
      .map((part) => part.trim());
  }

  /** @throws UsageError unless the value is a whole number from `min` to `max`. */
  count(name: string, { min, max }: { readonly min: number; readonly max: number }): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new UsageError(`--${name} is ${JSON.stringify(text)}: give a whole number from ${min} to ${max}`);
  }

  /** @throws UsageError unless the value is a duration such as 250ms, 1.5s or 2m. */
  durationMs(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const [, amount, unit] = /^(\d{1,9}(?:\.\d{1,3})?)(ms|s|m|h)$/.exec(text) ?? [];
    if (amount === undefined || unit === undefined) {
      throw new UsageError(`--${name} is ${JSON.stringify(text)}: give a duration such as 250ms, 1.5s or 2m`);
    }
    return Number(amount) * (MILLISECONDS.get(unit) ?? 1);
  }
}

const MILLISECONDS: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
]);

/** @throws UsageError for an unknown flag, and for a missing or unexpected value. */
export function parseFlags(flags: Flags, args: readonly string[], env: NodeJS.ProcessEnv): FlagValues {
  const options = Object.fromEntries(
    Object.entries(flags).map(([name, { short, value }]) => [
      name,
      { type: value === undefined ? ('boolean' as const) : ('string' as const), ...(short !== undefined && { short }) },
    ]),
  );
  try {
    const { values: typed, positionals } = parseArgs({
      args: [...args],
      options,
      allowPositionals: true,
      strict: true,
    });
    const values = new Map<string, FlagValue>();
    for (const [name, flag] of Object.entries(flags)) {
      const isTyped = typed[name] !== undefined;
      const value = typed[name] ?? (flag.env === undefined ? undefined : env[flag.env]);
      if (typeof value === 'string' || typeof value === 'boolean') values.set(name, { value, isTyped });
    }
    return new FlagValues(flags, values, positionals);
  } catch (error) {
    // Node's message names the option and the mistake in its first sentence. The rest is about positional arguments.
    throw new UsageError(causeText(error).replace(/\. .*/s, ''));
  }
}

/** Lists the options for `--help`. */
export function flagsHelp(flags: Flags): string {
  const rows = Object.entries(flags).map(([name, flag]) => {
    const short = flag.short === undefined ? '    ' : `-${flag.short}, `;
    const value = flag.value === undefined ? '' : ` ${flag.value}`;
    const env = flag.env === undefined ? '' : ` [$${flag.env}]`;
    const otherwise = flag.default === undefined ? '' : ` (${flag.default})`;
    return [`  ${short}--${name}${value}`, `${flag.help}${otherwise}${env}`] as const;
  });
  const width = Math.min(30, Math.max(...rows.map(([left]) => left.length)));
  return rows
    .map(([left, right]) =>
      left.length > width ? `${left}\n${''.padEnd(width)}  ${right}` : `${left.padEnd(width)}  ${right}`,
    )
    .join('\n');
}

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/**
 * Reads an address: `PORT`, `HOST:PORT` or `[IPV6]:PORT`. Port 0 is any free port, and the default host is 127.0.0.1.
 * @throws UsageError with the name of `flag`.
 */
export function parseListenAddress(text: string, flag = 'listen'): ListenAddress {
  const [, bracketed, plain, port] = /^(?:(?:\[([\da-f:.]+)\]|([\w.-]+)):)?(\d{1,5})$/i.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535) {
    throw new UsageError(`--${flag} is ${JSON.stringify(text)}: give PORT, HOST:PORT or [IPV6]:PORT`);
  }
  return { host: bracketed ?? plain ?? '127.0.0.1', port: Number(port) };
}

const DEFAULT_INTERVAL_MS = 250;
/** Faster polling shows an operator nothing more, and every poll is work for the nodes. */
const MIN_INTERVAL_MS = 50;

export const INTERVAL_FLAG = {
  value: 'TIME',
  help: `polling interval, at least ${durationText(MIN_INTERVAL_MS)}`,
  default: durationText(DEFAULT_INTERVAL_MS),
} as const satisfies Flag;

/** @throws UsageError if the interval is too short. */
export function readIntervalFlag(flags: FlagValues): number {
  const intervalMs = flags.durationMs('interval') ?? DEFAULT_INTERVAL_MS;
  if (intervalMs >= MIN_INTERVAL_MS) return intervalMs;
  throw new UsageError(`--interval is too short: give at least ${durationText(MIN_INTERVAL_MS)}`);
}

/**
 * @returns `file`, if there is one.
 * @throws UsageError with the option's name when the file cannot be read.
 */
export async function readableFile(flag: string, file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  await access(file, constants.R_OK).catch((cause: Error) => {
    throw new UsageError(`--${flag} cannot be read: ${cause.message}`);
  });
  return file;
}

import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { SCENARIOS, type ScenarioName } from './scenarios.ts';

/** The arguments of `npm run simulate`. */
export type Command = { readonly worlds: ScenarioName } & (
  | { readonly kind: 'help' }
  | { readonly kind: 'sweep'; readonly from: number; readonly seeds: number; readonly workers: number }
  | { readonly kind: 'ci'; readonly workers: number }
  | { readonly kind: 'bugs'; readonly only: string | undefined; readonly workers: number }
  | {
      readonly kind: 'one';
      readonly seed: number;
      readonly keep: readonly number[] | undefined;
      readonly until: number | undefined;
      readonly trace: boolean;
      readonly shrink: boolean;
    }
);

/** Thrown for a command line that makes no sense. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

const FLAGS = {
  seeds: { type: 'string' },
  from: { type: 'string' },
  workers: { type: 'string' },
  seed: { type: 'string' },
  keep: { type: 'string' },
  until: { type: 'string' },
  trace: { type: 'boolean' },
  shrink: { type: 'boolean' },
  bugs: { type: 'boolean' },
  bug: { type: 'string' },
  ci: { type: 'boolean' },
  pools: { type: 'boolean' },
  replicas: { type: 'boolean' },
  operator: { type: 'boolean' },
  hosts: { type: 'boolean' },
  placement: { type: 'boolean' },
  'many-hosts': { type: 'boolean' },
  jetstream: { type: 'boolean' },
  postgres: { type: 'boolean' },
  'election-core': { type: 'boolean' },
  'pool-core': { type: 'boolean' },
  balance: { type: 'boolean' },
  lifetimes: { type: 'boolean' },
  unwell: { type: 'boolean' },
  'slow-writes': { type: 'boolean' },
  recovery: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

const SCENARIO_FLAGS = [
  'pools',
  'replicas',
  'operator',
  'placement',
  'many-hosts',
  'hosts',
  'jetstream',
  'postgres',
  'election-core',
  'pool-core',
  'balance',
  'lifetimes',
] as const;

const PHASE_FLAGS = ['unwell', 'slow-writes', 'recovery'] as const;

/** @throws UsageError which says what is wrong. */
export function parseCommand(args: readonly string[]): Command {
  const values = parsed(args);
  const workers = whole('workers', values.workers, 1) ?? availableParallelism();
  const flag = SCENARIO_FLAGS.find((name) => values[name]) ?? 'nodes';
  const product = values.hosts && values.operator ? 'host-operator' : flag;
  const phases = PHASE_FLAGS.filter((name) => values[name]);
  const worlds = [...phases, product].join('-');
  if (!(worlds in SCENARIOS)) {
    const products = `--pools, ${phases[0] === 'unwell' ? '--jetstream, ' : ''}--replicas and --hosts`;
    throw new UsageError(`--${phases[0]} goes alone, or with one of ${products}`);
  }
  if (values.help) return { worlds, kind: 'help' };
  if (values.ci) return { worlds, kind: 'ci', workers };
  if (values.bugs || values.bug !== undefined) return { worlds, kind: 'bugs', only: values.bug, workers };
  const seed = whole('seed', values.seed, 0);
  if (seed !== undefined) {
    const { trace = false, shrink = false } = values;
    const [keep, until] = [indices(values.keep), whole('until', values.until, 1)];
    return { worlds, kind: 'one', seed, keep, until, trace, shrink };
  }
  for (const name of ['keep', 'until', 'trace', 'shrink'] as const) {
    if (values[name] !== undefined) throw new UsageError(`--${name} is about one seed: add --seed N`);
  }
  const seeds = whole('seeds', values.seeds, 1);
  if (seeds === undefined) return { worlds, kind: 'help' };
  return { worlds, kind: 'sweep', from: whole('from', values.from, 0) ?? 1, seeds, workers };
}

function parsed(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: FLAGS }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function whole(name: string, text: string | undefined, least: number): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= least) return value;
  throw new UsageError(`--${name} is ${JSON.stringify(text)}: give a whole number from ${least}`);
}

function indices(text: string | undefined): readonly number[] | undefined {
  if (text === undefined) return undefined;
  if (text === 'none') return [];
  if (/^\d+(?:,\d+)*$/.test(text)) return text.split(',').map(Number);
  throw new UsageError(`--keep is ${JSON.stringify(text)}: give the numbers of faults, such as 3,7,9, or none`);
}

/** The exit codes of `npm run simulate`. */
export const EXIT = {
  passed: 0,
  /** A safety invariant was violated. */
  safety: 1,
  /** A liveness invariant was violated. */
  liveness: 2,
  /** The library, or the simulator, threw. */
  crash: 3,
  usage: 4,
  /** A long run never met a coverage condition. */
  idle: 5,
  /** A mutant was not caught. */
  missed: 6,
} as const;

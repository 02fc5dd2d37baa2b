import { checkRegisters, type RegisterOperation } from '../../../../src/testing/index.ts';
import { operationsIn } from '../../processes/replicas/client-entries.ts';
import type { RecordedLife } from '../record.ts';
import { shardLeaderships, shardViolations } from '../shard-check.ts';

export interface TimeSpan {
  readonly fromUs: number;
  readonly untilUs: number;
}

/** The creation of a group with its first value, or its removal. The changes of one group do not overlap. */
export interface GroupChange {
  readonly name: string;
  readonly value: string | undefined;
  readonly span: TimeSpan;
}

/** One step of the schedule, until the cluster has recovered from it. */
export interface PlayedStep extends TimeSpan {
  readonly what: string;
  /** The host that is paused or new, and whose own calls therefore say nothing about the cluster. */
  readonly victim: string | undefined;
}

export interface HostsRecord {
  readonly lives: readonly Pick<RecordedLife, 'name' | 'id' | 'fault' | 'entries'>[];
  readonly changes: readonly GroupChange[];
  readonly steps: readonly PlayedStep[];
}

export interface StepFigures {
  readonly what: string;
  readonly tookMs: number;
  /** The longest time in which no client completed a write. */
  readonly standstillMs: number;
  readonly slowestCallMs: number;
}

export interface HostsVerdict {
  readonly violations: readonly string[];
  readonly crashes: readonly string[];
  readonly steps: readonly StepFigures[];
  readonly counts: Readonly<Record<'callsDone' | 'writesDone' | 'groupsRead' | 'leaderships', number>>;
  /** The errors that hosts reported and those of failed calls, by code. */
  readonly errors: Readonly<Record<string, number>>;
}

type HostOperation = RegisterOperation & { readonly host: string };

export function judgeHosts({ lives, changes, steps }: HostsRecord): HostsVerdict {
  const operations = lives.flatMap(({ id, entries }) => operationsIn(entries).map((each) => ({ ...each, host: id })));
  const isOfRegister = ({ key }: RegisterOperation): boolean => key.includes('/');
  const done = operations.filter(({ returnedAt }) => returnedAt !== undefined);
  const readsOfCreation = done.filter((operation) => !isOfRegister(operation));
  const violation = checkRegisters(operations.filter(isOfRegister));
  const leaderships = shardLeaderships(lives);
  const errors: Record<string, number> = {};
  for (const entry of lives.flatMap(({ entries }) => entries)) {
    if ('code' in entry) errors[entry.code] = (errors[entry.code] ?? 0) + 1;
  }
  return {
    violations: [
      ...(violation === undefined ? [] : [`a group is not linearizable: ${JSON.stringify(violation)}`]),
      ...wrongCreations(readsOfCreation, changes),
      ...shardViolations(leaderships).map((text) => text.replace('shard ', 'group g')),
    ],
    crashes: lives.flatMap(({ fault }) => fault ?? []),
    steps: steps.map((step) => figuresOf(step, done)),
    counts: {
      callsDone: done.length,
      writesDone: done.filter(({ kind }) => kind !== 'read').length,
      groupsRead: new Set(readsOfCreation.flatMap(({ key, value }) => (value === undefined ? [] : key))).size,
      leaderships: leaderships.length,
    },
    errors,
  };
}

/** Finds a group that has lost the value of its creation, and one that was found after its removal. */
function wrongCreations(reads: readonly HostOperation[], changes: readonly GroupChange[]): readonly string[] {
  const byName = new Map<string, GroupChange[]>();
  for (const change of changes) byName.set(change.name, [...(byName.get(change.name) ?? []), change]);
  return reads.flatMap(({ host, key, value, calledAt, returnedAt = calledAt }) => {
    const own = byName.get(key) ?? [];
    const before = own.filter(({ span }) => span.untilUs < calledAt).at(-1);
    const during = own.filter(({ span }) => span.untilUs >= calledAt && span.fromUs <= returnedAt);
    const possible = [before, ...during].map((change) => change?.value ?? 'nothing');
    const found = String(value ?? 'nothing');
    return possible.includes(found)
      ? []
      : [`${host} found ${found} in ${key} at ${calledAt} us, not ${possible.join(' or ')}`];
  });
}

function figuresOf({ what, fromUs, untilUs, victim }: PlayedStep, done: readonly HostOperation[]): StepFigures {
  const calls = done.flatMap(({ host, kind, calledAt, returnedAt = 0 }) =>
    host !== victim && returnedAt >= fromUs && returnedAt <= untilUs ? [{ kind, calledAt, returnedAt }] : [],
  );
  const writes = calls.flatMap(({ kind, returnedAt }) => (kind === 'read' ? [] : returnedAt));
  const instants = [fromUs, ...writes.sort((one, other) => one - other), untilUs];
  const longestMs = (lengthsUs: readonly number[]): number =>
    Math.round(lengthsUs.reduce((most, length) => Math.max(most, length), 0) / 1_000);
  return {
    what,
    tookMs: longestMs([untilUs - fromUs]),
    standstillMs: longestMs(instants.map((atUs, index) => atUs - (instants[index - 1] ?? atUs))),
    slowestCallMs: longestMs(calls.map(({ calledAt, returnedAt }) => returnedAt - calledAt)),
  };
}

// The specification of a ReplicatedMap, as its clients see it. It shares no code with src/map.
import { checkHistory, type HistoryOperation } from '../../../src/testing/linearizability.ts';

/** A key as a client has read it. No two writes have the same value, so a value names the write that it comes from. */
export interface SeenEntry {
  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly expiresAtMs?: number | undefined;
}

/** Without `value` it deletes the key. */
export interface KeyWrite {
  readonly key: string;
  readonly value?: string | undefined;
  readonly ttlMs?: number | undefined;
}

/** A condition on a version, with the value that the client saw under that version. Version 0 has no value. */
export interface Condition {
  readonly key: string;
  readonly version: number;
  readonly value?: string | undefined;
}

/** All keys of a call begin with its `group`, so each group has a history of its own. */
export type MapCall = { readonly group: string } & (
  | { readonly kind: 'get'; readonly key: string }
  | { readonly kind: 'list'; readonly after?: string | undefined; readonly limit: number }
  | ({ readonly kind: 'set' | 'delete' } & KeyWrite)
  | { readonly kind: 'renew'; readonly key: string; readonly ttlMs: number; readonly only?: Condition | undefined }
  | { readonly kind: 'transaction'; readonly conditions: readonly Condition[]; readonly writes: readonly KeyWrite[] }
);

export interface MapAnswer {
  /** Of `get` and `list`. */
  readonly entries?: readonly SeenEntry[];
  readonly next?: string | undefined;
  /** Of `list`, and of a transaction that has succeeded. */
  readonly version?: number;
  /** Of `delete`, `renew` and `transaction`. */
  readonly succeeded?: boolean;
  readonly conflicts?: readonly { readonly key: string; readonly version: number }[];
}

/** A call that was refused without effect is left out of a history. One with an unknown outcome has no answer. */
export interface MapOperation extends HistoryOperation {
  readonly call: MapCall;
  readonly answer?: MapAnswer | undefined;
}

export interface MapHistoryOptions {
  /** Returns the first instant at which the log's time can have passed a deadline that `operation` has set. */
  readonly dueAt: (operation: MapOperation, ttlMs: number) => number;
  /** The search in one group gives up after this many steps. Default: {@link STEPS_PER_OPERATION} for each. */
  readonly maxSteps?: number;
}

const STEPS_PER_OPERATION = 20_000;

/**
 * Checks that a history is linearizable, and that its versions agree with its order. A key with a ttl may vanish at any
 * instant from `dueAt` of its last write or renewal.
 * @returns what is wrong, or undefined. A history that takes too many steps to decide does not pass.
 */
export function checkMapHistory(history: readonly MapOperation[], options: MapHistoryOptions): string | undefined {
  const versions = versionsOf(history);
  if (typeof versions === 'string') return versions;
  const groups = new Map<string, MapOperation[]>();
  for (const operation of history) {
    const { call, returnedAt } = operation;
    if (returnedAt === undefined && (call.kind === 'get' || call.kind === 'list')) continue;
    if (groups.get(call.group)?.push(operation) === undefined) groups.set(call.group, [operation]);
  }
  for (const [group, operations] of groups) {
    const problem = new GroupModel(options, versions).check(group, operations);
    if (problem !== undefined) return problem;
  }
  return checkVersionOrder(history, versions);
}

export function writesOf(call: MapCall): readonly KeyWrite[] {
  if (call.kind === 'transaction') return call.writes;
  return call.kind === 'set' || call.kind === 'delete' ? [call] : [];
}

/** Returns the version of each value, as far as clients have learnt it, or a contradiction. */
export function versionsOf(history: readonly MapOperation[]): ReadonlyMap<string, number> | string {
  const seen = history.flatMap(({ answer }) => answer?.entries ?? []);
  const versions = new Map<string, number>();
  for (const { value, version } of seen) {
    const known = versions.get(value) ?? version;
    if (known !== version) return `the value ${value} was read with the versions ${known} and ${version}`;
    versions.set(value, version);
  }
  for (const { call, answer } of history) {
    const values = writesOf(call).flatMap(({ value }) => value ?? []);
    const [version, other] = new Set([answer?.version, ...values.map((value) => versions.get(value))].filter(Boolean));
    if (other !== undefined) return `${JSON.stringify(call)} has the versions ${version} and ${other}`;
    for (const value of version === undefined ? [] : values) versions.set(value, version ?? 0);
  }
  return versions;
}

/** A write has a greater version than any that was returned before its call, and a listing has no smaller one. */
function checkVersionOrder(
  history: readonly MapOperation[],
  versions: ReadonlyMap<string, number>,
): string | undefined {
  const ownVersion = ({ call, answer }: MapOperation): number | undefined =>
    answer?.version ?? versions.get(writesOf(call).find(({ value }) => value !== undefined)?.value ?? '');
  const returns = history.filter(({ returnedAt }) => returnedAt !== undefined);
  returns.sort((one, other) => (other.returnedAt ?? 0) - (one.returnedAt ?? 0));
  let newest = 0;
  for (const operation of history.toSorted((one, other) => one.calledAt - other.calledAt)) {
    for (let last = returns.at(-1); last && (last.returnedAt ?? 0) < operation.calledAt; last = returns.at(-1)) {
      newest = Math.max(newest, ownVersion(last) ?? 0, ...(last.answer?.entries ?? []).map(({ version }) => version));
      returns.pop();
    }
    const version = ownVersion(operation);
    if (version === undefined || version > newest || (version === newest && operation.call.kind === 'list')) continue;
    return `${JSON.stringify(operation)} has version ${version}, and ${newest} was returned before its call`;
  }
  return undefined;
}

interface GroupState {
  /** `dueAt` is absent if the key never expires. */
  readonly keys: Readonly<Record<string, { readonly value: string; readonly dueAt?: number }>>;
  /** The order so far needs the time to have come this far, because a key has expired. */
  readonly notBefore: number;
}

class TooManySteps extends Error {}

/** The keys of one group. States are kept as JSON, since the search compares them. */
class GroupModel {
  readonly #options: MapHistoryOptions;
  readonly #versions: ReadonlyMap<string, number>;

  constructor(options: MapHistoryOptions, versions: ReadonlyMap<string, number>) {
    this.#options = options;
    this.#versions = versions;
  }

  check(group: string, operations: readonly MapOperation[]): string | undefined {
    const { maxSteps = STEPS_PER_OPERATION * operations.length } = this.#options;
    let steps = 0;
    const apply = (state: string, operation: MapOperation): readonly string[] => {
      if (++steps > maxSteps) throw new TooManySteps();
      return afterExpiry(JSON.parse(state), operation).flatMap((before) => {
        const keys = this.#apply(before.keys, operation);
        return keys === undefined ? [] : serialize({ keys, notBefore: before.notBefore }, operation);
      });
    };
    try {
      const violation = checkHistory(operations, { initial: JSON.stringify({ keys: {}, notBefore: 0 }), apply });
      if (violation === undefined) return undefined;
      const possible = violation.possible.slice(0, 5).join(' or ');
      return `${JSON.stringify(violation.operation)} cannot be explained: the state was ${possible}`;
    } catch (error) {
      if (!(error instanceof TooManySteps)) throw error;
      return `no order of the ${operations.length} operations on ${group} was found in ${maxSteps} steps`;
    }
  }

  /** Returns the keys afterwards, or undefined if the answer is not the one that these keys give. */
  #apply(keys: GroupState['keys'], operation: MapOperation): GroupState['keys'] | undefined {
    const { call, answer } = operation;
    const answers = (succeeded: boolean): boolean => answer === undefined || answer.succeeded === succeeded;
    switch (call.kind) {
      case 'get':
        return isListing(keys, call.key in keys ? [call.key] : [], answer) ? keys : undefined;
      case 'list': {
        const following = Object.keys(keys).filter((key) => key > (call.after ?? ''));
        const page = following.slice(0, call.limit);
        const next = following.length > page.length ? page.at(-1) : undefined;
        return isListing(keys, page, answer) && answer?.next === next ? keys : undefined;
      }
      case 'set':
        return this.#write(keys, [call], operation);
      case 'delete':
        return answers(call.key in keys) ? this.#write(keys, [call], operation) : undefined;
      case 'renew': {
        const value = keys[call.key]?.value;
        const succeeds = value !== undefined && value === (call.only?.value ?? value);
        if (!answers(succeeds)) return undefined;
        return succeeds ? this.#write(keys, [{ ...call, value }], operation) : keys;
      }
      case 'transaction': {
        const failed = call.conditions.filter(({ key, value }) => keys[key]?.value !== value);
        if (!answers(failed.length === 0)) return undefined;
        if (failed.length === 0) return this.#write(keys, call.writes, operation);
        return answer === undefined || this.#areConflicts(keys, failed, answer) ? keys : undefined;
      }
    }
  }

  #areConflicts(keys: GroupState['keys'], failed: readonly Condition[], { conflicts = [] }: MapAnswer): boolean {
    const isReported = ({ key }: Condition): boolean => {
      const [value, version] = [keys[key]?.value, conflicts.find((each) => each.key === key)?.version];
      if (version === undefined) return false;
      return value === undefined ? version === 0 : version > 0 && version === (this.#versions.get(value) ?? version);
    };
    return conflicts.length === failed.length && failed.every(isReported);
  }

  #write(keys: GroupState['keys'], writes: readonly KeyWrite[], operation: MapOperation): GroupState['keys'] {
    const after = { ...keys };
    for (const { key, value, ttlMs } of writes) {
      if (value === undefined) delete after[key];
      else if (ttlMs === undefined) after[key] = { value };
      else after[key] = { value, dueAt: Math.min(this.#options.dueAt(operation, ttlMs), Number.MAX_VALUE) };
    }
    return after;
  }
}

/** Returns the states in which an operation can find the keys: any of those that it names and that are due may be gone. */
function afterExpiry(state: GroupState, { call, returnedAt = Infinity }: MapOperation): readonly GroupState[] {
  if (returnedAt < state.notBefore) return [];
  const states = [state];
  for (const [key, { dueAt }] of Object.entries(state.keys)) {
    if (dueAt === undefined || dueAt > returnedAt || !dependsOn(call, key)) continue;
    for (const { keys, notBefore } of [...states]) {
      const { [key]: _expired, ...rest } = keys;
      states.push({ keys: rest, notBefore: Math.max(notBefore, dueAt) });
    }
  }
  // The search tries the last one first.
  return states.reverse();
}

function dependsOn(call: MapCall, key: string): boolean {
  if (call.kind === 'transaction') return call.conditions.some((condition) => condition.key === key);
  return call.kind === 'list' || (call.kind !== 'set' && call.key === key);
}

function isListing(keys: GroupState['keys'], expected: readonly string[], { entries = [] }: MapAnswer = {}): boolean {
  const isRight = ({ key, value, expiresAtMs }: SeenEntry, at: number): boolean =>
    key === expected[at] &&
    value === keys[key]?.value &&
    (expiresAtMs === undefined) === (keys[key]?.dueAt === undefined);
  return entries.length === expected.length && entries.every(isRight);
}

/** Equal states get equal strings: keys are sorted, and a time that has certainly come is forgotten. */
function serialize({ keys, notBefore }: GroupState, { calledAt }: MapOperation): string {
  const sorted = Object.entries(keys).sort(([one], [other]) => (one < other ? -1 : 1));
  return JSON.stringify({ keys: Object.fromEntries(sorted), notBefore: notBefore <= calledAt ? 0 : notBefore });
}

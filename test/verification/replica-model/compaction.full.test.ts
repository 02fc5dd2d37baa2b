// Every order in which a follower receives entries and snapshots, flushes, applies, compacts and crashes. It begins with
// entries of a deposed leader. Each entry has a segment of its own, which is the worst case for a compaction.
import { expect, test } from 'vitest';
import { removableUpTo } from '../../../src/replica/core/replication/compaction.ts';
import { DurableLog } from '../../../src/replica/core/replication/durable-log.ts';
import type { LogPosition, LogRecord } from '../../../src/replica/core/replication/log.ts';
import { openLog } from '../../../src/replica/core/replication/log-view.ts';
import { type Explorable, explore } from '../model/explorer.ts';

const INDEXES = [1, 2, 3, 4];
const committed = (index: number): LogPosition => ({ index, term: index === 1 ? 1 : 2 });

interface Disk {
  readonly positions: readonly LogPosition[];
  readonly nextIndex: number;
}

const VOLATILE = {
  /** Writes that are not durable yet. */
  pending: [] as readonly (readonly LogRecord[])[],
  /** A durable snapshot from the leader that the core has not been told of. */
  received: 0,
  /** A snapshot that is being written. */
  captured: 0,
  /** A removal that is decided, and in progress. */
  dropping: 0,
};
const FIRST = {
  disk: { positions: INDEXES.map((index) => ({ index, term: 1 })), nextIndex: INDEXES.length + 1 } as Disk,
  ...{ snapshot: 0, applied: 0, commitIndex: 0, ...VOLATILE },
};
type Follower = typeof FIRST;

function withRecord({ positions }: Disk, record: LogRecord): Disk {
  if (record.kind === 'restart') return { positions: [], nextIndex: record.next };
  if (record.kind === 'truncate') {
    return { positions: positions.filter(({ index }) => index < record.from), nextIndex: record.from };
  }
  return { positions: [...positions, committed(record.index)], nextIndex: record.index + 1 };
}

const inMemory = ({ disk, pending }: Follower): Disk => pending.flat().reduce(withRecord, disk);
const has = ({ positions }: Disk, index: number): boolean =>
  positions.some((position) => position.index === index && position.term === committed(index).term);
const reopen = ({ disk, snapshot }: Follower) =>
  openLog({ ...disk, snapshot: snapshot === 0 ? undefined : committed(snapshot) });

function* stepsOf(follower: Follower, decide: typeof removableUpTo): Generator<Partial<Follower>> {
  const { disk, snapshot, applied, commitIndex, pending, received, captured, dropping } = follower;
  const [log, next] = [inMemory(follower), commitIndex + 1];
  const commit = (index: number, records: LogRecord[]) =>
    index <= commitIndex ? {} : { commitIndex: index, pending: has(log, index) ? pending : [...pending, records] };
  const restart = (index: number): LogRecord[] => [{ kind: 'restart', next: index + 1 }];
  // Entries arrive, become durable, and are applied. The last two happen in either order.
  const truncation = next < log.nextIndex ? [{ kind: 'truncate', from: next }] : [];
  if (INDEXES.includes(next)) yield commit(next, [...truncation, { kind: 'entry', ...committed(next) }]);
  if (pending.length > 0) yield { disk: pending[0].reduce(withRecord, disk), pending: pending.slice(1) };
  if (applied < commitIndex) yield { applied: applied + 1 };
  // A snapshot from the leader becomes durable, replaces the state, and replaces the log.
  for (const index of INDEXES) {
    if (received === 0 && index > Math.max(commitIndex, snapshot)) yield { snapshot: index, received: index };
  }
  if (received > applied) yield { applied: received };
  else if (received > 0) yield { received: 0, ...commit(received, restart(received)) };
  // The follower takes its own.
  if (captured > 0) yield { captured: 0, snapshot: Math.max(snapshot, captured) };
  else if (applied > snapshot) yield { captured: applied };
  // A compaction asks for any index, and removes one segment after the other.
  const opened = reopen(follower);
  if (dropping === 0) {
    const durable = new DurableLog({ log: opened });
    for (const [at, records] of pending.entries()) durable.onWrite(at + 1, records);
    const { isTruncating } = durable;
    for (const wanted of INDEXES) yield { dropping: decide(wanted, { snapshot, applied, commitIndex, isTruncating }) };
  } else if (disk.positions[0]?.index <= dropping) yield { disk: { ...disk, positions: disk.positions.slice(1) } };
  else yield { dropping: 0 };
  // It crashes and starts again.
  yield {
    ...VOLATILE,
    applied: snapshot,
    commitIndex: snapshot,
    pending: opened.isRestarted ? [restart(snapshot)] : [],
  };
}

function harmIn(follower: Follower): string | undefined {
  const { disk, snapshot, applied, commitIndex } = follower;
  if ((disk.positions[0]?.index ?? disk.nextIndex) > snapshot + 1) return 'a start finds a gap';
  if (applied < commitIndex && !has(inMemory(follower), applied + 1)) return 'an unapplied entry is gone';
  const { base, positions } = reopen(follower);
  return positions.some(({ term }) => term < base.term) ? 'a start keeps conflicting entries' : undefined;
}

function check(decide: typeof removableUpTo) {
  const [followers, numbers] = [[] as Follower[], new Map<string, number>()];
  const encode = (follower: Follower): Uint32Array => {
    const key = JSON.stringify(follower);
    if (!numbers.has(key)) numbers.set(key, followers.push(follower) - 1);
    return Uint32Array.of(numbers.get(key));
  };
  const successors = ([at]: Uint32Array) =>
    [...stepsOf(followers[at], decide)].map((change) => encode({ ...followers[at], ...change }));
  const model: Explorable = {
    ...{ words: 1, mostSteps: undefined, cutOff: 0, cutShort: 0 },
    first: () => encode(FIRST),
    settle: () => undefined,
    visitSteps(state, visit) {
      for (const [input, next] of successors(state).entries()) visit(next, { voter: 0, input, outcome: 0 }, undefined);
    },
    violationIn: ([at]) => harmIn(followers[at]),
    stateAfter: (state, { input }) => successors(state)[input],
  };
  return { ...explore(model), followers };
}

test('no compaction removes an entry that is needed, and one can remove all', () => {
  const { violation, complete, followers } = check(removableUpTo);
  expect([violation, complete]).toEqual([undefined, true]);
  expect(followers.some(({ dropping }) => dropping === INDEXES.length)).toBe(true);
});

test.each([
  ['the snapshot', { snapshot: Infinity }, 'a start finds a gap'],
  ['the apply queue', { applied: Infinity }, 'an unapplied entry is gone'],
  ['an unfinished installation', { commitIndex: Infinity }, 'a start keeps conflicting entries'],
  ['a truncation that is not durable', { isTruncating: false }, 'a start keeps conflicting entries'],
])('mutant: a compaction that ignores %s does harm', (_what, ignored, harm) => {
  expect(check((wanted, state) => removableUpTo(wanted, { ...state, ...ignored })).violation?.text).toBe(harm);
});

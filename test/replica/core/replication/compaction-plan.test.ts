// Rules 28, 51 and G10: every course of a compaction, with facts that change freely between its actions.
// Each mutant hides one fact from the planner.
import { expect, test } from 'vitest';
import { lastUnwanted, nextAction, retainedAfter } from '../../../../src/replica/core/replication/compaction-plan.ts';

function combinations(domains: Record<string, readonly unknown[]>) {
  let rows = [[]];
  for (const [name, values] of Object.entries(domains)) {
    rows = rows.flatMap((row) => values.map((value) => [...row, [name, value]]));
  }
  return rows.map((row) => Object.fromEntries(row));
}

const BOTH = [false, true];
const FOLLOWERS = combinations({ matchIndex: [0, 4, 5], isInLog: BOTH, isReachable: BOTH });
const UP_TO_DATE = { matchIndex: 6, isInLog: true, isReachable: true };
const FACTS = combinations({
  ...{ done: [undefined], last: [undefined], hasRoom: [false], snapshot: [5] },
  ...{ isClosed: BOTH, isTaking: BOTH, isStillTight: BOTH, hasRecentSnapshot: BOTH },
  ...{ isVerified: BOTH, hasDiverged: BOTH, isDatabase: BOTH, mayWait: BOTH },
  failed: [undefined, 'logGrown', 'diskTight'],
  followers: [[], ...FOLLOWERS.map((follower) => [UP_TO_DATE, follower])],
});
const FOR_DISK = ['logTooLong', 'diskTight', 'stateShrunk', 'cleaning', 'sharedDiskTight'];
const NEED_ROOM = ['memory', 'idle', 'cleaning', 'sharedDiskTight'];

function harmOfSnapshot(reason, facts): string | undefined {
  if (NEED_ROOM.includes(reason) && !facts.hasRoom) return 'writes without room';
  if (reason === 'idle' && !facts.isVerified) return 'drops the entries of an unverified state';
  if (reason === 'memory' && facts.hasDiverged) return 'saves a diverged state';
  return facts.isTaking && !FOR_DISK.includes(reason) ? 'queues snapshots' : undefined;
}

function harmOfTrim(reason, { followers, mayWait, isDatabase }, keeps): string | undefined {
  const behind = followers.filter(({ matchIndex }) => matchIndex < (keeps === 'lastEntry' ? 4 : 5));
  if (mayWait && behind.some((each) => each.isReachable && each.isInLog)) return 'strands a follower';
  const isNeeded = reason === 'cleaning' && behind.some((each) => each.isReachable || isDatabase);
  if (isNeeded === (keeps === 'forFollowers')) return undefined;
  return isNeeded ? 'drops entries that a follower needs' : 'keeps entries in vain';
}

function harmOf(reason, facts, { kind, keeps }): string | undefined {
  const { last, failed, isClosed } = facts;
  if (kind === 'snapshot' && facts.done.has('snapshot')) return 'writes two snapshots';
  if (reason === 'user') return last === undefined && kind !== 'snapshot' ? 'ignores the user' : undefined;
  if (isClosed) return kind === 'finish' ? undefined : 'continues after closing';
  if (last === undefined) {
    const isBackingOff = FOR_DISK.includes(reason) ? failed === 'diskTight' : failed !== undefined;
    if (isBackingOff && kind !== 'finish') return 'retries at once';
    if (!isBackingOff && !facts.isTaking && kind === 'finish') return 'ignores a request';
  }
  if (kind === 'awaitFollowers' && !facts.mayWait) return 'waits without end';
  if (last === 'measure' && !facts.isStillTight && kind !== 'finish') return 'pauses writes in vain';
  if (reason === 'cleaning' && kind === 'awaitRoom' && facts.hasRecentSnapshot) return 'repeats a recent snapshot';
  if (kind === 'snapshot') return harmOfSnapshot(reason, facts);
  return kind === 'trim' ? harmOfTrim(reason, facts, keeps) : undefined;
}

/** Returns the first harm in any course. Apart from the wait for followers, which times out, no state may recur. */
function explore(reason: string, mutation?: object): string | undefined {
  const isExplored = new Map<string, boolean>();
  const visit = (done: Set<string>, last: string | undefined): string | undefined => {
    const state = `${last} after ${[...done].sort()}`;
    if (isExplored.has(state)) return isExplored.get(state) ? undefined : 'never finishes';
    isExplored.set(state, false);
    const kinds = new Set<string>();
    for (const hasRoom of last === 'awaitRoom' ? BOTH : [false]) {
      for (const facts of FACTS) {
        Object.assign(facts, { done, last, hasRoom });
        const action = nextAction(reason, mutation ? { ...facts, ...mutation } : facts);
        const harm = harmOf(reason, facts, action);
        if (harm !== undefined) return harm;
        kinds.add(action.kind);
      }
    }
    kinds.delete('finish');
    if (last === 'awaitFollowers') kinds.delete(last);
    for (const kind of kinds) {
      const harm = visit(new Set([...done, kind]), kind);
      if (harm !== undefined) return harm;
    }
    isExplored.set(state, true);
    return undefined;
  };
  return visit(new Set(), undefined);
}

/** The actions of a replica without followers, whose disk grants room and stays tight. */
function courseOf(reason: string, given = {}): string {
  const [done, course] = [new Set(), []];
  const facts = { ...FACTS[0], done, isVerified: true, isStillTight: true };
  for (let last: string | undefined; ; done.add(last)) {
    const { kind, keeps } = nextAction(reason, { ...facts, last, hasRoom: last === 'awaitRoom', ...given });
    if (kind === 'finish') return course.join(' ');
    course.push(keeps === undefined ? kind : `${kind}(${keeps})`);
    last = kind;
  }
}

test.each([
  ['user', 'snapshot(sincePrevious)'],
  ['logGrown', 'snapshot(sincePrevious)'],
  ['corruptSnapshot', 'snapshot(sincePrevious)'],
  ['corruptEntries', 'snapshot(forFollowers)'],
  ['memory', 'awaitRoom snapshot(sincePrevious)'],
  ['idle', 'awaitRoom snapshot(forFollowers)'],
  ['logTooLong', 'trim(lastEntry)'],
  ['stateShrunk', 'snapshot(sincePrevious)'],
  ['diskTight', 'trim(lastEntry) measure awaitBacklog snapshot(sincePrevious) trim(lastEntry) measure'],
  ['cleaning', 'awaitSnapshot awaitRoom snapshot(sincePrevious) trim(nothing)'],
  ['sharedDiskTight', 'awaitSnapshot awaitRoom snapshot(sincePrevious) trim(nothing)'],
])('a compaction for %s always finishes without harm', (reason, usualCourse) => {
  expect(explore(reason)).toBeUndefined();
  expect(courseOf(reason)).toBe(usualCourse);
});

test('a tight disk first tries the snapshot that is being written', () => {
  expect(courseOf('diskTight', { isTaking: true })).toBe(
    `trim(lastEntry) measure awaitSnapshot ${courseOf('diskTight')}`,
  );
});

test('a tight shared disk wants a snapshot however recent the last one is, and trims even if that does not fit', () => {
  const facts = { hasRecentSnapshot: true, hasRoom: false };
  expect(courseOf('sharedDiskTight', facts)).toBe('awaitSnapshot awaitRoom trim(nothing)');
});

test.each([
  ['logGrown', { failed: undefined }, 'retries at once'],
  ['logGrown', { isTaking: false }, 'queues snapshots'],
  ['memory', { hasDiverged: false }, 'saves a diverged state'],
  ['memory', { hasRoom: true }, 'writes without room'],
  ['idle', { isVerified: true }, 'drops the entries of an unverified state'],
  ['logTooLong', { followers: [] }, 'strands a follower'],
  ['logTooLong', { mayWait: true }, 'waits without end'],
  ['diskTight', { failed: 'diskTight' }, 'ignores a request'],
  ['diskTight', { isStillTight: true }, 'pauses writes in vain'],
  ['diskTight', { done: new Set() }, 'writes two snapshots'],
  ['diskTight', { done: new Set(), isTaking: true }, 'never finishes'],
  ['cleaning', { isClosed: false }, 'continues after closing'],
  ['cleaning', { hasRecentSnapshot: false }, 'repeats a recent snapshot'],
  ['cleaning', { isDatabase: false }, 'drops entries that a follower needs'],
  ['cleaning', { isDatabase: true }, 'keeps entries in vain'],
])('mutant: a compaction for %s that assumes %j %s', (reason, mutation, harm) => {
  expect(explore(reason, mutation)).toBe(harm);
});

test.each([
  ['sincePrevious', [1, 3, 3]],
  ['forFollowers', [1, 5, 7]],
  ['lastEntry', [6, 6, 6]],
  ['nothing', [7, 7, 7]],
])('keeping %s of the snapshots at 3 and 7 removes up to %j', (keeps, upTo) => {
  expect([1, 5, Infinity].map((retained) => lastUnwanted(keeps, { snapshot: 7, previous: 3, retained }))).toEqual(upTo);
});

const LOGS = combinations({
  ...{ logBytes: [2, 3, 8, 9, 12, 13], snapshotBytes: [0, 3], databaseBytes: [0, 3, 10], afterBytes: [1] },
  catchingUpAfter: [2, Infinity],
  joining: [[], [0]],
  followers: [[], ...FOLLOWERS.map((follower) => [UP_TO_DATE, follower])],
});

function isWorthKeeping(index: number, log): boolean {
  const isAffordable = [8, 4 * log.snapshotBytes, 4 * log.databaseBytes].some((limit) => log.logBytes <= limit);
  const isMissed = log.followers.some(({ matchIndex, isInLog }) => matchIndex === 0 || (isInLog && matchIndex < index));
  const isAwaited = log.catchingUpAfter === Infinity ? log.joining.length > 0 : index > log.catchingUpAfter;
  return (isAffordable && isAwaited) || (isMissed && log.logBytes < log.databaseBytes);
}

test.each([
  ['exactly the entries that are worth keeping for followers are retained', {}, []],
  ['mutant: an absent follower of a database is forgotten', { followers: [] }, ['too few']],
  ['mutant: a follower that is catching up is forgotten', { catchingUpAfter: Infinity, joining: [] }, ['too few']],
  ['mutant: a member that joins through another replica is forgotten', { joining: [] }, ['too few']],
  ['mutant: the size of the log is ignored', { logBytes: 0 }, ['too many']],
])('%s', (_claim, mutation, expected) => {
  const mistakes = new Set<string>();
  for (const log of LOGS) {
    const after = retainedAfter({ ...log, ...mutation });
    for (let index = 1; index <= 7; index++) {
      const isKept = index > after;
      if (isKept !== isWorthKeeping(index, log)) mistakes.add(isKept ? 'too many' : 'too few');
    }
  }
  expect([...mistakes]).toEqual(expected);
});

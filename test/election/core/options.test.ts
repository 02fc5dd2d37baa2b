// Invalid options throw an error with a stable code and the invalid value (docs/reference/errors.md; rule 3, cluster).
import { describe, expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { RELAXED_TIMINGS, type Timings } from '../../../src/base/timings.ts';
import { type Cluster, type ElectionOptions, parseCluster, settle } from '../../../src/election/core/options.ts';

const A = parseNodeId('a');
const CLUSTER: Cluster = { name: 'test', voters: ['a', 'b', 'c'] };

/** The code and message of the error that `call` throws. */
function errorOf(call: () => unknown): { readonly code: string; readonly message: string } {
  try {
    call();
  } catch (error) {
    if (error instanceof GraftError) return { code: error.code, message: error.message };
    throw error;
  }
  throw new Error('it was accepted');
}

/** Casts a value, to pass what a JavaScript caller could pass. */
function untyped<T>(value: unknown): T {
  return value as T;
}

const settleWith = (options: Partial<ElectionOptions>) => settle(A, { cluster: CLUSTER, ...options });
const settleTimings = (timings: Partial<Timings>) => settleWith({ timings });

describe('defaults', () => {
  test('the default settings are the values that the rules specify', () => {
    expect(settle(A, { cluster: CLUSTER })).toEqual({
      id: 'a',
      firstTerm: 1,
      sharesTimer: false,
      membership: { name: 'test', voters: ['a', 'b', 'c'], size: 3 },
      electorate: { voters: ['a', 'b', 'c'], size: 3 },
      timings: {
        electionTimeoutMinMs: 500,
        electionTimeoutMaxMs: 1000,
        heartbeatIntervalMs: 100,
        requestIntervalMs: 30,
        maxClockDrift: 0.05,
      },
      leaseMs: (500 * 0.95) / 1.05,
      priority: 1,
      observer: false,
      interop: false,
      preVote: true,
    });
  });

  test('an option set to undefined gets its default', () => {
    const nothing = { priority: undefined, observer: undefined, interop: undefined, preVote: undefined };
    expect(settleWith({ ...nothing, timings: undefined })).toEqual(settleWith({}));
  });

  test('the request interval follows the heartbeat interval, and is never below a millisecond', () => {
    expect(settleTimings({ heartbeatIntervalMs: 50 }).timings.requestIntervalMs).toBe(15);
    expect(settleTimings({ heartbeatIntervalMs: 2 }).timings.requestIntervalMs).toBe(1);
  });

  test('settings are deeply frozen', () => {
    const settings = settle(A, { cluster: CLUSTER });
    for (const part of [settings, settings.timings, settings.membership, settings.membership.voters]) {
      expect(Object.isFrozen(part)).toBe(true);
    }
  });

  test("settings copy the voter list, so the caller's later changes have no effect", () => {
    const voters = ['a', 'b', 'c'];
    const settings = settle(A, { cluster: { name: 'test', voters } });
    voters.push('d');
    expect(settings.membership.voters).toEqual(['a', 'b', 'c']);
  });

  test('interop mode has no pre-vote (rule 15)', () => {
    expect(settleWith({ cluster: { name: 'test', size: 3 }, interop: true }).preVote).toBe(false);
  });
});

describe('rule 3: cluster validation', () => {
  const cases: readonly [string, unknown, string, string][] = [
    [
      'an undefined cluster',
      undefined,
      'INVALID_CLUSTER',
      'cluster is undefined: give { name, voters } or { name, size }',
    ],
    ['a null cluster', null, 'INVALID_CLUSTER', 'cluster is null'],
    ['a cluster that is a string', 'test', 'INVALID_CLUSTER', 'cluster is "test"'],
    ['a cluster without a name', { size: 3 }, 'INVALID_CLUSTER', 'cluster.name is undefined'],
    ['a cluster with an empty name', { name: '', size: 3 }, 'INVALID_CLUSTER', 'cluster.name is ""'],
    ['a cluster named *', { name: '*', size: 3 }, 'INVALID_CLUSTER', 'cluster.name is "*"'],
    ['a cluster named >', { name: '>', size: 3 }, 'INVALID_CLUSTER', 'cluster.name is ">"'],
    [
      'a cluster with neither voters nor size',
      { name: 'test' },
      'INVALID_CLUSTER',
      'cluster has neither voters nor size',
    ],
    [
      'a cluster with both voters and size',
      { name: 'test', voters: ['a'], size: 1 },
      'INVALID_CLUSTER',
      'cluster has both voters and size',
    ],
    [
      'an empty voter list',
      { name: 'test', voters: [] },
      'INVALID_CLUSTER',
      'cluster.voters is empty: list at least one id',
    ],
    [
      'a voter list that is a string',
      { name: 'test', voters: 'a' },
      'INVALID_CLUSTER',
      'cluster.voters is "a", not a list',
    ],
    ['a voter list that is a bigint', { name: 'test', voters: 3n }, 'INVALID_CLUSTER', 'cluster.voters is 3'],
    ['a voter list with a duplicate', { name: 'test', voters: ['a', 'b', 'a'] }, 'INVALID_CLUSTER', 'names "a" twice'],
    ['an empty voter id', { name: 'test', voters: ['a', ''] }, 'INVALID_ID', 'cluster.voters[1] is ""'],
    ['a voter id with a dot', { name: 'test', voters: ['a', 'b.c'] }, 'INVALID_ID', 'cluster.voters[1] is "b.c"'],
    ['a voter id that is a number', { name: 'test', voters: ['a', 7] }, 'INVALID_ID', 'cluster.voters[1] is 7'],
    ['a sparse voter list', { name: 'test', voters: new Array(3) }, 'INVALID_ID', 'cluster.voters[0] is undefined'],
    ['a cluster of size 0', { name: 'test', size: 0 }, 'INVALID_CLUSTER', 'cluster.size is 0'],
    ['a cluster of size -1', { name: 'test', size: -1 }, 'INVALID_CLUSTER', 'cluster.size is -1'],
    ['a cluster of size 2.5', { name: 'test', size: 2.5 }, 'INVALID_CLUSTER', 'cluster.size is 2.5'],
    ['a cluster of size NaN', { name: 'test', size: Number.NaN }, 'INVALID_CLUSTER', 'cluster.size is NaN'],
    ['a cluster of size "3"', { name: 'test', size: '3' }, 'INVALID_CLUSTER', 'cluster.size is "3"'],
    ['a cluster of size 256', { name: 'test', size: 256 }, 'INVALID_CLUSTER', 'cluster.size is 256'],
  ];
  test.each(cases)('%s is rejected', (_name, cluster, code, text) => {
    const { code: given, message } = errorOf(() => parseCluster(untyped<Cluster>(cluster)));
    expect(given).toBe(code);
    expect(message).toContain(text);
  });

  test.each([
    { name: 'health_manager', voters: ['a'] },
    { name: 'eu.west-1.health', size: 1 },
    { name: 'test', size: 255 },
    { name: 'x'.repeat(128), voters: ['a', 'b'] },
  ])('a valid cluster named $name is accepted', (cluster) => {
    expect(parseCluster(cluster).name).toBe(cluster.name);
  });
});

describe('ids and cluster names that are not safe in a subject', () => {
  test.each(['', ' ', 'a b', 'a.b', 'a*', '>', 'ä', 'a\n', 'x'.repeat(129), undefined, null, 7, {}])(
    'the id %j is rejected',
    (id) => {
      expect(errorOf(() => parseNodeId(id)).code).toBe('INVALID_ID');
    },
  );

  test.each(['', '.', 'a.', '.a', 'a..b', 'a b', '*', 'a.*', '>', 'a.>', 'a\n', 'x'.repeat(129), undefined, 7])(
    'the cluster name %j is rejected',
    (name) => {
      expect(errorOf(() => parseClusterName(name)).code).toBe('INVALID_CLUSTER');
    },
  );

  test('an invalid id is truncated in the error message, so that it cannot flood a log', () => {
    expect(errorOf(() => parseNodeId('y'.repeat(1e6))).message.length).toBeLessThan(300);
  });
});

describe('option validation', () => {
  const cases: readonly [string, Record<string, unknown>, string][] = [
    ['priority -1', { priority: -1 }, 'priority is -1: it is a whole number from 0 to 255'],
    ['priority 256', { priority: 256 }, 'priority is 256'],
    ['priority 1.5', { priority: 1.5 }, 'priority is 1.5'],
    ['priority "1"', { priority: '1' }, 'priority is "1"'],
    ['observer "yes"', { observer: 'yes' }, 'observer is "yes": give true or false'],
    ['interop 1', { interop: 1 }, 'interop is 1: give true or false'],
    ['preVote null', { preVote: null }, 'preVote is null: give true or false'],
    ['timings 500', { timings: 500 }, "timings is 500: give 'default', 'relaxed', or an object"],
  ];
  test.each(cases)('%s is rejected', (_name, options, text) => {
    const { code, message } = errorOf(() => settleWith(untyped<ElectionOptions>(options)));
    expect([code, message]).toEqual(['INVALID_OPTION', expect.stringContaining(text)]);
  });

  test.each(['electionTimeoutMinMs', 'electionTimeoutMaxMs', 'heartbeatIntervalMs', 'requestIntervalMs'])(
    'timings.%s is rejected unless it is a valid duration',
    (name) => {
      for (const value of [0, -1, Number.NaN, Number.POSITIVE_INFINITY, 600_001, '500', true]) {
        const { code, message } = errorOf(() => settleTimings({ [name]: value }));
        expect([code, message]).toEqual(['INVALID_OPTION', expect.stringContaining(`timings.${name} is `)]);
      }
    },
  );

  test('the timing presets are accepted by name, and an unknown name is rejected', () => {
    expect(settleWith({ timings: 'default' }).timings).toEqual(settleWith({}).timings);
    expect(settleWith({ timings: 'relaxed' }).timings).toMatchObject(RELAXED_TIMINGS);
    const slow: unknown = 'slow';
    expect(errorOf(() => settleWith({ timings: slow as 'relaxed' }))).toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringMatching(/^timings is "slow": give 'default', 'relaxed'/),
    });
  });

  test.each([-0.01, 0.26, Number.NaN, '0'])('timings.maxClockDrift %j is rejected', (maxClockDrift) => {
    const { code, message } = errorOf(() => settleTimings({ maxClockDrift: untyped<number>(maxClockDrift) }));
    expect([code, message]).toEqual(['INVALID_OPTION', expect.stringContaining('timings.maxClockDrift is ')]);
  });
});

describe('contradictory options are rejected with both values in the message', () => {
  test('an id that is not in the voter list is rejected', () => {
    expect(errorOf(() => settle(parseNodeId('x'), { cluster: CLUSTER }))).toEqual({
      code: 'INVALID_OPTION',
      message:
        'id "x" is not one of cluster.voters (a, b, c): only they vote and lead. Add it there on every node; with observer: true it only tracks the leader',
    });
  });

  test('an observer that is in the voter list is rejected', () => {
    expect(errorOf(() => settleWith({ observer: true }))).toEqual({
      code: 'INVALID_OPTION',
      message: 'id "a" is one of cluster.voters and observer is true: an observer never votes, so it cannot be listed',
    });
  });

  test('interop mode with a voter list is rejected', () => {
    const { code, message } = errorOf(() => settleWith({ interop: true }));
    expect([code, message]).toEqual([
      'INVALID_OPTION',
      expect.stringContaining('interop is true and cluster.voters is given'),
    ]);
  });

  test.each<[string, Partial<Timings>, readonly string[]]>([
    [
      'a maximum election timeout below the minimum',
      { electionTimeoutMinMs: 700, electionTimeoutMaxMs: 699 },
      ['electionTimeoutMaxMs (699)', 'electionTimeoutMinMs (700)'],
    ],
    [
      'a heartbeat interval above half of the lease',
      { heartbeatIntervalMs: 230 },
      ['heartbeatIntervalMs (230)', 'lease (452.4', 'electionTimeoutMinMs 500', 'maxClockDrift 0.05'],
    ],
    [
      'a clock drift that shrinks the lease below two heartbeat intervals',
      { heartbeatIntervalMs: 160, maxClockDrift: 0.25 },
      ['heartbeatIntervalMs (160)', 'lease (300.0', 'maxClockDrift 0.25'],
    ],
    [
      'a request interval above the minimum election timeout',
      { requestIntervalMs: 501 },
      ['requestIntervalMs (501)', 'electionTimeoutMinMs (500)'],
    ],
  ])('%s is rejected', (_name, timings, texts) => {
    const { code, message } = errorOf(() => settleTimings(timings));
    expect(code).toBe('CONTRADICTING_TIMINGS');
    for (const text of texts) expect(message).toContain(text);
  });

  test.each<Partial<Timings>>([
    { electionTimeoutMinMs: 700, electionTimeoutMaxMs: 700 },
    { heartbeatIntervalMs: 226 },
    { requestIntervalMs: 500 },
    { maxClockDrift: 0 },
    { maxClockDrift: 0.25 },
    { electionTimeoutMinMs: 10, electionTimeoutMaxMs: 20, heartbeatIntervalMs: 2 },
    { electionTimeoutMinMs: 600_000, electionTimeoutMaxMs: 600_000 },
  ])('the timings %j are accepted', (timings) => {
    expect(settleTimings(timings).timings).toMatchObject(timings);
  });
});

import { describe, expect, test } from 'vitest';
import { checkMapHistory, type MapAnswer, type MapOperation, type SeenEntry } from './map-history.ts';
import { checkWatchers, type WatchHistory } from './watch-history.ts';

const options = { dueAt: ({ calledAt }: MapOperation, ttlMs: number) => calledAt + ttlMs };

/** Takes one unit of time. Without `answer` it never returns. */
function at(calledAt: number, call: object, answer?: MapAnswer): MapOperation {
  return { call: { group: '', ...call }, calledAt, returnedAt: answer && calledAt + 1, answer };
}

/** The value `x1` belongs to the key x, and has version 1. With `*` it expires. */
function seen(text: string): SeenEntry {
  const value = text.replace('*', '');
  return { key: value[0], value, version: Number(value.slice(1)), expiresAtMs: value === text ? undefined : 1 };
}

const set = (value: string, ttlMs?: number) => ({ kind: 'set', key: value[0], value, ttlMs });
const get = (time: number, key: string, ...found: string[]) =>
  at(time, { kind: 'get', key }, { entries: found.map(seen) });
const renew = (ttlMs: number, only?: string) => ({ kind: 'renew', key: 'x', ttlMs, only: only && seen(only) });
const list = (time: number, version: number, ...found: string[]) =>
  at(time, { kind: 'list', limit: 9 }, { version, entries: found.map(seen) });
const transaction = (conditions: string[], values: string[]) => ({
  kind: 'transaction',
  conditions: conditions.map((each) => (each.length === 1 ? { key: each, version: 0 } : seen(each))),
  writes: values.map((value) => ({ key: value[0], value })),
});
const YES = { succeeded: true };
const NO = { succeeded: false };
const both = at(0, transaction(['x'], ['x1', 'y1']), { ...YES, version: 1 });
const lease = at(0, set('x1', 100), {});
const conflict = (version: number) => ({ ...NO, conflicts: [{ key: 'x', version }] });
const page = (after: string | undefined, found: string, next?: string) =>
  at(10, { kind: 'list', after, limit: 1 }, { version: 1, entries: [seen(found)], next });

describe('The checker of map histories', () => {
  test.each<[string, MapOperation[]]>([
    ['a transaction and its listing', [both, list(10, 1, 'x1', 'y1')]],
    ['a listing in pages', [both, page(undefined, 'x1', 'x'), page('x', 'y1')]],
    ['a conflict', [both, at(10, transaction(['x'], ['x2']), conflict(1)), get(20, 'x', 'x1')]],
    [
      'an unanswered transaction that takes effect late',
      [at(0, transaction([], ['x1', 'y1'])), list(9, 0), get(99, 'y', 'y1')],
    ],
    ['a key that expires when it is due', [lease, get(50, 'x', 'x1*'), get(100, 'x')]],
    ['a key that expires late', [lease, get(500, 'x', 'x1*'), get(600, 'x')]],
    ['a renewal that comes too late', [lease, at(100, renew(100), NO)]],
    ['a renewal that shortens the ttl', [lease, at(10, renew(10), YES), get(20, 'x')]],
    ['an unanswered renewal that was lost', [lease, at(50, renew(100)), get(100, 'x')]],
  ])('accepts %s', (_, history) => {
    expect(checkMapHistory(history, options)).toBeUndefined();
  });

  test.each<[string, MapOperation[]]>([
    ['half of a transaction', [both, list(10, 1, 'x1')]],
    ['half of an unanswered transaction', [at(0, transaction([], ['x1', 'y1'])), get(10, 'x', 'x1'), get(20, 'y')]],
    ['a write of a failed transaction', [both, at(10, transaction(['x'], ['z2']), conflict(1)), get(20, 'z', 'z2')]],
    [
      'two winners of one condition',
      [both, at(10, transaction(['x1'], ['x2']), YES), at(10, transaction(['x1'], ['x3']), YES)],
    ],
    ['write skew', [both, at(10, transaction(['x1'], ['y2']), YES), at(10, transaction(['y1'], ['x3']), YES)]],
    ['a conflict without a cause', [both, at(10, transaction(['x1'], ['x2']), conflict(1))]],
    ['a conflict that names another version', [both, at(10, transaction(['x'], ['x2']), conflict(7))]],
    ['a listing out of order', [both, list(10, 1, 'y1', 'x1')]],
    ['a page that hides the next one', [both, page(undefined, 'x1')]],
    ['a page that repeats a key', [both, page('x', 'x1', 'x')]],
    ['a stale listing', [both, at(10, set('x2'), {}), list(20, 2, 'x1', 'y1')]],
    ['a key that expires early', [lease, get(98, 'x')]],
    ['an early expiry beside an unanswered call', [lease, at(10, renew(1, 'x7')), get(50, 'x')]],
    ['a key that expires without a ttl', [at(0, set('x1'), {}), get(1000, 'x')]],
    ['a key that expires by the ttl of its former value', [lease, at(10, set('x2'), {}), get(200, 'x')]],
    ['a key that expires though it was renewed in time', [lease, at(90, renew(100), YES), get(150, 'x')]],
    ['a key that comes back', [lease, get(100, 'x'), get(110, 'x', 'x1*')]],
    ['a renewal of a key that has expired', [lease, get(100, 'x'), at(110, renew(100), YES)]],
    ['a renewal in time that fails', [lease, at(50, renew(100), NO)]],
    ['a renewal of another version', [lease, at(50, renew(100, 'x7'), YES)]],
    ['a key that has lost its deadline', [lease, get(50, 'x', 'x1')]],
    ['a deletion that finds nothing', [both, at(10, { kind: 'delete', key: 'x' }, NO)]],
  ])('rejects %s', (_, history) => {
    expect(checkMapHistory(history, options)).toMatch(/cannot be explained/);
  });

  test.each<[string, MapOperation[], RegExp]>([
    [
      'a value with two versions',
      [both, get(9, 'x', 'x1'), at(9, { kind: 'get', key: 'x' }, { entries: [{ ...seen('x1'), version: 2 }] })],
      /versions 1 and 2/,
    ],
    [
      'a transaction with two versions',
      [at(0, transaction([], ['x1', 'y2'])), list(10, 2, 'x1', 'y2')],
      /versions 1 and 2/,
    ],
    [
      'a version that falls',
      [at(0, set('x5'), {}), at(10, set('y3'), {}), list(20, 5, 'x5', 'y3')],
      /version 3, and 5/,
    ],
    ['a listing with an old version', [both, list(10, 0, 'x1', 'y1')], /version 0, and 1/],
  ])('rejects %s', (_, history, problem) => {
    expect(checkMapHistory(history, options)).toMatch(problem);
  });

  test('gives up on a history that takes too many steps, and does not pass it', () => {
    const unanswered = Array.from({ length: 60 }, (_, index) => at(0, set(`${'wxyz'[index % 4]}${index + 1}`)));
    expect(checkMapHistory([...unanswered, get(10, 'v', 'v99')], { ...options, maxSteps: 1_000 })).toMatch(
      /in 1000 steps/,
    );
  });

  test('takes a few steps for each operation of a long history', () => {
    const history = Array.from({ length: 500 }, (_, index) => [
      at(10 * index, set(`x${index + 1}`, 5), {}),
      get(10 * index + 2, 'x', `x${index + 1}*`),
      get(10 * index + 6, 'x'),
    ]).flat();
    expect(checkMapHistory(history, { ...options, maxSteps: 2 * history.length })).toBeUndefined();
  });
});

describe('The checker of watchers', () => {
  const history = [
    both,
    at(10, { kind: 'delete', key: 'y' }, YES),
    list(20, 2, 'x1'),
    at(30, set('x3'), {}),
    get(40, 'x', 'x3'),
  ];
  const first = { version: 1, changes: [seen('x1'), seen('y1')] };
  const second = { version: 2, changes: [{ key: 'y' }] };
  const third = { version: 3, changes: [seen('x3')] };
  const watcher = (...batches: WatchHistory['batches']) => ({
    prefix: '',
    listing: { version: 0, entries: [] },
    batches,
  });

  test('accepts watchers that begin late, end early or follow a prefix', () => {
    const late = { ...watcher(third), listing: { version: 2, entries: [seen('x1')] } };
    const narrow = { ...watcher({ version: 1, changes: [seen('x1')] }, third), prefix: 'x' };
    expect(checkWatchers([watcher(first, second, third), watcher(first), late, narrow], history)).toBeUndefined();
  });

  test.each<[string, WatchHistory[], RegExp]>([
    ['a repeated change', [watcher(first, first)], /version 1 after 1/],
    ['changes out of order', [watcher(first, third, second)], /version 2 after 3/],
    ['a lost write', [watcher(second, third)], /missed that x became x1/],
    ['half of a transaction', [watcher({ version: 1, changes: [seen('x1')] })], /missed that y became y1/],
    ['a lost deletion', [watcher(first, third)], /where a listing has \[x=x1\]/],
    ['a key outside the prefix', [{ ...watcher(first), prefix: 'x' }], /a change of y/],
    [
      'watchers that disagree',
      [watcher(first, second), watcher(first, { version: 2, changes: [{ key: 'y', expired: true }] })],
      /another one \[y=expired\]/,
    ],
  ])('rejects %s', (_, watchers, problem) => {
    expect(checkWatchers(watchers, history)).toMatch(problem);
  });
});

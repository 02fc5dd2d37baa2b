// Rule 53, write ids: a write whose response is lost is applied once. write-ids.live.full.test.ts has the rarer cases.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { WriteCopies } from '../../../src/kv/client/kv-copies.ts';
import { variants } from '../../support/rounds.ts';
import { ESCAPED, LARGE, setUp } from './lossy-map.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

describe.each(variants(['node', 'gateway', 'batch']))('a response is lost, by way of a %s', (route) => {
  test.each([
    ['set', (kv) => kv.set('k', '2'), 2],
    ['set with a lifetime', (kv) => kv.set('k', '2', { ttlMs: 60_000 }), 2],
    ['large set', (kv) => kv.set('k', LARGE), 2],
    ['set that JSON enlarges', (kv) => kv.set('k', ESCAPED), 2],
    ['delete', (kv) => kv.delete('k'), true],
    ['update', (kv) => kv.update('k', (now) => `${now}+`), '1+'],
    ['renewal', (kv) => kv.renew('k', { ttlMs: 60_000 }), true],
    [
      'transaction',
      (kv) => kv.transaction({ conditions: [{ key: 'k', version: 1 }], writes: [{ key: 'k', value: '2' }] }),
      { succeeded: true, version: 2 },
    ],
  ])('a %s returns its original result, and leaves a later write alone', async (_, make, result) => {
    const { loseResponse, call, machine } = await setUp(route);
    loseResponse();
    expect(await call(make)).toEqual(result);
    expect(machine.get('k')).toEqual({ key: 'k', value: 'later', version: expect.any(Number) });
  });
});

test('mutant: if the second copy has a new id, it overwrites the later write', async () => {
  vi.spyOn(WriteCopies.prototype, 'repetition').mockReturnValue(undefined);
  const { loseResponse, kv } = await setUp();
  loseResponse();
  await kv.set('k', '2');
  expect(await kv.get('k')).toBe('2');
});

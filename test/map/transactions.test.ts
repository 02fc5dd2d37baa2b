import { afterEach, describe, expect, test, vi } from 'vitest';
import { MachineVersions } from '../../src/replica/core/raft/machine-versions.ts';
import { Cluster } from '../replica/members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

test('of three transactions with the same condition, one makes all its writes and the others none', async () => {
  const cluster = new Cluster();
  const members = await cluster.found('abc');
  const conditions = [{ key: 'lock', version: 0 }];
  const calls = members.map(({ id, map }) =>
    map.transaction({
      conditions,
      writes: [
        { key: 'lock', value: id },
        { key: id, value: 1 },
        { key: 'first', delete: true },
      ],
    }),
  );
  const [won, ...lost] = await cluster.settled(Promise.all(calls));
  const { version } = won;
  expect(lost).toEqual([1, 2].map(() => ({ succeeded: false, conflicts: [{ key: 'lock', version }] })));
  const { map } = members[2];
  const page = await cluster.settled(map.list({ limit: 1 }));
  expect(page).toMatchObject({ entries: [{ key: 'a', value: 1, version }], next: 'a' });
  const last = await cluster.settled(map.list({ limit: 1, after: page.next }));
  expect(last).toMatchObject({ entries: [{ key: 'lock', value: 'a', version }], next: undefined });
});

test('wrong arguments are refused, and nothing is proposed', async () => {
  const cluster = new Cluster();
  const [member] = await cluster.found('a');
  const { map, status } = member;
  const many = Array.from({ length: 129 }, (_, at) => ({ key: `${at}`, value: 1 }));
  for (const [call, text] of [
    [() => map.transaction(), 'transaction() was given undefined'],
    [() => map.transaction({}), 'writes is undefined: give an array'],
    [() => map.transaction({ writes: [], condition: [] }), 'did you mean conditions?'],
    [() => map.transaction({ writes: [], conditions: [{ key: 'a' }] }), 'conditions[0].version is undefined'],
    [() => map.transaction({ writes: [{ key: 'first' }] }), 'the value is undefined'],
    [() => map.transaction({ writes: [{ key: 'first', valeu: 1 }] }), 'writes[0].valeu is not an option'],
    [() => map.transaction({ writes: [{ key: 'first', delete: false }] }), 'writes[0].delete is false'],
    [() => map.transaction({ writes: [{ key: 'first', delete: true, value: 1 }] }), 'writes[0].value is not an option'],
    [() => map.transaction({ writes: [null] }), 'writes[0] is null'],
    [() => map.transaction({ writes: [many[0], many[0]] }), 'writes each key once'],
    [() => map.transaction({ writes: many }), 'has 129 writes: give at most 128'],
    [() => map.set('a', 1, { ttlMs: 0 }), 'ttlMs is 0'],
    [() => map.set('a', 1, { ttl: 5 }), 'ttl is not an option'],
    [() => map.update('a', () => 1, { ttlMs: Infinity }), 'ttlMs is Infinity'],
    [() => map.renew('first', {}), 'ttlMs is undefined'],
    [() => map.list('flags/'), 'list() was given "flags/"'],
    [() => map.list({ limit: 10_001 }), 'limit is 10001'],
    [async () => map.watch({ after: '7' }), 'after is "7"'],
  ]) {
    await expect(cluster.settled(call())).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining(text),
    });
  }
  expect(member.status.lastIndex).toBe(status.lastIndex);
});

describe('rule 46: a cluster of format 1', () => {
  test('refuses transactions and expiry while the version of a member is unknown', async () => {
    const withOlderMember = vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(1);
    const cluster = new Cluster();
    const [, b, c] = await cluster.found('abc', () => ({ isOld: true }));
    c.kill();
    await cluster.run(1_500);
    withOlderMember.mockRestore();
    const calls = [
      b.map.transaction({ writes: [{ key: 'first', delete: true }] }),
      b.map.set('lock', 'b', { ttlMs: 100 }),
      b.map.renew('first', { ttlMs: 100 }),
    ].map((call) => call.catch(({ code }) => code));
    expect(await cluster.settled(Promise.all(calls))).toEqual(calls.map(() => 'UPGRADE_NEEDED'));
    await cluster.restart(c);
    expect(await cluster.settled(b.map.renew('first', { ttlMs: 9_000 }))).toBe(true);
    expect(b.map.peekAll()).toEqual([['first', true]]);
  });
});

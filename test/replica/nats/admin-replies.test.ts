// Who receives a backup, on a real server with the permissions of docs/reference/nats.md.
import { describe, expect, test } from 'vitest';
import { variants } from '../../support/rounds.js';
import { CLIENTS } from '../../transport/nats/clients.js';
import { watchedBackup } from './admin-stage.js';

describe.each(variants(CLIENTS))('$name', ({ connect: dial }) => {
  test('a status user receives nothing of a backup', async () => {
    expect(await watchedBackup({ dial })).toEqual({ isSaved: true, isLeaked: false, errors: [], warnings: [] });
  });

  test('a status user cannot take one', async () => {
    await expect(watchedBackup({ dial, user: 'monitor' })).rejects.toThrow(/publish to graft.orders.a.to.admin/);
  });

  test.each([
    [{ user: 'oldOperator' }, 'let this user subscribe to graft.orders.*.from.admin'],
    [{ nodeUser: 'narrowNode' }, 'let a publish to graft.orders.*.from.admin'],
  ])('mutant: without the private subject (%o) it works and leaks, and each end warns once', async (users, advice) => {
    const warnings = [expect.stringContaining('a client has asked a'), expect.stringContaining(advice)];
    expect(await watchedBackup({ dial, ...users })).toEqual({ isSaved: true, isLeaked: true, errors: [], warnings });
  });
});

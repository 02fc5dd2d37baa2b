// Who receives a backup, on a real server with the permissions of docs/reference/nats.md.
import { randomUUID } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { NatsInquirer } from '../../../src/transport/nats/index.ts';
import { variants } from '../../support/rounds.ts';
import { CLIENTS } from '../../transport/nats/clients.ts';
import { CURRENT, watchedBackup } from './admin-stage.ts';

describe.each(variants(CLIENTS))('$name', ({ connect: dial }) => {
  test('a status user receives nothing of a backup', async () => {
    expect(await watchedBackup({ dial })).toEqual({ isSaved: true, isLeaked: false, errors: [] });
  });

  test.each([
    [{ user: 'monitor' }, 'let this user subscribe to graft.orders.*.from.admin'],
    [{ user: 'listener' }, 'does not let this user publish to graft.orders.a.to.admin'],
    [{ user: 'narrowOperator' }, 'let this user subscribe to graft.orders.*.from.admin'],
    [{ nodeUser: 'narrowNode' }, 'let a publish to graft.orders.*.from.admin'],
  ])('without a permission (%o) it fails unsent, and names it', async (users, advice) => {
    const refusal = { code: 'DRIVER_FAILED', message: expect.stringContaining(advice) };
    const outcome = await watchedBackup({ dial, ...users });
    expect(outcome).toMatchObject({ refusal, isSaved: false, isLeaked: false, errors: [] });
  });
});

test('a node sends no backup to the shared subject, and reports a client that asks for that', async () => {
  class SharedSubjectInquirer extends NatsInquirer {
    constructor(connection) {
      super(connection);
      this.exchange = async ({ to, payload }) => {
        const options = { noMux: true, reply: `graft.orders.${randomUUID()}.answer`, timeout: 2_000 };
        return (await connection.request(`graft.orders.${to}.to.admin`, payload, options)).data;
      };
    }
  }
  const outcome = await watchedBackup({
    user: 'narrowOperator',
    client: { ...CURRENT, NatsInquirer: SharedSubjectInquirer },
  });
  expect(outcome).toMatchObject({ isSaved: false, isLeaked: false });
  expect(outcome.errors).toContain('MALFORMED_MESSAGE');
});

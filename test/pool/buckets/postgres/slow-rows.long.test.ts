// A server on which each written row takes 10 ms. A statement with too many writes would time out, and the renewal with it.
import { expect, test, vi } from 'vitest';
import { Pool } from '../../../../src/pool/index.ts';
import { range } from '../../../schedule/stage.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { closedAfterTest, LIMIT } from './members.ts';

async function joinSlowServer() {
  const server = closedAfterTest(await startPostgres());
  const pool = closedAfterTest(await Pool.join({ name: 'orders', postgres: server.url }));
  await server.sql(
    "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.01); RETURN new; END'",
    'CREATE TRIGGER slow BEFORE INSERT ON graft_keys FOR EACH ROW EXECUTE FUNCTION slow()',
  );
  return pool.on('asyncError', () => undefined);
}

test('a member comes to lead 400 shards', async () => {
  const pool = await joinSlowServer();
  void pool.lead({ shards: 400 }, () => undefined);
  await vi.waitFor(() => expect(range(0, 399).filter((shard) => !pool.isLeader(`shard.${shard}`))).toEqual([]), LIMIT);
});

test('a member comes to run 400 schedules of a group', async () => {
  const [pool, ids] = [await joinSlowServer(), new Set()];
  const schedules = range(1, 400).map((id) => ({ id: `t${id}`, pattern: '*/5 * * * * *' }));
  void pool.schedule({ name: 'digest', schedules }, ({ id }) => ids.add(id));
  await vi.waitFor(() => expect(ids.size).toBe(400), LIMIT);
});

// Groups of thousands of schedules, on real servers and the real clock.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Pool, type PoolOptions } from '../../../../src/pool/index.ts';
import type { GroupSchedule } from '../../../../src/schedule/group-list.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { closedAfterTest } from './members.ts';

const LIMIT = { timeout: 90_000, interval: 200 };
const ZONES = ['Europe/Berlin', 'America/New_York', 'Asia/Kolkata', 'Australia/Sydney', 'America/Sao_Paulo'];

/** All are due at `dueMs`. Their patterns or zones differ, so that they share no computation. */
function tenants(count: number, dueMs: number): GroupSchedule[] {
  return Array.from({ length: count }, (_, at) => {
    const [timezone, variant] = [ZONES[at % ZONES.length], Math.floor(at / ZONES.length)];
    const { second, minute, hour, day, month } =
      Temporal.Instant.fromEpochMilliseconds(dueMs).toZonedDateTimeISO(timezone);
    const dates = `${day},${1 + (variant % 28)} ${month},${1 + (Math.floor(variant / 28) % 12)}`;
    return { id: `t${at}`, timezone, pattern: `${second} ${minute} ${hour} ${dates} *` };
  });
}

const inSeconds = (seconds: number): number => (Math.ceil(Date.now() / 1_000) + seconds) * 1_000;
const inHalfADay = (): number => inSeconds(12 * 3_600);

/** Members with one group, and what they have done. */
class Service {
  readonly runs: string[] = [];
  readonly problems: string[] = [];
  readonly #options: Partial<PoolOptions>;

  constructor(options: Partial<PoolOptions>) {
    this.#options = options;
  }

  async join(schedules: GroupSchedule[]): Promise<Pool> {
    const pool = await Pool.join({ name: 'digests', ...this.#options });
    onTestFinished(() => pool.close());
    pool.on('asyncError', ({ message }) => this.problems.push(message));
    pool.on('deposed', ({ reason }) => reason === 'leaseExpired' && this.problems.push(reason));
    void pool.schedule({ name: 'digest', schedules }, ({ id, attempt }) => this.runs.push(`${id} ${attempt}`));
    return pool;
  }
}

/** Waits until `count` records have been written for a pattern that is due at `dueMs`. */
async function written(server: { sql(text: string): Promise<string> }, count: number, dueMs: number): Promise<void> {
  const query = `SELECT count(*) FROM graft_keys WHERE position('"nextMs":${dueMs}' IN value) > 0`;
  await vi.waitUntil(async () => Number(await server.sql(query)) === count, LIMIT);
}

/** Resolves with the share of the longest turn of the event loop in the processor time of `action`, which load hardly affects. */
async function longestTurnOf(action: () => Promise<unknown>): Promise<number> {
  const usedMs = (): number => process.threadCpuUsage().user / 1_000;
  const samples = [usedMs()];
  const sampling = setInterval(() => samples.push(usedMs()), 1);
  await action().finally(() => clearInterval(sampling));
  const longestMs = samples.reduce((most, ms, at) => Math.max(most, ms - (samples[at - 1] ?? ms)), 0);
  return longestMs / (usedMs() - samples[0]);
}

describe('a group of schedules on PostgreSQL', { timeout: 240_000 }, () => {
  test('does not block the event loop when 3,000 different patterns change at once', async () => {
    const server = closedAfterTest(await startPostgres());
    const [firstMs, secondMs] = [inHalfADay(), inHalfADay() + 60_000];
    const pool = await new Service({ postgres: server.url }).join(tenants(3_000, firstMs));
    await written(server, 3_000, firstMs);
    const changed = tenants(3_000, secondMs);
    const share = await longestTurnOf(async () => {
      pool.setSchedules('digest', changed);
      await written(server, 3_000, secondMs);
    });
    expect(share).toBeLessThan(0.15);
  });

  test('runs each of 1,000 once, and loses no lease, while a member joins and another closes', async () => {
    const server = closedAfterTest(await startPostgres());
    const service = new Service({ postgres: server.url });
    const idleMs = inHalfADay();
    const [leaving, staying] = await Promise.all([0, 1].map(() => service.join(tenants(1_000, idleMs))));
    await written(server, 1_000, idleMs);
    const dueMs = inSeconds(10);
    const schedules = tenants(1_000, dueMs);
    for (const pool of [leaving, staying]) pool.setSchedules('digest', schedules);
    await written(server, 1_000, dueMs);
    await vi.waitUntil(() => service.runs.length > 0, { ...LIMIT, interval: 1 });
    await Promise.all([service.join(schedules), leaving.close()]);
    const isFinished = async () => (await staying.schedules.list()).every(({ last }) => last?.state === 'finished');
    await vi.waitUntil(isFinished, LIMIT);
    expect(service.runs.toSorted()).toEqual(schedules.map(({ id }) => `${id} 1`).sort());
    expect(service.problems).toEqual([]);
  });
});

// A pool with paused and running schedules upgrades from release 3.0 member by member, and rolls back, on real servers.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { Pool } from '../../src/pool/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { closedAfterTest } from '../cli/live/scheduled-jobs.ts';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../support/pool-backends.ts';

const EVERY_SECOND = '* * * * * *';
const LIMIT = { timeout: 40_000, interval: 100 };

let server: JetstreamCluster;
let OldPool: typeof Pool;
beforeAll(async () => {
  ({ Pool: OldPool } = await import(pathToFileURL(join(builtRelease(), 'dist/pool/index.js')).href));
  server = await JetstreamCluster.start(1);
}, 600_000);
afterAll(() => server[Symbol.asyncDispose]());
const backends = usePoolBackends(() => server.urls);

test.each(BUCKET_BACKENDS)(
  'on %s, no run is lost or repeated, and pauses hold',
  { timeout: 180_000 },
  async (backend) => {
    const seconds = { running: [], billing: [], holiday: [], 'digest.a': [], 'digest.b': [] };
    const job = (name: string) => async (run) => {
      await run.sleep(200);
      seconds[run.id ? `digest.${run.id}` : name].push(run.scheduledAt / 1_000);
    };
    const start = async (Library: typeof Pool) => {
      const pool = closedAfterTest(await Library.join({ name: 'orders', ...backends.options(backend) }));
      for (const name of ['running', 'billing', 'holiday']) void pool.schedule(name, EVERY_SECOND, job(name));
      void pool.schedule(
        { name: 'digest', schedules: ['a', 'b'].map((id) => ({ id, pattern: EVERY_SECOND })) },
        job(''),
      );
      return pool;
    };
    const untilCurrent = (...names: string[]) => {
      const second = Date.now() / 1_000;
      return vi.waitUntil(() => names.every((name) => seconds[name].at(-1) > second), LIMIT);
    };
    const members = [await start(OldPool), await start(OldPool)];
    const deploy = async (Library: typeof Pool) => {
      for (const at of members.keys()) {
        await members[at].close();
        members[at] = await start(Library);
        await untilCurrent('running', 'digest.a');
      }
    };
    const graft = async (...words: string[]) =>
      (await graftHere(['schedules', ...words, '--pool', 'orders', ...backends.flags(backend)])).stdout;
    /** Pauses the schedules while `action` lasts, and checks that they start nothing meanwhile. */
    const whilePaused = async (names: string[], action: () => Promise<void>) => {
      for (const name of names) await members[0].schedules.pause(name);
      const pausedSecond = Date.now() / 1_000;
      await action();
      for (const name of names) expect(seconds[name].at(-1), name).toBeLessThan(pausedSecond);
    };
    await untilCurrent(...Object.keys(seconds));

    await whilePaused(['billing', 'holiday', 'digest.b'], () => deploy(Pool));
    const firstMissed = new Date((seconds.billing.at(-1) + 1) * 1_000).toISOString();
    expect(await graft('resume', 'billing')).toContain(`makes up its runs from ${firstMissed} on`);
    expect(await graft('resume', 'holiday', '--skip-missed')).toBe(
      'holiday is resumed, and skips the times of its pause\n',
    );
    expect(await graft('resume', 'billing', '--skip-missed')).toBe('billing was not paused, so nothing is skipped\n');
    await members[1].schedules.resume('digest.b');
    await untilCurrent(...Object.keys(seconds));
    expect(await graft('runs', 'holiday')).toMatch(/skipped .* dropped at the end of a pause/);
    const skip = (await members[0].schedules.runs('holiday')).find(({ state }) => state === 'skipped');

    // The current command keeps the times of a pause also under a leader of 3.0.
    await whilePaused(['billing', 'digest.b'], () => deploy(OldPool));
    for (const name of ['billing', 'digest.b']) expect(await graft('resume', name)).toContain('makes up its runs');
    await untilCurrent(...Object.keys(seconds));
    await Promise.all(members.map((pool) => pool.close()));

    for (const [name, ran] of Object.entries(seconds)) {
      const due = Array.from({ length: ran.at(-1) - ran[0] + 1 }, (_, at) => ran[0] + at);
      const isSkipped = (second: number) =>
        name === 'holiday' && second * 1_000 >= skip.atMs && second * 1_000 <= skip.untilMs;
      expect(ran, name).toEqual(due.filter((second) => !isSkipped(second)));
    }
  },
);

// `graft run --schedule` and `pool.schedule` share a record on JetStream, and `graft drain` moves the job.
import assert from 'node:assert/strict';
import { Pool } from 'graft-election/pool';
import { eventually, graft, graftJson, nats } from './support.mjs';

const [pattern, timezone] = ['* * * * * *', 'Europe/Berlin'];
const inPool = ['--pool', 'jobs', '--jetstream'];
const schedule = ['--election', 'tick', '--schedule', pattern, '--timezone', timezone, '--missed', 'all'];
const program = ['sh', '-c', 'echo "$GRAFT_SCHEDULED_AT $GRAFT_ATTEMPT"'];
const run = graft(['run', ...inPool, '--member', 'm1', ...schedule, '--', ...program]);
await eventually(() => run.stdout.includes('\n'));
assert.match(run.stdout, /^\d{4}-\d\d-\d\dT\S+ \d+\n/);
await eventually(async () =>
  (await graftJson(['status', ...inPool])).schedules.some((each) => each.pattern === pattern),
);
await eventually(() => graftJson(['drain', ...inPool, '--member', 'm1']));

const pool = await Pool.join({ name: 'jobs', jetstream: nats, initTimeoutMs: 60_000 });
const times = [];
const scheduling = pool.schedule('tick', pattern, ({ scheduledAt }) => times.push(scheduledAt.getTime()), { timezone });
await eventually(() => times.length > 0);
// The last run of the command is repeated if the drain has interrupted it.
assert.ok([0, 1_000].includes(times[0] - Date.parse(run.stdout.trim().split(/\s/).at(-2))), run.stdout);
await eventually(() => graftJson(['drain', ...inPool, '--member', 'm1', '--resume']));
run.child.kill('SIGTERM');
assert.equal(await run.exitCode, 0);
await Promise.all([pool.close(), scheduling]);

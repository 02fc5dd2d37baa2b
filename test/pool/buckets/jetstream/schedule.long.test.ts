// graft run --schedule as real processes. GRAFT_SCHEDULE_FAULTS=50 plays the full stories, in a few minutes each.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'nats';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { builtRelease } from '../../../../scripts/build/built-release.mjs';
import { placeInOrder } from '../../../../src/pool/core/ids.ts';
import { Pool } from '../../../../src/pool/index.ts';
import { DEFAULT_BUCKET } from '../../../../src/pool/member/options.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { GraftProcess } from '../../../cli/graft-process.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../../../support/pool-backends.ts';
import { fileDirectory } from '../../../support/temporary-files.ts';

const FAULTS = Number(process.env['GRAFT_SCHEDULE_FAULTS'] ?? 6);
const EVERY_SECOND = ['--schedule', '* * * * * *'];
// Two kills in a row can cause a backoff of 30 s.
const WAIT = { timeout: 120_000, interval: 10 };

let server: JetstreamCluster;
const folder = fileDirectory();
let released: string;
beforeAll(async () => {
  released = join(builtRelease(), 'dist/cli/main.js');
  server = await JetstreamCluster.start(1);
}, 300_000);
afterAll(async () => {
  await server[Symbol.asyncDispose]();
});

const backends = usePoolBackends(() => server.urls);
const poolFlags = (pool: string, backend = 'jetstream') => ['--pool', pool, ...backends.flags(backend)];

function kept(process: GraftProcess): GraftProcess {
  onTestFinished(() => process[Symbol.asyncDispose]());
  return process;
}

/** `note` returns a shell command that appends a line about the current run. */
function runFile(name: string) {
  const file = join(folder, name);
  writeFileSync(file, '');
  const note = (what: string) => `echo ${what} $GRAFT_SCHEDULED_AT $GRAFT_ATTEMPT $GRAFT_MEMBER >> ${file}`;
  const lines = () =>
    readFileSync(file, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => line.split(' '))
      .map(([what, at = '', attempt, member = '']) => ({ what, second: Date.parse(at) / 1_000, attempt, member }));
  return { note, lines };
}

test.each(BUCKET_BACKENDS)(
  `on %s, a job due every second runs through ${FAULTS} kills and handovers`,
  { timeout: 600_000 },
  async (backend) => {
    const { note, lines } = runFile(`${backend}.txt`);
    const members = new Map<string, GraftProcess>();
    const start = async () => {
      const member = `m${members.size}`;
      const flags = [...poolFlags('orders', backend), '--election', 'report', '--member', member, '--promise', '3s'];
      const program = ['sh', '-c', `${note('start')}; sleep 0.2; ${note('end')}`];
      members.set(member, kept(await GraftProcess.start(['run', ...flags, ...EVERY_SECOND, '--', ...program])));
    };
    for (let count = 0; count < 3; count++) await start();

    /** The members that were killed, each with the last run that it had started. */
    const killedIn = new Map<string, number | undefined>();
    for (let fault = 0; fault < FAULTS; fault++) {
      // Each kind of fault strikes during a run, and at its end, in turn.
      const [seen, what] = [lines().length, fault % 2 === 0 ? 'start' : 'end'];
      const { member } = await vi.waitUntil(
        () => lines().find((line, at) => at >= seen && line.what === what && !members.get(line.member)?.hasEnded),
        WAIT,
      );
      if (fault % 3 === 2) await graftHere(['step-down', ...poolFlags('orders', backend), '--election', 'report']);
      else {
        await members.get(member)?.end(fault % 3 === 0 ? 'SIGKILL' : 'SIGTERM');
        if (fault % 3 === 0) killedIn.set(member, lines().findLast((line) => line.member === member)?.second);
        await start();
      }
    }
    const lastDue = Math.floor(Date.now() / 1_000);
    await vi.waitUntil(() => lines().some(({ second }) => second > lastDue), { ...WAIT, timeout: 120_000 });

    const all = lines().filter(({ second }) => second <= lastDue);
    const ends = all.filter(({ what }) => what === 'end');
    const first = Number(all[0]?.second);
    const due = Array.from({ length: lastDue - first + 1 }, (_, index) => first + index);
    expect([...new Set(ends.map(({ second }) => second))]).toEqual(due);
    const repeated = ends.filter((end) => all.slice(all.indexOf(end) + 1).some(({ second }) => second === end.second));
    // A kill between the end of a job and its record makes that run an interrupted one. So does a signal that reaches the
    // shell between its last line and its exit.
    const wasStopped = ({ member, second }: (typeof ends)[number]) =>
      members
        .get(member)
        ?.stderr.split('the run for ')
        .some((run) => run.startsWith(new Date(second * 1_000).toISOString()) && /has ended: SIG/.test(run));
    expect(repeated.filter((end) => killedIn.get(end.member) !== end.second && !wasStopped(end))).toEqual([]);
    const attempts = all.filter(({ what }) => what === 'start').map(({ second, attempt }) => `${second} ${attempt}`);
    expect(new Set(attempts).size).toBe(attempts.length);
    expect(attempts.length).toBeGreaterThan(due.length);
    console.info(
      `${FAULTS} faults, ${killedIn.size} of them kills: ${due.length} runs, ${attempts.length - due.length} further ` +
        `attempts, ${repeated.length} of them after the job's last line`,
    );
  },
);

test('a broken member waits for a healthy one whose turn comes after members with other jobs', async () => {
  const members = [...'abcdef'].sort((one, other) => placeInOrder('report', one) - placeInOrder('report', other));
  const ranOn = [];
  const pools = [];
  for (const member of members) {
    const pool = await Pool.join({ name: 'crontab', member, jetstream: { servers: server.urls }, promiseMs: 3_000 });
    onTestFinished(() => pool.close());
    pools.push(pool.on('asyncError', () => undefined));
    void pool.lead(`job-${member}`, () => undefined);
  }
  let isBroken = false;
  const broken = () => ranOn.push('broken') && isBroken && Promise.reject(new Error('no space left'));
  void pools[0].schedule('report', '* * * * * *', broken);
  await vi.waitUntil(() => ranOn.length > 0, WAIT);
  void pools[5].schedule('report', '* * * * * *', () => ranOn.push('healthy'));
  ranOn.length = 0;
  isBroken = true;
  await vi.waitUntil(() => ranOn.length >= 3, WAIT);
  expect(ranOn[2]).toBe('healthy');
});

test(`a job that fails, hangs and is triggered by hand runs through ${FAULTS} kills`, {
  timeout: 900_000,
}, async () => {
  const { note, lines } = runFile('faulty.txt');
  const script = `${note('start')}; case $GRAFT_ATTEMPT/$GRAFT_SCHEDULED_AT in
    1/*[04].*) ${note('fail')}; exit 1;;
    1/*[27].*) ${note('hang')}; exec sleep 600;;
  esac; sleep 0.2; ${note('end')}`;
  const policy = ['--schedule', '*/2 * * * * *', '--retries', '5', '--retry-delay', '300ms', '--run-timeout', '1s'];
  const members = new Map<string, GraftProcess>();
  const start = async () => {
    const member = `m${members.size}`;
    const flags = [...poolFlags('faulty'), '--election', 'report', '--member', member, '--promise', '3s'];
    members.set(member, kept(await GraftProcess.start(['run', ...flags, ...policy, '--', 'sh', '-c', script])));
  };
  for (let count = 0; count < 3; count++) await start();

  // The attempt in which the bucket first showed each run as finished.
  const finishedIn = new Map<number, number>();
  await members.get('m0')?.logs(/has joined/);
  const connection = await connect({ servers: [...server.urls] });
  onTestFinished(() => connection.close());
  const bucket = await connection.jetstream().views.kv(DEFAULT_BUCKET, { bindOnly: true });
  const records = await bucket.watch({ key: 'faulty.schedules.report' });
  void (async () => {
    for await (const entry of records) {
      const { last } = entry.json();
      if (last?.state === 'finished' && !finishedIn.has(last.atMs / 1_000))
        finishedIn.set(last.atMs / 1_000, last.attempt);
    }
  })();

  const requested = new Set<number>();
  const killedIn = new Map<string, number | undefined>();
  for (let kill = 0; kill < FAULTS; kill++) {
    // In turn: while a failed run waits for its retry, while a run hangs, and right after a request is confirmed.
    const [seen, what] = [lines().length, ['fail', 'hang', 'start'][kill % 3]];
    const { member } = await vi.waitUntil(
      () => lines().find((line, at) => at >= seen && line.what === what && !killedIn.has(line.member)),
      WAIT,
    );
    if (what === 'start') {
      const { stdout } = await graftHere(['trigger', 'report', ...poolFlags('faulty'), '--json']);
      requested.add(Date.parse(JSON.parse(stdout).scheduledAt) / 1_000);
    }
    await members.get(member)?.end('SIGKILL');
    killedIn.set(member, lines().findLast((line) => line.member === member)?.second);
    // A finished run resets the count of crashes, so that the test does not wait for their backoff.
    const finished = finishedIn.size;
    await start();
    await vi.waitUntil(() => finishedIn.size > finished, WAIT);
  }
  // Ten more seconds include a run that hangs until its timeout.
  const lastDue = Math.ceil(Date.now() / 1_000) + 10;
  await vi.waitUntil(() => lines().some(({ second }) => second > lastDue), { ...WAIT, timeout: 300_000 });

  const all = lines().filter(({ second }) => second <= lastDue);
  const ends = all.filter(({ what }) => what === 'end');
  const due = Array.from({ length: (lastDue - all[0].second) / 2 + 1 }, (_, index) => all[0].second + 2 * index);
  expect(new Set(ends.map(({ second }) => second))).toEqual(new Set([...due, ...requested]));
  const repeated = ends.filter((end) => all.slice(all.indexOf(end) + 1).some(({ second }) => second === end.second));
  // A kill between the end of a job and its record makes that run an interrupted one.
  expect(repeated.filter((end) => killedIn.get(end.member) !== end.second)).toEqual([]);
  expect(finishedIn.size).toBeGreaterThan(0);
  expect(all.filter(({ second, attempt }) => Number(attempt) > finishedIn.get(second))).toEqual([]);
  expect([...members.values()].map(({ stderr }) => stderr).join()).toMatch(/timed out after 1000 ms; retry 1 of 5/);
  const count = (kind: string) => all.filter(({ what }) => what === kind).length;
  console.info(
    `${FAULTS} kills: ${due.length} scheduled runs, ${requested.size} requests, ${count('fail')} failures, ` +
      `${count('hang')} hangs, ${finishedIn.size} seen as finished, ${repeated.length} killed between the job's last line and its record`,
  );
});

test('a member and the commands of release 3.0 share the pool with a schedule, and report nothing', async () => {
  const flags = [...poolFlags('mixed'), '--promise', '3s'];
  const old = (...words: string[]) => kept(GraftProcess.startProgram(released, words));
  const member = old('run', ...flags, '--election', 'other', '--member', 'old', '--', 'sleep', '600');
  await member.says(/this node leads/);
  const watch = old('watch', ...poolFlags('mixed'));
  const words = ['run', ...flags, '--election', 'report', '--member', 'new', ...EVERY_SECOND, '--', 'echo', 'ran'];
  const scheduled = kept(await GraftProcess.start(words));
  await scheduled.says(/(ran\n){3}/);
  await watch.says(/new leads report/);
  // A query ends soon after the first answer, so it may miss a member that is slow.
  const status = await vi.waitFor(async () => {
    const query = old('status', ...poolFlags('mixed'));
    expect(await query.end()).toBe(0);
    expect(query.stdout).toMatch(/^mixed: 2 members, 2 elections\n[\s\S]*other +old [\s\S]*report +new /);
    return query;
  }, WAIT);
  expect(status.stderr + watch.stderr).toBe('');
  expect(member.stderr.replaceAll('EVENT_LOOP_BLOCKED', '')).not.toMatch(/[A-Z]+_[A-Z]+|leads no more/);
});

test('in a cluster, the runs are recorded by --schedule-store, and a failed one is not repeated', async () => {
  const store = join(folder, 'store.mjs');
  writeFileSync(
    store,
    `let stored;
    export default {
      read: async () => stored,
      async replace(name, expected, record) {
        if (stored !== expected) return false;
        console.log(name, (stored = record));
        return true;
      },
    };`,
  );
  const node = ['-c', 'reports', '--voters', 'a', '--id', 'a', '--log', join(folder, 'a.json'), '--timings', 'relaxed'];
  const flags = [...node, '--server', server.urls.join(), ...EVERY_SECOND, '--schedule-store', store];
  const run = kept(await GraftProcess.start(['run', ...flags, '--', 'sh', '-c', 'exit 3']));
  await run.says(/^reports .*"attempt":1,"state":"failed"[\s\S]*"attempt":1,"state":"failed"/m);
  await run.logs(/WORK_FAILED: the run of reports for \S+ has failed: the program has ended with exit code 3/);
  expect(await run.end('SIGTERM')).toBe(0);
});

// A seeded simulation of operators who trigger, edit, pause, resume and remove schedules, while leaders crash, are deployed and
// lose writes. Every due time has to run, or be recorded as skipped for a true reason.
// The schedulers, the group, the bucket's store and the callers' retries are the real ones. The bucket and the elections are not.
import { GraftError } from '../../src/base/errors.ts';
import { BucketScheduleStore } from '../../src/pool/member/bucket-schedule-store.ts';
import { Reporter } from '../../src/runtime/reporter.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { parseLead } from '../../src/runtime/work/lead-options.ts';
import { LeaderTasks } from '../../src/runtime/work/leader-tasks.ts';
import { parseScheduleRecord } from '../../src/schedule/core/record-json.ts';
import type { SkippedRuns } from '../../src/schedule/core/schedule.ts';
import { withoutLeader } from '../../src/schedule/direct-access.ts';
import { shardOf } from '../../src/schedule/group-list.ts';
import { triggerOnLeader } from '../../src/schedule/remote-trigger.ts';
import { Schedules } from '../../src/schedule/schedules.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';
import { seededRng } from '../../src/testing/random.ts';
import { EPOCH_MS, every, range } from './stage.ts';

const NAME = 'digest.acme';
const KEY = `pool.schedules.${NAME}`;
const INTERVAL_MS = 2_000;
/** The interval of the pattern after an edit. */
const EDITED_MS = 3_000;
/** No write lands later than this after it was sent. */
const LATEST_WRITE_MS = 6_000;
/** The most by which a clock is off. */
const SKEW_MS = 300;
const OPTIONS = { maxAttempts: 1_000, retries: 1_000, retryDelayMs: 300, timeoutMs: 1_500 };

/** Each stands in for a missing rule. */
export const MUTANTS = {
  'the pause is not stored': /started in a pause/,
  'past pauses are not stored': /was in a pause/,
  'every pause drops its times': /was lost/,
  'skips are not stored': /was lost/,
  'the missed times of an earlier pattern are not recorded': /was lost/,
  'an edit forgets the run that is due': /was lost/,
  'a pause holds no earlier request': /was requested before the pause/,
  'a request does not take the place of a due run': /ran again after its request/,
  'a pause skips the runs that were due before it': /was lost/,
  'requested times are not stored': /request for .* was lost/,
  'a start leaves its request in the queue': /finished twice/,
  'lost writes are not restored': /started in a pause|finished twice/,
  'polls are not remembered': /finished twice/,
  'a leader is not told of writes': /was lost/,
  'a lost removal is not restored': /after the removal/,
};

/** @returns what has gone wrong. Odd seeds run the schedule as one of a group, and multiples of three edit it. */
export async function playOperators(seed: number, mutant?: keyof typeof MUTANTS): Promise<string[]> {
  const [world, rng, harms] = [new SimulatedClock(), seededRng(seed), [] as string[]];
  const upTo = (max: number) => Math.floor(rng.next() * max);
  let isCalm = false;
  const chance = (share: number) => !isCalm && rng.next() < share;
  const now = () => EPOCH_MS + world.nowMs();

  // ---- what the operators know, and what has happened
  /** A pause is certain between the two inner times, and possible between the two outer ones. */
  const pauses: { askedMs: number; sinceMs: number; untilMs: number; endedMs: number; isDropped: boolean }[] = [];
  /** The calls of `trigger`, and until when each may have been recorded. */
  const triggers: { atMs: number | 'trigger'; endedMs: number }[] = [];
  /** The interval of each leader's pattern, and of the stored one, over time. */
  const [intended, stored] = [[], []] as { sinceMs: number; intervalMs: number }[][];
  const skips = new Map<string, SkippedRuns>();
  const hasEdits = seed % 3 === 0;
  const patternOf = (intervalMs: number) => `*/${intervalMs / 1_000} * * * * *`;
  const drawInterval = () => (hasEdits && chance(0.3) ? EDITED_MS : INTERVAL_MS);
  const requests: { atMs: number; askedMs: number }[] = [];
  /** How often each time was asked for, or may have been. */
  const asks = new Map<number, number>();
  let plainTriggers = 0;
  const successes = new Map<number, number>();
  const returns: { atMs: number; returnedMs: number }[] = [];

  // ---- the bucket
  /** There, a poll has the revision. The other seeds are as on JetStream. */
  const isPostgres = seed % 8 >= 4;
  const values = [{ revision: 0, text: undefined as string | undefined }];
  const stores = new Map<BucketScheduleStore, NodeClock>();
  let [revisions, isRestoring] = [0, false];
  /** Operators wait while writes are being lost. */
  let [isGated, callsInFlight] = [false, 0];

  function checkWrite(text: string): void {
    const [before, after] = [parseScheduleRecord(values.at(-1).text ?? ''), parseScheduleRecord(text)];
    if (Buffer.byteLength(text) > 2_048) harms.push('the record is too long');
    for (const skip of after.skips ?? []) skips.set(JSON.stringify(skip), skip);
    if (after.pattern !== before?.pattern && !isRestoring) {
      stored.push({ sinceMs: now(), intervalMs: after.pattern === patternOf(EDITED_MS) ? EDITED_MS : INTERVAL_MS });
    }
    const { atMs, attempt, state, isManual } = after.last ?? {};
    const isNew = before?.last?.state !== state || before?.last?.atMs !== atMs || before?.last?.attempt !== attempt;
    if (!isNew || isRestoring) return;
    const pause = pauses.find(({ sinceMs, untilMs }) => sinceMs < now() && now() < untilMs);
    if (state === 'running' && pause !== undefined) {
      const isAsked = triggers.some((each) => [atMs, 'trigger'].includes(each.atMs) && each.endedMs >= pause.askedMs);
      if (!isManual) harms.push(`${atMs} was started in a pause`);
      else if (!isAsked) harms.push(`${atMs} was requested before the pause in which it started`);
    }
    if (state === 'running' && !isManual && attempt === 1 && successes.has(atMs) && !hasEdits) {
      harms.push(`${atMs} ran again after its request`);
    }
    // An undone start brings back the run before it, which is no further success.
    if (state !== 'finished' || before?.last?.atMs !== atMs) return;
    if (attempt !== before.last.attempt || isManual !== before.last.isManual) return;
    successes.set(atMs, (successes.get(atMs) ?? 0) + 1);
  }

  function mutated(text: string): string {
    const { needs, record = JSON.parse(text) } = JSON.parse(text);
    const before = parseScheduleRecord(values.at(-1).text ?? '');
    if (mutant === 'the pause is not stored') record.pausedMs = undefined;
    else if (mutant === 'every pause drops its times' && before?.pausedMs && !record.pausedMs)
      record.pauses = [...(record.pauses ?? []), [before.pausedMs, now()]];
    else if (mutant === 'skips are not stored') record.skips = undefined;
    else if (mutant === 'the missed times of an earlier pattern are not recorded')
      record.skips = record.skips?.filter((skip) => !skip.includes('edited'));
    else if (mutant === 'an edit forgets the run that is due' && before?.pattern !== record.pattern)
      record.nextMs = undefined;
    else if (mutant === 'a pause holds no earlier request') record.held = undefined;
    else if (mutant === 'a request does not take the place of a due run') record.claimed = undefined;
    else if (mutant === 'past pauses are not stored') record.pauses = undefined;
    else if (mutant === 'requested times are not stored') record.queue = undefined;
    else if (mutant === 'a pause skips the runs that were due before it')
      record.afterMs = record.pauses?.[0][1] ?? record.afterMs;
    else if (mutant === 'a start leaves its request in the queue' && record.last?.isManual && record.last.attempt < 4) {
      record.queue = [record.last.atMs];
    } else return text;
    return JSON.stringify(needs === undefined ? record : { needs, record });
  }

  /** A request takes effect even if its sender has died. Some are very late, and some are lost, or their responses are. */
  function connect(clock: NodeClock): BucketScheduleStore {
    let requestCount = 0;
    const store = new BucketScheduleStore('pool', clock, () => ++requestCount);
    const send = (request: number, apply: () => object) => {
      if (!clock.isRunning || chance(0.02)) return;
      world.setTimer(chance(0.01) ? upTo(6_000) : upTo(30), () => {
        const reply = apply();
        if (!chance(0.03)) clock.setTimer(upTo(30), () => store.receive(request, reply));
      });
    };
    store.use({
      scan: async () => true,
      read: (request) =>
        send(request, () => {
          const { revision, text } = values.at(-1);
          return { kind: 'entry', revision, value: text && Buffer.from(text) };
        }),
      write: (request, { expected, value }) =>
        send(request, () => {
          if (expected !== values.at(-1).revision) return { kind: 'refused' };
          const text = mutated(Buffer.from(value).toString());
          checkWrite(text);
          values.push({ revision: ++revisions, text });
          for (const [other, its] of mutant === 'a leader is not told of writes' ? [] : stores) {
            if (mutant === 'polls are not remembered' && isPostgres && seed % 2 === 1 && other !== store) continue;
            const revision = isPostgres ? revisions : undefined;
            its.setTimer(revision === undefined ? upTo(100) : 50, () =>
              other.observe(KEY, Buffer.from(text), revision),
            );
          }
          return { kind: 'written', revision: revisions };
        }),
    });
    return store;
  }

  /** As in a failover of the database, which ends all leases. The members have had the time to read what it loses. */
  async function loseWrites(count: number, isRestored: boolean): Promise<void> {
    const wasCalm = isCalm;
    [isCalm, isGated] = [true, true];
    await world.advanceUntil(() => callsInFlight === 0, 60_000);
    await world.advance(9_000);
    const { text } = values[Math.max(1, values.length - 1 - count)];
    // With a higher version, the earlier state passes for a later one.
    values.push({ revision: ++revisions, text: isRestored ? text : text.replace(/"version":/, '$&99') });
    isRestoring = true;
    for (const store of stores.keys()) store.refreshAll();
    await world.advance(3_000);
    [isCalm, isGated, isRestoring] = [wasCalm, false, false];
  }

  // ---- the members
  const members: ReturnType<typeof start>[] = [];
  let lastTerm = 0;

  function start(hasSchedule = true) {
    const clock = new NodeClock(world, { wallOffsetMs: upTo(2 * SKEW_MS) - SKEW_MS });
    const store = connect(clock);
    stores.set(store, clock);
    const reporter = new Reporter({ clock, events: { asyncError: true, run: true }, writeLine: () => undefined });
    reporter.events.on('asyncError', ({ code, message }) => code === 'RUN_SKIPPED' && harms.push(message));
    const tasks = new LeaderTasks({
      ...{ timers: clock, nowMs: () => clock.nowMs(), drainTimeoutMs: 1_000, report: reporter.report },
      ...{ isLeader: (term) => term === member.term, changed: async () => undefined },
    });
    const lead = (work, options) => tasks.run(work, member.term, parseLead(work, options));
    const schedules = new Schedules({
      instance: 'm',
      reporter,
      drainTimeoutMs: 1_000,
      store,
      lead: (_name, ...args) => lead(...args),
    });
    const member = {
      ...{ clock, store, schedules, term: undefined as number | undefined, intervalMs: drawInterval() },
      edit() {
        member.intervalMs = drawInterval();
        intended.push({ sinceMs: now(), intervalMs: member.intervalMs });
        schedules.setList('digest', [{ id: 'acme', pattern: patternOf(member.intervalMs) }]);
      },
      elect() {
        intended.push({ sinceMs: now(), intervalMs: member.intervalMs });
        member.term = ++lastTerm;
        tasks.renew();
        tasks.begin(member.term);
      },
      loseLease() {
        member.term = undefined;
        tasks.abort('the lease has expired');
      },
      kill() {
        member.term = undefined;
        clock.kill();
        stores.delete(store);
      },
      async handOver() {
        let isDrained = false;
        void tasks.drain().then(() => (isDrained = true));
        await world.advanceUntil(() => isDrained, 8_000);
        member.loseLease();
      },
    };
    const job = async (run) => {
      if (chance(0.1)) throw new Error('the mail server is down');
      await (chance(0.03) ? run.sleep(60_000) : timePassed(clock, upTo(400)));
      returns.push({ atMs: +run.scheduledAt, returnedMs: now() });
    };
    if (!hasSchedule) return member;
    const pattern = patternOf(member.intervalMs);
    if (seed % 2 === 0)
      void schedules.run({
        name: NAME,
        pattern: hasEdits ? pattern : every(INTERVAL_MS / 1_000),
        job,
        options: OPTIONS,
      });
    else {
      void schedules.runGroup({
        group: { name: 'digest', schedules: [{ id: 'acme', pattern }] },
        ...{ job, options: OPTIONS, trackerFor: () => async (call) => void (await call()) },
        pin: () => undefined,
        lead: (_shards, work, options) =>
          lead((leadership) => work({ ...leadership, shard: shardOf('acme') }), options),
      });
    }
    return member;
  }

  const leader = () => members.find(({ term }) => term !== undefined);

  // ---- the operators
  const admin = start(false);
  let calls = 0;

  /** Half of the calls overlook the leader, and write past it. Resolves with `undefined` if nothing was recorded. */
  async function call(command): Promise<number | 'unknown' | undefined> {
    const { clock, store } = admin;
    while (isGated) await timePassed(world, 100);
    callsInFlight += 1;
    const request = {
      schedule: NAME,
      id: `call-${++calls}`,
      command,
      clock,
      timeoutMs: 30_000,
      signal: new AbortController().signal,
    };
    const route = {
      async findLeader() {
        if (leader() === undefined || chance(0.5)) throw new GraftError('NO_LEADER', 'nobody leads');
        return leader();
      },
      async send({ schedules }, sent) {
        const lost = timePassed(clock, 2_000).then(() => Promise.reject(new GraftError('OUTCOME_UNKNOWN', 'silence')));
        return await Promise.race([schedules.serve(NAME, sent), lost]);
      },
      withoutLeader: (error) => withoutLeader({ bucket: store, names: () => [NAME] }, request, error),
    };
    return await triggerOnLeader(route, request)
      .finally(() => (callsInFlight -= 1))
      .then(
        ({ scheduledAtMs }) => scheduledAtMs,
        ({ code }) => (code === 'OUTCOME_UNKNOWN' ? 'unknown' : undefined),
      );
  }

  const untilConfirmed = async (command: string) => {
    while (typeof (await call(command)) !== 'number') await timePassed(world, 100);
  };

  let isOver = false;
  async function pauseAndResume(): Promise<void> {
    while (!isOver) {
      await timePassed(world, upTo(12_000));
      const pause = {
        askedMs: now(),
        sinceMs: Infinity,
        untilMs: Infinity,
        endedMs: Infinity,
        isDropped: upTo(2) === 0,
      };
      pauses.push(pause);
      await untilConfirmed('pause');
      pause.sinceMs = now();
      await timePassed(world, upTo(10_000));
      pause.untilMs = now();
      await untilConfirmed(pause.isDropped ? 'resume' : 'continue');
      pause.endedMs = now();
      // With a fifth such pause within one backlog, the operator would have to give up skipMissed.
      while (isRestoring || parseScheduleRecord(values.at(-1).text)?.pauses?.length >= 4)
        await timePassed(world, 1_000);
    }
  }

  async function trigger(): Promise<void> {
    while (!isOver) {
      await timePassed(world, upTo(8_000));
      const [askedMs, atMs] = [now(), chance(0.3) ? 'trigger' : now() - (now() % INTERVAL_MS) - upTo(10) * INTERVAL_MS];
      const made = { atMs, endedMs: Infinity };
      triggers.push(made);
      const result = await call(atMs);
      if (result !== 'unknown') made.endedMs = now();
      const askedFor = typeof result === 'number' ? result : atMs;
      if (typeof result === 'number') requests.push({ atMs: result, askedMs });
      if (result !== undefined && askedFor === 'trigger') plainTriggers += 1;
      else if (result !== undefined) asks.set(askedFor, (asks.get(askedFor) ?? 0) + 1);
    }
  }

  // ---- the faults
  members.push(start(), start());
  members[0].elect();
  await world.advanceUntil(() => returns.length > 0, 60_000);
  const firstMs = returns[0].atMs;
  let operators = 2;
  for (const operate of [pauseAndResume, trigger]) void operate().then(() => (operators -= 1));
  for (const _ of range(1, 20)) {
    if (hasEdits && seed % 2 === 1 && chance(0.3)) leader().edit();
    await world.advance(upTo(8_000));
    const [former, kind] = [leader(), rng.next()];
    if (kind < 0.4) await former.handOver();
    if (kind >= 0.7) former.loseLease();
    else {
      former.kill();
      members.splice(members.indexOf(former), 1, start());
    }
    // Sometimes nobody leads for a while.
    await world.advance(chance(0.2) ? upTo(15_000) : upTo(1_500));
    // On JetStream, only the shard's owner is sure to know the record of a group. It must outlive the loss, as the guarantees say.
    const isKnown = isPostgres || seed % 2 === 0 || parseScheduleRecord(values.at(-1).text).token === lastTerm;
    const diesInFailover = isPostgres && kind > 0.6 && kind < 0.7;
    if ((kind > 0.85 && isKnown) || diesInFailover)
      await loseWrites(2 + upTo(5), mutant !== 'lost writes are not restored');
    members[upTo(2)].elect();
  }
  [isOver, isCalm] = [true, true];
  await world.advanceUntil(() => operators === 0, 900_000);
  const endMs = now();
  await world
    .advanceUntil(() => returns.some(({ atMs }) => atMs > endMs + 30 * INTERVAL_MS), 900_000)
    .catch(() => undefined);

  // ---- the verdict
  /** Around an edit, only the times that both patterns have are certain. */
  function isDue(atMs: number): boolean {
    const between = (list: typeof stored, fromMs: number) =>
      list.filter(({ sinceMs }, at) => sinceMs <= atMs + SKEW_MS && (list[at + 1]?.sinceMs ?? Infinity) >= fromMs);
    const possible = [...between(stored, atMs - SKEW_MS), ...between(intended, atMs - SKEW_MS - LATEST_WRITE_MS)];
    return possible.every(({ intervalMs }) => atMs % intervalMs === 0);
  }
  const dropped = pauses.filter(({ isDropped }) => isDropped);
  for (let atMs = firstMs; atMs <= endMs; atMs += 1_000) {
    const [times, asked] = [returns.filter((each) => each.atMs === atMs).length, (asks.get(atMs) ?? 0) + plainTriggers];
    const isTrue = {
      dropped: dropped.some(({ askedMs, endedMs }) => askedMs - SKEW_MS <= atMs && atMs <= endedMs + SKEW_MS),
      edited: stored.slice(1).some(({ sinceMs }) => sinceMs + SKEW_MS >= atMs),
    };
    const isSkipped = skips
      .values()
      .some((skip) => skip.firstMs <= atMs && atMs < skip.beforeMs && isTrue[skip.reason]);
    const isPaused = dropped.some(({ sinceMs, untilMs }) => sinceMs + SKEW_MS < atMs && atMs < untilMs - SKEW_MS);
    if (times === 0 && isDue(atMs) && !isSkipped) harms.push(`${atMs} was lost`);
    if (times > 0 && isPaused && asked === 0) harms.push(`${atMs} was in a pause, and has run`);
    if ((successes.get(atMs) ?? 0) > 1 + asked) harms.push(`${atMs} was finished twice`);
  }
  for (const { atMs, askedMs } of requests) {
    const isServed = returns.some((each) => each.atMs === atMs && each.returnedMs >= askedMs);
    if (!isServed) harms.push(`the request for ${atMs} was lost`);
  }
  if (pauses.length < 3 || requests.length < 3) harms.push('the operators were idle');

  // ---- the schedule is retired and removed, and returns later
  for (const member of members.splice(0)) member.kill();
  await world.advance(7_000);
  await Promise.all([untilConfirmed('remove'), world.advance(1_000)]);
  await loseWrites(1, mutant !== 'a lost removal is not restored');
  const [backMs, count] = [now(), returns.length];
  members.push(start());
  members[0].elect();
  await world.advanceUntil(() => returns.length > count, 60_000);
  if (returns.at(-1).atMs < backMs - SKEW_MS) harms.push('a run was made up after the removal');
  return harms;
}

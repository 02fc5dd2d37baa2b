import { setTimeout as sleep } from 'node:timers/promises';
import { nowUs } from '../processes/clock.ts';
import type { ChaosEntry } from './entries.ts';
import type { Cast } from './fault.ts';
import { describeAction, type Fault } from './fault.ts';
import { featureCounts } from './map-entries.ts';
import { play } from './play.ts';
import { outlastTheLeader } from './provoke.ts';
import type { Means, PlayedFault, RunRecord } from './record.ts';
import { drawSchedule } from './schedule.ts';
import { Stage } from './stage.ts';

/** Generous: a cluster leads after some 1.5 s, but the machine may be busy. */
const FIRST_LEADER_LIMIT_MS = 60_000;
/** The end of a run, in which nothing goes wrong any more: this much of it, or this long. */
const QUIET = { share: 0.2, mostMs: 10_000 };
/** How much longer than the quiet end one waits for a leader: one that comes at last is slow, none at all is dead. */
const LAST_LEADER_LIMIT_MS = 30_000;
/** The time that a leader gets to answer once more. It asks itself every few milliseconds. */
const CONFIRM_AFTER_MS = 100;
const PROGRESS_EVERY_MS = 15_000;

export interface RunOptions {
  readonly cast: Cast;
  readonly seed: number;
  readonly minutes: number;
  readonly directory: string;
  readonly trustsEvents: boolean;
  /** libfaketime, or why there is none. */
  readonly clock: { readonly library: string } | { readonly missing: string };
  readonly natsServer: string | undefined;
  /** The folder of PostgreSQL's programs, if the cast needs them. */
  readonly postgresBin: string | undefined;
  readonly say: (line: string) => void;
  /** Breaks the run off. What was started is ended in any case. */
  readonly signal: AbortSignal;
}

/** It could not even begin. */
export class CannotRun extends Error {}

/** Plays a whole run. Rejects with {@link CannotRun}, or with the signal's reason; never because of what members do. */
export async function run(options: RunOptions): Promise<RunRecord> {
  const { cast, seed, minutes, directory, trustsEvents, clock, postgresBin, signal, say } = options;
  const lengthMs = minutes * 60_000;
  const quietMs = Math.min(QUIET.mostMs, lengthMs * QUIET.share);
  const schedule = drawSchedule(cast, { seed, lengthMs: lengthMs - quietMs });
  const clockLibrary = 'library' in clock ? clock.library : undefined;
  await using stage = await Stage.open({ cast, directory, clockLibrary, postgresBin, trustsEvents }).catch(
    (error: unknown) => {
      throw new CannotRun(`the cluster could not be started: ${String(error)}`, { cause: error });
    },
  );
  if (!(await untilLed(stage, FIRST_LEADER_LIMIT_MS, signal))) {
    const reason = `nobody led within ${FIRST_LEADER_LIMIT_MS} ms of the start; see ${directory}`;
    throw new CannotRun([reason, ...lastWords(stage)].join('\n'));
  }
  const beganUs = nowUs();
  say(`${stage.leader?.id ?? 'nobody'} leads; ${schedule.length} faults follow`);
  const telling = setInterval(() => say(progress(stage, schedule, beganUs)), PROGRESS_EVERY_MS);
  let faults: readonly PlayedFault[];
  try {
    faults = await Promise.all(schedule.map((fault) => play(stage, fault, { beganUs, signal })));
  } finally {
    clearInterval(telling);
  }
  if (trustsEvents) faults = [...faults, ...(await outlastTheLeader(stage, beganUs, signal))];
  const healedUs = nowUs();
  // Changes of the voters may end late. The run has its quiet end all the same.
  await sleep(Math.max(cast.spares.length > 0 ? quietMs : 0, beganUs / 1000 + lengthMs - nowUs() / 1000), undefined, {
    signal,
  });
  if (cast.isReplicated) {
    await stage.replicas.confirm(signal);
    await untilMapIsUsed(stage, signal);
    // Reading the histories blocks this process, and with it the proxies. That is one more fault, which can end a lease.
    await sleep(quietMs, undefined, { signal });
  }
  const endedUs = await instantWithLeader(stage, signal);
  await stage.close();
  const taken = await stage.taken();
  const votedTerms = await stage.votedTerms();
  return {
    cast,
    seed,
    minutes,
    trustsEvents,
    beganUs,
    healedUs,
    endedUs,
    faults,
    lives: [...stage.members.values()].flatMap(({ lives }) =>
      lives.map((life) => ({
        name: life.name,
        id: life.id,
        log: life.log,
        startedUs: life.startedUs,
        endedUs: life.endedUs ?? nowUs(),
        fault: life.fault,
        entries: life.readHistory(),
      })),
    ),
    sightings: stage.sightings,
    corruptLogs: stage.corruptLogs,
    votedTerms,
    voterChanges: [...stage.voters.made, ...stage.replicas.made],
    taken,
    means: meansOf(options),
  };
}

async function untilLed(stage: Stage, limitMs: number, signal: AbortSignal): Promise<boolean> {
  const endMs = performance.now() + limitMs;
  while (stage.leader === undefined && performance.now() < endMs) await sleep(10, undefined, { signal });
  return stage.leader !== undefined;
}

/**
 * Resolves with an instant at which somebody led by its own history, or with the time at which the wait was given up.
 * `stage.leader` alone may be out of date, if the leader or this process has just been held up.
 */
async function instantWithLeader(stage: Stage, signal: AbortSignal): Promise<number> {
  const endMs = performance.now() + LAST_LEADER_LIMIT_MS;
  while (performance.now() < endMs) {
    const life = stage.leader?.current;
    const term = life?.leads;
    const atUs = nowUs();
    await sleep(CONFIRM_AFTER_MS, undefined, { signal });
    const confirms = (entry: ChaosEntry) => entry.kind === 'answer' && entry.term === term && entry.atUs >= atUs;
    if (life?.readHistory().some(confirms)) return atUs;
  }
  return nowUs();
}

/** Faults can keep the map unavailable for most of a short run, which then goes on until clients have done everything. */
async function untilMapIsUsed({ members }: Stage, signal: AbortSignal): Promise<void> {
  const lives = () =>
    [...members.values()].flatMap(({ lives }) => lives.map((life) => ({ entries: life.readHistory() })));
  const endMs = performance.now() + LAST_LEADER_LIMIT_MS;
  while (Object.values(featureCounts(lives())).includes(0) && performance.now() < endMs) {
    await sleep(500, undefined, { signal });
  }
}

/** Returns a line for each process, with the last things that it has told. */
function lastWords({ members }: Stage): readonly string[] {
  return [...members.values()]
    .flatMap(({ lives }) => lives)
    .map((life) => {
      const told = life.readHistory().filter(({ kind }) => ['started', 'refused', 'error'].includes(kind));
      return `${life.fault ?? life.name}${life.hadSeat ? ', a voter' : ''}: ${JSON.stringify(told.slice(-3))}`;
    });
}

function progress(stage: Stage, schedule: readonly Fault[], beganUs: number): string {
  const elapsedMs = (nowUs() - beganUs) / 1000;
  const begun = schedule.filter(({ startMs }) => startMs <= elapsedMs);
  const last = begun.at(-1);
  const leader = stage.leader;
  const who = leader === undefined ? 'nobody leads' : `${leader.id} leads term ${leader.current?.leads}`;
  const what = last === undefined ? '' : `, the last: ${describeAction(last.action)}`;
  return `${(elapsedMs / 1000).toFixed(0)} s: ${who}; ${begun.length} of ${schedule.length} faults${what}`;
}

function meansOf({ clock, natsServer, cast }: RunOptions): Means {
  return {
    node: process.version,
    natsServer,
    clock: 'library' in clock ? 'libfaketime' : `does not jump: ${clock.missing}`,
    register: cast.transport === 'nats' ? 'a JetStream bucket' : 'a file',
  };
}

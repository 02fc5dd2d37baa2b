import { checkRegisters } from '../../../src/testing/index.ts';
import type { Entry } from '../processes/entries.ts';
import {
  type Life,
  newestTermLed,
  overlaps,
  type Span,
  spansOfAnswers,
  spansOfEvents,
  violations,
} from '../processes/history.ts';
import { operationsIn } from '../processes/replicas/client-entries.ts';
import { type Availability, availability } from './availability.ts';
import type { ChaosEntry, WriteEntry } from './entries.ts';
import { type FeatureCounts, featureCounts, featureViolations } from './map-entries.ts';
import type { RunRecord } from './record.ts';
import { registerViolations, type Writes } from './register-check.ts';
import { shardLeaderships, shardViolations } from './shard-check.ts';

/** What came of a run. */
export interface Verdict {
  /** What must never be, whatever goes wrong: two leaders, a vote forgotten, an older token taken. */
  readonly violations: readonly string[];
  /** Processes that ended by themselves, or did not when asked to. */
  readonly crashes: readonly string[];
  /** Whether somebody led at the end, nothing being wrong any more. */
  readonly isLedAtTheEnd: boolean;
  /** Who led when. */
  readonly leaderships: readonly Span[];
  /** From the first fault to the end. */
  readonly availability: Availability;
  /** From the end of the last fault to the end. */
  readonly afterTheLastFault: Availability;
  readonly counts: Counts;
}

/** How much happened: a run in which nothing did shows nothing. */
export interface Counts extends FeatureCounts {
  readonly faults: number;
  readonly skipped: number;
  readonly processes: number;
  /** Elections after the first, of leaders that answered that they lead. */
  readonly elections: number;
  /** Leaderships of the shards of a pool. */
  readonly shardLeaderships: number;
  readonly answers: number;
  readonly writesTaken: number;
  readonly writesRefused: number;
  /** Of those written late on purpose, how many a newer token kept out. */
  readonly lateRefused: number;
  readonly late: number;
  /** Calls of the clients of a replicated map, and how many of them have succeeded. */
  readonly calls: number;
  readonly callsDone: number;
  /** Errors that members reported, and those that kept them from starting, by code. */
  readonly errors: Readonly<Record<string, number>>;
}

/** How old the last answer of the last leader may be: it is asked every few milliseconds, on a machine that may be busy. */
const LAST_ANSWER_WITHIN_US = 1_000_000;

/** Judges a run by what is recorded of it. */
export function judge(record: RunRecord): Verdict {
  const { beganUs, healedUs, endedUs, lives } = record;
  const told: readonly Life[] = lives.map(({ name, log, entries }) => ({ name, log, entries: entries.filter(isTold) }));
  const writers: readonly Writes[] = lives.map(({ name, entries }) => ({ name, writes: entries.filter(isWrite) }));
  // The twin leads for as long as no event says otherwise, also while it stands still.
  const beliefs = record.trustsEvents ? told.flatMap(spansOfEvents) : [];
  const leaderships = told.flatMap(spansOfAnswers).sort((one, other) => one.sinceUs - other.sinceUs);
  const ofShards = shardLeaderships(lives);
  const whole = { sinceUs: beganUs, untilUs: endedUs };
  return {
    violations: [
      ...violations({ lives: told, sightings: record.sightings }),
      ...overlaps(beliefs),
      ...record.corruptLogs,
      ...termsWithoutVotes(record, told),
      ...registerViolations(record.taken, writers),
      ...mapViolations(record),
      ...featureViolations(record),
      ...shardViolations(ofShards),
      ...record.voterChanges.flatMap(({ kind, voter, isOver }) => (isOver ? [] : [`${voter} could not be ${kind}`])),
    ],
    crashes: lives.flatMap(({ fault }) => fault ?? []),
    isLedAtTheEnd: leaderships.some(
      ({ sinceUs, untilUs }) => sinceUs <= endedUs && untilUs >= Math.max(healedUs, endedUs - LAST_ANSWER_WITHIN_US),
    ),
    leaderships,
    availability: availability(leaderships, whole),
    afterTheLastFault: availability(leaderships, { ...whole, sinceUs: healedUs }),
    counts: { ...countsOf(record, leaderships), ...featureCounts(lives), shardLeaderships: ofShards.length },
  };
}

/** Finds terms that were led in a pool without the votes of a quorum on its disks. */
function termsWithoutVotes({ votedTerms }: RunRecord, lives: readonly Life[]): readonly string[] {
  if (votedTerms.length === 0) return [];
  return lives.flatMap(({ name, entries }) => {
    const led = newestTermLed(entries);
    const knowing = votedTerms.filter((term) => term >= led).length;
    return knowing > votedTerms.length / 2 ? [] : [`${name} led term ${led}, which ${knowing} journals know of`];
  });
}

/** Finds what the clients of a replicated map have seen, and no single process would have answered. */
function mapViolations({ lives }: RunRecord): readonly string[] {
  const violation = checkRegisters(lives.flatMap(({ entries }) => operationsIn(entries)));
  if (violation === undefined) return [];
  const { operation, possible } = violation;
  return [`the map is not linearizable: ${JSON.stringify(operation)}, and possible were ${JSON.stringify(possible)}`];
}

function countsOf(
  { faults, lives, beganUs }: RunRecord,
  leaderships: readonly Span[],
): Omit<Counts, 'shardLeaderships' | keyof FeatureCounts> {
  const entries = lives.flatMap((life) => life.entries);
  const writes = entries.filter(isWrite);
  const late = writes.filter(({ isLate }) => isLate);
  const errors: Record<string, number> = {};
  for (const entry of entries) {
    if (entry.kind === 'error' || entry.kind === 'refused') errors[entry.code] = (errors[entry.code] ?? 0) + 1;
  }
  return {
    faults: faults.length,
    skipped: faults.filter(({ skipped }) => skipped !== undefined).length,
    processes: lives.length,
    elections: leaderships.filter(({ sinceUs }) => sinceUs > beganUs).length,
    answers: entries.filter(({ kind }) => kind === 'answer').length,
    writesTaken: writes.filter(({ outcome }) => outcome === 'taken').length,
    writesRefused: writes.filter(({ outcome }) => outcome === 'refused').length,
    late: late.length,
    calls: entries.filter(({ kind }) => kind === 'call' || kind === 'mapCall').length,
    callsDone: entries.filter(({ kind }) => kind === 'return' || kind === 'mapAnswer').length,
    lateRefused: late.filter(({ outcome }) => outcome === 'refused').length,
    errors,
  };
}

function isWrite(entry: ChaosEntry): entry is WriteEntry {
  return entry.kind === 'write';
}

function isTold(entry: ChaosEntry): entry is Entry {
  return !['write', 'shards', 'call', 'return', 'failure'].includes(entry.kind) && !entry.kind.startsWith('map');
}

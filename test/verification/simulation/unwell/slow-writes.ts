// The phase that `npm run simulate -- --slow-writes` adds before the healing:
//
//   scheduled faults  ->  a failover while a majority writes slowly  ->  a failover with fast writes  ->  healing
//
// `--unwell` keeps a quorum healthy, so none of its elections has to wait for a slow disk.
import { quorumSize } from '../../../../src/base/quorum.ts';
import { noted } from '../../../../src/testing/engine/coverage.ts';
import { formatMs, WRITE_STEPS } from '../../../../src/testing/engine/plan.ts';
import type { Playback, Scenario } from '../../../../src/testing/engine/runner.ts';
import type { Simulation } from '../../../../src/testing/engine/simulation.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { type Elections, Failovers, LOSSES } from './failovers.ts';
import { delayWrites, withSlowDisks } from './slow-disks.ts';

const SOURCE = 'docs/operations/timings.md';
export const SLOW_FAILOVER = { name: 'a leader despite slow writes', kind: 'liveness', source: SOURCE } as const;
export const FAST_FAILOVER = { name: 'a fast failover after slow writes', kind: 'liveness', source: SOURCE } as const;

/** Pre-vote, vote and first heartbeat, each with its response. */
const MESSAGES = 6;
/** The candidate and then a voter each finish a pending write, and write their vote. */
const WRITES = 4;
/** Rivals must start a write apart, since a candidate is silent while it writes. Each needs a window of two writes. */
const WRITES_PER_RIVAL = 2;
/** If rivals spoil at most one attempt in four, all of these fail once in a million failovers. */
const SLOW_ATTEMPTS = 10;
/** As many as "a leader after healing" allows. */
const FAST_ATTEMPTS = 5;

export interface SlowWritesPhase extends Elections {
  /** The machines that store votes. */
  readonly voters: readonly string[];
  /** The number of machines that may campaign. */
  readonly candidates: number;
  /** The longest write with which the product still has to elect. Default: there is no limit. */
  readonly maxWriteMs?: number;
}

/** A replica whose write takes this long counts as stalled, and does not campaign (rule 25). */
export function stallMs(electionTimeoutMinMs: number): number {
  return Math.max(1_000, electionTimeoutMinMs);
}

/** Completes a scenario that calls {@link playSlowWritesPhase}. */
export function slowWritesScenario(scenario: Scenario): Scenario {
  const notes = ['all voters are slow', 'only a majority is slow', 'two writes outlast every election timeout'];
  const coverage = [...notes, ...Object.keys(LOSSES).map((loss) => `a slow failover after ${loss}`)];
  return withSlowDisks({ ...scenario, coverage: coverage.map((text) => noted(text)) });
}

/** Takes a leader away while writes are slow, and another when they are fast again. Each must be replaced in time. */
export async function playSlowWritesPhase(world: Simulation, playback: Playback, phase: SlowWritesPhase) {
  const random = new PlanRandom(derivedRng(world.plan.seed, 'slow writes'));
  const failovers = new Failovers(world, playback, phase, random);
  const { voters, candidates, minTimeoutMs, maxTimeoutMs } = phase;
  const note = (text: string): void => world.emit({ kind: 'note', text });
  const { network, disk, maxSyncMs = 0 } = world.plan;
  const fastWriteMs = WRITE_STEPS * disk.stepMs + 2 * maxSyncMs;
  const attemptMs = (writeMs: number): number => maxTimeoutMs + MESSAGES * network.delayMs[1] + WRITES * writeMs;

  const leaders = await failovers.settle();
  const disks = drawSlowDisks(random, phase, fastWriteMs);
  const description = `writes take ${disks.map(describeSlowDisk).join(', ')}`;
  world.emit({ kind: 'fault', text: description });
  const cures = disks.map(({ id, minMs, maxMs }) => {
    const jitter = new PlanRandom(derivedRng(world.plan.seed, `slow writes ${id}`));
    return delayWrites(world.find(id).writes, () => jitter.between(minMs, maxMs));
  });
  note(disks.length === voters.length ? 'all voters are slow' : 'only a majority is slow');
  if (disks.every(({ minMs }) => 2 * minMs > maxTimeoutMs)) note('two writes outlast every election timeout');
  const writeMs = fastWriteMs + Math.max(...disks.map(({ maxMs }) => maxMs));
  await playback.wait(random.upTo(minTimeoutMs + writeMs));

  const loss = random.weighted(LOSSES);
  await failovers.replaceLeader(leaders, loss, {
    invariant: SLOW_FAILOVER,
    description,
    withinMs: SLOW_ATTEMPTS * (attemptMs(writeMs) + WRITES_PER_RIVAL * (candidates - 1) * writeMs),
    // By then, the lease has been renewed, and the writes of all rivals have ended.
    lastsMs: maxTimeoutMs + 2 * writeMs,
  });
  note(`a slow failover after ${loss}`);

  world.emit({ kind: 'fault', text: 'writes are fast again' });
  for (const cure of cures) cure();
  await playback.wait(writeMs);
  await failovers.replaceLeader(await failovers.settle(), 'kill', {
    invariant: FAST_FAILOVER,
    description: `writes are fast again (before, ${description})`,
    withinMs: FAST_ATTEMPTS * attemptMs(fastWriteMs),
    lastsMs: 0,
  });
}

interface SlowDisk {
  readonly id: string;
  readonly minMs: number;
  readonly maxMs: number;
}

/** Slows down all voters or a majority, so that every quorum has a slow one. Writes take 0.2 to 6 election timeouts. */
function drawSlowDisks(random: PlanRandom, phase: SlowWritesPhase, fastWriteMs: number): readonly SlowDisk[] {
  const { voters, minTimeoutMs, maxTimeoutMs, maxWriteMs = Number.POSITIVE_INFINITY } = phase;
  const slow = [...voters];
  const count = random.chance(0.6) ? voters.length : quorumSize(voters.length);
  while (slow.length > count) slow.splice(slow.indexOf(random.pick(slow)), 1);
  const [lowMs, highMs] = [0.2 * minTimeoutMs, Math.min(6 * minTimeoutMs, maxWriteMs - fastWriteMs)];
  // Half of the draws cover the whole range logarithmically. In the others, two writes outlast every election timeout.
  const slowestMs = random.chance(0.5)
    ? lowMs * (highMs / lowMs) ** random.upTo(1)
    : random.between(Math.min(maxTimeoutMs / 2, highMs), highMs);
  const [inequality, jitter] = [random.pick([0, 0.2, 0.7]), random.pick([0, 0.1, 0.4, 0.8])];
  return slow.map((id) => {
    const maxMs = slowestMs * (1 - random.upTo(inequality));
    return { id, minMs: maxMs * (1 - jitter), maxMs };
  });
}

function describeSlowDisk({ id, minMs, maxMs }: SlowDisk): string {
  return `${Math.round(minMs)} to ${formatMs(Math.round(maxMs))} on ${id}`;
}

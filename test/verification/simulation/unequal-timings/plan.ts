// What the worlds of nodes, replicas and hosts share when their processes have different timings.
import { parseTimings, type Timings } from '../../../../src/base/timings.ts';
import type { CommonFault } from '../../../../src/testing/engine/plan.ts';
import { type PlanTimings, timingsOf } from '../../../../src/testing/engine/process-timings.ts';
import type { PlanRandom } from '../../../../src/testing/random.ts';

/** Later processes of a machine keep the timings of this one. */
const PROCESSES = 8;

/** Two seeds in 13. No seed that has found a bug with equal timings has these remainders. */
export function hasUnequalTimings(seed: number): boolean {
  return seed % 13 === 5 || seed % 13 === 9;
}

export function scaled(given: Partial<Timings>, factor: number): Timings {
  const { maxClockDrift, ...durations } = parseTimings(given);
  const entries = Object.entries(durations).map(([name, ms]) => [name, ms * factor]);
  return parseTimings({ ...Object.fromEntries(entries), maxClockDrift });
}

/**
 * Draws short or long timings for each process.
 * @param forgetful the machines that may lose the stored duration of their grants. Their timings never get shorter.
 */
export function drawProcessTimings(
  random: PlanRandom,
  ids: readonly string[],
  {
    short,
    long,
    forgetful,
  }: { readonly short: Timings; readonly long: Timings; readonly forgetful: readonly string[] },
): Required<PlanTimings> {
  // One short voter shortens every lease, so long leases need worlds that begin without any.
  const longShare = random.pick([0.3, 0.6, 1]);
  const draw = (id: string): readonly Timings[] => {
    let isLong = random.chance(longShare);
    return Array.from({ length: PROCESSES }, (_, restarts) => {
      if (restarts > 0 && random.chance(0.7)) isLong = !isLong || forgetful.includes(id);
      return isLong ? long : short;
    });
  };
  return { timings: long, processTimings: Object.fromEntries(ids.map((id) => [id, draw(id)])) };
}

/** Cuts `leader` off, and restarts the other machines once or twice while its lease may still hold. */
export function restartsBehind(
  random: PlanRandom,
  ids: readonly string[],
  { leader, atMs, longMs }: { readonly leader: string; readonly atMs: number; readonly longMs: number },
): readonly (CommonFault & { readonly atMs: number })[] {
  const crashes = ids
    .filter((id) => id !== leader)
    .flatMap((whom) => (random.chance(0.3) ? [whom, whom] : [whom]))
    .map((whom) => ({ kind: 'crash', whom, how: 'powerCut', forMs: 1, atMs: atMs + random.upTo(longMs / 4) }) as const);
  return [{ kind: 'isolate', whom: leader, ways: 'both', forMs: longMs, atMs }, ...crashes];
}

/** Adds items to a plan's schedule, and postpones the healing until `untilMs` if necessary. */
export function withItems<Item extends { readonly atMs: number }>(
  { schedule, quietAtMs }: { readonly schedule: readonly Item[]; readonly quietAtMs: number },
  items: readonly Item[],
  untilMs: number,
) {
  const all = [...schedule, ...items].sort((one, other) => one.atMs - other.atMs);
  return { schedule: all, quietAtMs: Math.max(quietAtMs, untilMs) };
}

/** A suffix for the description of a plan. */
export function describeProcessTimings({ processTimings }: Partial<PlanTimings>): string {
  const machines = Object.entries(processTimings ?? {}).map(
    ([id, all]) => `${id} ${all.map(({ electionTimeoutMinMs }) => Math.round(electionTimeoutMinMs)).join(' ')}`,
  );
  return machines.length === 0 ? '' : `; election timeouts by process: ${machines.join(', ')}`;
}

function restartsWith(change: 'shorter' | 'longer') {
  const track = () => {
    const lives = new Map<string, number>();
    return ({ by: id }: { readonly by: string }, { plan }: { readonly plan: PlanTimings }): boolean => {
      const life = (lives.get(id) ?? 0) + 1;
      lives.set(id, life);
      if (life === 1 || plan.processTimings === undefined) return false;
      const [before, now] = [life - 1, life].map((life) => timingsOf(plan, { id, life }).electionTimeoutMinMs);
      return change === 'shorter' ? now < before : now > before;
    };
  };
  return { name: `a process restarts with ${change} timings`, source: 'rule 7', hears: ['started'], track } as const;
}

export const RESTART_COVERAGE = [restartsWith('shorter'), restartsWith('longer')];
export const SHORTER_GRANT = 'a leader gets a shorter grant than its own';
export const LONGER_WAIT = 'a voter rejects a candidate for a longer grant of its former process';

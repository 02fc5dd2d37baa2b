// The phase that `npm run simulate -- --unwell` adds before the healing, after the liveness mode of TigerBeetle's simulator:
//
//   scheduled faults  ->  a quorum is healthy, and the others stay unwell  ->  healing
//
// A check after the healing cannot see an outage that lasts exactly as long as one machine's fault.
import { noted } from '../../../../src/testing/engine/coverage.ts';
import { instant } from '../../../../src/testing/engine/report.ts';
import type { Playback } from '../../../../src/testing/engine/runner.ts';
import { Simulation } from '../../../../src/testing/engine/simulation.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { AILMENTS, type Ailment, describeAilment, inflict, LONGEST_PERIOD } from './ailments.ts';

const POLLS_PER_TIMEOUT = 4;
/** The longest that an election may lack a leader under a documented exception. */
const MAX_EXCUSED_TIMEOUTS = 4;

export const PROGRESS = {
  name: 'progress beside unwell machines',
  kind: 'liveness',
  source: 'docs/reference/guarantees.md',
} as const;

export function ailmentCoverage(kinds = AILMENTS) {
  return kinds.map((kind) => noted(`progress despite ${kind}`));
}

export interface UnwellPhase {
  /** Everything on the network. */
  readonly ids: readonly string[];
  /** The election timeout or `promiseMs`. */
  readonly timeoutMs: number;
  /** The time within which the last problem must be over. */
  readonly withinMs: number;
  /** Chooses the unwell machines, so that the others can make progress. Without any, the phase is left out. */
  drawAilments(random: PlanRandom): readonly Ailment[];
  /** Polled. Says what is wrong now, or has gone wrong since the last call. */
  findProblem(): string | undefined;
}

/**
 * Replaces the scheduled faults with lasting ones, and requires a stretch without problems that is longer than the period
 * of any of them.
 */
export async function playUnwellPhase(world: Simulation, playback: Playback, phase: UnwellPhase): Promise<void> {
  const { ids, timeoutMs, withinMs } = phase;
  const random = new PlanRandom(derivedRng(world.plan.seed, 'unwell'));
  // A scenario's own `heal` may also stop its clients.
  Simulation.prototype.heal.call(world);
  // The scheduled faults often leave no leader, and the harder case is a leader that falls ill.
  if (random.chance(0.5)) await playback.wait(random.upTo(8) * timeoutMs);
  const ailments = phase.drawAilments(random);
  if (ailments.length === 0) return;
  const description = ailments.map(describeAilment).join(', and ');
  const longestDelayMs = Math.max(...ailments.map(({ delayMs }) => delayMs));
  // The bound on messages in flight depends on the longest delay, which it learns from storms.
  world.emit({
    kind: 'fault',
    text: description,
    begins: { kind: 'storm', network: { delayMs: [0, longestDelayMs] } },
  });
  const cures = ailments.map((ailment) => inflict(world, ailment, ids));

  const beganMs = world.nowMs;
  let problemMs = beganMs;
  while (world.nowMs < problemMs + (LONGEST_PERIOD + 1) * timeoutMs) {
    await playback.wait(timeoutMs / POLLS_PER_TIMEOUT);
    const problem = phase.findProblem();
    if (problem === undefined) continue;
    problemMs = world.nowMs;
    const tookMs = problemMs - beganMs;
    if (tookMs > withinMs) world.fail(PROGRESS, `${problem} after ${instant(tookMs)} in which ${description}`);
  }
  for (const { kind } of ailments) world.emit({ kind: 'note', text: `progress despite ${kind}` });
  for (const cure of cures) cure();
  // The engine does not know of these delays, and would call the world healed while messages are still in flight.
  await playback.wait(longestDelayMs);
}

/** Picks one of `ids`, and sometimes more, up to `max`. The first is `leader` more often than not. */
export function pickUnwell(random: PlanRandom, ids: readonly string[], max: number, leader?: string): string[] {
  const picked: string[] = [];
  while (picked.length < Math.min(max, ids.length) && (picked.length === 0 || random.chance(0.4))) {
    const rest = ids.filter((id) => !picked.includes(id));
    picked.push(rest.includes(leader) && random.chance(0.5) ? leader : random.pick(rest));
  }
  return picked;
}

/**
 * Makes a `findProblem` that requires stable leaders.
 * @param current returns each election, with the token and id of its leader if it has one.
 * @param isExcused whether these two leaders in a row are a documented exception. The election must still get a leader each time.
 */
export function watchLeaders(
  current: () => Iterable<readonly [election: string, token: number | undefined, id?: string]>,
  isExcused = (_election: string, _former?: string, _latest?: string): boolean => false,
) {
  const known = new Map<string, { token?: number; former?: string; latest?: string; vacantPolls: number }>();
  return (): string | undefined => {
    let problem: string | undefined;
    for (const [election, token, id] of current()) {
      const state = known.get(election) ?? { vacantPolls: 0 };
      known.set(election, state);
      state.vacantPolls = token === undefined ? state.vacantPolls + 1 : 0;
      if (token !== undefined && token === state.token) continue;
      if (token !== undefined) Object.assign(state, { token, former: state.latest, latest: id });
      const isBrief = state.vacantPolls <= MAX_EXCUSED_TIMEOUTS * POLLS_PER_TIMEOUT;
      if (isBrief && isExcused(election, state.former, state.latest)) continue;
      problem ??= `${election} has ${token === undefined ? 'no' : 'a new'} leader`;
    }
    return problem;
  };
}

import { grouped, table } from '../model/report.ts';
import { type PoolBug, poolBugNamed } from './bugs.ts';
import { type CheckedPool, checkPool, makersWith } from './check.ts';
import { poolConfigurationNamed } from './configurations.ts';
import { confirmsPool, replayPool } from './replay.ts';
import type { PoolStory } from './story.ts';

const REACHED = [
  ...['configuration', 'lease', 'elected later', 'after a crash of a voter', 'of a member', 'after a handover'],
];

/** Tells for each exploration in how many states there was what. */
export function reachedTable(all: readonly CheckedPool[]): string {
  const rows = all.map(({ configuration: { name, bounds }, reached }) => [
    name,
    grouped(reached.lease),
    grouped(reached.elected),
    bounds.voterCrashes > 0 ? grouped(reached.afterVoterCrash) : '',
    bounds.memberCrashes > 0 ? grouped(reached.afterMemberCrash) : '',
    bounds.stepDowns > 0 ? grouped(reached.afterStepDown) : '',
  ]);
  return table(REACHED, rows);
}

/** The result of looking for a mutant. */
export interface FoundPoolBug {
  readonly story: PoolStory | undefined;
  /** True if the run shows the harm again on the rules as they ship, but for the bug. */
  readonly isFound: boolean;
  readonly states: number;
  readonly seconds: number;
}

export function findPoolBug({ name, makers, configuration: where }: PoolBug): FoundPoolBug {
  const configuration = poolConfigurationNamed(where);
  const { story, states, seconds } = checkPool(configuration, { makers });
  const isFound =
    story !== undefined && confirmsPool(story, configuration, makersWith(makers)) && needsPoolMutant(story);
  return { story: story && { ...story, bug: name }, isFound, states, seconds };
}

/** Whether the run does no harm under the real rules, or cannot happen because nobody sends one of its messages. */
export function needsPoolMutant(story: PoolStory): boolean {
  try {
    return !confirmsPool(story, poolConfigurationNamed(story.configuration), makersWith());
  } catch (error) {
    if (String(error).includes('nobody has sent')) return true;
    throw error;
  }
}

/** Runs a story again. @returns the lines to print, and whether it ends as it says. */
export function tellPoolAgain(story: PoolStory): { readonly lines: readonly string[]; readonly isConfirmed: boolean } {
  const configuration = poolConfigurationNamed(story.configuration);
  const makers = makersWith(story.bug === undefined ? {} : poolBugNamed(story.bug)?.makers);
  const { lines } = replayPool(story, configuration, makers);
  return { lines, isConfirmed: confirmsPool(story, configuration, makers) };
}

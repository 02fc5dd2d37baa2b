import { causeText, isError } from '../../base/errors.js';
import type { Breach } from './monitor.js';
import { InvariantViolation } from './simulation.js';

/**
 * The result of a world. `crash` means that an error was thrown that no process may throw: a bug in the library or in a
 * service.
 */
export type Verdict = 'passed' | 'safety' | 'liveness' | 'crash';

/** The report of a run of a world with such a plan. */
export interface RunReport<Plan> {
  readonly plan: Plan;
  readonly verdict: Verdict;
  /** The broken invariant, unless the run has passed. */
  readonly breach: Breach | undefined;
  /** The names of broken invariants whose breach the plan expects. */
  readonly harms: readonly string[];
  readonly steps: number;
  readonly simulatedMs: number;
}

/** The parts of a world that its report needs. */
export interface PlayedWorld {
  readonly nowMs: number;
  readonly steps: number;
  readonly harms: readonly string[];
  abandon(): void;
}

/** Plays a world to its end, and reports the result. Never rejects because of anything that happens in the world. */
export async function judge(world: PlayedWorld, play: () => Promise<void>): Promise<Omit<RunReport<never>, 'plan'>> {
  const verdictOf = async (): Promise<Pick<RunReport<never>, 'verdict' | 'breach'>> => {
    try {
      await play();
      return { verdict: 'passed', breach: undefined };
    } catch (cause) {
      if (cause instanceof InvariantViolation) return { verdict: cause.breach.kind, breach: cause.breach };
      const text = isError(cause) ? (cause.stack ?? cause.message) : causeText(cause);
      const { steps: step, nowMs: atMs } = world;
      const breach = {
        kind: 'safety',
        invariant: 'nothing is thrown',
        source: 'docs/internals/election.md',
        text,
        step,
        atMs,
      } as const;
      return { verdict: 'crash', breach };
    } finally {
      world.abandon();
    }
  };
  const verdict = await verdictOf();
  return { ...verdict, harms: world.harms, steps: world.steps, simulatedMs: world.nowMs };
}

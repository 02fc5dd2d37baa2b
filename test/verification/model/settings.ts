import { parseNodeId } from '../../../src/base/names.ts';
import type { Persist } from '../../../src/election/core/effects.ts';
import { type Settings, settle } from '../../../src/election/core/options.ts';
import type { Recovered } from '../../../src/election/core/voter-state.ts';
import type { Configuration } from './configuration.ts';

/** The settings of every voter, called a, b, c and so on, in its process number `incarnation`. */
export function settingsOf(configuration: Configuration, incarnation = 1): readonly Settings[] {
  const { voters, voterLists, timings, processTimings, preVote, priorities, firstTerms } = configuration;
  const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g'].slice(0, voters);
  return names.map((name, voter) =>
    settle(parseNodeId(name), {
      cluster: { name: 'model', voters: voterLists?.[voter] ?? names },
      timings: processTimings?.[voter]?.slice(0, incarnation).at(-1) ?? timings,
      preVote: preVote ?? true,
      priority: priorities?.[voter] ?? 1,
      firstTerm: firstTerms?.[voter] ?? 1,
    }),
  );
}

/** The disk with which a voter starts. It was written with the timings of the first process. */
export function firstDiskOf({ newLogs = false, timings, processTimings }: Configuration, voter: number): Recovered {
  const grantMs = (processTimings?.[voter]?.[0] ?? timings).electionTimeoutMinMs;
  return { term: 0, votedFor: undefined, isNew: newLogs, grantMs };
}

export function diskOf({ term, votedFor, isNew, grantMs }: Persist): Recovered {
  return { term, votedFor, isNew, grantMs };
}

import { describe } from '../../base/names.ts';
import { UsageError } from '../exit.ts';
import type { Flags, FlagValues } from './flags.ts';

const NAME = 'initial-cluster-state';

/** Shared by the commands that can found a cluster: `graft kv` and `graft voters`. */
export const INITIAL_STATE_FLAG = {
  [NAME]: {
    value: 'STATE',
    env: 'GRAFT_INITIAL_CLUSTER_STATE',
    help: 'new founds without graft init, for tests',
    default: 'existing',
  },
} as const satisfies Flags;

/** The response of `/ready` while a member in the state `existing` has found no cluster. */
export const AWAITS_CLUSTER_TEXT = 'has an empty directory, and waits for the existing cluster or for graft init\n';

/** @throws UsageError for an unknown state. A misspelling must not turn the protection off. */
export function readInitialStateFlag(flags: FlagValues): 'new' | 'existing' {
  const state = flags.text(NAME) ?? 'existing';
  if (state === 'new' || state === 'existing') return state;
  throw new UsageError(`${flags.source(NAME)} is ${describe(state)}: give new or existing`);
}

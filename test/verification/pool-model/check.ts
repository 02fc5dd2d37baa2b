import { MemberRules } from '../../../src/pool/core/member/member-rules.ts';
import { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';
import { type Exploration, explore, type Found } from '../model/explorer.ts';
import type { PoolConfiguration } from './configuration.ts';
import type { Makers } from './places.ts';
import { PoolCluster } from './pool-cluster.ts';
import { PoolReached, type PoolReachedCounts } from './reached.ts';
import { Recovery } from './recovery.ts';
import { type PoolStory, tellPool } from './story.ts';

/** The result of exploring one configuration of a pool. */
export interface CheckedPool extends Omit<Exploration, 'violation'> {
  readonly configuration: PoolConfiguration;
  readonly story: PoolStory | undefined;
  readonly reached: PoolReachedCounts;
  /** Everything that the bounds allow, and that no state has. */
  readonly unreached: readonly string[];
  /** The number of steps that the bounds cut off. */
  readonly cutOff: number;
  /** The number of different machines, and of calls of the real `handle()`. */
  readonly machines: number;
  readonly handled: number;
  readonly seconds: number;
}

export interface CheckPoolOptions {
  /** Makes voters or members. Default: the real ones. */
  readonly makers?: Partial<Makers>;
  readonly mostStates?: number;
  readonly onProgress?: (found: Found) => void;
}

/** Returns the real rules, but for those that are given. */
export function makersWith(others: Partial<Makers> = {}): Makers {
  return {
    makeVoter: (start) => new VoterRules(start),
    makeMember: (start) => new MemberRules(start),
    ...others,
  };
}

/** Explores a configuration of a pool. */
export function checkPool(configuration: PoolConfiguration, options: CheckPoolOptions = {}): CheckedPool {
  const { makers, mostStates, onProgress } = options;
  const beganMs = performance.now();
  const cluster = new PoolCluster(configuration, makersWith(makers));
  const recovery = new Recovery(cluster);
  const reached = new PoolReached(cluster);
  const { violation, ...exploration } = explore(cluster, {
    ...(mostStates === undefined ? {} : { states: mostStates }),
    ...(onProgress === undefined ? {} : { onProgress }),
    ...(configuration.recovers ? { stuckIn: (state) => recovery.violationIn(state) } : {}),
    watchers: [reached],
  });
  return {
    ...exploration,
    configuration,
    story: violation && tellPool(cluster, violation, recovery.limitTicks),
    reached: reached.counts,
    unreached: reached.unreached(),
    cutOff: cluster.cutOff,
    machines: cluster.machines.size,
    handled: cluster.machines.handled,
    seconds: (performance.now() - beganMs) / 1_000,
  };
}

import { HOST_PARTS, type HostParts } from '../../host/core/covers/cover-host.ts';
import { type Exploration, explore, type Found, type Harm } from '../model/explorer.ts';
import type { CoverConfiguration } from './configurations.ts';
import { CoverCluster } from './cover-cluster.ts';

/** The result of exploring one configuration of hosts. */
export interface CheckedCovers extends Omit<Exploration, 'violation'> {
  readonly configuration: CoverConfiguration;
  /** The run that breaks a rule, in words. The last line names the rule. */
  readonly story: { readonly harm: Harm; readonly lines: readonly string[] } | undefined;
  readonly unreached: readonly string[];
  readonly cutOff: number;
  readonly machines: number;
  readonly handled: number;
  readonly seconds: number;
}

export interface CheckCoversOptions {
  readonly parts?: HostParts;
  readonly mostStates?: number | undefined;
  readonly onProgress?: (found: Found) => void;
}

export function checkCovers(configuration: CoverConfiguration, options: CheckCoversOptions = {}): CheckedCovers {
  const { parts = HOST_PARTS, mostStates = Number.POSITIVE_INFINITY, onProgress = () => undefined } = options;
  const beganMs = performance.now();
  const cluster = new CoverCluster(configuration, parts);
  const { violation, ...exploration } = explore(cluster, { states: mostStates, onProgress });
  let state = cluster.first();
  const lines = (violation?.steps ?? []).map((step) => {
    const line = cluster.describe(state, step);
    state = cluster.stateAfter(state, step);
    return line;
  });
  const { size: machines, handled } = cluster.machines;
  return {
    ...{ ...exploration, configuration, machines, handled, cutOff: cluster.cutOff },
    story: violation && { harm: violation.harm, lines: [...lines, violation.text] },
    unreached: exploration.complete ? cluster.unreached : [],
    seconds: (performance.now() - beganMs) / 1_000,
  };
}

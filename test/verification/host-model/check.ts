import type { CheckedCovers } from '../cover-model/check.ts';
import type { Step } from '../model/cluster.ts';
import { explore, type Found } from '../model/explorer.ts';
import { GrowingNumbers } from '../model/growing-numbers.ts';
import type { Watcher } from '../model/watcher.ts';
import type { HostConfiguration } from './configurations.ts';
import { DatabasePaths } from './database-paths.ts';
import { END, HostCluster, PROGRESS } from './host-cluster.ts';
import type { Mutation } from './machines.ts';
import { INVARIANTS } from './properties.ts';

export interface CheckedHosts extends Omit<CheckedCovers, 'configuration'> {
  readonly configuration: HostConfiguration;
}

export interface CheckHostsOptions {
  readonly mutation?: Mutation;
  readonly mostStates?: number | undefined;
  readonly onProgress?: (found: Found) => void;
}

export function checkHosts(configuration: HostConfiguration, options: CheckHostsOptions = {}): CheckedHosts {
  const { mutation = {}, mostStates = Number.POSITIVE_INFINITY, onProgress = () => undefined } = options;
  const beganMs = performance.now();
  const cluster = configuration.hasDatabasePaths
    ? new DatabasePaths(mutation)
    : new HostCluster(configuration, mutation);
  const { violation, ...exploration } = explore(cluster, {
    states: mostStates,
    onProgress,
    watchers: [new Livelocks()],
  });
  const { machines, reached } = cluster.context;
  const unreached = exploration.complete ? configuration.sometimes.filter((situation) => !reached.has(situation)) : [];
  let state = cluster.first();
  const lines = (violation?.steps ?? []).map((step) => {
    const line = cluster.describe(state, step);
    state = cluster.stateAfter(state, step);
    return line;
  });
  return {
    ...{
      ...exploration,
      configuration,
      unreached,
      machines: machines?.cores.size ?? 0,
      handled: machines?.handled ?? 0,
      cutOff: 0,
    },
    story: violation && { harm: violation.harm, lines: [...lines, violation.text] },
    seconds: (performance.now() - beganMs) / 1_000,
  };
}

/** Finds a state from which the hosts' own steps never lead to the end of a run. */
class Livelocks implements Watcher {
  readonly #canEnd: boolean[] = [];
  /** Two numbers for each step: its source and its destination. */
  readonly #steps = new GrowingNumbers();

  found(): void {
    this.#canEnd.push(false);
  }

  stepped(from: number, to: number, { outcome }: Step): void {
    if (outcome === END) this.#canEnd[from] = true;
    if (outcome !== PROGRESS) return;
    this.#steps.push(from);
    this.#steps.push(to);
  }

  explored(index: number, isCut: boolean): void {
    if (isCut) this.#canEnd[index] = true;
  }

  atEnd(): { readonly index: number; readonly text: string } | undefined {
    const canEnd = this.#canEnd;
    for (let hasGrown = true; hasGrown;) {
      hasGrown = false;
      for (let at = this.#steps.length - 2; at >= 0; at -= 2) {
        if (canEnd[this.#steps.at(at)] || !canEnd[this.#steps.at(at + 1)]) continue;
        canEnd[this.#steps.at(at)] = true;
        hasGrown = true;
      }
    }
    const index = canEnd.indexOf(false);
    return index < 0 ? undefined : { index, text: `${INVARIANTS.converges}: from here they never come to rest` };
  }
}

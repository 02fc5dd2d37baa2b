import { SurvivingCopy } from '../../../src/host/core/surviving-copies.ts';
import { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import { recoveryRecords } from '../../../src/replica/core/raft/recovery.ts';
import { REPLICATOR_PARTS, type ReplicatorParts } from '../../../src/replica/core/replication/replicator.ts';
import { type Exploration, explore, type Found } from '../model/explorer.ts';
import { ComparisonCluster } from './comparison-cluster.ts';
import type { ComparisonClasses } from './comparison-members.ts';
import type { ReplicaConfiguration } from './configurations.ts';
import { DiskCluster } from './disk-cluster.ts';
import { LeaseCluster } from './lease-cluster.ts';
import { MemberCluster } from './member-cluster.ts';
import { RaftCluster } from './raft-cluster.ts';
import { ReadCluster } from './read-cluster.ts';
import { RecoveryCluster } from './recovery-cluster.ts';
import { ReleaseCluster } from './release-cluster.ts';
import { ReplicaCluster } from './replica-cluster.ts';
import { SnapshotCluster } from './snapshot-cluster.ts';
import { SurvivorCluster } from './survivor-cluster.ts';

/** The result of exploring one configuration of replicators. */
export interface CheckedReplicas extends Omit<Exploration, 'violation'> {
  readonly configuration: ReplicaConfiguration;
  /** The run that breaks a rule, in words. */
  readonly story: { readonly harm: 'broken' | 'stuck'; readonly lines: readonly string[] } | undefined;
  /** The most entries that are committed in any state. */
  readonly mostCommitted: number;
  /** Everything that the bounds allow, and that no state has. */
  readonly unreached: readonly string[];
  readonly cutOff: number;
  readonly machines: number;
  readonly handled: number;
  readonly seconds: number;
}

export interface CheckReplicasOptions {
  readonly parts?: Partial<ReplicatorParts>;
  /** A mutant, for the configurations with real elections. */
  readonly Group?: typeof RaftGroup;
  /** A mutant, for the configurations with recoveries. */
  readonly recover?: typeof recoveryRecords;
  /** A mutant, for the configurations that judge surviving copies. */
  readonly Copy?: typeof SurvivingCopy;
  /** Mutants, for the configurations that compare replicas. */
  readonly comparison?: Partial<ComparisonClasses>;
  readonly mostStates?: number | undefined;
  readonly onProgress?: (found: Found) => void;
}

function clusterFor(configuration: ReplicaConfiguration, options: CheckReplicasOptions) {
  const { parts, Group = RaftGroup, recover = recoveryRecords, Copy = SurvivingCopy } = options;
  const { members, releases, recovery, survivors, election } = configuration;
  if (configuration.comparison !== undefined)
    return new ComparisonCluster(configuration.comparison, options.comparison);
  if (members !== undefined) return new MemberCluster(configuration, members, Group);
  if (configuration.disks !== undefined) return new DiskCluster(configuration, configuration.disks, Group);
  if (configuration.leases !== undefined) return new LeaseCluster(configuration, configuration.leases, Group);
  if (configuration.reads !== undefined) return new ReadCluster(configuration, configuration.reads, Group);
  if (releases !== undefined) return new ReleaseCluster(configuration, releases, Group);
  if (recovery !== undefined) return new RecoveryCluster(configuration, recovery, { Group, recover });
  if (survivors !== undefined) return new SurvivorCluster(configuration, survivors, Copy);
  if (configuration.transfers !== undefined) return new SnapshotCluster(configuration.transfers, Group);
  if (election !== undefined) return new RaftCluster(configuration, Group);
  return new ReplicaCluster(configuration, Object.freeze({ ...REPLICATOR_PARTS, ...parts }));
}

/** Explores a configuration of three replicators, or of three RaftGroups. */
export function checkReplicas(
  configuration: ReplicaConfiguration,
  options: CheckReplicasOptions = {},
): CheckedReplicas {
  const beganMs = performance.now();
  const { mostStates, onProgress } = options;
  const cluster = clusterFor(configuration, options);
  let mostCommitted = 0;
  const { violation, ...exploration } = explore(cluster, {
    ...(mostStates === undefined ? {} : { states: mostStates }),
    ...(onProgress === undefined ? {} : { onProgress }),
    watchers: [
      {
        found: (state) => {
          mostCommitted = Math.max(mostCommitted, cluster.committedIn(state));
        },
      },
    ],
  });
  const lines: string[] = [];
  let state = cluster.first();
  for (const step of violation?.steps ?? []) {
    lines.push(cluster.describe(state, step));
    state = cluster.stateAfter(state, step);
  }
  // Every leader appends an entry of its own, and each proposal is one more.
  const isWhole = mostCommitted >= configuration.terms + configuration.proposals;
  const missing = [
    ...('unreached' in cluster ? cluster.unreached : isWhole ? [] : ['a commit of all entries']),
    ...(configuration.snapshots === 0 || (cluster instanceof ReplicaCluster && cluster.hasInstalled)
      ? []
      : ['a snapshot at a follower']),
    ...(!configuration.election?.transfers || (cluster instanceof RaftCluster && cluster.hasTransferred)
      ? []
      : ['a transfer']),
  ];
  return {
    ...exploration,
    configuration,
    story: violation && { harm: violation.harm, lines: [...lines, violation.text] },
    mostCommitted,
    unreached: violation === undefined && exploration.complete ? missing : [],
    cutOff: cluster.cutOff,
    machines: cluster.machines,
    handled: cluster.handled,
    seconds: (performance.now() - beganMs) / 1_000,
  };
}

// The members of the comparison model: what they run and have computed, and a real ReplicaComparison on top of that.
import { ReplicaComparison } from '../../../src/replica/core/raft/comparison.ts';
import type { ComparisonOptions, MachineView } from '../../../src/replica/core/raft/comparison-io.ts';
import { DivergenceCheck } from '../../../src/replica/core/raft/divergence.ts';
import type { RaftLeadership } from '../../../src/replica/core/raft/leadership.ts';
import { MachineVersions } from '../../../src/replica/core/raft/machine-versions.ts';
import type { RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import type { RaftState } from '../../../src/replica/core/raft/raft-state.ts';
import type { Checksum } from '../../../src/replica/core/replication/messages.ts';

/** All members agree on entry 1, and may differ at this one. */
export const LAST_INDEX = 2;

/** The truth about a member. The invariants read this, and never a checksum. */
export interface Profile {
  readonly role: 'voter' | 'learner' | 'none';
  /** The machine version of its code. */
  readonly code: number;
  readonly applied: number;
  /** The entry with which its checksum of outcomes began. */
  readonly since: number;
  readonly hasStateChecksum: boolean;
  /** What it has computed at the last entry. 0 is correct, and each other number is one way of being wrong. */
  readonly outcome: number;
  readonly state: number;
}

export const HEALTHY: Profile = {
  role: 'voter',
  code: 1,
  applied: LAST_INDEX,
  since: 0,
  hasStateChecksum: true,
  outcome: 0,
  state: 0,
};

export const COMPARISON_CLASSES = { Rounds: ReplicaComparison, Versions: MachineVersions, Divergence: DivergenceCheck };
export type ComparisonClasses = typeof COMPARISON_CLASSES;

/** Stands in for the election, the log and the host. */
export interface Surroundings {
  readonly id: string;
  readonly incarnation: number;
  readonly compareChecksums: boolean;
  /** Set in a group of a host, whose other groups have the newest version. */
  readonly hosted: 'new' | 'used' | undefined;
  profiles(): Readonly<Record<string, Profile>>;
  emit(effects: readonly RaftEffect[]): void;
  appendVersion(version: number): void;
}

/** The collaborators of the result are frozen and have no state, so its copies share them. */
export function createComparison(classes: ComparisonClasses, around: Surroundings): ReplicaComparison {
  const { id, incarnation, compareChecksums, hosted } = around;
  const own = around.profiles()[id];
  const idsWith = (...roles: readonly Profile['role'][]): string[] =>
    Object.entries(around.profiles()).flatMap(([each, { role }]) => (roles.includes(role) ? [each] : []));
  const isQuorum = (ids: readonly string[]): boolean =>
    2 * idsWith('voter').filter((voter) => ids.includes(voter)).length > idsWith('voter').length;
  const configuration = {
    get peers() {
      return idsWith('voter', 'learner').filter((each) => each !== id);
    },
    get newest() {
      return { seats: idsWith('voter').map((voter) => ({ voter })) };
    },
  };
  const role = own.role === 'voter' ? 'LEADER' : 'FOLLOWER';
  const state = Object.freeze({
    elector: { settings: { id }, state: role, term: 1, leader: id, electorate: { isQuorum } },
    replicator: { configuration, position: { index: LAST_INDEX }, recent: () => [] },
    emit: around.emit,
    stepReplicator: ({ payloads }: { readonly payloads: readonly Uint8Array[] }) =>
      around.appendVersion(payloads[0][0]),
  }) as unknown as RaftState;
  const options = Object.freeze<ComparisonOptions>({
    machine: machineOf(own, hosted === 'new' ? 0 : 1),
    queue: own,
    database: undefined,
    environment: {
      policy: { comparesLazily: hosted !== undefined },
      peerVersions: hosted && { mapVersion: 2, precedentFor: (version) => ({ version, isFinal: true }) },
      isReachable: () => true,
    },
    incarnation,
    compareChecksums,
    encodeVersion: (version) => Uint8Array.of(version),
  });
  const versions = new classes.Versions(state, options, Object.freeze({ isTransferring: false }) as RaftLeadership);
  return new classes.Rounds(state, options, versions, new classes.Divergence(state, options));
}

/** As with the real checksums, that of outcomes depends on `since`, and that of the state on the code. */
function machineOf(profile: Profile, commandIndex: number): MachineView {
  const { code, applied, since, hasStateChecksum } = profile;
  const kept: Checksum[] = [];
  for (let index = Math.max(1, since - 1); index <= applied; index++) {
    const { outcome, state } = index === LAST_INDEX ? profile : HEALTHY;
    kept.push({
      index,
      outcomes: index < since ? 0 : 100 * index + 10 * since + outcome,
      state: hasStateChecksum ? 100 * index + 10 * code + state : 0,
    });
  }
  return {
    machineVersion: 1,
    codeVersion: code,
    declaredVersion: code,
    isMap: false,
    hasCommands: commandIndex > 0,
    commandIndex,
    checksums: {
      since,
      atEach: (indexes) => kept.filter(({ index }) => indexes.includes(index)),
      samplesAfter: (verified) => kept.filter(({ index }) => index > verified || index === applied),
    },
  };
}

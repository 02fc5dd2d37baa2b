// What a `ReplicaComparison` reads and emits. It changes nothing outside its `RaftGroup`.
import type { Incarnation } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Diagnosis } from '../../../base/remedies.ts';
import type { Quarantine } from '../membership/seats.ts';
import type { LogIndex } from '../replication/log.ts';
import type { Checksum, Comparison } from '../replication/messages.ts';

/** A read-only view of the state machine. `ReplicatedState` and `Checksums` document the members. */
export interface MachineView {
  readonly machineVersion: number;
  readonly codeVersion: number;
  readonly declaredVersion: number;
  readonly isMap: boolean;
  readonly hasCommands: boolean;
  readonly commandIndex: number;
  readonly checksums: {
    readonly since: LogIndex;
    atEach(indexes: readonly LogIndex[]): readonly Checksum[];
    samplesAfter(verified: LogIndex): readonly Checksum[];
  };
}

export interface ComparisonPolicy {
  /** Compare checksums and versions only when a response can decide something (rule G8, idle groups). */
  readonly comparesLazily: boolean;
}

/** What can be assumed about the code of members that do not respond (rule 46, machine versions). */
export interface AssumedVersions {
  /** The highest version of a map that every member can apply. */
  readonly mapVersion: number;
  /** The version for a new cluster whose machine declares `declared`. It may still rise unless `isFinal`. */
  precedentFor(declared: number): { readonly version: number; readonly isFinal: boolean };
}

export interface ComparisonOptions {
  readonly machine: MachineView;
  readonly queue: { readonly applied: LogIndex };
  readonly database: { readonly engine: string | undefined } | undefined;
  readonly environment: {
    readonly policy: ComparisonPolicy;
    readonly peerVersions?: AssumedVersions | undefined;
    isReachable(id: NodeId): boolean;
  };
  readonly incarnation: Incarnation;
  /** The replica's option. With false, only machine versions are exchanged. */
  readonly compareChecksums: boolean;
  /** Returns the payload of the entry that puts a machine version into effect. */
  readonly encodeVersion: (version: number) => Uint8Array;
}

/** A request to all members, and the latest response of each. */
export interface ComparisonRound {
  readonly request: Comparison;
  readonly responses: Map<NodeId, Comparison>;
}

/** A comparison also emits `report`, and the effects of appending a machine version. */
export type ComparisonEffect =
  | { readonly kind: 'sendLog'; readonly to: NodeId; readonly message: Comparison }
  /** This replica differs from a majority. It must store the verdict and close (rule 47, checksums). */
  | { readonly kind: 'quarantine'; readonly verdict: Quarantine; readonly diagnosis: Diagnosis }
  /** The first command of the cluster no longer has to wait (rule 46, machine versions). */
  | { readonly kind: 'versionsKnown' };

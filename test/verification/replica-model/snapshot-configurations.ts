import type { ReplicaConfiguration } from './configurations.ts';
import type { SnapshotSetting } from './snapshot-machines.ts';

export interface TransferBounds extends Pick<SnapshotSetting, 'senders'> {
  /** The number of lost, repeated or reordered messages, timeouts, and restarts of the follower, taken together. */
  readonly faults: number;
  /** Release 0.2 sends none, and so they are left out by default. They would hide a spliced snapshot. */
  readonly hasChecksums?: boolean;
  /** The situations that have to occur. */
  readonly reaches: readonly string[];
}

const XY = { term: 2, index: 4, state: 'xy' };
const YX = { ...XY, state: 'yx' };
const HALF = { ...XY, readsAs: 'x' };
const ABANDONED = 'an abandoned transfer';

function configuration(name: string, purpose: string, transfers: TransferBounds): ReplicaConfiguration {
  return {
    name: `snapshots-${name}`,
    purpose,
    terms: 0,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'message',
    transfers,
  };
}

export const SNAPSHOT_CONFIGURATIONS: readonly ReplicaConfiguration[] = [
  configuration('two-leaders', 'two leaders send different bytes with the same position and length', {
    senders: [[XY], [YX]],
    faults: 1,
    reaches: ['xy saved in term 2', 'xy saved in term 3', 'yx saved in term 3', ABANDONED],
  }),
  configuration('former-leader', 'a transfer continues after an election', {
    senders: [[XY], []],
    faults: 2,
    reaches: ['xy saved in term 3', 'a part from a former leader'],
  }),
  configuration('newer-entry', 'a leader starts over with a newer snapshot of the same length', {
    senders: [[HALF, { ...YX, index: 5 }]],
    faults: 2,
    reaches: ['yx saved in term 2', ABANDONED],
  }),
  configuration('other-length', 'a leader starts over with a longer snapshot of the same entry', {
    senders: [[HALF, { ...XY, state: 'yxz' }]],
    faults: 1,
    reaches: ['yxz saved in term 2', ABANDONED],
  }),
  configuration('misread', 'a leader resumes a transfer whose first part it has misread', {
    senders: [[{ ...XY, readsAs: 'z' }, XY]],
    hasChecksums: true,
    faults: 2,
    reaches: ['xy saved in term 2', 'a wrong checksum'],
  }),
  configuration('database', 'an election while a leader captures its database', {
    senders: [[{ ...XY, laterAt: { term: 3, index: 5 } }], []],
    faults: 1,
    reaches: ['xy saved in term 3', 'a part from a former leader'],
  }),
];

import { type NodeId, parseNodeId } from '../../../src/base/names.ts';
import { Electorate } from '../../../src/election/core/electorate.ts';
import { Configuration } from '../../../src/replica/core/membership/configuration.ts';
import {
  type HardState,
  hardStateOf,
  type LogPosition,
  type LogRecord,
} from '../../../src/replica/core/replication/log.ts';
import { openLog } from '../../../src/replica/core/replication/log-view.ts';
import type { LogMessage } from '../../../src/replica/core/replication/messages.ts';
import type { ReplicatorEffect } from '../../../src/replica/core/replication/replication-state.ts';
import {
  Replicator,
  type ReplicatorInput,
  type ReplicatorParts,
} from '../../../src/replica/core/replication/replicator.ts';

export const VOTERS: readonly NodeId[] = ['a', 'b', 'c'].map((id) => parseNodeId(id));
const ELECTORATE = Object.freeze(new Electorate({ voters: VOTERS, size: VOTERS.length }));
export const SEATS = Object.freeze({
  version: 1,
  seats: VOTERS.map((voter, at) => ({ voter, storageId: at + 1 })),
  isInForce: true,
});

/** A write that has not ended. */
interface UnfinishedWrite {
  /** The replicator's number for it; 0 for a write of the election. */
  readonly write: number;
  readonly records: readonly LogRecord[];
}

/** The content of a disk. Term and index name an entry, so payloads are left out. */
interface PlaceDisk {
  readonly hardState: HardState;
  readonly snapshot: LogPosition | undefined;
  readonly positions: readonly LogPosition[];
  readonly nextIndex: number;
}

export const EMPTY_DISK: PlaceDisk = {
  hardState: { term: 0, votedFor: undefined },
  snapshot: undefined,
  positions: [],
  nextIndex: 1,
};

/** The disk and the state machine of one voter. */
export interface PlaceStorage {
  readonly index: number;
  disk: PlaceDisk;
  unfinished: readonly UnfinishedWrite[];
  /** The last entry that this process has applied. */
  applied: number;
}

/** A replicator, its storage, and the state of its election. */
export interface ReplicaPlace extends PlaceStorage {
  replicator: Replicator;
  election: HardState & { readonly leads: boolean };
}

/** A snapshot in one piece, or the answer to it. */
interface SnapshotMessage {
  readonly kind: 'snapshot' | 'snapshotTaken';
  readonly term: number;
  readonly last: LogPosition;
}

/** A message, and the voters that send it and get it. */
export interface ReplicaFlight {
  readonly from: number;
  readonly to: number;
  readonly message: Exclude<LogMessage, { readonly kind: 'seatNotice' }> | SnapshotMessage;
}

/** The effects of an input that leave the machine. */
export interface PlaceOutcome {
  readonly flights: ReplicaFlight[];
  /** The entries that the machine has applied, as its disk has them. */
  readonly committed: LogPosition[];
  hasInstalled: boolean;
  violation: string | undefined;
}

export const idOf = (index: number): NodeId => VOTERS[index] ?? parseNodeId('nobody');

/** Starts a replicator with what is on the disk. */
export function startPlace(index: number, disk: ReplicaPlace['disk'], parts: ReplicatorParts): ReplicaPlace {
  const { hardState, snapshot } = disk;
  const log = openLog(disk);
  const applied = snapshot?.index ?? 0;
  const own = { voter: idOf(index), storageId: index + 1 };
  const configuration = new Configuration({ electorate: ELECTORATE, own, written: SEATS, inLog: [] });
  const recovered = { hardState, log, snapshotIndex: applied, snapshotVoters: undefined };
  const replicator = new Replicator({ configuration, resendAfterMs: 1, recovered }, parts);
  return { index, replicator, election: { ...hardState, leads: false }, disk, unfinished: [], applied };
}

/** Gives a replicator an input. Time stands still, since every message may come at any time anyway. */
export function tell(place: ReplicaPlace, input: PlaceInput, outcome: PlaceOutcome): void {
  const { effects } = place.replicator.handle({ ...input, nowMs: 0 }, place.election);
  for (const effect of effects) carryOut(place, effect, outcome);
}

/** An input without its instant. */
type PlaceInput = ReplicatorInput extends infer Input
  ? Input extends ReplicatorInput
    ? Omit<Input, 'nowMs'>
    : never
  : never;

function carryOut(place: ReplicaPlace, effect: ReplicatorEffect, outcome: PlaceOutcome): void {
  const { index: from, disk, election } = place;
  switch (effect.kind) {
    case 'write':
      place.unfinished = [...place.unfinished, effect];
      return;
    case 'sendLog':
      if (effect.message.kind === 'seatNotice')
        throw new Error('no disk is lost here, so the configuration never changes');
      outcome.flights.push({ from, to: VOTERS.indexOf(effect.to), message: effect.message });
      return;
    case 'sendSnapshot': {
      if (disk.snapshot === undefined) throw new Error('entries were removed without a snapshot');
      const message = { kind: 'snapshot', term: election.term, last: disk.snapshot } as const;
      outcome.flights.push({ from, to: VOTERS.indexOf(effect.to), message });
      return;
    }
    case 'committed':
      apply(place, effect.upTo, outcome);
      return;
    case 'diverged':
      outcome.violation = `${idOf(from)} has committed another entry ${effect.index}`;
      return;
    case 'forgotten':
      outcome.violation = `${idOf(from)} has lost entry ${effect.index}, which it has acknowledged`;
      return;
    case 'load': {
      const found = disk.positions.filter(({ index }) => index >= effect.from);
      const entries = found.map(({ index, term }) => ({ index, term, payload: new Uint8Array() }));
      tell(place, { kind: 'loaded', to: effect.to, entries }, outcome);
      return;
    }
    default:
      effect satisfies never;
  }
}

export function apply(place: PlaceStorage, upTo: number, outcome: Pick<PlaceOutcome, 'committed' | 'violation'>): void {
  while (place.applied < upTo) {
    place.applied += 1;
    const entry = place.disk.positions.find(({ index }) => index === place.applied);
    if (entry !== undefined) outcome.committed.push(entry);
    else outcome.violation = `${idOf(place.index)} applies entry ${place.applied}, which is not on its disk`;
  }
}

/** Makes the first writes durable, in order. Returns the replicator's number for the newest one. */
export function flush(place: PlaceStorage, count = place.unfinished.length): number {
  const writes = place.unfinished.slice(0, count);
  place.disk = writes.flatMap(({ records }) => records).reduce(withRecord, place.disk);
  place.unfinished = place.unfinished.slice(count);
  return Math.max(0, ...writes.map(({ write }) => write));
}

function withRecord(disk: PlaceDisk, record: LogRecord): PlaceDisk {
  switch (record.kind) {
    case 'hardState':
      return { ...disk, hardState: hardStateOf(record) };
    case 'truncate':
      return { ...disk, positions: disk.positions.filter(({ index }) => index < record.from), nextIndex: record.from };
    case 'restart':
      return { ...disk, positions: [], nextIndex: record.next };
    case 'entry': {
      const { term, index } = record;
      return { ...disk, positions: [...disk.positions, { term, index }], nextIndex: index + 1 };
    }
    case 'voters':
      return disk;
  }
}

/** Ends all writes. */
export function endWrites(place: ReplicaPlace, outcome: PlaceOutcome): void {
  while (place.unfinished.length > 0) {
    const write = flush(place);
    if (write > 0) tell(place, { kind: 'written', write }, outcome);
  }
}

/** Takes over a newer term. Its write is under way then, together with everything before. */
export function enterTerm(place: ReplicaPlace, { term, votedFor }: HardState, outcome: PlaceOutcome): void {
  place.election = { term, votedFor, leads: false };
  place.unfinished = [...place.unfinished, { write: 0, records: [{ kind: 'hardState', term, votedFor }] }];
  tell(place, { kind: 'tick' }, outcome);
}

/** Takes a snapshot of what is applied, and removes those entries at once. So one snapshot is enough to need it. */
export function takeSnapshot(place: ReplicaPlace, outcome: PlaceOutcome): void {
  const { applied, disk } = place;
  const snapshot = disk.positions.find(({ index }) => index === applied);
  place.disk = { ...disk, snapshot, positions: disk.positions.filter(({ index }) => index > applied) };
  tell(place, { kind: 'compact', upTo: applied }, outcome);
}

export function receive(place: ReplicaPlace, { from, to, message }: ReplicaFlight, outcome: PlaceOutcome): void {
  const { term } = message;
  // Heartbeats tell followers of newer terms.
  if (term > place.election.term) enterTerm(place, { term, votedFor: undefined }, outcome);
  if (!('last' in message)) {
    tell(place, { kind: 'logMessage', message }, outcome);
    return;
  }
  const { last } = message;
  if (message.kind === 'snapshotTaken') {
    tell(place, { kind: 'snapshotSent', to: idOf(from), index: last.index }, outcome);
    return;
  }
  // A snapshot is taken only when its leader's term is on the disk (rule 16, one owner).
  if (place.disk.hardState.term < term) endWrites(place, outcome);
  if (last.index > place.replicator.commitIndex) {
    place.disk = { ...place.disk, snapshot: last };
    place.applied = last.index;
    outcome.hasInstalled = true;
    tell(place, { kind: 'installed', last, voters: undefined }, outcome);
  }
  outcome.flights.push({ from: to, to: from, message: { ...message, kind: 'snapshotTaken' } });
}

import { GraftError } from '../../../src/base/errors.ts';
import type { Message } from '../../../src/base/messages.ts';
import { settle } from '../../../src/election/core/options.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import { STALLED_AFTER_MS } from '../../../src/replica/core/raft/snapshots/incoming-snapshots.ts';
import type {
  ReceiverEvent,
  ReceiverTask,
  SenderResult,
  SenderTask,
  SnapshotMessage,
} from '../../../src/replica/core/raft/snapshots/snapshot-io.ts';
import type { LogPosition } from '../../../src/replica/core/replication/log.ts';
import { openLog } from '../../../src/replica/core/replication/log-view.ts';
import { EMPTY_DISK, flush, idOf, type PlaceStorage, SEATS, VOTERS } from './places.ts';

export const SNAPSHOT_INVARIANTS = {
  whole: 'a durable snapshot has the bytes of one sender',
  term: 'no snapshot is durable before its term',
  log: 'the log is replaced only by a durable and restored snapshot',
  answered: 'a transfer is reported complete only if its entries are committed',
  labelled: 'no snapshot travels under an earlier term than its own',
} as const;

/** What a sender finds when it opens its snapshot. Each character of `state` is a byte, and travels in a part of its own. */
export interface ModelSnapshot extends LogPosition {
  readonly state: string;
  /** What this reading yields instead. It fails where that ends. */
  readonly readsAs?: string;
  /** Set for a database: its position if it is captured after the election. */
  readonly laterAt?: LogPosition;
}

/** What leaves a machine during one event. */
export interface SnapshotOutcome {
  readonly sent: { readonly to: number; readonly message: SnapshotMessage }[];
  readonly reached: string[];
  violation: string | undefined;
}

export const noOutcome = (): SnapshotOutcome => ({ sent: [], reached: [], violation: undefined });

export interface SnapshotSetting {
  readonly Group: typeof RaftGroup;
  /** For `a`, which leads term 2, and `b`, which leads term 3: the snapshot of each attempt. */
  readonly senders: readonly (readonly ModelSnapshot[])[];
  readonly hasChecksums: boolean;
}

export const FOLLOWER = 2;
const RNG = Object.freeze({ next: () => 0.5 });
const PORT = Object.freeze({
  channel: { maxDataBytes: 1, carriesHeartbeats: false, hasDedicatedConnection: undefined },
  limits: { sending: { share: 1, isShared: false } },
  environment: { isReachable: () => true },
});
const UNREADABLE = Object.freeze(new GraftError('LOG_CORRUPT', 'its checksum does not match'));
const checksumOf = (state: string): number => Number.parseInt(state, 36);

/** A RaftGroup with its disk and its clock, in a stand-in for the shell. */
export abstract class SnapshotMachine implements PlaceStorage {
  readonly setting: SnapshotSetting;
  readonly index: number;
  disk: PlaceStorage['disk'];
  unfinished: PlaceStorage['unfinished'] = [];
  applied = 0;
  nowMs = 0;
  group!: RaftGroup;
  outcome = noOutcome();

  constructor(setting: SnapshotSetting, index: number, disk: PlaceStorage['disk']) {
    this.setting = setting;
    this.index = index;
    this.disk = disk;
  }

  /** What can happen next without a fault, apart from messages. */
  abstract events(): Record<string, false | (() => void)>;
  abstract faults(): Record<string, false | (() => void)>;
  protected abstract perform(effect: RaftEffect): void;

  handle(input: PostedRaftInput): readonly RaftEffect[] {
    const { effects } = this.group.handle({ ...input, nowMs: this.nowMs, wallMs: this.nowMs });
    for (const effect of effects) {
      if (effect.kind === 'write') this.unfinished = [...this.unfinished, effect];
      this.perform(effect);
    }
    return effects;
  }

  /** Ends all writes of the log. */
  sync(): readonly RaftEffect[] {
    return this.unfinished.length === 0 ? [] : this.handle({ kind: 'written', write: flush(this) });
  }

  protected start(): void {
    const { disk, index } = this;
    const settings = Object.freeze(
      settle(idOf(index), { cluster: { name: 'model', voters: VOTERS }, preVote: false, firstTerm: 1 }),
    );
    const configuration = { storageId: index + 1, voters: SEATS, snapshotVoters: undefined, votersInLog: [] };
    this.applied = disk.snapshot?.index ?? 0;
    this.unfinished = [];
    const log = { hardState: disk.hardState, log: openLog(disk), snapshotIndex: this.applied, ...configuration };
    this.group = new this.setting.Group({ settings, rng: RNG, incarnation: index + 1, log });
    // It starts earlier, so that its wait after a start is over.
    this.nowMs = -10_000;
    this.handle({ kind: 'start' });
    this.nowMs = 0;
    this.sync();
  }

  protected follow(term: number): void {
    const message = {
      kind: 'heartbeat',
      term,
      leader: idOf(term - 2),
      round: 1,
      heir: undefined,
      incarnation: term - 1,
    } as const;
    this.handle({ kind: 'message', message });
  }

  protected check(invariant: keyof typeof SNAPSHOT_INVARIANTS, holds: boolean, found: string): void {
    if (!holds) this.outcome.violation ??= `${SNAPSHOT_INVARIANTS[invariant]}: ${found}`;
  }
}

/** A leader that has compacted its log. Its disk answers at once, except when a database is captured. */
export class SendingMachine extends SnapshotMachine {
  attempts = 0;
  isMeasuring = false;

  constructor(setting: SnapshotSetting, index: number) {
    const hardState = { term: index + 1, votedFor: undefined };
    super(setting, index, { hardState, snapshot: { term: 1, index: 3 }, positions: [], nextIndex: 4 });
    this.start();
    const voter = new ReceivingMachine(setting, 1 - index);
    const messagesIn = (effects: readonly RaftEffect[]): Message[] =>
      effects.flatMap((effect) => (effect.kind === 'send' || effect.kind === 'broadcast' ? effect.message : []));
    const deliver = (to: SnapshotMachine, messages: readonly Message[]): Message[] =>
      messages.flatMap((message) => messagesIn([...to.handle({ kind: 'message', message }), ...to.sync()]));
    let messages = messagesIn([...this.handle({ kind: 'campaign' }), ...this.sync()]);
    while (messages.length > 0) messages = deliver(this, deliver(voter, messages));
  }

  events() {
    const { group, attempts, setting, index } = this;
    const isIdle = !this.isMeasuring && group.snapshots.nextDeadlineMs === Infinity;
    const mayBegin = isIdle && group.elector.state === 'LEADER' && attempts < (setting.senders[index]?.length ?? 0);
    const begin = (): void => {
      this.attempts += 1;
      this.handle({ kind: 'outgoingSnapshot', event: { kind: 'begin', to: idOf(FOLLOWER), port: PORT } });
    };
    const depose = (): void => {
      this.follow(3);
      this.sync();
    };
    return {
      'begins a transfer': mayBegin && begin,
      'learns of term 3': setting.senders.length > 1 && !isIdle && group.elector.term === 2 && depose,
      'has captured its database': this.isMeasuring && (() => this.measure()),
    };
  }

  faults() {
    const atMs = this.group.snapshots.nextDeadlineMs;
    const timeOut = (): void => {
      this.nowMs = atMs;
      this.handle({ kind: 'snapshotDeadline' });
    };
    return { 'times out': atMs < Infinity && timeOut };
  }

  protected perform(effect: RaftEffect): void {
    if (effect.kind === 'outgoingSnapshot') this.work(effect.task);
    if (effect.kind !== 'sendLog' || effect.message.kind !== 'snapshotPart') return;
    const { term, last, data, checksum } = effect.message;
    this.check('labelled', last.term <= term, `one of term ${last.term} is sent in term ${term}`);
    if (term < this.group.elector.term && data.length > 0) this.outcome.reached.push('a part from a former leader');
    const message = { ...effect.message, checksum: this.setting.hasChecksums ? checksum : undefined };
    this.outcome.sent.push({ to: FOLLOWER, message });
  }

  private get snapshot(): ModelSnapshot {
    return this.setting.senders[this.index][this.attempts - 1];
  }

  private work(task: SenderTask): void {
    const { term, index, state, readsAs = state, laterAt } = this.snapshot;
    this.isMeasuring = task.kind === 'measure';
    if (task.kind === 'requestPermit') this.post({ kind: 'permitted', hasWaited: false });
    if (task.kind === 'open')
      this.post({ kind: 'opened', snapshot: { term, index, bytes: state.length }, isEstimate: laterAt !== undefined });
    if (task.kind !== 'read') return;
    if (task.part.offset >= readsAs.length) this.post({ kind: 'unreadable', error: UNREADABLE });
    else
      this.post({
        kind: 'read',
        data: Uint8Array.of(readsAs.charCodeAt(task.part.offset)),
        checksum: checksumOf(state),
      });
  }

  private measure(): void {
    const { snapshot } = this;
    const { term, index } = (this.group.elector.term > 2 && snapshot.laterAt) || snapshot;
    this.isMeasuring = false;
    this.post({ kind: 'measured', snapshot: { term, index, bytes: snapshot.state.length } });
  }

  private post(result: SenderResult): void {
    this.handle({ kind: 'outgoingSnapshot', event: { kind: 'result', id: this.attempts, result } });
  }
}

/** A follower with one entry. Each write, commit and restore ends in a step of its own. */
export class ReceivingMachine extends SnapshotMachine {
  task: ReceiverTask | undefined;
  /** The unfinished snapshot. */
  file = '';

  constructor(setting: SnapshotSetting, index = FOLLOWER) {
    const hardState = { term: 1, votedFor: undefined };
    super(setting, index, { ...EMPTY_DISK, hardState, positions: [{ term: 1, index: 1 }], nextIndex: 2 });
    this.start();
  }

  events() {
    const { task, group, setting } = this;
    const { term } = group.elector;
    const stall = (): void => {
      this.nowMs = STALLED_AFTER_MS;
    };
    return {
      [`learns of term ${term + 1}`]: term <= setting.senders.length && (() => this.follow(term + 1)),
      'has written its log': this.unfinished.length > 0 && (() => void this.sync()),
      [`finishes the ${task?.kind}`]: task !== undefined && (() => this.finish(task)),
      'gets no data for 3 s': term === 3 && this.file !== '' && task === undefined && this.nowMs === 0 && stall,
    };
  }

  faults() {
    const restart = (): void => {
      if (this.file !== '') this.outcome.reached.push('a restart during a transfer');
      [this.task, this.file] = [undefined, ''];
      this.start();
    };
    const laterAt = this.setting.senders[0]?.[0]?.laterAt;
    const receiveMislabelled = (last: LogPosition): void => {
      const part = { kind: 'snapshotPart', term: 2, leader: idOf(0), last, length: 1, offset: 0 } as const;
      this.handle({ kind: 'logMessage', message: { ...part, data: Uint8Array.of(120) } });
    };
    return {
      restarts: restart,
      'receives a snapshot of term 3 under term 2': laterAt !== undefined && (() => receiveMislabelled(laterAt)),
    };
  }

  protected perform(effect: RaftEffect): void {
    if (effect.kind === 'incomingSnapshot') {
      const { task } = effect;
      if (task.kind === 'report') this.outcome.reached.push('a wrong checksum');
      else if (task.kind !== 'discard') this.task = task;
      else {
        if (this.file !== '') this.outcome.reached.push('an abandoned transfer');
        this.file = '';
      }
    } else if (effect.kind === 'write') {
      const next = effect.records.find((record) => record.kind === 'restart')?.next;
      if (next === undefined) return;
      const isCovered = this.disk.snapshot?.index === next - 1 && this.applied === next - 1;
      this.check('log', isCovered, `it restarts at entry ${next}`);
      this.outcome.reached.push('a replaced log');
    } else if (effect.kind === 'sendLog' && effect.message.kind === 'snapshotProgress') {
      const { offset, lastIndex } = effect.message;
      const isComplete = this.setting.senders.flat().every(({ state }) => offset >= state.length);
      this.check(
        'answered',
        !isComplete || lastIndex <= (this.group.replicator?.commitIndex ?? 0),
        `entry ${lastIndex} is not`,
      );
      this.outcome.sent.push({ to: VOTERS.indexOf(effect.to), message: effect.message });
    }
  }

  private finish(task: ReceiverTask): void {
    this.task = undefined;
    this.handle({ kind: 'incomingSnapshot', event: this.resultOf(task) });
  }

  private resultOf(task: ReceiverTask): ReceiverEvent {
    if (task.kind === 'write') {
      this.file += String.fromCharCode(...task.data);
      return { kind: 'written', checksum: checksumOf(this.file) };
    }
    if (task.kind === 'commit') return this.commit(task.last);
    this.applied = this.disk.snapshot?.index ?? 0;
    return { kind: 'restored', voters: undefined };
  }

  private commit(last: LogPosition): ReceiverEvent {
    const { disk, file } = this;
    const isWhole = this.setting.senders.flat().some(({ index, state }) => index === last.index && state === file);
    this.check(
      'term',
      last.term <= disk.hardState.term,
      `it has term ${last.term}, and the disk ${disk.hardState.term}`,
    );
    this.check('whole', isWhole, `entry ${last.index} has the state ${file}`);
    this.outcome.reached.push(`${file} saved in term ${this.group.elector.term}`);
    this.disk = { ...disk, snapshot: last };
    this.file = '';
    return { kind: 'committed', newest: last };
  }
}

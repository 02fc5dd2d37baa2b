import { RAFT_PARTS, RaftGroup, type RaftParts } from '../../../src/replica/core/raft/raft-group.ts';
import type { RaftGroupOptions } from '../../../src/replica/core/raft/raft-state.ts';
import {
  type IncomingSnapshot,
  IncomingSnapshots,
} from '../../../src/replica/core/raft/snapshots/incoming-snapshots.ts';
import { OutgoingSnapshots } from '../../../src/replica/core/raft/snapshots/outgoing-snapshots.ts';
import type { SnapshotPart } from '../../../src/replica/core/replication/messages.ts';
import { SnapshotInbox } from '../../../src/replica/core/replication/snapshot-inbox.ts';
import type { ReplicaBug } from './bugs.ts';
import { SNAPSHOT_INVARIANTS } from './snapshot-machines.ts';

function splicing(field: 'term' | 'index' | 'length'): typeof IncomingSnapshots {
  return class extends IncomingSnapshots {
    protected override isPartOf(known: IncomingSnapshot, part: SnapshotPart): boolean {
      return super.isPartOf(Object.assign(known, { [field]: field === 'index' ? part.last.index : part[field] }), part);
    }
  };
}

class UnclearedInbox extends SnapshotInbox {
  override clearBuffer(): void {
    // The parts of the discarded snapshot stay.
  }
}

class KeepsBuffer extends IncomingSnapshots {
  protected override readonly inbox = new UnclearedInbox();
}

class IgnoresChecksum extends IncomingSnapshots {
  protected override isIntact(): boolean {
    return true;
  }
}

class CommitsEarly extends IncomingSnapshots {
  protected override isComplete(): boolean {
    return true;
  }
}

class WritesBeforeTerm extends IncomingSnapshots {
  protected override isDurable(): boolean {
    return true;
  }
}

class AcceptsLaterTerm extends IncomingSnapshots {
  protected override isPlausible(): boolean {
    return true;
  }
}

class ReplacesLogFirst extends IncomingSnapshots {
  protected override commit(incoming: IncomingSnapshot, request: SnapshotPart): void {
    const at = { nowMs: incoming.advancedAtMs, wallMs: incoming.advancedAtMs };
    this.state.stepReplicator({ kind: 'installed', last: request.last, voters: undefined, ...at }, at);
    super.commit(incoming, request);
  }
}

class AnswersFirst extends IncomingSnapshots {
  protected override commit(incoming: IncomingSnapshot, request: SnapshotPart): void {
    const { term, index: lastIndex, length: offset } = incoming;
    const voter = this.state.elector.settings.id;
    this.state.emit([
      { kind: 'sendLog', to: request.leader, message: { kind: 'snapshotProgress', term, voter, lastIndex, offset } },
    ]);
    super.commit(incoming, request);
  }
}

class SendsLaterTerm extends OutgoingSnapshots {
  protected override mayBeOfLaterTerm(): boolean {
    return false;
  }
}

const receiver = (Incoming: typeof IncomingSnapshots): Partial<RaftParts> => ({
  incoming: (state) => new Incoming(state),
});

const ROWS: readonly (readonly [string, string, keyof typeof SNAPSHOT_INVARIANTS, Partial<RaftParts>])[] = [
  ['spliced-across-terms', 'two-leaders', 'whole', receiver(splicing('term'))],
  ['spliced-across-entries', 'newer-entry', 'whole', receiver(splicing('index'))],
  ['spliced-across-lengths', 'other-length', 'whole', receiver(splicing('length'))],
  ['spliced-from-buffer', 'two-leaders', 'whole', receiver(KeepsBuffer)],
  ['checksum-ignored', 'misread', 'whole', receiver(IgnoresChecksum)],
  ['incomplete', 'newer-entry', 'whole', receiver(CommitsEarly)],
  ['before-its-term', 'newer-entry', 'term', receiver(WritesBeforeTerm)],
  ['of-later-term-accepted', 'database', 'term', receiver(AcceptsLaterTerm)],
  ['of-later-term-sent', 'database', 'labelled', { outgoing: (state, port) => new SendsLaterTerm(state, port) }],
  ['replaces-log-early', 'newer-entry', 'log', receiver(ReplacesLogFirst)],
  ['answered-early', 'newer-entry', 'answered', receiver(AnswersFirst)],
];

export const SNAPSHOT_BUGS: readonly ReplicaBug[] = ROWS.map(([name, configuration, invariant, mutated]) => {
  const parts = Object.freeze({ ...RAFT_PARTS, ...mutated });
  class Group extends RaftGroup {
    constructor(options: RaftGroupOptions) {
      super(options, parts);
    }
  }
  const breaks = SNAPSHOT_INVARIANTS[invariant];
  return { name: `snapshot-${name}`, rule: '28', configuration: `snapshots-${configuration}`, breaks, Group };
});

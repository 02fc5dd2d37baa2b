import type { Term } from '../../base/messages.js';
import type { LogIndex } from '../../core/replication/log.js';
import type { CommandBatch, RequestId } from '../../core/replication/messages.js';
import { ProposalQueue } from '../../core/replication/recent-proposals.js';
import type { ElectionFacts } from '../../core/replication/replication-state.js';
import type { Replicator } from '../../core/replication/replicator.js';
import type { Clock } from '../../runtime/clock.js';
import { bytesOf, encodeCommandBatches } from '../../wire/replica/codec.js';
import { UnappliedCommands } from './unapplied-commands.js';

/** The number of appended proposals that are remembered. */
const MOST_REMEMBERED = 65_536;
/** A group with so many bytes, or so many proposals, is appended at once. The bounds of rule 29 see it only then. */
const GROUP_BYTES = 128 * 1_024;
const GROUP_PROPOSALS = 1_024;

/** The functions that connect a {@link ProposalAppender}. None of them may throw. */
export interface ProposalAppenderPorts {
  readonly clock: Clock;
  /** Returns the replicator, while the log is open. */
  readonly replicator: () => Replicator | undefined;
  /** Returns the last entry that this node has applied. */
  readonly applied: () => LogIndex;
  /** Appends proposals to the log, if this node leads. */
  readonly append: (payloads: readonly Uint8Array[]) => void;
}

/**
 * Appends proposals to the log of a leader. Those that come together share one write, and one message to each follower.
 *
 * A node that waits for an answer sends its proposal again and again. A leader never loses its own entries, so it needs
 * each proposal once.
 */
export class ProposalAppender {
  readonly #ports: ProposalAppenderPorts;
  readonly #unapplied = new UnappliedCommands();
  #term: Term = 0;
  /** The proposals that this node has taken in that term, those of the group included. */
  #taken = new ProposalQueue<RequestId>();
  #group: CommandBatch[] = [];
  #groupBytes = 0;

  constructor(ports: ProposalAppenderPorts) {
    this.#ports = ports;
  }

  /** Tells whether the leader of `term` has taken the proposal. */
  has(id: RequestId, term: Term): boolean {
    return term === this.#term && this.#taken.has(id);
  }

  /** Tells whether too many bytes wait to be committed or applied (rule 29, bounds). */
  isFull(facts: ElectionFacts): boolean {
    const { replicator, applied } = this.#ports;
    return (
      replicator()?.refusalOf(facts) === 'busy' || this.#unapplied.isFull({ term: facts.term, applied: applied() })
    );
  }

  /** Takes a proposal. It is appended before the event loop goes on, so no timer delays a lone one. */
  take(proposal: CommandBatch, term: Term): void {
    if (term !== this.#term) this.#taken = new ProposalQueue();
    this.#term = term;
    this.#taken.add({ origin: proposal.origin, serial: proposal.serial });
    if (this.#taken.size > MOST_REMEMBERED) this.#taken.dropOldest();
    this.#group.push(proposal);
    this.#groupBytes += bytesOf(proposal.commands);
    if (this.#groupBytes >= GROUP_BYTES || this.#group.length >= GROUP_PROPOSALS) this.#appendGroup();
    else if (this.#group.length === 1) void Promise.resolve().then(() => this.#appendGroup());
  }

  #appendGroup(): void {
    if (this.#group.length === 0) return;
    const { clock, replicator, append } = this.#ports;
    const payloads = encodeCommandBatches(this.#group, Math.floor(clock.wallMs()));
    const bytes = payloads.reduce((sum, { length }) => sum + length, 0);
    this.#group = [];
    this.#groupBytes = 0;
    const before = replicator()?.position.index ?? Number.POSITIVE_INFINITY;
    append(payloads);
    const position = replicator()?.position;
    if (position !== undefined && position.index > before) this.#unapplied.add(position, bytes);
    // A log that has just failed takes nothing. The proposals are sent again, and must not pass for repeated ones.
    else this.#taken = new ProposalQueue();
  }
}

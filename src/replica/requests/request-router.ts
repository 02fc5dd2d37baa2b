import { GraftError } from '../../base/errors.js';
import type { NodeId } from '../../base/names.js';
import type { Rng } from '../../base/random.js';
import type { LogIndex } from '../../core/replication/log.js';
import type {
  Proposal,
  ProposalRefusal,
  ReadAnswer,
  ReadRequest,
  ReadRound,
  ReadRoundAnswer,
  ReplicaMessage,
} from '../../core/replication/messages.js';
import type { ElectionFacts } from '../../core/replication/replication-state.js';
import { drawIncarnation } from '../../runtime/host.js';
import { bytesOf } from '../../wire/replica/codec.js';
import type { AppliedProposal, CommandOutcome, ProposalOutcome } from '../replicated-state.js';
import { CommandBatcher } from './command-batcher.js';
import { type Delivery, LeaderRequests } from './leader-requests.js';
import { ProposalAppender, type ProposalAppenderPorts } from './proposal-appender.js';
import { QuorumReads } from './quorum-reads.js';

/** The most bytes of this node's commands that may wait for their outcome (rule 29, bounds). */
const MOST_WAITING_BYTES = 32 * 1_048_576;
/** The bytes that each of them counts beside its own. */
const WAITING_COMMAND_BYTES = 512;

/** The functions that connect a {@link RequestRouter}. None of them may throw. */
export interface RequestRouterPorts extends ProposalAppenderPorts {
  readonly id: NodeId;
  readonly rng: Rng;
  /** The milliseconds after which a request is given up. */
  readonly timeoutMs: number;
  /** True if the reads of this node do not trust the leader's lease. */
  readonly readsByQuorum: boolean;
  /** Returns what the election says at this instant. */
  readonly election: () => ElectionFacts;
  /** Returns the node that leads, as far as this one knows. */
  readonly leader: () => NodeId | undefined;
  /** Tells whether this leader waits for its heir to catch up. */
  readonly isHandingOver: () => boolean;
  /** Returns the last entry that this node has from a snapshot, and so has not applied by itself; 0 if there is none. */
  readonly restored: () => LogIndex;
  /** Returns the most bytes that a command can have, so that it fits into a message. */
  readonly longestCommand: () => number;
  readonly send: (to: NodeId, message: ReplicaMessage) => void;
}

/** A message about a request, from another node. */
export type RequestMessage = Proposal | ProposalRefusal | ReadRequest | ReadAnswer | ReadRound | ReadRoundAnswer;

/**
 * Brings proposals and reads to the leader. They are answered at once if that is this node. While it leads, it also answers
 * those of the others.
 */
export class RequestRouter<Result> {
  readonly #ports: RequestRouterPorts;
  readonly #proposals: LeaderRequests<Proposal, ProposalOutcome<Result>>;
  readonly #batcher: CommandBatcher<Result>;
  readonly #reads: LeaderRequests<ReadRequest, LogIndex>;
  readonly #appender: ProposalAppender;
  readonly #quorumReads: QuorumReads;
  #canServe = false;
  #isClosed = false;
  #waitingBytes = 0;
  /** An entry that a leader has called the last committed one; undefined until one has, since this node started. */
  #heardCommitted: LogIndex | undefined;

  constructor(ports: RequestRouterPorts) {
    const { clock, rng, timeoutMs } = ports;
    this.#ports = ports;
    this.#batcher = new CommandBatcher({
      longestCommand: ports.longestCommand,
      propose: (commands, signal) => this.#proposeBatch(commands, signal),
    });
    this.#appender = new ProposalAppender(ports);
    this.#quorumReads = new QuorumReads(ports, (answer) => this.receive(answer));
    const shared = {
      origin: drawIncarnation(rng),
      timers: clock,
      nowMs: () => clock.nowMs(),
      giveUpAfterMs: timeoutMs,
    };
    this.#proposals = new LeaderRequests({
      ...shared,
      deliver: (proposal) => this.#deliverProposal(proposal),
      repeatAfterMs: 500,
      what: 'proposal',
      unanswered: 'OUTCOME_UNKNOWN',
    });
    this.#reads = new LeaderRequests({
      ...shared,
      deliver: (request) => this.#deliverRead(request),
      repeatAfterMs: 100,
      what: 'read',
      unanswered: 'NO_ANSWER',
    });
  }

  /**
   * Has a command appended to the log. Resolves with its result when this node has applied it. Rejects with the error of
   * `apply`; as {@link LeaderRequests.ask}; with `BUSY` when too many commands of this node wait already, or when this one
   * came too late to be applied.
   */
  propose(command: Uint8Array, signal: AbortSignal | undefined): Promise<Result> {
    // The open batch fits into a message. So most commands need no question to the driver, which is slow.
    if (!this.#batcher.hasRoomFor(command)) {
      const longest = this.#ports.longestCommand();
      if (command.length > longest) return Promise.reject(tooLarge(`the command of ${command.length} bytes`, longest));
    }
    if (this.#waitingBytes >= MOST_WAITING_BYTES) {
      return Promise.reject(busy('too many proposals of this replica wait already'));
    }
    this.#waitingBytes += command.length + WAITING_COMMAND_BYTES;
    return this.#batcher.add(command, signal);
  }

  async #proposeBatch(
    commands: readonly Uint8Array[],
    signal: AbortSignal | undefined,
  ): Promise<readonly CommandOutcome<Result>[]> {
    const { id: from, applied, restored } = this.#ports;
    const bytes = commands.reduce((sum, { length }) => sum + length + WAITING_COMMAND_BYTES, 0);
    try {
      if (this.#isClosed) throw closed();
      const appliedIndex = Math.max(this.#heardCommitted ?? (await this.#askCommitted(signal)), applied());
      if (this.#isClosed) throw closed();
      const outcome = await this.#proposals.ask(
        ({ origin, serial }) => ({
          kind: 'proposal',
          from,
          batch: { origin, serial, appliedIndex, timeMs: 0, commands },
        }),
        signal,
      );
      if (outcome !== 'unknown') return outcome;
      // An earlier copy would have ended the request, unless a snapshot hid it. Later copies are refused like this one.
      if (restored() <= appliedIndex) throw busy('too many other commands came first');
      throw new GraftError('OUTCOME_UNKNOWN', 'the command was applied, or may have been, and its result is lost');
    } finally {
      this.#waitingBytes -= bytes;
    }
  }

  /**
   * Asks the leader what is committed. A node that has just started has applied little or nothing. In a long log, its
   * command would be refused as too old (rule 26, exactly once).
   */
  async #askCommitted(signal: AbortSignal | undefined): Promise<LogIndex> {
    try {
      return await this.readIndex(signal);
    } catch (cause) {
      if (signal?.aborted) throw cause;
      if (this.#isClosed) throw closed();
      const text = `the proposal was not sent: no leader answered for ${this.#ports.timeoutMs} ms`;
      throw new GraftError('NO_LEADER', text, { cause });
    }
  }

  /**
   * Returns the index up to which a read that is asked for now has to see the log (rule 24, reads).
   * @throws GraftError as {@link LeaderRequests.ask}.
   */
  async readIndex(signal: AbortSignal | undefined): Promise<LogIndex> {
    const { id: from, readsByQuorum: byQuorum } = this.#ports;
    const index = await this.#reads.ask((id) => ({ kind: 'readRequest', from, byQuorum, ...id }), signal);
    this.#heardCommitted = index;
    return index;
  }

  /** Tells whether a read needs no wait: this node holds the lease, and has applied all that is committed (rule 24). */
  canReadAtOnce(): boolean {
    const { readsByQuorum, replicator, election, applied } = this.#ports;
    const index = readsByQuorum ? undefined : replicator()?.readIndex(election());
    return index !== undefined && index <= applied();
  }

  /** Takes in that this node has applied a proposal, which may be one of its own. */
  applied({ id, outcome }: AppliedProposal<Result>): void {
    this.#proposals.settle(id, outcome);
  }

  receive(message: RequestMessage): void {
    const { election, replicator, send } = this.#ports;
    switch (message.kind) {
      case 'proposal':
        // If this node does not lead any more, the proposal is repeated to the one that does.
        if (election().leads) this.#takeProposal(message);
        return;
      case 'refusal': {
        const { longestCommand } = message;
        this.#proposals.refuse(
          message,
          longestCommand === undefined ? busy() : tooLarge('the command', longestCommand),
        );
        return;
      }
      case 'readRequest': {
        const index = replicator()?.readIndex(election());
        const { from, origin, serial } = message;
        if (message.byQuorum) this.#quorumReads.receive(message);
        else if (index !== undefined) send(from, { kind: 'readAnswer', origin, serial, index });
        return;
      }
      case 'readRound':
      case 'readRoundAnswer':
        this.#quorumReads.receive(message);
        return;
      case 'readAnswer':
        this.#reads.settle(message, message.index);
        return;
      default:
        message satisfies never;
    }
  }

  /** Delivers all requests again: another node leads. */
  leaderChanged(): void {
    this.#proposals.leaderChanged();
    this.#reads.leaderChanged();
  }

  /** Answers the reads that have waited until this leader knew what is committed (rule 23, serving). */
  serveReads(): void {
    const { election, replicator } = this.#ports;
    const couldServe = this.#canServe;
    this.#canServe = replicator()?.readIndex(election()) !== undefined;
    if (this.#canServe && !couldServe) this.#reads.leaderChanged();
  }

  /** Ends all requests, since this node closes. */
  close(): void {
    this.#isClosed = true;
    this.#proposals.close();
    this.#reads.close();
  }

  #takeProposal(proposal: Proposal): void {
    const delivery = this.#deliverProposal(proposal);
    if (!(delivery instanceof GraftError)) return;
    const { longestCommand, send } = this.#ports;
    const { origin, serial } = proposal.batch;
    const isTooLarge = delivery.code === 'COMMAND_TOO_LARGE';
    send(proposal.from, { kind: 'refusal', origin, serial, longestCommand: isTooLarge ? longestCommand() : undefined });
  }

  /** The length is checked each time: this node may have another server than when the command was proposed. */
  #deliverProposal(proposal: Proposal): Delivery {
    const { election, longestCommand } = this.#ports;
    const length = bytesOf(proposal.batch.commands);
    if (length > longestCommand()) return tooLarge(`the command of ${length} bytes`, longestCommand());
    const facts = election();
    if (!facts.leads) return this.#sendToLeader(proposal);
    if (this.#appender.has(proposal.batch, facts.term)) return 'sent';
    // The command waits for the next leader (rule 25, transfer).
    if (this.#ports.isHandingOver()) return 'noLeader';
    if (this.#appender.isFull(facts)) return busy();
    this.#appender.take(proposal.batch, facts.term);
    return 'sent';
  }

  #deliverRead(request: ReadRequest): Delivery {
    const { election, replicator } = this.#ports;
    const facts = election();
    if (!facts.leads) return this.#sendToLeader(request);
    const index = replicator()?.readIndex(facts);
    if (index === undefined) return 'noLeader';
    if (request.byQuorum) this.#quorumReads.receive(request);
    else this.#reads.settle(request, index);
    return 'sent';
  }

  #sendToLeader(message: Proposal | ReadRequest): Delivery {
    const { id, leader, send } = this.#ports;
    const to = leader();
    if (to === undefined || to === id) return 'noLeader';
    send(to, message);
    return 'sent';
  }
}

function closed(): GraftError {
  return new GraftError('NODE_CLOSED', 'the node closed before the proposal was sent');
}

function busy(why = 'the leader has too much to write or to apply'): GraftError {
  return new GraftError('BUSY', `the proposal was refused, since ${why}: try again later`);
}

function tooLarge(what: string, longest: number): GraftError {
  const text = `${what} does not fit into a message, which has room for ${longest} bytes`;
  return new GraftError('COMMAND_TOO_LARGE', `${text}: split it, or over NATS raise max_payload on all servers`);
}

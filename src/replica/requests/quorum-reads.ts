import type { LogIndex } from '../../core/replication/log.js';
import type { ReadAnswer, ReadRequest, ReadRound, ReadRoundAnswer } from '../../core/replication/messages.js';
import { answerRound, ReadRounds } from '../../core/replication/read-index.js';
import type { RequestRouterPorts } from './request-router.js';

type Ports = Pick<RequestRouterPorts, 'id' | 'clock' | 'election' | 'replicator' | 'send'>;

/**
 * Answers the reads that do not trust the lease (rule 24, reads). It needs no timer: a read without an answer is repeated,
 * and that begins another round.
 */
export class QuorumReads {
  readonly #ports: Ports;
  readonly #answerOwn: (answer: ReadAnswer) => void;
  #rounds: ReadRounds<ReadRequest> | undefined;

  /** @param answerOwn takes the answers to this node's own reads. */
  constructor(ports: Ports, answerOwn: (answer: ReadAnswer) => void) {
    this.#ports = ports;
    this.#answerOwn = answerOwn;
  }

  /** Takes a read of this node or of another one, or a message of a round. */
  receive(message: ReadRequest | ReadRound | ReadRoundAnswer): void {
    const { id, clock, election, send } = this.#ports;
    const replicator = this.#ports.replicator();
    if (replicator === undefined) return;
    const { electorate, seats } = replicator;
    const facts = election();
    // Rounds last for the whole term. If their numbers began anew, a late answer could pass for a new one.
    if (this.#rounds?.term !== facts.term) this.#rounds = undefined;
    if (message.kind === 'readRound') {
      const answer = answerRound(message, facts.term, seats);
      if (answer !== undefined) send(message.leader, answer);
      return;
    }
    const index = replicator.readIndex(facts);
    if (index === undefined) return;
    this.#rounds ??= new ReadRounds({ term: facts.term, electorate, seats });
    const rounds = this.#rounds;
    if (message.kind === 'readRequest') rounds.add(message);
    else {
      rounds.onAnswer(message);
      this.#answer(rounds.takeConfirmed(), index);
    }
    const round = rounds.begin(clock.nowMs());
    if (round === undefined) return;
    for (const voter of electorate.voters ?? []) if (voter !== id) send(voter, round);
    // A single voter is a quorum by itself.
    this.#answer(rounds.takeConfirmed(), index);
  }

  #answer(reads: readonly ReadRequest[], index: LogIndex): void {
    for (const { from, origin, serial } of reads) {
      const answer = { kind: 'readAnswer', origin, serial, index } as const;
      if (from === this.#ports.id) this.#answerOwn(answer);
      else this.#ports.send(from, answer);
    }
  }
}

import type { Term } from '../../../../src/base/messages.js';
import { receiverOf, type Sending, type StateChangeEffect } from '../../../../src/election/core/effects.js';
import {
  Checks,
  type CoreWorldOptions,
  type InvariantTable,
} from '../../../verification/simulation/cores/core-world.js';
import type { Timeline } from '../../../verification/simulation/cores/timeline.js';
import type { Machine } from './machine.js';

const INVARIANTS: InvariantTable = {
  'durable terms': { kind: 'safety', source: 'rule 1' },
  'durable votes': { kind: 'safety', source: 'rule 1' },
  'one vote a term': { kind: 'safety', source: 'rule 1' },
  'observers are silent': { kind: 'safety', source: 'rule 12' },
  'changes without gaps': { kind: 'safety', source: 'docs/internals/election.md' },
  'election safety': { kind: 'safety', source: 'diss. 3.3' },
  'LEADER only with a lease': { kind: 'safety', source: 'rule 8' },
  'one leader at any instant': { kind: 'safety', source: 'rule 8' },
  'nothing to report': { kind: 'safety', source: 'rules 3, 4, 14' },
  liveness: { kind: 'liveness', source: 'diss. 3.9' },
};

/** The invariants of a world of electors, in true time. */
export class Invariants extends Checks {
  readonly #machines: readonly Machine[];
  readonly #leaders = new Map<Term, string>();
  readonly #votes = new Map<string, string>();
  readonly #shown = new Map<string, string>();

  constructor(machines: readonly Machine[], timeline: Timeline, observers?: CoreWorldOptions<never>['observers']) {
    super(INVARIANTS, timeline, observers);
    this.#machines = machines;
  }

  /** Terms never run backwards on a disk (rule 1). */
  onStore(machine: Machine, term: Term): void {
    if (term < machine.stored.term) {
      this.fail('durable terms', `${machine.id} writes term ${term} after ${machine.stored.term}`);
    }
  }

  /**
   * One vote a voter and term, for ever, restarts included (rule 1); an observer has none and says nothing (rule 12).
   */
  onSend(machine: Machine, sending: Sending): void {
    const { message } = sending;
    if (machine.plan.observer) this.fail('observers are silent', `${machine.id} sends a ${message.kind}`);
    const asks = message.kind === 'voteRequest';
    if (!asks && !(message.kind === 'voteResponse' && message.granted && !message.preVote)) return;
    const { term, votedFor } = machine.stored;
    const candidate = asks ? message.candidate : receiverOf(sending);
    // With a newer term on the disk, there is no other vote in this one.
    if (term < message.term || (term === message.term && votedFor !== candidate)) {
      this.fail(
        'durable votes',
        `${machine.id} shows a vote of term ${message.term} for ${candidate}, with term ${term} and a vote for ${votedFor} on its disk`,
      );
    }
    const voterAndTerm = `${machine.id}/${message.term}`;
    const before = this.#votes.get(voterAndTerm) ?? candidate;
    if (before !== candidate) {
      this.fail('one vote a term', `${machine.id} votes for ${before} and ${candidate} in ${message.term}`);
    }
    if (candidate !== undefined) this.#votes.set(voterAndTerm, candidate);
  }

  /** A machine starts anew: it shows a follower. */
  onStart(machine: Machine): void {
    this.#shown.set(machine.id, 'FOLLOWER');
  }

  /** One leader a term (diss. 3.3); LEADER only with a lease (rule 8); what is shown has no gaps. */
  onStateChange(machine: Machine, { from, to, term, reason }: StateChangeEffect): void {
    this.note(`${to} ${reason}`);
    const shown = this.#shown.get(machine.id);
    if (shown !== from) this.fail('changes without gaps', `${machine.id} shows ${shown} and leaves ${from}`);
    this.#shown.set(machine.id, to);
    if (to !== 'LEADER') return;
    const other = this.#leaders.get(term);
    if (other !== undefined) this.fail('election safety', `${other} and ${machine.id} lead term ${term}`);
    this.#leaders.set(term, machine.id);
    if (!machine.leads) this.fail('LEADER only with a lease', `${machine.id} in term ${term}`);
    this.checkLeases();
  }

  /** No two leaders at one instant of true time (rule 8). */
  checkLeases(): void {
    const leaders = this.#machines.filter((machine) => machine.leads);
    if (leaders.length < 2) return;
    const named = leaders.map(({ id, elector }) => `${id} (term ${elector?.term})`).join(' and ');
    this.fail('one leader at any instant', `${named}`);
  }

  /** Nothing in these worlds deserves a report: no second owner of an id, no surplus voter, no second leader. */
  onReport(machine: Machine, code: string, text: string): void {
    this.fail('nothing to report', `${machine.id} says ${code}, ${text}`);
  }
}

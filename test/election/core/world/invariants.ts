import type { Term } from '../../../../src/base/messages.ts';
import { receiverOf, type Sending, type StateChangeEffect } from '../../../../src/election/core/effects.ts';
import {
  Checks,
  type CoreWorldOptions,
  type InvariantTable,
} from '../../../verification/simulation/cores/core-world.ts';
import type { Timeline } from '../../../verification/simulation/cores/timeline.ts';
import type { Machine } from './machine.ts';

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

/** The invariants of a world of electors. They use the simulation's true time, not the nodes' clocks. */
export class Invariants extends Checks {
  readonly #machines: readonly Machine[];
  readonly #leaders = new Map<Term, string>();
  readonly #votes = new Map<string, string>();
  readonly #shown = new Map<string, string>();

  constructor(machines: readonly Machine[], timeline: Timeline, observers?: CoreWorldOptions<never>['observers']) {
    super(INVARIANTS, timeline, observers);
    this.#machines = machines;
  }

  /** A stored term never decreases (rule 1). */
  onStore(machine: Machine, term: Term): void {
    if (term < machine.stored.term) {
      this.fail('durable terms', `${machine.id} writes term ${term} after ${machine.stored.term}`);
    }
  }

  /** A voter grants one vote per term, even across restarts (rule 1). An observer sends nothing (rule 12). */
  onSend(machine: Machine, sending: Sending): void {
    const { message } = sending;
    if (machine.plan.observer) this.fail('observers are silent', `${machine.id} sends a ${message.kind}`);
    const isRequest = message.kind === 'voteRequest';
    if (!isRequest && !(message.kind === 'voteResponse' && message.granted && !message.preVote)) return;
    const { term, votedFor } = machine.stored;
    const candidate = isRequest ? message.candidate : receiverOf(sending);
    // Once a newer term is stored, the voter cannot vote again in this one.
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

  /** A process always starts as a follower. */
  onStart(machine: Machine): void {
    this.#shown.set(machine.id, 'FOLLOWER');
  }

  /** Each term has at most one leader (diss. 3.3), LEADER requires a lease (rule 8), and state changes have no gaps. */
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

  /** Any report is a violation, because these worlds have no duplicate id, surplus voter or second leader. */
  onReport(machine: Machine, code: string, text: string): void {
    this.fail('nothing to report', `${machine.id} says ${code}, ${text}`);
  }
}

import type { Term } from '../../base/messages.ts';
import type { Reporter } from '../../runtime/reporter.ts';
import { type ElectionName, parseElectionName } from '../core/ids.ts';
import type { LossReason } from '../core/member-io.ts';
import { givenElection } from '../core/shard-names.ts';
import type { WorkRegistry } from './election-work.ts';
import type { LeadCalls } from './lead-calls.ts';
import type { LeaderDirectory } from './leaders/leader-directory.ts';
import type { AnyPoolMember } from './member.ts';
import type { PoolEvents } from './status.ts';

export interface LeadershipChangesDeps {
  readonly member: AnyPoolMember;
  readonly works: WorkRegistry;
  readonly calls: LeadCalls;
  readonly leaders: LeaderDirectory;
  readonly reporter: Reporter<PoolEvents>;
}

/** Passes each election that this member wins or loses on to its work, the leader directory, the listeners and the log. */
export class LeadershipChanges {
  readonly #deps: LeadershipChangesDeps;
  /** Elections that were won without work to run. No `elected` was emitted for them, so no `deposed` is. */
  readonly #unwanted = new Set<ElectionName>();

  constructor(deps: LeadershipChangesDeps) {
    this.#deps = deps;
  }

  onWon(stored: ElectionName, term: Term): void {
    const work = this.#deps.calls.workFor(stored);
    // The work was cancelled during the candidacy, so another instance has to lead.
    if (work === undefined) {
      this.#unwanted.add(stored);
      this.#deps.member.post({ kind: 'leave', election: stored });
    }
    work?.win(term, () => {
      const election = givenElection(stored);
      this.#deps.leaders.ownChanged(election);
      this.#deps.reporter.events.emit('elected', { election, term });
      this.#deps.reporter.log('info', `leads ${election} with token ${term}`, { election, term });
    });
  }

  onLost(stored: ElectionName, term: Term, reason: LossReason): void {
    const election = givenElection(stored);
    this.#deps.works.all.get(stored)?.lose(`leadership of ${election} is over: ${reason}`);
    this.#deps.leaders.ownChanged(election);
    if (this.#unwanted.delete(stored)) return;
    this.#deps.reporter.events.emit('deposed', { election, term, reason });
    const level = reason === 'leaseExpired' ? 'warn' : 'info';
    this.#deps.reporter.log(level, `no longer leads ${election} (${reason})`, { election, term, reason });
  }

  /** Ends all leadership immediately, without a handover. */
  loseAll(): void {
    for (const [name, { wonTerm: term }] of this.#deps.works.all) {
      if (term !== undefined) this.onLost(parseElectionName(name), term, 'leaseExpired');
    }
  }
}

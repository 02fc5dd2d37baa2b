import type { Term } from '../../../../src/base/messages.ts';
import type { ElectionName } from '../../../../src/pool/core/ids.ts';
import type { MemberEffect } from '../../../../src/pool/core/member-io.ts';
import {
  Checks,
  type CoreWorldOptions,
  type InvariantTable,
} from '../../../verification/simulation/cores/core-world.ts';
import type { Timeline } from '../../../verification/simulation/cores/timeline.ts';

/** A member that can be asked at any instant of true time. */
export interface WatchedMachine {
  readonly name: string;
  leads(election: ElectionName): boolean;
}

const INVARIANTS: InvariantTable = {
  'one leader at any instant': { kind: 'safety', source: 'rules P5, J2' },
  'nobody leads without a lease': { kind: 'safety', source: 'rules P5, J2' },
  'no loss without a gain': { kind: 'safety', source: 'rule P5' },
  'no gain without a loss': { kind: 'safety', source: 'rule P5' },
  'tokens rise': { kind: 'safety', source: 'rules P1, P2' },
  'nothing to report': { kind: 'safety', source: 'docs/internals/pools.md' },
  liveness: { kind: 'liveness', source: 'docs/internals/pools.md' },
  'no voter is missing for good': { kind: 'liveness', source: 'rule P6' },
  'as with full scans': { kind: 'liveness', source: 'rule J10' },
  'fair share': { kind: 'liveness', source: 'rule J9' },
};

/** Every way to gain and lose leadership. A long run must see them all. */
export const LEADERSHIP_COVERAGE = ['won', 'lost: leaseExpired', 'lost: gaveUp', 'closed'];

/** The invariants of pools on voters and on JetStream, in true time. */
export class PoolInvariants extends Checks {
  /** True once a voter of another set has run. */
  hasForeignSet = false;

  #elections: readonly ElectionName[] = [];
  #members: readonly WatchedMachine[] = [];
  readonly #tokens = new Map<ElectionName, Term>();
  /** The elections that each process leads, by its events. */
  readonly #told = new Map<WatchedMachine, Map<ElectionName, Term>>();

  constructor(timeline: Timeline, observers?: CoreWorldOptions<never>['observers']) {
    super(INVARIANTS, timeline, observers);
  }

  watch(elections: readonly ElectionName[], members: readonly WatchedMachine[]): void {
    this.#elections = elections;
    this.#members = members;
  }

  /** Tells whether a report with this code is justified. */
  expects(code: string): boolean {
    if (code === 'CLUSTER_NOT_FOUND')
      return this.seen.has('all volumes are missing') || this.seen.has('the sole founder has an empty disk');
    return code === 'FOREIGN_VOTER' && this.hasForeignSet;
  }

  onStart(machine: WatchedMachine): void {
    this.#told.set(machine, new Map());
  }

  onChange(machine: WatchedMachine, change: Extract<MemberEffect, { kind: 'won' | 'lost' }>): void {
    const { kind, election, term } = change;
    this.note(kind === 'won' ? 'won' : `lost: ${change.reason}`);
    const told = this.#told.get(machine) ?? new Map<ElectionName, Term>();
    if (kind === 'lost') {
      if (told.get(election) !== term)
        this.fail('no loss without a gain', `${machine.name} loses ${election} in ${term}`);
      told.delete(election);
      return;
    }
    if (told.has(election)) this.fail('no gain without a loss', `${machine.name} gains ${election} twice`);
    told.set(election, term);
    const before = this.#tokens.get(election) ?? 0;
    if (term <= before) this.fail('tokens rise', `${machine.name} leads ${election} with ${term} after ${before}`);
    this.#tokens.set(election, term);
    if (!machine.leads(election)) this.fail('nobody leads without a lease', `${machine.name} in ${election}`);
  }

  /** Checks that no election has two leases at one instant of true time (rule P5, lease). */
  checkLeases(): void {
    for (const election of this.#elections) {
      let leader: WatchedMachine | undefined;
      for (const member of this.#members) {
        if (!member.leads(election)) continue;
        if (leader !== undefined) {
          this.fail('one leader at any instant', `${leader.name} and ${member.name} lead ${election}`);
        }
        leader = member;
      }
    }
  }
}

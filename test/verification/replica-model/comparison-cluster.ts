import type { ReplicaComparison } from '../../../src/replica/core/raft/comparison.ts';
import type { RaftEffect, RaftInput } from '../../../src/replica/core/raft/raft-io.ts';
import type { Comparison } from '../../../src/replica/core/replication/messages.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import { copyGraph, writeGraph } from '../model/object-graph.ts';
import type { ComparisonBounds, ComparisonGoal } from './comparison-configurations.ts';
import {
  COMPARISON_CLASSES,
  type ComparisonClasses,
  createComparison,
  HEALTHY,
  LAST_INDEX,
  type Profile,
} from './comparison-members.ts';

export const COMPARISON_INVARIANTS = {
  outvoted: 'only a replica that differs from an agreeing majority is quarantined',
  reported: 'only a real difference is reported',
  verified: 'a majority agrees on a verified entry',
  supported: 'every member supports a raised version',
  found: 'a diverged replica is quarantined',
  raised: 'a version that all support is raised',
} as const;

type Budget = 'deadlines' | 'changes' | 'delays' | 'restarts';

/** Everything in a state except the comparison of `a`. Fields are replaced, and never changed in place. */
interface Facts extends Record<Budget, number> {
  profiles: Readonly<Record<string, Profile>>;
  /** The profiles that members have given up since `a` sent its request. No protocol could know of these changes. */
  former: readonly (readonly [string, Profile])[];
  /** The members whose responses have shown the running process of `a` older code. */
  knownOlder: readonly string[];
  request: Comparison | undefined;
  delayed: readonly Comparison[];
  nowMs: number;
  version: number;
  isQuarantined: boolean;
}

interface Move {
  readonly words: string;
  readonly spends?: Budget;
  run(): void;
}

const ASPECTS = ['outcome', 'state'] as const;

/**
 * The rounds of the replica `a` (docs/internals/replication.md, rules 46 and 47). A replica judges only itself, and responding
 * needs no state, so the peers' own rounds are left out. The first step chooses a profile for each member.
 */
export class ComparisonCluster implements Explorable {
  readonly words = 1;
  readonly mostSteps = undefined;
  readonly cutOff = 0;
  readonly cutShort = 0;
  handled = 0;
  readonly #bounds: ComparisonBounds;
  readonly #classes: ComparisonClasses;
  readonly #peers: readonly string[];
  readonly #missing: Set<ComparisonGoal>;
  /** State 0 is the one before the choice of profiles, and state n is at position n - 1. */
  readonly #worlds: (readonly [Facts, ReplicaComparison])[] = [];
  readonly #numbers = new Map<string, number>();
  #facts: Facts;
  #comparison: ReplicaComparison;
  #violation: string | undefined;

  constructor(bounds: ComparisonBounds, mutants: Partial<ComparisonClasses> = {}) {
    this.#bounds = bounds;
    this.#classes = { ...COMPARISON_CLASSES, ...mutants };
    this.#peers = Object.keys(bounds.members).slice(1);
    this.#missing = new Set(bounds.goals);
  }

  get machines(): number {
    return this.#worlds.length;
  }

  get unreached(): readonly string[] {
    return [...this.#missing];
  }

  committedIn(): number {
    return LAST_INDEX;
  }

  first(): Uint32Array {
    return Uint32Array.of(0);
  }

  settle(): void {
    // No states are merged.
  }

  visitSteps(state: Uint32Array, visit: Visit): void {
    for (const [input, move] of this.#movesIn(state).entries()) {
      visit(this.#take(state, move), { voter: 0, input, outcome: 0 }, this.#violation);
    }
  }

  stateAfter(state: Uint32Array, { input }: Step): Uint32Array {
    return this.#take(state, this.#movesIn(state)[input]);
  }

  describe(state: Uint32Array, { input }: Step): string {
    return this.#movesIn(state)[input].words;
  }

  /** Liveness: from every state, one round without faults reaches the decision that is due. */
  violationIn(state: Uint32Array): string | undefined {
    if (state[0] === 0) return undefined;
    this.#load(state);
    const facts = this.#facts;
    const own = facts.profiles['a'];
    const mustClose =
      this.#bounds.compareChecksums !== false &&
      this.#comparison.status.verifiedIndex < LAST_INDEX &&
      this.#isProvablyWrong();
    const mustRaise = facts.version < own.code && this.#members.every((id) => facts.profiles[id].code >= own.code);
    if (facts.isQuarantined || !(mustClose || mustRaise)) return undefined;
    if (Number.isFinite(this.#comparison.nextDeadlineMs)) {
      this.#passDeadline();
      for (const id of this.#peers) this.#deliver(this.#responseOf(id));
    }
    const broken =
      (mustClose && !facts.isQuarantined && 'found') || (mustRaise && facts.version < own.code && 'raised');
    return broken ? `${COMPARISON_INVARIANTS[broken]}: a further round without faults does not do so` : undefined;
  }

  // ---------------------------------------------------------------- moves

  #load([number]: Uint32Array): void {
    const [facts, comparison] = this.#worlds[number - 1];
    this.#facts = { ...facts };
    this.#comparison = copyGraph(comparison, Object.isFrozen);
  }

  #take(state: Uint32Array, { spends, run }: Move): Uint32Array {
    if (state[0] > 0) this.#load(state);
    this.#violation = undefined;
    if (spends !== undefined) this.#facts[spends] += 1;
    run();
    const key = JSON.stringify(this.#facts) + writeGraph(this.#comparison, Object.isFrozen);
    if (!this.#numbers.has(key)) this.#numbers.set(key, this.#worlds.push([this.#facts, this.#comparison]));
    return Uint32Array.of(this.#numbers.get(key));
  }

  #movesIn([number]: Uint32Array): readonly Move[] {
    if (number === 0) return this.#beginnings();
    const [facts, { nextDeadlineMs }] = this.#worlds[number - 1];
    if (facts.isQuarantined || facts.version > 1) return [];
    const moves: Move[] = [{ words: 'a restarts', spends: 'restarts', run: () => this.#start() }];
    if (Number.isFinite(nextDeadlineMs)) {
      moves.push({ words: 'the deadline of a passes', spends: 'deadlines', run: () => this.#passDeadline() });
    }
    for (const id of facts.request === undefined ? [] : this.#peers) {
      moves.push({ words: `${id} responds`, run: () => this.#deliver(this.#responseOf(id)) });
      moves.push({ words: `${id} sends a response that is delayed`, spends: 'delays', run: () => this.#delay(id) });
      for (const traits of this.#bounds.changes ? this.#bounds.members[id] : []) {
        const profile = { ...HEALTHY, ...traits };
        if (JSON.stringify(profile) === JSON.stringify(facts.profiles[id])) continue;
        const words = `${id} becomes ${JSON.stringify(traits)}`;
        moves.push({ words, spends: 'changes', run: () => this.#change(id, profile) });
      }
    }
    for (const response of facts.delayed) {
      moves.push({ words: `the delayed response of ${response.from} arrives`, run: () => this.#deliver(response) });
    }
    return moves.filter(({ spends }) => spends === undefined || facts[spends] < (this.#bounds[spends] ?? 0));
  }

  #beginnings(): readonly Move[] {
    let choices: Record<string, Partial<Profile>>[] = [{}];
    for (const [id, options] of Object.entries(this.#bounds.members)) {
      choices = choices.flatMap((chosen) => options.map((traits) => ({ ...chosen, [id]: traits })));
    }
    return choices.map((chosen) => ({
      words: `the members are ${JSON.stringify(chosen)}`,
      run: () => {
        this.#facts = {
          profiles: Object.fromEntries(Object.keys(chosen).map((id) => [id, { ...HEALTHY, ...chosen[id] }])),
          ...{
            former: [],
            knownOlder: [],
            request: undefined,
            delayed: [],
            nowMs: 0,
            version: 1,
            isQuarantined: false,
          },
          ...{ deadlines: 0, changes: 0, delays: 0, restarts: 0 },
        };
        this.#start();
      },
    }));
  }

  #create(id: string, emit: (effects: readonly RaftEffect[]) => void): ReplicaComparison {
    return createComparison(this.#classes, {
      id,
      incarnation: 100 * (1 + this.#facts.restarts),
      compareChecksums: this.#bounds.compareChecksums ?? true,
      hosted: this.#bounds.hosted,
      profiles: () => this.#facts.profiles,
      emit,
      appendVersion: (version) => this.#onRaise(version),
    });
  }

  #start(): void {
    Object.assign(this.#facts, { nowMs: 0, knownOlder: [] });
    this.#comparison = this.#create('a', (effects) => {
      for (const effect of effects) this.#perform(effect);
    });
    this.#comparison.applied(LAST_INDEX);
    this.#step('start');
  }

  #passDeadline(): void {
    this.#facts.nowMs = this.#comparison.nextDeadlineMs;
    this.#step('deadline');
  }

  #change(id: string, profile: Profile): void {
    const facts = this.#facts;
    facts.former = [...facts.former, [id, facts.profiles[id]]];
    facts.profiles = { ...facts.profiles, [id]: profile };
  }

  #responseOf(id: string): Comparison {
    const sent: RaftEffect[] = [];
    this.#create(id, (effects) => sent.push(...effects)).receive(this.#facts.request, { nowMs: 0, wallMs: 0 });
    return sent.find((effect) => effect.kind === 'sendLog').message as Comparison;
  }

  #delay(id: string): void {
    this.#facts.delayed = [...this.#facts.delayed, this.#responseOf(id)];
  }

  #deliver(response: Comparison): void {
    const facts = this.#facts;
    if (response.round !== facts.request.round) this.#missing.delete('a stale response');
    else if (this.#bounds.hosted === 'new' && response.machineVersion < facts.profiles['a'].code) {
      facts.knownOlder = [...new Set([...facts.knownOlder, response.from])].sort();
    }
    this.#step('logMessage', response);
  }

  /** Calls the comparison as `RaftGroup.handle` does. */
  #step(kind: RaftInput['kind'], message?: Comparison): void {
    const comparison = this.#comparison;
    const at = { nowMs: this.#facts.nowMs, wallMs: 0 };
    const wasVerified = comparison.status.verifiedIndex === LAST_INDEX;
    this.handled += 1;
    if (message !== undefined) comparison.receive(message, at);
    comparison.advance(kind, at);
    if (wasVerified || comparison.status.verifiedIndex < LAST_INDEX) return;
    this.#missing.delete('a verified entry');
    const agrees = (other: Profile): boolean =>
      other.applied === LAST_INDEX && this.#differences(other) < ASPECTS.length;
    this.#require(
      'verified',
      this.#isMajority((id) => this.#hasBeen(id, agrees)),
    );
  }

  #perform(effect: RaftEffect): void {
    if (effect.kind === 'sendLog') Object.assign(this.#facts, { request: effect.message, former: [] });
    else if (effect.kind === 'report') {
      this.#missing.delete('a report');
      this.#require(
        'reported',
        this.#peers.some((id) => this.#hasBeen(id, (other) => this.#differences(other) > 0)),
      );
    } else if (effect.kind === 'quarantine') {
      this.#facts.isQuarantined = true;
      if (this.#differences(HEALTHY) > 0) this.#missing.delete('a quarantine');
      this.#require('outvoted', effect.verdict.index === LAST_INDEX && this.#isOutvoted());
    }
  }

  // ---------------------------------------------------------------- invariants

  /** A new group of a host may assume the version of a minority that has never shown older code. */
  #onRaise(version: number): void {
    this.#facts.version = version;
    this.#missing.delete('a raised version');
    const supports = (id: string): boolean => this.#hasBeen(id, ({ code }) => code >= version);
    const needed = this.#bounds.hosted === 'new' ? this.#facts.knownOlder : this.#members;
    this.#require('supported', this.#isMajority(supports) && needed.every(supports));
  }

  #isOutvoted(): boolean {
    const { profiles, former } = this.#facts;
    return [...Object.entries(profiles), ...former].some(([, one]) =>
      ASPECTS.some((aspect) => {
        const agrees = (other: Profile): boolean => other.applied === LAST_INDEX && other[aspect] === one[aspect];
        return one[aspect] !== profiles['a'][aspect] && this.#isMajority((id) => this.#hasBeen(id, agrees));
      }),
    );
  }

  /** Whether a majority is correct, and has a checksum that is comparable with a wrong one of `a`. */
  #isProvablyWrong(): boolean {
    const { profiles } = this.#facts;
    const own = profiles['a'];
    const proofs: readonly ((other: Profile) => boolean)[] = [
      ({ since }) => own.outcome !== 0 && since === own.since && since <= LAST_INDEX,
      ({ code, hasStateChecksum }) => own.state !== 0 && code === own.code && hasStateChecksum && own.hasStateChecksum,
    ];
    const isCorrect = ({ applied, outcome, state }: Profile): boolean =>
      applied === LAST_INDEX && outcome + state === 0;
    return proofs.some((proves) => this.#isMajority((id) => isCorrect(profiles[id]) && proves(profiles[id])));
  }

  get #members(): readonly string[] {
    return ['a', ...this.#peers].filter((id) => this.#facts.profiles[id].role !== 'none');
  }

  #differences(other: Profile): number {
    return ASPECTS.filter((aspect) => other[aspect] !== this.#facts.profiles['a'][aspect]).length;
  }

  /** Whether it has held for that member at some time in the current round. */
  #hasBeen(id: string, holds: (profile: Profile) => boolean): boolean {
    return holds(this.#facts.profiles[id]) || this.#facts.former.some(([each, was]) => each === id && holds(was));
  }

  #isMajority(holds: (id: string) => boolean): boolean {
    const voters = this.#members.filter((id) => this.#facts.profiles[id].role === 'voter');
    return 2 * voters.filter(holds).length > voters.length;
  }

  #require(invariant: keyof typeof COMPARISON_INVARIANTS, holds: boolean): void {
    if (!holds) this.#violation ??= `${COMPARISON_INVARIANTS[invariant]}: the last step breaks this`;
  }
}

import { type DatabaseOwnership, DatabaseRules } from '../../../src/host/core/database-rules.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import { DISTURBANCE, END, PROGRESS } from './host-cluster.ts';
import { Interned } from './interned.ts';
import type { Mutation } from './machines.ts';
import { INVARIANTS, type Situation } from './properties.ts';
import { required } from './state.ts';

const PROGRAMS = [true, false].flatMap((isSqlite) => [
  { isSqlite, hasId: false },
  { isSqlite, hasId: false, hasHiddenRivals: true },
  { isSqlite, hasId: false, hasOtherFolders: true },
  { isSqlite, hasId: true },
]);

interface Copy {
  /** `filling`: it has opened an empty database. `approved`: `deleteDatabase` is running. `released`: only its log is left. */
  phase: 'stopped' | 'filling' | 'running' | 'approved' | 'released' | 'gone';
  holdsLock: boolean;
}

interface State {
  program: (typeof PROGRAMS)[number] | undefined;
  hasSeenSharing: boolean;
  readonly copies: Copy[];
  /** By path: the copy whose bookmark is stored there. */
  readonly owners: (number | null)[];
  /** A bit for each copy that has stored its bookmark, and still has its log. */
  haveRun: number;
  /** A bit for each copy that this process has opened, until it tries to delete its database. */
  wereOpen: number;
  violation?: string;
}

interface Choice {
  readonly text: string;
  readonly outcome: number;
  run(next: State): unknown;
}

/**
 * What `GroupDatabases` does around the real `DatabaseRules`. Any stopped copy may start or be deleted at any time, which covers
 * every reason for a deletion, and a group that is moved back after a crash. Copies at one path share a lock.
 * With `hasHiddenRivals`, the host cannot tell which copies share a path. The model then assumes that none takes over the path of
 * another that has run, which is the limit stated in rule G24.
 * With `hasOtherFolders`, further groups have their ids in their folders.
 */
export class DatabasePaths implements Explorable {
  readonly words = 1;
  readonly mostSteps = undefined;
  readonly cutOff = 0;
  readonly cutShort = 0;
  readonly context = { machines: undefined, reached: new Set<Situation>() };
  readonly #states = new Interned<State>();
  readonly #rules: DatabaseRules;

  constructor(mutation: Mutation) {
    this.#rules = new (mutation.DatabaseRules ?? DatabaseRules)();
  }

  first(): Uint32Array {
    const copies = Array.from({ length: 3 }, (): Copy => ({ phase: 'stopped', holdsLock: false }));
    return Uint32Array.of(
      this.#states.idOf({
        program: undefined,
        hasSeenSharing: false,
        haveRun: 0,
        wereOpen: 0,
        copies,
        owners: copies.map(() => null),
      }),
    );
  }

  settle(): void {}

  violationIn(state: Uint32Array): string | undefined {
    return this.#decode(state).violation;
  }

  visitSteps(state: Uint32Array, visit: Visit): void {
    this.#choicesIn(state).forEach((choice, input) => {
      visit(this.#after(state, choice), { voter: 0, input, outcome: choice.outcome }, undefined);
    });
  }

  stateAfter(state: Uint32Array, { input }: Step): Uint32Array {
    return this.#after(state, required(this.#choicesIn(state)[input]));
  }

  describe(state: Uint32Array, { input }: Step): string {
    return required(this.#choicesIn(state)[input]).text;
  }

  #decode(state: Uint32Array): State {
    return this.#states.at(required(state[0]));
  }

  #after(encoded: Uint32Array, choice: Choice): Uint32Array {
    const state = this.#decode(encoded);
    const next = { ...state, copies: state.copies.map((copy) => ({ ...copy })), owners: [...state.owners] };
    choice.run(next);
    return Uint32Array.of(this.#states.idOf(next));
  }

  #choicesIn(encoded: Uint32Array): readonly Choice[] {
    const state = this.#decode(encoded);
    if (state.program === undefined) {
      return PROGRAMS.map((program) => ({
        text: `the program is ${JSON.stringify(program)}`,
        outcome: PROGRESS,
        run: (next) => Object.assign(next, { program }),
      }));
    }
    if (state.copies.every(({ phase }) => phase === 'gone'))
      return [{ text: 'end', outcome: END, run: () => undefined }];
    return [
      ...state.copies.flatMap((_, number) => this.#choicesOf(state, number)),
      { text: 'the host crashes', outcome: DISTURBANCE, run: crash },
      { text: 'an operator moves the databases away', outcome: DISTURBANCE, run: (next) => next.owners.fill(null) },
    ];
  }

  #choicesOf({ program, copies, owners, hasSeenSharing, haveRun, wereOpen }: State, number: number): readonly Choice[] {
    const { isSqlite, hasId, hasHiddenRivals, hasOtherFolders } = required(program);
    const path = hasId ? number : 0;
    const others = hasId ? [] : copies.filter((_, other) => other !== number);
    const found = owners[path] === null ? 'empty' : owners[path] === number ? 'own' : 'foreign';
    const bit = 1 << number;
    const hasOtherRun = (haveRun & ~bit) !== 0;
    const hasSeenIdInPath = hasOtherFolders || (isSqlite && hasId);
    const isObserved = hasSeenIdInPath || (wereOpen & bit) !== 0;
    const hasRival = hasOtherRun && !hasHiddenRivals;
    const claim = { hasRun: (haveRun & bit) !== 0, hasRival, isObserved };
    // Only mutants read `hasSeenIdInPath`.
    const facts = { hasIdInPath: isSqlite ? hasId : undefined, hasSeenIdInPath, hasSeenSharing };
    const mayBeShared = this.#rules.mayBeShared(facts);
    const step = (text: string, phase: Copy['phase'], effect?: Choice['run']): Choice => ({
      text: `copy ${number} ${text}`,
      outcome: PROGRESS,
      run(next) {
        next.copies[number] = { phase, holdsLock: mayBeShared && (phase === 'filling' || phase === 'approved') };
        if (phase === 'running') next.wereOpen |= bit;
        else if (phase !== 'stopped') next.wereOpen &= ~bit;
        effect?.(next);
      },
    });
    const check = (ownership: DatabaseOwnership): Choice => {
      if (!mayBeShared || this.#rules.mayDelete(ownership, claim))
        return step(`calls deleteDatabase (${ownership})`, 'approved');
      return step(`keeps the database (${ownership})`, 'released', (next) => {
        this.context.reached.add('database kept');
        if (ownership === 'own' || (found === 'own' && !hasOtherRun)) next.violation = INVARIANTS.databaseDeleted;
      });
    };
    const erase = (next: State): void => {
      this.context.reached.add('database deleted');
      // A database that an already deleted copy has left behind was due for deletion itself.
      const isLeftOver = copies[owners[path] ?? number]?.phase === 'gone';
      if ((found === 'foreign' && !isLeftOver) || others.some(({ phase }) => phase === 'filling'))
        next.violation = INVARIANTS.otherDatabaseKept;
      next.owners[path] = null;
    };
    switch (required(copies[number]).phase) {
      case 'stopped': {
        if (mayBeShared && others.some(({ holdsLock }) => holdsLock)) return [];
        const phase = ({ empty: 'filling', own: 'running', foreign: 'stopped' } as const)[found];
        const open = step(`opens the database (${found})`, phase, (next) => {
          next.hasSeenSharing ||= found === 'foreign' || (isSqlite && !hasId);
        });
        const skips = this.#rules.maySkipCheck(facts, claim) ? [step('skips the check', 'approved')] : [];
        const isTakeover = hasHiddenRivals && hasOtherRun && found === 'empty';
        return [...(isTakeover ? [] : [open]), ...skips, check(found), check('unknown')];
      }
      case 'filling':
        return [
          step('stores its bookmark', 'running', (next) => {
            next.owners[path] = number;
            next.haveRun |= bit;
          }),
          step('fails', 'stopped'),
        ];
      case 'running':
        return [step('stops', 'stopped')];
      case 'approved':
        return [
          step('deletes', 'released', erase),
          step('deletes, and fails', 'stopped', erase),
          step('fails', 'stopped'),
        ];
      case 'released':
        return [step('removes its log', 'gone', (next) => Object.assign(next, { haveRun: haveRun & ~bit }))];
      case 'gone':
        return [];
    }
  }
}

function crash(state: State): void {
  state.hasSeenSharing = false;
  state.wereOpen = 0;
  for (const copy of state.copies)
    if (copy.phase !== 'gone') Object.assign(copy, { phase: 'stopped', holdsLock: false });
}

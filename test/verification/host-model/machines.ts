import { GraftError } from '../../../src/base/errors.ts';
import type { GroupNumber, NodeId } from '../../../src/base/names.ts';
import type { CatalogueCommand } from '../../../src/host/core/catalogue-records.ts';
import { CatalogueState } from '../../../src/host/core/catalogue-state.ts';
import { CopyDiagnosis } from '../../../src/host/core/copy-diagnosis.ts';
import { CopyRules } from '../../../src/host/core/copy-rules.ts';
import type { DatabaseRules } from '../../../src/host/core/database-rules.ts';
import { HostCore } from '../../../src/host/core/host-core.ts';
import type {
  ClusterState,
  HostCoreOptions,
  HostEffect,
  HostFacts,
  HostInput,
  HostRequest,
  NameState,
} from '../../../src/host/core/host-io.ts';
import { LeaderRules } from '../../../src/host/core/leader-rules.ts';
import { PlacementRules } from '../../../src/host/core/placement-rules.ts';
import { RemovalRules } from '../../../src/host/core/removal-rules.ts';
import { RestoreRules } from '../../../src/host/core/restore-rules.ts';
import { PairTable } from '../model/pair-table.ts';
import { Interned } from './interned.ts';
import { type Configuration, NAME } from './state.ts';

const REAL_CLASSES = { CatalogueState, CopyDiagnosis, CopyRules, LeaderRules, RestoreRules, RemovalRules };
/** The classes that a mutant replaces. */
export type Mutation = Partial<typeof REAL_CLASSES & { DatabaseRules: typeof DatabaseRules }>;

const OPTIONS: HostCoreOptions = { balance: false, abandonAfterMs: 5_000 };
/** One flag, `Core.hasWaited`, stands for both timeouts. */
const PLACEMENT = { limit: 10, repairAfterMs: OPTIONS.abandonAfterMs, usesCopies: true };
const NEVER = Number.POSITIVE_INFINITY;

/** The timers of stalled moves multiply the states, so only configurations with `hasStalls` have them. */
class PatientRules extends PlacementRules {
  protected override watchMoves(): undefined {
    return undefined;
  }
}

/** The catalogue after some entry. */
export interface Catalogue {
  readonly state: CatalogueState;
  readonly hosts: readonly NodeId[];
  readonly isUpgraded: boolean;
  // The rest is history for the invariants, taken from the commands that were accepted.
  /** The number of voters that the user has asked for. Undefined for all hosts. */
  readonly asked: number | undefined;
  /** The fewest voters that the user has ever asked the listed group to have. */
  readonly fewestAsked: number;
  readonly everListed: readonly GroupNumber[];
  /** The groups that a removal, a committed restore or a recovery has discarded. */
  readonly discarded: readonly GroupNumber[];
  /** Those that a recovery has discarded. Nobody has asked to delete their data. */
  readonly dropped?: readonly GroupNumber[];
  /** The last group that was replaced after its hosts had confirmed their stop. */
  readonly ended?: GroupNumber | undefined;
  /** The tickets of the calls that rely on the name staying free for their restore. */
  readonly tickets: readonly number[];
  readonly refilled: readonly NodeId[];
  /** The hosts whose refill has neither ended nor been superseded by a new target. */
  readonly unemptied: readonly NodeId[];
  /** The oldest version under which the removal of a host has begun. */
  readonly retiredIn: number | undefined;
}

/** A `HostCore` between two inputs. The time is always 0: when a timer fires, its deadline moves there. */
export interface Core {
  readonly name: NameState | undefined;
  readonly removal: ClusterState;
  readonly deadlines: { readonly name: number; readonly removal: number };
  /** Whether the silent hosts have been so for `abandonAfterMs`. */
  readonly hasWaited: boolean;
}

interface Handled {
  readonly core: number;
  readonly effects: readonly HostEffect[];
}

/** Runs the real code. A core or catalogue is part of many states, so each of its transitions is computed once. */
export class Machines {
  readonly cores = new Interned<Core>();
  readonly catalogues = new Interned<Catalogue>();
  readonly configurations = new Interned<Configuration>();
  readonly requests = new Interned<HostRequest>();
  readonly #classes: typeof REAL_CLASSES;
  readonly #hasStalls: boolean;
  readonly #usesCopies: boolean;
  readonly #inputs = new Interned<HostInput>();
  readonly #keys = new PairTable();
  readonly #handled = new Map<number, Handled>();
  readonly #applied = new Map<string, number | undefined>();

  /** Id 0 is the empty core, catalogue or configuration. */
  constructor(
    hosts: readonly NodeId[],
    mutation: Mutation,
    { usesCopies, hasStalls }: Readonly<Record<'usesCopies' | 'hasStalls', boolean>>,
  ) {
    this.#hasStalls = hasStalls;
    this.#usesCopies = usesCopies;
    this.#classes = { ...REAL_CLASSES, ...mutation };
    this.cores.idOf({
      name: undefined,
      removal: { attempt: undefined },
      deadlines: { name: NEVER, removal: NEVER },
      hasWaited: false,
    });
    this.configurations.idOf({ members: [], version: 0 });
    this.catalogueId({
      state: new this.#classes.CatalogueState(),
      hosts,
      isUpgraded: false,
      asked: undefined,
      fewestAsked: 0,
      everListed: [],
      discarded: [],
      tickets: [],
      refilled: [],
      unemptied: [],
      retiredIn: undefined,
    });
  }

  get handled(): number {
    return this.#handled.size;
  }

  // ---------------------------------------------------------------- the core

  /** @param factsId is equal only for facts that differ in nothing but the `mark`. */
  handle(id: number, input: HostInput, factsId: number, mark: GroupNumber, facts: () => HostFacts): Handled {
    const inputId = input.kind === 'changed' ? Number(input.name === undefined) : 2 + this.#inputs.idOf(input);
    const key = this.#keys.idOf(this.#keys.idOf(id, inputId), this.#keys.idOf(factsId, mark));
    const known = this.#handled.get(key);
    if (known !== undefined) return known;
    const before = this.cores.at(id);
    const core = this.revive(id, facts());
    const { effects, nextDeadlineMs } = core.handle(input, 0);
    const name = core.names.get(NAME);
    // The count only sets the length of a backoff.
    for (const copy of name?.copies ?? []) copy.failures = 0;
    const deadlines = { ...before.deadlines, [input.name === undefined ? 'removal' : 'name']: nextDeadlineMs };
    const handled = { core: this.cores.idOf({ ...before, name, removal: core.cluster, deadlines }), effects };
    this.#handled.set(key, handled);
    return handled;
  }

  revive(id: number, facts: HostFacts): HostCore {
    const { name, removal } = this.cores.at(id);
    const options = this.#usesCopies ? { ...OPTIONS, placement: { ...PLACEMENT, zone: facts.id } } : OPTIONS;
    const core = new HostCore(facts, options, {
      copies: new this.#classes.CopyRules(facts),
      leader: new this.#classes.LeaderRules(facts, OPTIONS),
      restores: new this.#classes.RestoreRules(facts, OPTIONS),
      removals: new this.#classes.RemovalRules(facts),
      placement: new (this.#hasStalls ? PlacementRules : PatientRules)(facts, options),
    });
    if (name !== undefined) core.names.set(NAME, { ...name, copies: name.copies.map((copy) => ({ ...copy })) });
    Object.assign(core.cluster, removal, removal.planner && { planner: { ...removal.planner } });
    return core;
  }

  diagnosis(facts: HostFacts): CopyDiagnosis {
    return new this.#classes.CopyDiagnosis(facts);
  }

  /** Returns the core once the deadline that it has asked for has come. */
  afterDeadline(id: number, subject: 'name' | 'removal'): number {
    const core = this.cores.at(id);
    const dueMs = core.deadlines[subject];
    const state = structuredClone(core[subject]);
    expire(state, dueMs);
    return this.cores.idOf({
      ...core,
      [subject]: state,
      hasWaited: core.hasWaited || dueMs === OPTIONS.abandonAfterMs,
    });
  }

  // ---------------------------------------------------------------- the catalogue

  catalogueId(catalogue: Catalogue): number {
    return this.catalogues.idOf(
      catalogue,
      JSON.stringify([catalogue, catalogue.state.index]) + contentOf(catalogue.state),
    );
  }

  /** Returns the catalogue after a command: the same one if nothing has changed, and undefined if it is refused. */
  apply(id: number, command: CatalogueCommand): number | undefined {
    const key = `${id} ${JSON.stringify(command)}`;
    if (!this.#applied.has(key)) this.#applied.set(key, this.#apply(id, command));
    return this.#applied.get(key);
  }

  #apply(id: number, command: CatalogueCommand): number | undefined {
    const before = this.catalogues.at(id);
    const state = new this.#classes.CatalogueState();
    state.load(before.state.head, [...before.state.listings.values()]);
    // Nothing stores the index of a report, so runs that differ in their number of reports can be merged.
    const index = state.index + (command.op === 'report' ? 0 : 1);
    try {
      state.apply(command, { index, timeMs: 0, machineVersion: before.isUpgraded ? 2 : 1 });
    } catch (error) {
      if (error instanceof GraftError) return undefined;
      throw error;
    }
    // A call relies on its mark even if the catalogue has ignored it.
    if (command.op !== 'await' && contentOf(state) === contentOf(before.state)) return id;
    return this.catalogueId({ ...before, state, ...historyAfter(before, command, index) });
  }
}

function contentOf({ head, listings }: CatalogueState): string {
  return JSON.stringify([{ ...head, index: 0 }, [...listings.values()]]);
}

function historyAfter(before: Catalogue, command: CatalogueCommand, index: number): Partial<Catalogue> {
  const { everListed, hosts } = before;
  const listing = (number: GroupNumber, asked: number | undefined): Partial<Catalogue> => {
    return {
      asked,
      fewestAsked: asked ?? hosts.length,
      everListed: [...everListed, number],
      tickets: [],
      refilled: [],
      unemptied: [],
    };
  };
  switch (command.op) {
    case 'create':
      return listing(index, command.choice?.copies ?? command.voters?.length);
    case 'publish':
      return listing(command.number, command.voters?.length);
    case 'commit':
      return {
        ...listing(command.number, before.state.reservations.get(NAME)?.voters?.length),
        discarded: everListed,
        ended: before.state.pendingOf(NAME)?.stoppedOn && everListed.at(-1),
      };
    case 'remove':
      return { discarded: everListed, tickets: [] };
    case 'await':
      return before.state.listings.has(NAME) ? {} : { tickets: [...before.tickets, command.ticket] };
    case 'withdraw':
      return { tickets: before.tickets.filter((ticket) => ticket !== command.ticket) };
    case 'recover':
      return { discarded: everListed, dropped: command.lost };
    case 'move':
      return {
        unemptied: [],
        asked: command.choice?.copies ?? command.voters?.length,
        fewestAsked: Math.min(before.fewestAsked, command.choice?.copies ?? (command.voters ?? hosts).length),
      };
    case 'place':
      return command.changes.some(({ voters }) => voters !== undefined) ? { unemptied: [] } : {};
    case 'refill':
      return { refilled: [...before.refilled, command.id], unemptied: [...before.unemptied, command.id] };
    case 'emptied':
      return { unemptied: before.unemptied.filter((id) => id !== command.id) };
    case 'retire':
      return { unemptied: [], retiredIn: before.retiredIn ?? (before.isUpgraded ? 2 : 1) };
    default:
      return {};
  }
}

function expire(state: unknown, dueMs: number): void {
  if (typeof state !== 'object' || state === null) return;
  for (const [key, value] of Object.entries(state)) {
    if (key.endsWith('AtMs') && value <= dueMs) Object.assign(state, { [key]: 0 });
    else expire(value, dueMs);
  }
}

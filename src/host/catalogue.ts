import { GraftError } from '../base/errors.js';
import { describe, type NodeId } from '../base/names.js';
import { RESERVED } from '../core/membership/roster.js';
import type { ReplicaSeat, RosterMember, SeatList } from '../core/membership/seats.js';
import type { ReplicaEnvironment } from '../replica/environment.js';
import type { ReplicaSettings } from '../replica/options.js';
import { Replica } from '../replica/replica.js';
import { ReplicaShell } from '../replica/replica-shell.js';
import type { Waiting } from '../runtime/timeouts.js';
import type { CatalogueCommand, CatalogueMachine, CatalogueResult, Listing } from './catalogue-machine.js';

export type CatalogueSettings = ReplicaSettings<CatalogueCommand, CatalogueResult>;

/** The members that a group should have, with their roles. */
export type Placement = ReadonlyMap<NodeId, 'voter' | 'learner'>;

/** The codes of a read that has timed out without a leader. */
const NOT_YET: ReadonlySet<string> = new Set(['NO_LEADER', 'NO_ANSWER']);

/**
 * This host's replica of the catalogue (docs/internals/groups.md, rule G2, catalogue). Its members are the hosts, and
 * together with its state they say where each group belongs.
 */
export class Catalogue {
  readonly machine: CatalogueMachine;
  readonly shell: ReplicaShell<CatalogueCommand, CatalogueResult>;
  readonly replica: Replica<CatalogueCommand, CatalogueResult, CatalogueMachine>;
  /** Whether a read has succeeded since the start. Before that, the state may be any earlier one, and nothing acts on it. */
  isCurrent = false;
  #list: SeatList | undefined;
  #everywhere:
    | { readonly list: SeatList | undefined; readonly version: number; readonly placement: Placement }
    | undefined;

  /** Rejects as `Replica.start` does. */
  static async start(
    settings: CatalogueSettings,
    machine: CatalogueMachine,
    environment: ReplicaEnvironment,
  ): Promise<Catalogue> {
    return new Catalogue(settings, machine, await ReplicaShell.start(settings, environment));
  }

  private constructor(settings: CatalogueSettings, machine: CatalogueMachine, shell: Catalogue['shell']) {
    this.machine = machine;
    this.shell = shell;
    this.replica = Replica.over(settings, machine, shell);
  }

  /** The newest committed configuration. It outlasts a log that is closed after a failure. */
  get list(): SeatList | undefined {
    const saved = this.shell.group.replicator?.configuration.saved;
    if (saved?.isInForce) this.#list = saved;
    return this.#list;
  }

  get hosts(): readonly RosterMember[] {
    return this.list?.roster?.members ?? [];
  }

  /** Waits until the state has every change that was acknowledged before the call. @throws as `Replica.read`. */
  async read(waiting?: Waiting): Promise<CatalogueMachine> {
    const machine = await this.replica.read((state) => state, waiting);
    this.isCurrent = true;
    return machine;
  }

  /** Reads until a leader answers, or the replica closes. */
  async catchUp(): Promise<void> {
    while (!this.isCurrent) {
      try {
        await this.read();
      } catch (error) {
        if (!(error instanceof GraftError && NOT_YET.has(error.code))) return;
      }
    }
  }

  /** @throws as `Replica.propose`, and the errors of `CatalogueMachine`. */
  async propose(command: CatalogueCommand, waiting?: Waiting): Promise<CatalogueResult> {
    if (!this.isCurrent) await this.read(waiting);
    return await this.replica.propose(command, waiting);
  }

  placementOf({ voters }: Pick<Listing, 'voters'>): Placement {
    const { list, machine } = this;
    const version = machine.placementVersion;
    if (this.#everywhere === undefined || this.#everywhere.list !== list || this.#everywhere.version !== version) {
      const staying = this.hosts.filter(({ id, storageId }) => storageId !== RESERVED && !machine.retirements.has(id));
      const placement = new Map(staying.map(({ id, role }) => [id, role === 'learner' ? role : ('voter' as const)]));
      this.#everywhere = { list, version, placement };
    }
    const { placement } = this.#everywhere;
    return voters === undefined
      ? placement
      : new Map(voters.filter((id) => placement.has(id)).map((id) => [id, 'voter']));
  }

  /**
   * The first configuration for a group on `voters`, or on all voting hosts.
   * @throws GraftError `UNKNOWN_MEMBER`.
   */
  seatsFor(voters: readonly NodeId[] | undefined): readonly ReplicaSeat[] {
    if (voters === undefined) return this.list?.seats ?? [];
    return voters.map((voter) => {
      const storageId = this.hosts.find(({ id }) => id === voter)?.storageId ?? RESERVED;
      if (storageId !== RESERVED) return { voter, storageId };
      const ids = this.hosts.filter((host) => host.storageId !== RESERVED).map(({ id }) => id);
      const text = `voters names ${describe(voter)}, and the hosts are ${ids.join(', ')}`;
      throw new GraftError('UNKNOWN_MEMBER', `${text}: give some of these, or start that host with join first`);
    });
  }
}

import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { ReplicaSeat, RosterMember } from '../../election/core/seats.ts';
import { CLOSE_TIMEOUT_MS } from '../../election/node/shell.ts';
import { RESERVED } from '../../replica/core/membership/roster.ts';
import type { SeatList } from '../../replica/core/membership/seats.ts';
import type { ReplicaEnvironment } from '../../replica/environment.ts';
import type { ReplicaSettings } from '../../replica/options.ts';
import { Replica } from '../../replica/replica.ts';
import type { ReplicaControl } from '../../replica/replica-control.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { type Waiting, within } from '../../runtime/timeouts.ts';
import { isBarrierName } from '../core/awaited-groups.ts';
import type { CatalogueCommand, CatalogueResult } from '../core/catalogue-records.ts';
import { type Placed, type Target, targetOf } from '../core/target.ts';
import type { CatalogueMachine } from './catalogue-machine.ts';

export type CatalogueSettings = ReplicaSettings<CatalogueCommand, CatalogueResult>;

/** Is called during a step of the catalogue, so it must put off its work. */
export interface CatalogueListener {
  changed(name: string): void;
  /** The hosts, the leader or anything else that may concern all groups. */
  allChanged(): void;
  /** A requested snapshot is on disk. */
  saved(): void;
}

/** The codes of a read that has timed out without a leader. */
const NOT_YET: ReadonlySet<string> = new Set(['NO_LEADER', 'NO_ANSWER']);
/** The requests within this time share a snapshot. */
const SNAPSHOT_INTERVAL_MS = 1_000;

/**
 * This host's replica of the catalogue (docs/internals/groups.md, rule G2, catalogue). Its members are the hosts, and
 * together with its state they say where each group belongs.
 */
export class Catalogue {
  readonly machine: CatalogueMachine;
  readonly replica: Replica<CatalogueCommand, CatalogueResult, CatalogueMachine>;
  readonly control: ReplicaControl;
  listener: CatalogueListener | undefined;
  /** Whether a read has succeeded since the start. Before that, the state may be any earlier one. */
  isCurrent = false;
  readonly #clock: Clock;
  #list: SeatList | undefined;
  #nextSnapshotAtMs = Number.NEGATIVE_INFINITY;
  #snapshot: Timer | undefined;

  /** Rejects as `Replica.start` does. */
  static async start(
    settings: CatalogueSettings,
    machine: CatalogueMachine,
    environment: ReplicaEnvironment,
  ): Promise<Catalogue> {
    let catalogue: Catalogue | undefined;
    const stepped = (): boolean => {
      if (catalogue?.control.takeChange()) catalogue.listener?.allChanged();
      return true;
    };
    const started = await Replica.startIn(settings, machine, { ...environment, stepped, applied: stepped });
    catalogue = new Catalogue(settings.clock, machine, started);
    return catalogue;
  }

  private constructor(
    clock: Clock,
    machine: CatalogueMachine,
    { replica, control }: Pick<Catalogue, 'replica' | 'control'>,
  ) {
    this.#clock = clock;
    this.machine = machine;
    this.replica = replica;
    this.control = control;
    machine.onChange = (command) => this.#onChange(command);
    if (this.#hasUnsavedRestore) this.requestSnapshot();
  }

  /** The catalogue has the commands up to this index even after a restart without a quorum. */
  get savedIndex(): number {
    return this.control.savedCommandIndex;
  }

  /** The newest committed configuration. It outlasts a log that is closed after a failure. */
  get list(): SeatList | undefined {
    this.#list = this.control.committed ?? this.#list;
    return this.#list;
  }

  get hosts(): readonly RosterMember[] {
    return this.list?.roster?.members ?? [];
  }

  /** Waits until the state has every change that was acknowledged before the call. @throws as `Replica.read`. */
  async read(waiting?: Waiting): Promise<CatalogueMachine> {
    const machine = await this.replica.read((state) => state, waiting);
    if (!this.isCurrent) this.listener?.allChanged();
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

  /** @throws as `Replica.propose`, and the errors of `CatalogueState`. */
  async propose(command: CatalogueCommand, waiting?: Waiting): Promise<CatalogueResult> {
    if (!this.isCurrent) await this.read(waiting);
    return await this.replica.propose(command, waiting);
  }

  async close(): Promise<void> {
    if (this.#snapshot !== undefined) await within(this.#clock, CLOSE_TIMEOUT_MS, this.#takeSnapshot());
    this.#snapshot?.cancel();
    await this.replica.close();
  }

  #onChange(command: CatalogueCommand | undefined): void {
    if (command !== undefined && 'name' in command && !isBarrierName(command.name))
      this.listener?.changed(command.name);
    else if (command?.op === 'place') for (const { name } of command.changes) this.listener?.changed(name);
    else this.listener?.allChanged();
    // Without a quorum, a restarted host runs neither the old nor the restored copy unless its snapshot has the verdict.
    const isAbandoned = command?.op === 'cancel' && this.machine.listings.has(command.name);
    if (isAbandoned || command?.op === 'commit' || command?.op === 'publish' || this.#hasUnsavedRestore)
      this.requestSnapshot();
  }

  /** Rule G32: whether a restore waits, or is about to wait, for a confirmation that needs a snapshot. */
  get #hasUnsavedRestore(): boolean {
    const { listings, reservations } = this.machine;
    for (const { name, number, stoppedOn } of reservations.values()) {
      if (number > this.savedIndex && (stoppedOn !== undefined || listings.get(name)?.copies !== undefined))
        return true;
    }
    return false;
  }

  requestSnapshot(): void {
    if (!this.control.isOpen) return;
    const delayMs = Math.max(0, this.#nextSnapshotAtMs - this.#clock.nowMs());
    this.#snapshot ??= this.#clock.setTimer(delayMs, () => void this.#takeSnapshot());
  }

  async #takeSnapshot(): Promise<void> {
    this.#snapshot?.cancel();
    this.#snapshot = undefined;
    this.#nextSnapshotAtMs = this.#clock.nowMs() + SNAPSHOT_INTERVAL_MS;
    await this.replica.takeSnapshot().catch(() => this.requestSnapshot());
    if (this.#hasUnsavedRestore) this.requestSnapshot();
    this.listener?.saved();
  }

  placementOf(placed: Placed): Target {
    return targetOf({ hosts: this.hosts, catalogue: this.machine }, { voters: placed.voters, copies: placed.copies });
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

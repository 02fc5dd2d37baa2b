import type { HostVitals } from '../../base/host-vitals.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import type { StorageId } from '../../election/core/seats.ts';
import type { MembershipView } from '../../replica/core/membership/membership-view.ts';
import type { Clock } from '../../runtime/clock.ts';
import { CATALOGUE_VERSION } from '../core/catalogue-records.ts';
import type { CatalogueState } from '../core/catalogue-state.ts';
import { isDown } from '../core/condition.ts';
import type { Beats } from '../core/covers/beats.ts';
import type { HostFacts } from '../core/host-io.ts';
import type { Catalogue } from './catalogue.ts';

export interface FactSources extends Pick<HostFacts, 'id' | 'log' | 'viewOf' | 'hasRoom' | 'vitalsOf' | 'grantsEndMs'> {
  readonly clock: Clock;
  readonly catalogue: Catalogue;
  readonly beats: Beats;
  readonly limits: { readonly clientRequests: number };
}

/** The {@link HostFacts} of a running host. Each is read at the moment when the core asks for it. */
export class LiveFacts implements HostFacts {
  readonly id: NodeId;
  readonly log: HostFacts['log'];
  readonly catalogue: CatalogueState;
  readonly #sources: FactSources;
  #silentSinceMs = new Map<NodeId, number>();
  #downSinceMs = new Map<NodeId, number>();

  constructor(sources: FactSources) {
    this.#sources = sources;
    this.id = sources.id;
    this.log = sources.log;
    this.catalogue = sources.catalogue.machine;
  }

  get isCurrent(): boolean {
    return this.#sources.catalogue.isCurrent;
  }

  get savedIndex(): number {
    return this.#sources.catalogue.savedIndex;
  }

  get isUpgraded(): boolean {
    return this.#sources.catalogue.control.machineVersion >= CATALOGUE_VERSION;
  }

  get leadsCatalogue(): boolean {
    return this.#sources.catalogue.control.isLeader;
  }

  get clientRequests(): number {
    return this.#sources.limits.clientRequests;
  }

  get hosts(): HostFacts['hosts'] {
    return this.#sources.catalogue.hosts;
  }

  get hostsVersion(): number {
    return this.#sources.catalogue.list?.version ?? 0;
  }

  viewOf(number: GroupNumber): MembershipView | undefined {
    return this.#sources.viewOf(number);
  }

  grantsEndMs(name: string): number {
    return this.#sources.grantsEndMs(name);
  }

  hasRoom(id: NodeId): boolean {
    return this.#sources.hasRoom(id);
  }

  vitalsOf(id: NodeId): HostVitals | undefined {
    return this.#sources.vitalsOf(id);
  }

  downSinceMs(id: NodeId): number | undefined {
    return isDown(this, id) ? (this.#downSinceMs.get(id) ?? this.#sources.clock.nowMs()) : undefined;
  }

  /** Whether that host is this one, or answers its beats. */
  isReachable(id: NodeId): boolean {
    return id === this.id || this.#sources.beats.isReachable(id);
  }

  silentSinceMs(id: NodeId): number | undefined {
    return this.isReachable(id) ? undefined : (this.#silentSinceMs.get(id) ?? this.#sources.clock.nowMs());
  }

  storageIdOf(id: NodeId): StorageId | undefined {
    return id === this.id ? this.log.storageId : this.#sources.beats.storageIdOf(id);
  }

  /** Whether that host is this one, or has answered a beat that was sent since then. */
  hasAnsweredSince(id: NodeId, sinceMs: number): boolean {
    return id === this.id || this.#sources.beats.answeredBeatSentAtMs(id) >= sinceMs;
  }

  /** Whether every host that counts as reachable has been alive since then. One that has just died still counts for a while. */
  isConfirmedSince(sinceMs: number): boolean {
    return this.hosts.every(({ id }) => !this.isReachable(id) || this.hasAnsweredSince(id, sinceMs));
  }

  /** Call it when the hosts or their conditions have changed. */
  noteConditions(): void {
    const down = this.hosts.filter(({ id }) => isDown(this, id));
    this.#downSinceMs = new Map(down.map(({ id }) => [id, this.downSinceMs(id) ?? 0]));
    const silent = this.hosts.filter(({ id }) => !this.isReachable(id));
    this.#silentSinceMs = new Map(silent.map(({ id }) => [id, this.silentSinceMs(id) ?? 0]));
  }
}

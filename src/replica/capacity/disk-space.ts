import type { NodeId } from '../../base/names.ts';
import type { ReplicaStatus } from '../../base/states.ts';
import { instantOf, type Timer } from '../../runtime/clock.ts';
import type { Reporter } from '../../runtime/reporter.ts';
import { quorumShortage, SHORTAGE } from '../core/replication/disk-budget.ts';
import type { SpaceNotice } from '../core/replication/messages.ts';
import type { SpaceDemand } from '../limits/database-space.ts';
import type { ReplicaLimits } from '../limits/limits.ts';
import type { ReplicaChannel } from '../peers/replica-channel.ts';
import { DiskGuard, type DiskGuardDeps, type Guard, type MeasuringGuard } from './disk-guard.ts';

export interface DiskSpaceDeps extends DiskGuardDeps {
  readonly channel: Pick<ReplicaChannel, 'send'>;
  readonly limits: Pick<ReplicaLimits, 'pending' | 'databases'>;
  readonly reporter: Pick<Reporter, 'report' | 'log'>;
  /** Transfers leadership. */
  readonly handOver: (to: NodeId) => void;
}

/** What a replica knows of disk space. One that shares its disk gets it from its environment. */
export type ReplicaSpace = Omit<DiskSpace, 'shortageOf' | 'guard'> & { readonly guard: Guard };

/** A shortage that is forgotten unless it is confirmed. */
interface KnownShortage {
  readonly shortage: number;
  readonly atMs: number;
}

const TICK_MS = 1_000;
const FORGET_AFTER_MS = 5_000;
const HAND_OVER_BACKOFF_MS = 10_000;
/** The usage at which the warning is given, and the one at which it is taken back. */
const WARNING = { from: 0.8, until: 0.75 } as const;
export const RUNBOOK = 'docs/operations/recovery.md#the-disk-is-full';

/**
 * Decides whether the cluster has disk space for more state (docs/internals/replication.md, rule 51, disk space). A replica
 * that is short of space tells its peers. The leader, which knows the active voters, tells them whether a quorum has room.
 * While all have room, nothing is sent.
 */
export class DiskSpace {
  readonly guard: MeasuringGuard;
  readonly #deps: DiskSpaceDeps;
  /** At most one entry for each peer. */
  readonly #ofPeers = new Map<NodeId, KnownShortage>();
  #ofQuorum: KnownShortage = { shortage: SHORTAGE.none, atMs: 0 };
  #sent: Pick<SpaceNotice, 'own' | 'quorum'> = { own: SHORTAGE.none, quorum: SHORTAGE.none };
  #logged: 'roomy' | 'nearly full' | 'full' = 'roomy';
  readonly #handOver: HandOver;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: DiskSpaceDeps, createGuard = (own: DiskGuardDeps): MeasuringGuard => new DiskGuard(own)) {
    this.#deps = deps;
    this.#handOver = new HandOver(deps);
    this.guard = createGuard({ ...deps, onChecked: () => this.#onChecked() });
  }

  /** The shortage of the cluster, as one of {@link SHORTAGE}. */
  get shortage(): number {
    return this.#current(this.#ofQuorum);
  }

  /** The shortage that a peer has reported. */
  shortageOf(peer: NodeId): number {
    return this.#current(this.#ofPeers.get(peer));
  }

  get status(): Pick<ReplicaStatus, 'diskUsage'> {
    return usageStatus(this.#deps.limits.databases.tighterOf(this.guard.budget));
  }

  start(): void {
    if (this.guard.isMeasurable) this.#tick();
  }

  receive({ from, own, quorum }: SpaceNotice): void {
    const { clock, group } = this.#deps;
    const peers = this.#peers;
    const atMs = clock.nowMs();
    this.#ofPeers.set(from, { shortage: own, atMs });
    for (const id of this.#ofPeers.keys()) if (!peers.includes(id)) this.#ofPeers.delete(id);
    if (from === group.elector.leader) this.#ofQuorum = { shortage: quorum, atMs };
    this.#update({ repeats: false });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  get #peers(): readonly NodeId[] {
    return this.#deps.group.replicator?.configuration.peers ?? [];
  }

  #current(known: KnownShortage | undefined): number {
    if (known === undefined || known.shortage === SHORTAGE.none) return SHORTAGE.none;
    return this.#deps.clock.nowMs() - known.atMs < FORGET_AFTER_MS ? known.shortage : SHORTAGE.none;
  }

  /** Another program can fill or free the disk while this replica is idle. */
  #tick(): void {
    if (this.#isClosed) return;
    this.#timer = this.#deps.clock.setTimer(TICK_MS, () => this.#tick());
    this.#update({ repeats: true });
    void this.#deps.limits.databases.measure();
    void this.guard.check();
  }

  #onChecked(): void {
    if (this.#isClosed) return;
    this.#log();
    this.#update({ repeats: false });
    this.#deps.onChecked();
  }

  #update({ repeats }: { readonly repeats: boolean }): void {
    const { channel, clock, group, log } = this.#deps;
    const own = log.isOpen ? (this.guard.budget?.shortage ?? SHORTAGE.none) : SHORTAGE.exhausted;
    const quorum = group.elector.isLeader(instantOf(clock)) ? this.#lead(own) : this.shortage;
    const isNews = own !== this.#sent.own || quorum !== this.#sent.quorum;
    if (!isNews && !(repeats && Math.max(own, quorum) > SHORTAGE.none)) return;
    this.#sent = { own, quorum };
    const notice: SpaceNotice = { kind: 'spaceNotice', from: group.elector.settings.id, own, quorum };
    // The configuration is unknown while the log is closed.
    const peers = log.isOpen ? this.#peers : (group.elector.electorate.voters ?? []);
    for (const to of peers) {
      if (to !== notice.from) channel.send(to, notice);
    }
  }

  /** Decides the shortage of the cluster, and returns it. */
  #lead(own: number): number {
    const { clock, group } = this.#deps;
    const voters = (group.membership(instantOf(clock)).members ?? []).filter(({ role }) => role === 'voter');
    const followers = voters.filter(({ id, isActive }) => id !== group.elector.settings.id && isActive !== false);
    const shortages = followers.map(({ id }) => this.shortageOf(id));
    const shortage = this.combine([own, ...shortages], voters.length);
    this.#ofQuorum = { shortage, atMs: clock.nowMs() };
    const isOutgrown = own > SHORTAGE.none && shortage === SHORTAGE.none;
    this.#handOver.update(isOutgrown ? followers[shortages.indexOf(SHORTAGE.none)]?.id : undefined);
    return shortage;
  }

  protected combine(ofActiveVoters: readonly number[], voters: number): number {
    return quorumShortage(ofActiveVoters, voters);
  }

  #log(): void {
    const { limits, reporter } = this.#deps;
    const { budget } = this.guard;
    if (budget === undefined) return;
    const demand = limits.databases.tighterOf(budget) ?? budget;
    const threshold = this.#logged === 'roomy' ? WARNING.from : WARNING.until;
    const unlessFull = usageOf(demand) > threshold ? 'nearly full' : 'roomy';
    const state = budget.shortage > SHORTAGE.none ? 'full' : unlessFull;
    if (state === this.#logged) return;
    this.#logged = state;
    const [needed, usable] = [demand.neededBytes, demand.usableBytes].map((bytes) => Math.round(bytes / 1_048_576));
    const what = demand === budget ? 'log, snapshots and reserve' : 'the data in SQLite and a copy for backups';
    const sizes = `${what} need ${needed} MiB, and can use ${usable} MiB`;
    if (state === 'roomy') reporter.log('info', `the disk has room again: ${sizes}`);
    else reporter.log('warn', `the disk is ${state}: ${sizes}. Free space or enlarge it (${RUNBOOK})`);
  }
}

/** Moves a leadership off a full disk, since a leader whose log fails leaves the writes in flight in doubt. */
export class HandOver {
  readonly #deps: Pick<DiskSpaceDeps, 'clock' | 'handOver'>;
  #atMs: number | undefined;

  constructor(deps: Pick<DiskSpaceDeps, 'clock' | 'handOver'>) {
    this.#deps = deps;
  }

  /** Takes the voter that should lead instead, if any. It waits a tick, since equal disks fill together. */
  update(to: NodeId | undefined): void {
    const nowMs = this.#deps.clock.nowMs();
    this.#atMs = to === undefined ? undefined : (this.#atMs ?? nowMs + TICK_MS);
    if (to === undefined || nowMs < (this.#atMs ?? 0)) return;
    this.#atMs = nowMs + HAND_OVER_BACKOFF_MS;
    this.#deps.handOver(to);
  }
}

export function usageStatus(budget: SpaceDemand | undefined): Pick<ReplicaStatus, 'diskUsage'> {
  return budget === undefined ? {} : { diskUsage: Math.floor(100 * usageOf(budget)) / 100 };
}

function usageOf({ neededBytes, usableBytes }: SpaceDemand): number {
  return neededBytes / usableBytes;
}

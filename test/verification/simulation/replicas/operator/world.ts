// Replicas of a map under a careless operator (docs/internals/verification.md).
//
//   plan.ts        draws the actions
//   operator.ts    performs them on the machines (server.ts) and their disks (volume.ts)
//   clients.ts     writes, reads and takes backups meanwhile
//   ledger.ts      knows which writes must exist, and which losses are excused (invariants.ts)
//   repair.ts      follows the runbooks after the faults, until every replica serves

import type { GraftError } from '../../../../../src/base/errors.ts';
import type { SeatList } from '../../../../../src/replica/index.ts';
import type { EndOfFault } from '../../../../../src/testing/engine/fault-injector.ts';
import type { Whom } from '../../../../../src/testing/engine/plan.ts';
import { Playback } from '../../../../../src/testing/engine/runner.ts';
import { Simulation } from '../../../../../src/testing/engine/simulation.ts';
import type { FrameFacts } from '../../../../../src/testing/network/memory-network.ts';
import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';
import type { ReplicaEvent } from '../../../../../src/testing/replicas/machine.ts';
import {
  NO_IMPOSSIBLE_ERROR,
  type ReplicaObservers,
  type ReplicaView,
} from '../../../../../src/testing/replicas/world.ts';
import { Clients } from './clients.ts';
import { EXCUSES, type Excuse, OPERATOR_INVARIANTS, type OperatorInvariant, type Verdicts } from './invariants.ts';
import { type Cluster, hasQuorum, Ledger } from './ledger.ts';
import { isExpected, Operator } from './operator.ts';
import { describeOperatorFault, isAction, type OperatorFault, type OperatorPlan } from './plan.ts';
import { Repair } from './repair.ts';
import { isLogMissing, Server, type ServerListener } from './server.ts';

const SAMPLE_MS = 100;
/** A replica that runs undisturbed beside a leader for this long has heard of it, and has had time to store that. */
const CONTACT_MS = 700;
/** Long enough to found a cluster, and to report that there is none. */
const UNMOUNTED_MS = 5_500;
const MAX_THINK_TIME_MS = 700;
/** A replica that has forgotten votes and entries can break any other invariant. */
const UNAFFECTED_BY_ROLLBACK: readonly OperatorInvariant[] = [
  'a stale backup needs no disk',
  'a change keeps a quorum that can write',
  'reopening backs off',
];

export class OperatorWorld
  extends Simulation<OperatorPlan, OperatorFault, ReplicaEvent, ReplicaView>
  implements Verdicts, ServerListener
{
  readonly ledger = new Ledger(this);
  readonly clients = new Clients(this.ledger, this);
  readonly operator = new Operator(this);
  readonly servers: readonly Server[];
  /** The machines that were replaced, by replica id. Network faults affect them together with their replacements. */
  readonly #predecessors = new Map<string, Server>();
  readonly #excuses = new Set<Excuse>();
  /** The active faults that can keep a replica from hearing of a leader, or from storing that, with its id. */
  readonly #disturbances = new Map<OperatorFault, string>();
  /** Since when each process has run undisturbed beside the leader of another cluster. */
  readonly #contacts = new Map<Server['process'], number>();
  #hasRolledBack = false;
  #hasFaults = true;

  constructor(plan: OperatorPlan, observers: ReplicaObservers = {}) {
    super(plan, observers);
    this.servers = plan.machines.map(({ id, startsAs }) => {
      const server = new Server(id, id, this, this.deps);
      server.isInService = startsAs !== 'spare';
      if (startsAs !== 'founder') server.options = { join: true, role: startsAs === 'learner' ? 'learner' : 'voter' };
      this.addMachine(server);
      return server;
    });
  }

  /** @throws InvariantViolation */
  async play(untilStep = Number.POSITIVE_INFINITY): Promise<void> {
    const playback = new Playback<OperatorFault>(this, untilStep);
    const repair = new Repair(this);
    this.#sample();
    this.#runClient(new PlanRandom(derivedRng(this.plan.seed, 'client')));
    await playback.injectFaults();
    if ((await repair.run(playback)) && this.plan.endsWithBlackout) {
      for (const server of this.servers) server.crash('powerCut');
      if (this.#founders.some(({ isAlwaysNew }) => !isAlwaysNew)) await this.#bootWithoutVolumes(playback);
      this.startAll();
      await repair.run(playback);
    }
    if (this.breach === undefined) this.ledger.close();
    if (this.#excuses.size === 0) this.note('a run needs no excuse');
    this.end();
  }

  get #founders(): readonly Server[] {
    return this.servers.filter((_, at) => this.plan.machines[at].startsAs === 'founder');
  }

  async #bootWithoutVolumes(playback: Playback<OperatorFault>): Promise<void> {
    const volumes = this.servers.map(({ volume }) => volume);
    for (const server of this.servers) server.attach();
    this.note('all machines boot without their volumes');
    this.startAll();
    await playback.wait(UNMOUNTED_MS);
    for (const [at, server] of this.servers.entries()) {
      server.crash('kill');
      server.attach(volumes[at]);
    }
  }

  override heal(): void {
    this.#hasFaults = false;
    for (const server of this.#predecessors.values()) server.disable();
    super.heal();
  }

  // ---------------------------------------------------------------- for the operator

  get allServers(): readonly Server[] {
    return [...this.servers, ...this.#predecessors.values()];
  }

  /** Whether the current cluster can use the directory of a server. */
  isUsable(server: Server): boolean {
    return server.volume.failure === undefined && !server.volume.isRefused && !this.isForeign(server);
  }

  isForeign({ volume }: Server): boolean {
    return volume.clusterId !== 0 && volume.clusterId !== this.ledger.current?.id;
  }

  /** Whether each configuration that may be in force has a majority of usable directories, whatever the replicas say. */
  hasQuorumWithout(server?: Server): boolean {
    const usable = this.servers.filter((each) => each !== server && this.isUsable(each));
    const counts = (storageId: number): boolean => usable.some(({ volume }) => volume.storageId === storageId);
    return this.ledger.current?.configurations.every((each) => hasQuorum(each, counts)) ?? true;
  }

  serverOf(whom: Whom): Server {
    return this.find(whom) as Server;
  }

  predecessorOf({ id }: Server): Server {
    if (!this.#predecessors.has(id)) {
      this.#predecessors.set(id, new Server(`old-${id}`, id, this, this.deps));
      this.addMachine(this.#predecessors.get(id));
    }
    return this.#predecessors.get(id);
  }

  /** Runs `action` after a delay, unless the faults have ended by then. */
  later(delayMs: number, action: () => void): void {
    this.clock.setTimer(delayMs, () => this.#hasFaults && action());
  }

  /** Runs a task in the background. The world ends if it rejects. */
  spawn(task: Promise<unknown>): void {
    task.catch((cause) => this.abort(cause));
  }

  /** Makes calls in the process of a server, if it has started. */
  request(server: Server, calls: () => Promise<void>): void {
    if (server.program === undefined) return;
    server.process.clock.admit(() => {
      calls().catch((error) => (isExpected(error) ? this.note(`a call fails with ${error.code}`) : this.abort(error)));
    });
  }

  stepClock(server: Server, byMs: number): void {
    server.jumpWall(byMs);
  }

  // ---------------------------------------------------------------- verdicts

  note(text: string): void {
    this.emit({ kind: 'note', text });
  }

  excuse(excuse: Excuse): void {
    if (!this.#excuses.has(excuse)) this.note(EXCUSES[excuse]);
    this.#excuses.add(excuse);
  }

  violate(name: OperatorInvariant, text: string): void {
    if (this.#hasRolledBack && !UNAFFECTED_BY_ROLLBACK.includes(name)) this.excuse('rolledBack');
    else this.fail({ name, ...OPERATOR_INVARIANTS[name] }, text);
  }

  // ---------------------------------------------------------------- observations

  onError({ id, volume }: Server, error: GraftError): void {
    const { code, message } = error;
    const { ledger } = this;
    let hasCause = NO_IMPOSSIBLE_ERROR.observe({ kind: 'error', by: id, code, text: '' }, this) === undefined;
    if (code === 'LOG_CORRUPT' || code === 'ENTRIES_LOST' || isLogMissing(error)) hasCause = volume.isDamaged;
    if (code === 'CLUSTER_REPLACED') {
      const successor = ledger.successorOf(volume.clusterId);
      hasCause = successor !== undefined;
      // Of two clusters that have both begun, the later recovery wins, even if it began first.
      if (hasCause && volume.clusterId === ledger.current.id) ledger.switchTo(successor, 'superseded');
    }
    // An old machine whose directory was still empty is a new directory to the cluster, and may replace its replacement.
    if (code === 'VOTER_REPLACED' && ledger.hasSuccessor(id, volume.storageId)) volume.isRefused = true;
    if (!hasCause) this.violate('every error has a cause', `${id}: ${code} ${message}`);
  }

  onLeadership(server: Server, change: 'gained' | 'lost'): void {
    if (change === 'lost') return;
    // A later fault may have removed the corrupt file for which an earlier start was refused.
    server.volume.isRefused = false;
    this.note(`${server.id} leads cluster ${server.volume.clusterId}`);
    this.ledger.elected(server.volume.clusterId, server.id);
  }

  onConfiguration(server: Server, configuration: SeatList, state: 'appended' | 'committed'): void {
    const cluster = this.ledger.cluster(server.volume.clusterId);
    if (cluster.configurations.length === 0 && cluster.excuse === undefined && !server.options.join) {
      cluster.excuse = 'refounded';
      for (const { id, volume, isAlwaysNew } of this.allServers) {
        const isFounder = configuration.seats.some(({ storageId }) => storageId === volume.storageId);
        if (isFounder && !isAlwaysNew && volume.markedStorageId !== volume.storageId)
          this.violate('no cluster is replaced by accident', `${id} has founded a cluster without graft init`);
      }
      if (server.hasOutlivedDirectory) cluster.objection = `${server.id} founded it with another one's state in memory`;
      if (this.#hasHadContact(server)) cluster.objection = `${server.id} founded it beside a leader`;
    }
    this.ledger[state](configuration, server.id);
    const running = this.allServers.filter(({ process, volume }) => process !== undefined && volume.clusterId !== 0);
    const rivals = running
      .map(({ volume }) => this.ledger.cluster(volume.clusterId))
      .filter((each) => each !== cluster);
    if (rivals.length > 0) for (const each of [cluster, ...rivals]) each.hasHadRival = true;
    if (configuration.roster?.isHeld) this.#onHeld(server, cluster, rivals);
  }

  #onHeld({ id }: Server, cluster: Cluster, rivals: readonly Cluster[]): void {
    cluster.isHeld = true;
    if (!cluster.hasHadRival) this.violate('every error has a cause', `${id} is held, and no other cluster has run`);
    const working = rivals.find(({ hasBegun, isHeld }) => hasBegun && !isHeld);
    if (cluster === this.ledger.current && working !== undefined) this.ledger.switchTo(working, 'superseded');
  }

  onRollback({ id }: Server): void {
    this.note(`${id} opens a log that has lost its end`);
    this.#hasRolledBack = true;
  }

  #isDisturbed({ replicaId }: Server): boolean {
    return [...this.#disturbances].some(([{ kind }, id]) => kind === 'freeze' || id === replicaId);
  }

  #hasHadContact({ process }: Server): boolean {
    return this.nowMs - (this.#contacts.get(process) ?? this.nowMs) >= CONTACT_MS;
  }

  #sample(): void {
    // Until the first leader, the operator runs graft init wherever it is accepted, also on a replaced volume.
    if (this.ledger.current === undefined)
      for (const { volume } of this.#founders) volume.isMarked ||= volume.clusterId === 0;
    const servers = this.allServers;
    for (const server of servers) {
      const { volume, process, program, replicaId } = server;
      if (server.isInService && volume.failure !== 'noticed') this.ledger.markUsable(volume.storageId);
      const cluster = this.ledger.cluster(volume.clusterId);
      if (cluster.hasBegun) continue;
      const isRival = (other: Server): boolean =>
        other.isLeader && other.replicaId !== replicaId && !this.#isDisturbed(other);
      const isUndisturbed = !this.#isDisturbed(server) && program !== undefined && volume.failure === undefined;
      if (!isUndisturbed || !servers.some(isRival)) this.#contacts.delete(process);
      else if (!this.#contacts.has(process)) this.#contacts.set(process, this.nowMs);
      const isRecovered = cluster.excuse !== undefined && cluster.excuse !== 'refounded';
      if (isRecovered && cluster.objection === undefined && this.#hasHadContact(server)) {
        this.note('a recovered node runs beside a working cluster');
        cluster.objection = `it was running beside a working one at ${this.nowMs} ms`;
      }
    }
    this.clock.setTimer(SAMPLE_MS, () => this.#sample());
  }

  #runClient(random: PlanRandom): void {
    const { clients } = this;
    const servers = this.allServers.filter(({ isInService }) => isInService);
    const server = random.pick(servers);
    const kind = random.weighted({ write: 11, lock: 4, read: 5 });
    const ttlMs = random.pick([2_000, 600_000, 600_000]);
    this.request(server, async () => {
      if (kind === 'read') return await clients.read(server);
      await clients.write(server, kind === 'lock' ? ttlMs : undefined);
      // The operator needs something to restore.
      if (clients.backups.length === 0) await clients.backUp(server);
    });
    this.later(random.upTo(MAX_THINK_TIME_MS), () => this.#runClient(random));
  }

  // ---------------------------------------------------------------- for the engine

  protected get view(): ReplicaView {
    return this;
  }

  protected resolveRole(role: Whom): string {
    return (this.servers.find(({ isLeader }) => (role === 'FOLLOWER' ? !isLeader : isLeader)) ?? this.servers[0]).id;
  }

  protected describeFault(fault: OperatorFault, nameOf: (whom: Whom) => string): string {
    return describeOperatorFault(fault, nameOf);
  }

  protected frameEvent(kind: 'sent' | 'delivered' | 'lost', from: string, { to, bytes }: FrameFacts): ReplicaEvent {
    return { kind, from, to, bytes: bytes.length };
  }

  protected inject(fault: OperatorFault): EndOfFault {
    const end = isAction(fault) ? this.operator.perform(fault) : this.injectCommon(fault);
    if (!['isolate', 'freeze', 'pause', 'failWrites', 'hangWrites', 'fillDisk'].includes(fault.kind)) return end;
    this.#disturbances.set(fault, this.find(fault.whom).id);
    this.#contacts.clear();
    return () => {
      this.#disturbances.delete(fault);
      end?.();
    };
  }
}

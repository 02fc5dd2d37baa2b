import type { Rng } from '../../../../src/base/random.ts';
import { MapMachine } from '../../../../src/map/map-machine.ts';
import {
  forceNewCluster,
  type LogStorage,
  type ReplicationOptions,
  restoreSnapshot,
} from '../../../../src/replica/index.ts';
import { never } from '../../../../src/testing/disk/write-faults.ts';
import type { EndOfFault } from '../../../../src/testing/engine/fault-injector.ts';
import type { Playback } from '../../../../src/testing/engine/runner.ts';
import { derivedRng } from '../../../../src/testing/random.ts';
import {
  REPLICA_CLUSTER_NAME,
  type ReplicaEvent,
  type ReplicaMachine,
} from '../../../../src/testing/replicas/machine.ts';
import type { ReplicaFault } from '../../../../src/testing/replicas/plan.ts';
import type { ReplicaObservers } from '../../../../src/testing/replicas/world.ts';
import { decodeSnapshotFile, splitChunks } from '../../../support/snapshot-files.ts';
import { startFirstVersionMap } from './first-version-map.ts';
import { ListWatch } from './list-watch.ts';
import { MapWorld, type StringMap } from './map-world.ts';
import { describeMemberFault, type MemberPlan, type Operation } from './member-plan.ts';

type Machine = ReplicaMachine<StringMap>;

/** How the operator starts the replica of a machine. */
interface Setup {
  /** The option `cluster.voters`. */
  voters: readonly string[] | undefined;
  options: Pick<ReplicationOptions, 'join' | 'role' | 'rejoin'>;
  /** Whether it knows only format 1, and version 1 of the map. */
  isOld: boolean;
  /** Whether its directory belongs to a cluster that has been replaced. */
  isSurvivor: boolean;
  /** The number of faults that keep messages of the log from it. */
  deafness: number;
}

/** A supervisor restarts a process that has ended after this long. */
const RESTART_MS = 300;
/** Longer than an election timeout. */
const AMBUSH_MS = 1_500;

/** A {@link MapWorld} with an operator, who changes the members, upgrades them, and recovers the cluster. */
export class MemberWorld extends MapWorld {
  declare readonly plan: MemberPlan;
  readonly #rng = derivedRng(this.plan.seed, 'operator');
  readonly #setups = new Map<string, Setup>();
  readonly #lists = new ListWatch({
    broken: (invariant, text) => this.violate(invariant, text),
    note: (text) => this.note(text),
    onPromotion: (id, leader) => this.#onPromotion(id, leader),
    nowMs: () => this.nowMs,
    isOld: (id) => this.#setupOf(id).isOld,
    trustsClocks: this.plan.reads === 'lease',
  });
  /** From then on the cluster may leave format 1, and cannot be rolled back. */
  #mayHaveChanged = false;
  /** Once all founders are upgraded, the map's version rises, and a rollback has to be to code that supports it (replica seed 183). */
  #mayBeRaised = false;
  /** The operation that waits for the next promotion. */
  #ambush: Operation | undefined;
  #isHealed = false;
  #backup: { readonly bytes: Uint8Array; readonly acknowledged: string[] } | undefined;
  /** Set by a recovery: the last entry that the old cluster is known to have applied. */
  #lastOldIndex: number | undefined;

  constructor(plan: MemberPlan, observers?: ReplicaObservers) {
    super(plan, observers);
    this.logs.listener = this.#lists;
    for (const machine of this.machines) {
      const isFounder = plan.founders.includes(machine.id);
      const voters = isFounder ? plan.founders : undefined;
      const isOld = isFounder && plan.story === 'upgrade';
      this.#setups.set(machine.id, { voters, options: { join: !isFounder }, isOld, isSurvivor: false, deafness: 0 });
      machine.isInService = isFounder;
    }
  }

  // ---------------------------------------------------------------- replicas and clients

  override async startReplica(given: ReplicationOptions & { readonly storage: LogStorage }): Promise<StringMap> {
    const { id, rpc } = given;
    const setup = this.#setupOf(id);
    const machine = this.machine(id);
    const { process } = machine;
    const openChannel = rpc.openChannel.bind(rpc);
    rpc.openChannel = (context, signal) =>
      openChannel({ ...context, receive: (...args) => setup.deafness > 0 || context.receive(...args) }, signal);
    const cluster = { name: REPLICA_CLUSTER_NAME, voters: setup.voters };
    const more = setup.isOld ? { storage: { ...given.storage, format: undefined } } : setup.options;
    const map = await super.startReplica({ ...given, cluster, ...more }).catch((error) => {
      if (error?.code !== 'CLUSTER_REPLACED') throw error;
      if (process?.isAlive()) this.#onReplaced(machine);
      return never();
    });
    map.replica.election.on('stateChange', ({ to }) => {
      if (to === 'CLOSED') this.clock.setTimer(0, () => process?.isAlive() && this.#onClosed(machine));
    });
    return map;
  }

  override async operate(map: StringMap, random: Rng): Promise<void> {
    if (!this.#setupOf(map.replica.id).isSurvivor) await super.operate(map, random);
  }

  protected override mayUseFeatures(map: StringMap): boolean {
    if (this.#setupOf(map.replica.id).isOld || !super.mayUseFeatures(map)) return false;
    this.#mayHaveChanged = true;
    return true;
  }

  override onFeatureUsed(): void {
    if (this.plan.story === 'upgrade') this.note('a transaction succeeds after an upgrade');
    const old = this.machines.find(({ id }) => this.#hasFirstVersion(id) && !this.#lists.mayBeRemoved.has(id));
    if (old) this.violate('features wait for all', `a transaction succeeds while ${old.id} has version 1 of the map`);
  }

  protected override startMap(options: ReplicationOptions): Promise<StringMap> {
    return this.#hasFirstVersion(options.id) ? startFirstVersionMap(options) : super.startMap(options);
  }

  #hasFirstVersion(id: string): boolean {
    return this.#setupOf(id).isOld && !this.#mayBeRaised;
  }

  protected override emit(event: ReplicaEvent): void {
    super.emit(event);
    // Each member's role is checked when it is read.
    this.learners.clear();
    if (event.kind === 'diskLost') this.#onDiskLost(event.by);
    if (event.kind !== 'error') return;
    const { by, code, text } = event;
    const isUnasked = !this.#lists.mayBeRemoved.has(by);
    if (code === 'MEMBER_REMOVED' && isUnasked) this.violate('removals are asked for, and last', text);
    if (code === 'MALFORMED_MESSAGE' && isUnasked) this.violate('format 2 waits for all', `${by}: ${text}`);
  }

  #onDiskLost(id: string): void {
    const setup = this.#setupOf(id);
    this.#lists.lose(this.logs.logOf(id)?.log.storageId);
    setup.isSurvivor = false;
    // A single founder that reaches nobody would begin again, so the manual says to replace its `voters` (rule 40).
    if (setup.voters?.length !== 1 && this.#lastOldIndex === undefined) return;
    Object.assign(setup, { voters: undefined, options: { join: true } });
  }

  /** A replica has closed by itself. After a removal, a supervisor may start it again. */
  #onClosed(machine: Machine): void {
    if (this.#setupOf(machine.id).isSurvivor) {
      this.#onReplaced(machine);
      return;
    }
    machine.crash('kill');
    if (this.#lists.mayBeRemoved.has(machine.id) && this.#rng.next() < 0.5) machine.isInService = false;
    this.clock.setTimer(RESTART_MS, () => machine.start());
  }

  #onReplaced(machine: Machine): void {
    this.note('a survivor of the old cluster stops');
    machine.loseDisk();
    machine.start();
  }

  // ---------------------------------------------------------------- operations

  protected override resolveRole(): string | undefined {
    return (this.machines.find(({ program }) => program?.replica.election.isLeader()) ?? this.machines[0])?.id;
  }

  protected override describeFault(fault: ReplicaFault | Operation): string {
    return describeMemberFault(fault);
  }

  protected override mayLoseDisk(id: string): boolean {
    const { current } = this.#lists;
    // Format 1 replaces one directory at a time (rule 22).
    const isSettled =
      current.every(({ roster }) => roster !== undefined) ||
      this.plan.founders.every((each) => this.machine(each).isVoter);
    const hasBegun = this.leaders.size > 0 && current.length > 0;
    return hasBegun && isSettled && this.#lists.hasMajorityWithout(this.logs.logOf(id)?.log.storageId);
  }

  protected override inject(fault: ReplicaFault | Operation): EndOfFault {
    if (fault.kind !== 'operation') return super.inject(fault);
    const machine = this.machine(this.find(fault.whom).id);
    const setup = this.#setupOf(machine.id);
    switch (fault.action) {
      case 'deafen':
        setup.deafness += 1;
        return () => {
          setup.deafness -= 1;
        };
      case 'ambush':
        this.#ambush = fault;
        return undefined;
      case 'destroy':
        if (this.plan.story === 'upgrade' || !this.mayLoseDisk(machine.id)) return undefined;
        machine.loseDisk();
        machine.isInService = false;
        return undefined;
      case 'join':
      case 'joinAsLearner':
      case 'rejoin':
        return this.#join(fault.action, machine);
      case 'upgrade':
      case 'rollBack':
        return this.#deploy(machine, fault.action === 'rollBack');
      case 'backUp':
        return this.#call(fault.via, async (map) => {
          const acknowledged = [...this.acknowledged];
          this.#backup = { bytes: await backupOf(map), acknowledged };
        });
      case 'restore':
      case 'force':
        this.#recover(fault, machine).catch((cause) => this.abort(cause));
        return undefined;
      default:
        return this.#change(fault, machine);
    }
  }

  #onPromotion(id: string, leader: string): void {
    const ambush = this.#ambush;
    this.#ambush = undefined;
    if (ambush === undefined || this.#isHealed) return;
    const forMs = AMBUSH_MS + ambush.forMs;
    this.strike({ ...ambush, action: 'deafen', whom: id, forMs });
    const others = this.machines.filter((each) => each.id !== id && each.id !== leader);
    const faults: readonly ReplicaFault[] =
      this.#rng.next() < 0.5
        ? [{ kind: 'crash', whom: leader, how: 'kill', forMs: RESTART_MS }]
        : others.map((other) => ({ kind: 'cut', from: leader, to: other.id, ways: 'both', forMs }));
    // The configuration has time to reach the other voters and the leader's disk.
    this.clock.setTimer(this.plan.maxSyncMs + 25, () => {
      for (const fault of this.#isHealed ? [] : faults) this.strike(fault);
    });
  }

  #join(action: 'join' | 'joinAsLearner' | 'rejoin', wanted: Machine): undefined {
    const isOut = ({ isInService, program }: Machine): boolean =>
      !isInService || program?.replica.election.status().replica?.role === 'removed';
    const machine = [wanted, ...this.machines].find(isOut);
    if (machine === undefined || this.#setupOf(machine.id).isOld) return;
    const options = { join: true, rejoin: action === 'rejoin', role: action === 'joinAsLearner' ? 'learner' : 'voter' };
    Object.assign(this.#setupOf(machine.id), { voters: undefined, options });
    if (options.rejoin) this.#lists.mayReturn.add(machine.id);
    this.#mayHaveChanged = true;
    machine.crash('kill');
    machine.isInService = true;
    machine.start();
  }

  #deploy(machine: Machine, isOld: boolean): undefined {
    const setup = this.#setupOf(machine.id);
    if (setup.isOld === isOld || (isOld && this.#mayHaveChanged)) return;
    if (isOld) this.note('a member is rolled back');
    setup.isOld = isOld;
    const areAllUpgraded = this.plan.founders.every((id) => !this.#setupOf(id).isOld);
    this.#mayBeRaised ||= areAllUpgraded;
    // Founders that are all upgraded before they have agreed found the cluster in format 2 (replica seed 4863).
    const isFounded = this.#lists.current.length > 0;
    if (!isFounded && areAllUpgraded) this.#mayHaveChanged = true;
    machine.crash('kill');
    machine.start();
  }

  #change({ action, via }: Operation, machine: Machine): undefined {
    const { id } = machine;
    const ids = action === 'removeTwo' ? [id, via] : [id];
    this.#mayHaveChanged = true;
    if (action === 'add') this.#lists.mayReturn.add(id);
    else if (action !== 'promote' && action !== 'demote') for (const each of ids) this.#lists.mayBeRemoved.add(each);
    const wasLeader = machine.program?.replica.election.isLeader() === true;
    this.#call(action === 'leave' ? id : via, async ({ replica }) => {
      if (action === 'add' || action === 'promote' || action === 'demote') await replica.members[action](id);
      else if (action === 'leave' && replica.id === id) await replica.leave();
      else await replica.members.remove(...ids);
      this.note(`${action} succeeds`);
      if (wasLeader && action === 'remove') this.note('a leader is removed');
    });
  }

  /** Runs a request of the operator in an upgraded process. */
  #call(via: string, request: (map: StringMap) => Promise<void>): undefined {
    const isFit = ({ id, program }: Machine): boolean =>
      program !== undefined && !this.#setupOf(id).isOld && !this.#setupOf(id).isSurvivor;
    const { process, program } = [this.machine(via), ...this.machines].find(isFit) ?? {};
    process?.clock.admit(() => {
      request(program).catch((error) => {
        if (error?.name === 'GraftError' && error.code !== 'INTERNAL') this.note(`a request fails with ${error.code}`);
        else this.abort(error);
      });
    });
  }

  /** Stops all machines, and makes `first` a new cluster. The others lose their disks, except perhaps a survivor. */
  async #recover({ action, via }: Operation, first: Machine): Promise<void> {
    const backup = action === 'restore' ? this.#backup : undefined;
    const applied = ({ program }: Machine): number => program?.replica.election.status().replica?.appliedIndex ?? 0;
    if (backup === undefined && applied(first) === 0) return;
    const { id, program } = first;
    this.acknowledged = backup?.acknowledged ?? this.acknowledged.filter((key) => program?.peek(key) === key);
    this.keys = this.keys.map((key) => `${key} after the recovery`);
    this.features?.onRecovery();
    this.#lastOldIndex = Math.max(...this.machines.map(applied));
    // A survivor that is a majority of the old cluster would keep the new one from beginning.
    const maySurvive =
      via !== id && applied(this.machine(via)) > 0 && this.#lists.current.every(({ seats }) => seats.length > 1);
    await this.#startNewCluster(first, { survivor: maySurvive ? via : undefined, file: backup?.bytes });
  }

  /** Restores the backup `file` on `first`, or without one forces its log. */
  async #startNewCluster(first: Machine, { survivor, file }: { survivor?: string; file?: Uint8Array }): Promise<void> {
    const { id } = first;
    const running = this.machines.filter((machine) => machine.isInService || machine === first);
    for (const machine of this.machines) {
      machine.crash('kill');
      machine.isInService = false;
      if (machine.id === survivor) this.#setupOf(survivor).isSurvivor = true;
      else if (machine !== first || file !== undefined) machine.loseDisk();
    }
    const options = {
      storage: first.offlineStorage,
      id,
      name: REPLICA_CLUSTER_NAME,
      clock: this.clock,
      rng: this.#rng,
    };
    const { clusterId } = await (file ? restoreSnapshot({ ...options, file }) : forceNewCluster(options));
    this.#lists.recovered(clusterId);
    this.note(file ? 'a backup is restored' : 'a new cluster is forced');
    Object.assign(this.#setupOf(id), { voters: [id], options: {} });
    for (const machine of running) {
      machine.isInService = true;
      machine.start();
    }
  }

  // ---------------------------------------------------------------- the end

  override heal(): void {
    this.#isHealed = true;
    for (const machine of this.machines) this.#deploy(machine, false);
    super.heal();
  }

  protected override async converge(playback: Playback<ReplicaFault>): Promise<void> {
    if (!this.#lists.hasMajorityWithout()) {
      // A member has gone just as a change made it necessary. No protocol could have known.
      this.note('a majority is lost');
      this.verify();
      return;
    }
    await super.converge(playback);
    const [founder] = this.machines;
    if (this.plan.story !== 'growth' || !founder?.isInService || !this.mayLoseDisk(founder.id)) return;
    this.note('a single founder returns with an empty disk');
    founder.loseDisk();
    Object.assign(this.#setupOf(founder.id), { voters: this.plan.founders, options: {} });
    const [leader, follower] = [true, false].map((leads) =>
      this.machines.find(({ program }) => {
        const status = program?.replica.election.status();
        return status?.replica?.role === 'voter' && status.isLeader === leads;
      }),
    );
    // Only a follower tells it of the cluster, until its wait is over.
    if (leader && follower)
      this.strike({ kind: 'cut', from: founder.id, to: leader.id, ways: 'both', forMs: AMBUSH_MS });
    founder.start();
    await super.converge(playback);
  }

  /** Each replica has to learn that it is removed, or to get its final role and write. */
  protected override async readFinalState(map: StringMap): Promise<void> {
    const { id, election } = map.replica;
    const role = election.status().replica?.role;
    if (this.#setupOf(id).isSurvivor) {
      if (election.term > this.clock.wallMs() / 2)
        this.violate('one cluster', `the survivor ${id} follows the new cluster`);
      throw new Error('it belongs to the old cluster');
    }
    if (role === 'removed') return;
    if (role !== 'voter' && role !== 'learner') throw new Error(`it is ${role}`);
    await super.readFinalState(map);
    if (this.#lastOldIndex !== undefined) await this.#checkVersions(map, this.#lastOldIndex);
    // A full map still takes deletions.
    await (this.plan.features?.limits.maxBytes ? map.delete('last') : map.set('last', `${id} at ${this.nowMs}`));
  }

  /** A client may know any version up to the old cluster's last entry. */
  async #checkVersions(map: StringMap, lastOldIndex: number): Promise<void> {
    const file = decodeSnapshotFile(await backupOf(map));
    const machine = new MapMachine<string>();
    machine.restore([...splitChunks(file.snapshot.state)].slice(1));
    const found = [...machine.view().entries([''])].find(({ version }) => version <= lastOldIndex);
    if (found === undefined) return;
    this.violate(
      'versions rise',
      `${found.key} has version ${found.version}, and the old cluster had reached ${lastOldIndex}`,
    );
  }

  #setupOf(id: string): Setup {
    return this.#setups.get(id);
  }
}

async function backupOf(map: StringMap): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const part of await map.snapshot()) parts.push(part);
  return Buffer.concat(parts);
}

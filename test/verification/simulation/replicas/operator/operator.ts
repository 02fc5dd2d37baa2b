import { GraftError } from '../../../../../src/base/errors.ts';
import { forceNewCluster, restoreSnapshot } from '../../../../../src/replica/index.ts';
import { NodeClock } from '../../../../../src/testing/clock/node-clock.ts';
import { never } from '../../../../../src/testing/disk/write-faults.ts';
import type { EndOfFault } from '../../../../../src/testing/engine/fault-injector.ts';
import { PlanRandom, seededRng } from '../../../../../src/testing/random.ts';
import { REPLICA_CLUSTER_NAME } from '../../../../../src/testing/replicas/machine.ts';
import { type Action, type Call, CLOCK_ERRORS_MS, isCall } from './plan.ts';
import type { Server } from './server.ts';
import { keysIn } from './volume.ts';
import type { OperatorWorld } from './world.ts';

/** A use of `restoreSnapshot`, or of `forceNewCluster` if there is no backup. */
interface Recovery {
  readonly backup: Buffer | undefined;
  readonly manner: Action['manner'];
  readonly random: PlanRandom;
}

const DESTRUCTIVE: readonly Action['kind'][] = ['failDisk', 'vanish', 'refill', 'replaceMachine', 'restore', 'force'];
/** About the number of disk operations in a restore. */
const RECOVERY_STEPS = 24;

/** Performs the actions of a plan, without checking whether the cluster can afford them. */
export class Operator {
  readonly #world: OperatorWorld;

  constructor(world: OperatorWorld) {
    this.#world = world;
  }

  perform(action: Action): EndOfFault {
    const world = this.#world;
    const { kind, whom, forMs, salt } = action;
    const server = world.serverOf(whom);
    const random = new PlanRandom(seededRng(salt));
    if (isCall(kind)) return this.#call(action, server, random);
    switch (kind) {
      case 'stepClock':
      case 'bootWithWrongDate': {
        const errorMs = random.pick(CLOCK_ERRORS_MS) * random.pick([1, 1, -1]);
        if (kind === 'bootWithWrongDate') server.crash('powerCut');
        world.stepClock(server, errorMs);
        server.start();
        return () => world.stepClock(server, -errorMs);
      }
      case 'crashLoop':
        for (let afterMs = 0; afterMs < forMs; afterMs += random.upTo(600)) {
          world.later(afterMs, () => {
            server.crash(random.pick(['kill', 'powerCut']));
            server.start();
          });
        }
        return undefined;
      case 'fillDisk': {
        const { volume } = server;
        void volume.usedBytes().then((bytes) => {
          volume.capacityBytes = bytes + random.pick([0, 0, 8_192, 20_480]);
        });
        return () => {
          volume.capacityBytes = Number.POSITIVE_INFINITY;
        };
      }
      default:
        // Founding needs every founder (rule 22), and until then there is nothing to lose.
        if (world.ledger.current !== undefined) world.spawn(this.#changeDirectory(action, server, random));
        return undefined;
    }
  }

  async #changeDirectory({ kind, manner, forMs }: Action, server: Server, random: PlanRandom): Promise<void> {
    const world = this.#world;
    if (world.plan.sparesQuorum && DESTRUCTIVE.includes(kind) && !world.hasQuorumWithout(server)) {
      return world.note('skipped, since the quorum needs that directory');
    }
    switch (kind) {
      case 'failDisk':
        server.volume.failure ??= 'latent';
        return;
      case 'vanish':
        return server.volume.vanish();
      case 'corruptFile':
      case 'removeFile':
        return world.note(await server.volume.damage(kind, random));
      case 'refill':
        return this.refill(server, random.chance(0.5) ? server.options : { join: true });
      case 'join': {
        const joiner = world.servers.find(({ isInService }) => !isInService) ?? server;
        return this.restart(joiner, {
          join: true,
          rejoin: random.chance(0.5),
          role: random.pick(['voter', 'learner']),
        });
      }
      case 'replaceMachine': {
        const old = world.predecessorOf(server);
        old.disable();
        old.attach(server.volume);
        old.options = server.options;
        this.refill(server, { join: true });
        return world.later(forMs, () => {
          world.note('a replaced machine boots again');
          old.enable();
        });
      }
      default: {
        const { backups } = world.clients;
        if (kind.startsWith('restore') && backups.length === 0) return;
        const recovery = { backup: kind.startsWith('restore') ? random.pick(backups) : undefined, manner, random };
        await (kind.endsWith('Runbook')
          ? this.#carelessRunbook(server, recovery)
          : this.#recoverAlone(server, recovery));
      }
    }
  }

  restart(server: Server, options: Server['options']): void {
    server.disable();
    server.options = options;
    server.enable();
  }

  refill(server: Server, options: Server['options']): void {
    server.disable();
    server.attach();
    this.#world.note(`${server.id} gets an empty directory, and the options ${JSON.stringify(options)}`);
    this.restart(server, options);
  }

  // ---------------------------------------------------------------- calls

  #call({ kind, via, manner }: Action, target: Server, random: PlanRandom): undefined {
    const world = this.#world;
    // Only a leader can transfer, so most of those calls should reach it.
    const server = world.serverOf(kind === 'transfer' && random.chance(0.7) ? 'LEADER' : via);
    const call = (signal?: AbortSignal): void =>
      world.request(server, async () => {
        await this.#send(kind, server, target.id, signal);
        world.note(`${kind} succeeds`);
      });
    const interruption = new AbortController();
    call(interruption.signal);
    if (manner.startsWith('interrupted')) {
      world.later(random.upTo(40), () => {
        if (random.chance(0.5)) interruption.abort();
        else world.strike({ kind: 'crash', whom: server.id, how: 'powerCut', forMs: 100 });
      });
    }
    if (manner === 'twice') world.later(random.pick([0, 20, 500]), call);
    if (manner === 'interrupted and repeated') world.later(500, call);
  }

  #send(call: Call, server: Server, id: string, signal: AbortSignal | undefined): Promise<unknown> {
    const { replica } = server.program;
    switch (call) {
      case 'remove':
        return replica.members.remove(id);
      case 'leave':
        return replica.leave();
      case 'transfer':
        return id === replica.id ? replica.election.stepDown() : replica.election.transfer({ to: id });
      case 'compact':
        return replica.takeSnapshot();
      case 'backUp':
        return this.#world.clients.backUp(server, signal);
      case 'backUpStale':
        return this.#world.clients.backUpStale(server, server.process.clock, signal);
      default:
        return replica.members[call](id, { signal });
    }
  }

  // ---------------------------------------------------------------- recoveries

  /** Tries to repair one node with a tool that is meant for a lost cluster. */
  async #recoverAlone(server: Server, recovery: Recovery): Promise<void> {
    server.disable();
    if (recovery.backup !== undefined && recovery.random.chance(0.8)) server.attach();
    await this.recover(server, recovery, 'restoredAlone');
    server.enable();
  }

  /** Follows docs/operations/recovery.md from any survivor. It may overlook a machine, or leave out `join`. */
  async #carelessRunbook(first: Server, recovery: Recovery): Promise<void> {
    const { random, backup } = recovery;
    const { servers, allServers, ledger } = this.#world;
    const overlooked = random.chance(0.2) ? random.pick(servers) : undefined;
    const others = servers.filter((each) => each.isInService && each !== first && each !== overlooked);
    for (const server of [first, ...others]) server.disable();
    if (backup !== undefined) first.attach();
    const isRecovered = await this.recover(first, recovery);
    // With nothing left of the old cluster, the new one has to begin without further help.
    if (isRecovered && !allServers.some(({ isInService }) => isInService) && allServers.length === servers.length) {
      ledger.switchTo(ledger.cluster(first.volume.clusterId));
    }
    first.enable();
    const usesJoin = random.chance(0.5);
    for (const server of others) {
      if (isRecovered) this.refill(server, usesJoin ? { join: true } : server.options);
      else server.enable();
    }
  }

  /** Runs the tool on a stopped machine. Resolves with whether its last run has succeeded. */
  async recover(
    server: Server,
    recovery: Recovery,
    restoredAs: 'restored' | 'restoredAlone' = 'restored',
  ): Promise<boolean> {
    const world = this.#world;
    const { backup, manner, random } = recovery;
    const { volume } = server;
    const tool = backup === undefined ? 'forceNewCluster' : 'restoreSnapshot';
    const first = manner.startsWith('interrupted') ? Math.floor(random.upTo(RECOVERY_STEPS)) : Infinity;
    let outcome = '';
    for (const maxSteps of manner === 'once' || manner === 'interrupted' ? [first] : [first, Infinity]) {
      const before = await volume.inspect();
      outcome = await this.#runTool(server, recovery, maxSteps);
      world.note(`${tool} ${outcome}`);
      // A run that was interrupted or has failed may have taken effect.
      const { clusterId = 0, configuration } = (await volume.inspect()) ?? {};
      if (clusterId === 0 || (clusterId === before?.clusterId && outcome !== 'succeeds')) continue;
      const keys = backup === undefined ? before.keys : keysIn(backup);
      const lost = [...(before?.keys ?? [])].find((key) => !keys.has(key));
      if (lost !== undefined)
        world.violate('no acknowledged write is lost', `${tool} overwrites ${lost} on ${server.id}`);
      world.ledger.recovered(clusterId, backup === undefined ? 'forced' : restoredAs, keys);
      world.ledger.committed(configuration);
      // A frozen network still holds messages of the old cluster.
      world.ledger.cluster(clusterId).hasHadRival ||= world.network.inFlight > 0;
      volume.clusterId = clusterId;
      volume.isRefused = false;
      // Whatever the tool has accepted must start.
      volume.isDamaged = outcome !== 'succeeds' && (volume.isDamaged || backup !== undefined);
    }
    return outcome === 'succeeds';
  }

  /** The machine loses power after `maxSteps` disk operations. */
  #runTool(
    { volume, replicaId: id, clockErrorMs }: Server,
    { backup, random }: Recovery,
    maxSteps: number,
  ): Promise<string> {
    return new Promise((resolve, reject) => {
      let steps = 0;
      const storage = volume.storage(async (_step, apply) => {
        if (steps++ < maxSteps) return apply();
        volume.disk.powerCut();
        resolve('is interrupted');
        await never();
      });
      const clock = new NodeClock(this.#world.clock, { wallOffsetMs: clockErrorMs });
      const options = { storage, id, name: REPLICA_CLUSTER_NAME, clock, rng: { next: () => random.upTo(1) } };
      (backup === undefined ? forceNewCluster(options) : restoreSnapshot({ ...options, file: backup })).then(
        () => resolve('succeeds'),
        (error) => (isExpected(error) ? resolve(`fails with ${error.code}`) : reject(error)),
      );
    });
  }
}

/** Whether a call may fail in this way. */
export function isExpected(error: Error): boolean {
  return error instanceof GraftError ? error.code !== 'INTERNAL' : error.name === 'AbortError';
}

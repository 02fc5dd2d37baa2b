import type { Playback } from '../../../../../src/testing/engine/runner.ts';
import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';
import type { OperatorFault } from './plan.ts';
import type { Server } from './server.ts';
import type { OperatorWorld } from './world.ts';

/** Longer than two backoffs after a snapshot that could not be written. */
const MAX_REPAIR_MS = 30_000;
const ROUND_MS = 250;
/** How long a cluster that may have lost its majority gets to show that it has not. */
const RECOVER_AFTER_MS = 2_000;
const JOIN = { join: true, rejoin: true } as const;

/**
 * A careful operator, who takes over when the faults have ended and does only what the runbooks say. It restarts no
 * replica that merely hangs, and replaces a failed disk only as part of a recovery.
 */
export class Repair {
  readonly #world: OperatorWorld;
  readonly #random: PlanRandom;
  /** The processes that have a probe in flight, or have written and read. */
  readonly #probes = new Map<Server['process'], 'pending' | 'passed'>();

  constructor(world: OperatorWorld) {
    this.#world = world;
    this.#random = new PlanRandom(derivedRng(world.plan.seed, 'repair'));
  }

  /** Waits until every replica with a working disk serves. Resolves with false if no cluster is left. */
  async run(playback: Playback<OperatorFault>): Promise<boolean> {
    const world = this.#world;
    // Two clusters that a partition has kept apart decide by themselves which one continues.
    const isRival = (server: Server): boolean =>
      server.program !== undefined && world.isForeign(server) && world.ledger.cluster(server.volume.clusterId).hasBegun;
    await playback.wait(RECOVER_AFTER_MS, () => !world.servers.some(isRival));
    const endMs = world.nowMs + MAX_REPAIR_MS;
    let quorumAtMs = world.nowMs;
    while (world.nowMs < endMs) {
      if (world.hasQuorumWithout() && !world.ledger.current?.isHeld) quorumAtMs = world.nowMs;
      if (world.nowMs - quorumAtMs >= RECOVER_AFTER_MS) {
        this.#saveMemories();
        await playback.wait(ROUND_MS);
        if (!(await this.#recover())) return false;
        quorumAtMs = world.nowMs;
      }
      if (world.servers.some((server) => server.isLeader && this.#world.isUsable(server))) this.#repairReplicas();
      // An idle leader learns of its failed disk only from a write.
      const unaware = world.servers.find(({ isLeader, volume }) => isLeader && volume.failure !== undefined);
      if (unaware !== undefined) world.request(unaware, () => world.clients.write(unaware));
      await playback.wait(ROUND_MS);
      if (this.#expected.length > 0 && this.#expected.every((server) => this.#serves(server))) return true;
    }
    const stuck = this.#expected.filter((server) => !this.#serves(server)).map(describeServer);
    const damaged = world.servers.find(({ isLeader, volume }) => isLeader && volume.isDamaged);
    if (damaged !== undefined) stuck.unshift(`${damaged.id} leads on a damaged directory`);
    world.violate('the cluster commits after healing', `after ${MAX_REPAIR_MS} ms: ${stuck.join('; ')}`);
    return false;
  }

  get #expected(): readonly Server[] {
    return this.#world.servers.filter(({ isInService, volume }) => isInService && volume.failure === undefined);
  }

  #serves(server: Server): boolean {
    return this.#probes.get(server.process) === 'passed' && this.#world.isUsable(server);
  }

  #repairReplicas(): void {
    const { operator } = this.#world;
    for (const server of this.#expected) {
      const role = server.program?.replica.election.status().replica?.role;
      if (!this.#world.isUsable(server)) operator.refill(server, JOIN);
      else if (role === 'removed') operator.restart(server, JOIN);
      else if ((role === 'voter' || role === 'learner') && !this.#probes.has(server.process)) this.#probe(server);
    }
  }

  #probe(server: Server): void {
    const { process } = server;
    const { clients } = this.#world;
    this.#probes.set(process, 'pending');
    this.#world.request(server, async () => {
      try {
        await clients.write(server);
        await clients.read(server);
        this.#probes.set(process, 'passed');
      } catch (error) {
        this.#probes.delete(process);
        throw error;
      }
    });
  }

  /** A replica that has lost its directory may have the last copy in memory. */
  #saveMemories(): void {
    const world = this.#world;
    for (const server of world.servers.filter(({ volume }) => volume.isRefused)) {
      world.request(server, () => world.clients.backUpStale(server, server.process.clock));
    }
  }

  /** The runbook for a lost majority: force the newest survivor, or else restore the newest backup. */
  async #recover(): Promise<boolean> {
    const world = this.#world;
    const { operator, ledger, clients } = world;
    world.excuse(ledger.current.isHeld ? 'held' : 'majorityLost');
    const servers = world.servers.filter(({ isInService }) => isInService);
    for (const server of servers) server.disable();
    const recovery = { backup: undefined, manner: 'once', random: this.#random } as const;
    let first: Server | undefined;
    for (const server of await this.#survivorsAmong(servers)) {
      // The files of a failed disk can still be copied to a new one.
      server.volume.failure = undefined;
      if (await operator.recover(server, recovery)) first = server;
      else if (!server.volume.isDamaged) world.violate('every error has a cause', `${server.id} cannot be forced`);
      if (first !== undefined) break;
    }
    if (first === undefined) {
      const backup = clients.backups.at(-1);
      if (backup === undefined) {
        world.excuse('noCopy');
        return false;
      }
      [first] = servers;
      first.attach();
      await operator.recover(first, { ...recovery, backup });
    }
    ledger.switchTo(ledger.cluster(first.volume.clusterId));
    first.enable();
    for (const server of servers) if (server !== first) operator.refill(server, JOIN);
    return true;
  }

  /** The machines whose directories have entries, the newest log first. */
  async #survivorsAmong(servers: readonly Server[]): Promise<readonly Server[]> {
    const logs = await Promise.all(
      servers.map(async (server) => ({ server, ...(await server.volume.inspect())?.last })),
    );
    return logs
      .filter(({ index }) => index > 0)
      .sort((one, other) => other.term - one.term || other.index - one.index)
      .map(({ server }) => server);
  }
}

function describeServer({ id, program }: Server): string {
  if (program === undefined) return `${id} is down`;
  const { state, replica } = program.replica.election.status();
  return `${id} is ${state} and ${replica.role}, and has applied ${replica.appliedIndex} of ${replica.lastIndex} entries`;
}

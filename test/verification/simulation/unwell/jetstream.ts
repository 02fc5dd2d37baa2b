// Whole pools on JetStream, with the plans of pools on voters. The bucket takes the place of the voters on the network.
import { Pool } from '../../../../src/pool/member/pool.ts';
import { drainingWork, Machine, type SimulatedProcess } from '../../../../src/testing/engine/machine.ts';
import { type CommonFault, describeCommonFault } from '../../../../src/testing/engine/plan.ts';
import { Playback } from '../../../../src/testing/engine/runner.ts';
import { Simulation } from '../../../../src/testing/engine/simulation.ts';
import { everyPoolInvariant, findImbalance, findProblem } from '../../../../src/testing/pools/invariants.ts';
import type { MemberPlan, PoolPlan } from '../../../../src/testing/pools/plan.ts';
import { derivedRng } from '../../../../src/testing/random.ts';
import { MemoryBucket } from '../balance/memory-bucket.ts';
import { POOL_SCENARIO } from '../pools/scenario.ts';
import { DISKLESS_AILMENTS } from './ailments.ts';
import { ailmentCoverage } from './phase.ts';
import { drawUnwellPoolPlan, playPoolPhase } from './pools.ts';

const PROMISE_MS = 3_000;
const SERVER = 'nats';
const FAULTS = ['isolate', 'freeze', 'storm', 'crash', 'pause', 'suspend', 'restart'];
const NEEDING_VOTERS = ['a quorum is bound to the leader', 'durable before shown'];

function drawPlan(seed: number): PoolPlan {
  const plan = drawUnwellPoolPlan(seed);
  const scale = PROMISE_MS / plan.promiseMs;
  const schedule = plan.schedule
    .filter(({ kind, whom }) => FAULTS.includes(kind) && whom?.startsWith('v') !== true)
    .map((item) => ({ ...item, atMs: item.atMs * scale, forMs: item.forMs * scale }));
  const network = { ...plan.network, reorder: false, repeat: 0 };
  return { ...plan, voters: [], promiseMs: PROMISE_MS, network, schedule, quietAtMs: plan.quietAtMs * scale };
}

class BucketMember extends Machine {
  readonly #plan: MemberPlan;
  readonly #world: BucketPoolWorld;

  constructor(plan: MemberPlan, world: BucketPoolWorld, deps) {
    super(plan, deps);
    this.#plan = plan;
    this.#world = world;
  }

  status() {
    return this.program?.status();
  }

  isLeader(election: string): boolean {
    return this.program?.isLeader(election) ?? false;
  }

  protected async run(process: SimulatedProcess<Pool>): Promise<void> {
    const { clock, rng, isAlive } = process;
    const { plan, emit } = this.deps;
    const jetstream = this.#world.connect(this.id, process);
    const pool = await Pool.join({ name: plan.pool, member: this.id, jetstream, clock, rng });
    process.program = pool;
    for (const kind of ['elected', 'deposed']) {
      pool.on(kind, (leadership) => isAlive() && emit({ kind, by: this.id, ...leadership }));
    }
    pool.on('asyncError', (error) => this.reportError(process, error));
    // Work that is still stopping releases its election after a lost lease. Work that has returned does not.
    const work = plan.seed % 2 === 0 ? drainingWork(clock, this.#plan.drainMs) : () => undefined;
    const wanted = [...this.#plan.elections, ...(plan.shards === undefined ? [] : [{ shards: plan.shards }])];
    await Promise.all(wanted.map((each) => pool.lead(each, work)));
  }
}

/** It is a machine only so that faults can cut its links. */
class Server extends Machine {
  protected async run(process: SimulatedProcess): Promise<void> {
    process.program = { close: async () => undefined };
  }
}

class BucketPoolWorld extends Simulation {
  readonly elections = new Set<string>();
  readonly members = new Map<string, BucketMember>();
  readonly voters = new Map();
  readonly #bucket = new MemoryBucket(this.clock, derivedRng(this.plan.seed, 'bucket'));
  readonly #wins = new Map();
  readonly #endpoints = new Map();
  /** What happens when a frame arrives. The frames themselves are empty. */
  readonly #arrivals = new WeakMap<Uint8Array, () => void>();

  constructor(plan: PoolPlan, { hearers }) {
    super(plan, { invariants: everyPoolInvariant(plan).filter(({ name }) => !NEEDING_VOTERS.includes(name)), hearers });
    for (const member of plan.members) this.members.set(member.id, new BucketMember(member, this, this.deps));
    const receive = (bytes: Uint8Array) => this.#arrivals.get(bytes)();
    for (const machine of [new Server({ id: SERVER, rate: 1 }, this.deps), ...this.members.values()]) {
      this.addMachine(machine);
      this.#endpoints.set(machine.id, this.network.attach({ cluster: plan.pool, id: machine.id, receive }));
    }
  }

  connect(id: string, { clock, isAlive }: SimulatedProcess<Pool>) {
    const pipe = (from: string, to: string) => ({
      carry: (arrive: () => void) => {
        if (!isAlive()) return;
        const bytes = new Uint8Array();
        this.#arrivals.set(bytes, arrive);
        this.#endpoints.get(from).send(to, bytes);
      },
    });
    return this.#bucket.driverFor(clock, [pipe(id, SERVER), pipe(SERVER, id)]);
  }

  async play(playback: Playback): Promise<void> {
    await playback.injectFaults(() =>
      playPoolPhase(this, playback, [...this.#endpoints.keys()], 2 * PROMISE_MS, this.#wins),
    );
    // The liveness invariants end this loop if it takes too long.
    do await playback.wait(2 * PROMISE_MS);
    while ((findProblem(this) ?? findImbalance(this)) !== undefined);
    this.end();
  }

  protected get view() {
    return this;
  }

  protected override emit(event): void {
    if (event.kind === 'elected') {
      this.elections.add(event.election);
      this.#wins.set(event.election, event);
    }
    super.emit(event);
  }

  protected resolveRole(): string {
    return ([...this.members.values()].find((member) => member.isLeader('a')) ?? this.plan.members[0]).id;
  }

  protected describeFault(fault: CommonFault, nameOf): string {
    return describeCommonFault(fault, nameOf);
  }

  protected inject(fault: CommonFault) {
    return this.injectCommon(fault);
  }

  protected frameEvent(kind: string, from: string, { to }) {
    return { kind: 'note', text: `${from} -> ${to} ${kind}` };
  }
}

export const UNWELL_JETSTREAM = {
  ...POOL_SCENARIO,
  coverage: ailmentCoverage(DISKLESS_AILMENTS),
  drawPlan,
  start(plan: PoolPlan, observers, untilStep: number) {
    const world = new BucketPoolWorld(plan, observers);
    return { world, done: world.play(new Playback(world, untilStep)) };
  },
};

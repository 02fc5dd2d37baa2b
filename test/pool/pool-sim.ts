import { onTestFinished } from 'vitest';
import type { GraftError } from '../../src/base/errors.ts';
import {
  MemoryJournal,
  Pool,
  type PoolOptions,
  Voter,
  type VoterStartOptions,
  type Work,
} from '../../src/pool/index.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';
import { MemoryNetwork } from '../../src/testing/network/memory-network.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { seededRng } from '../../src/testing/random.ts';

export const VOTERS = ['v1', 'v2', 'v3'] as const;
export const ELECTION = 'nightly';

/** Work that ends when it is asked to, and remembers its runs. */
export class Job {
  readonly runs: { readonly term: number; isOver: boolean }[] = [];

  readonly work: Work = async ({ term, signal }) => {
    const run = { term, isOver: false };
    this.runs.push(run);
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    run.isOver = true;
  };

  get isRunning(): boolean {
    return this.runs.some(({ isOver }) => !isOver);
  }
}

/** A member and the parts of its process. */
export interface SimulatedMember {
  readonly pool: Pool;
  readonly clock: NodeClock;
  readonly job: Job;
  readonly errors: GraftError[];
  /** The events of this member, as `elected nightly` and `deposed nightly leaseExpired`. */
  readonly told: string[];
}

/** Voters and members on a simulated network, with one simulated clock. */
export class PoolSim {
  readonly clock = new SimulatedClock();
  readonly network = new MemoryNetwork({ clock: this.clock, delayMs: 1 });
  readonly journals = new Map(VOTERS.map((id) => [id, new MemoryJournal()]));
  readonly voters = new Map<string, Voter>();
  readonly members: SimulatedMember[] = [];
  #seed = 0;

  constructor() {
    onTestFinished(() => this.end());
  }

  async startVoter(id: (typeof VOTERS)[number], changes: Partial<VoterStartOptions> = {}): Promise<Voter> {
    const clock = new NodeClock(this.clock);
    const options = {
      id,
      voters: VOTERS,
      directory: this.journals.get(id) ?? new MemoryJournal(),
      rpc: new MockRpcDriver(this.network, { clock }),
      clock,
      rng: this.#rng(),
      ...changes,
    };
    const voter = await this.run(Voter.start(options));
    this.voters.set(id, voter);
    return voter;
  }

  async startVoters(): Promise<void> {
    for (const id of VOTERS) await this.startVoter(id);
  }

  async join(member: string, changes: Partial<PoolOptions> = {}): Promise<SimulatedMember> {
    const clock = new NodeClock(this.clock);
    const rpc = new MockRpcDriver(this.network, { clock });
    const pool = await this.run(Pool.join({ name: 'orders', member, rpc, clock, rng: this.#rng(), ...changes }));
    const joined: SimulatedMember = { pool, clock, job: new Job(), errors: [], told: [] };
    pool.on('elected', ({ election }) => joined.told.push(`elected ${election}`));
    pool.on('deposed', ({ election, reason }) => joined.told.push(`deposed ${election} ${reason}`));
    pool.on('asyncError', (error) => joined.errors.push(error));
    this.members.push(joined);
    return joined;
  }

  /** Starts three voters, and members that all want to lead {@link ELECTION}. Resolves when one does. */
  async elect(
    ...names: readonly string[]
  ): Promise<{ readonly leader: SimulatedMember; readonly others: SimulatedMember[] }> {
    await this.startVoters();
    for (const name of names) {
      const { pool, job } = await this.join(name);
      void pool.lead(ELECTION, job.work);
    }
    const leader = await this.untilLed();
    return { leader, others: this.members.filter((member) => member !== leader) };
  }

  /** Lets time pass until a member leads and does its work. */
  async untilLed(except?: SimulatedMember): Promise<SimulatedMember> {
    const leader = () =>
      this.members.find((each) => each !== except && each.pool.isLeader(ELECTION) && each.job.isRunning);
    await this.clock.advanceUntil(() => leader() !== undefined, 10_000);
    const found = leader();
    if (found === undefined) throw new Error('nobody leads');
    return found;
  }

  /** Lets time pass until `promise` has settled, and settles in the same way. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const settle = (): void => {
      settled = true;
    };
    promise.then(settle, settle);
    await this.clock.advanceUntil(() => settled, 60_000);
    return await promise;
  }

  async end(): Promise<void> {
    for (const { clock } of this.members) clock.resume();
    await this.run(Promise.all(this.members.map(({ pool }) => pool.close())));
    await this.run(Promise.all([...this.voters.values()].map((voter) => voter.close())));
  }

  #rng() {
    this.#seed += 1;
    return seededRng(this.#seed);
  }
}

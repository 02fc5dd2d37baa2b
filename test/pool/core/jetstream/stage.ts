import { parseNodeId } from '../../../../src/base/names.ts';
import { type ElectionName, parseElectionName } from '../../../../src/pool/core/ids.ts';
import type { IdentityRecord, ObservedWrite, Revision } from '../../../../src/pool/core/jetstream/records.ts';
import { electionOf, type ShardGroup } from '../../../../src/pool/core/shards.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { Weather } from '../../../verification/simulation/cores/links.ts';
import { Timeline } from '../../../verification/simulation/cores/timeline.ts';
import { PoolInvariants } from '../world/invariants.ts';
import {
  type BucketCommand,
  BucketMachine,
  type BucketMachineStart,
  type MakeBucketMember,
} from './world/bucket-machine.ts';
import type { BucketFault } from './world/faults.ts';
import { SimulatedBucket } from './world/simulated-bucket.ts';

export const ELECTION = parseElectionName('nightly');

function shardsOf({ group, shards }: ShardGroup): readonly ElectionName[] {
  return Array.from({ length: shards }, (_, shard) => electionOf(group, shard));
}

export interface BucketStageOptions {
  readonly makeMember?: MakeBucketMember;
  readonly promiseMs?: number;
  readonly elections?: readonly ElectionName[];
  /** The shards of which every member wants its share, in place of elections. */
  readonly group?: ShardGroup;
  /** True for a bucket that the pool has never used. By default, an earlier process has led the first election. */
  readonly isNew?: boolean;
  /** True for a bucket like PostgreSQL, which publishes stored writes with their revisions. */
  readonly isTransactional?: boolean;
  /** The codes that members may report. */
  readonly mayReport?: readonly string[];
}

/** Carries each message in a millisecond. Links can be cut, and messages can be held back. */
class StagedLinks {
  readonly #timeline: Timeline;
  readonly #cuts = new Set<string>();
  readonly #held = new Map<string, (() => void)[]>();

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  mend(from: string, to: string): void {
    this.#cuts.delete(`${from}>${to}`);
  }

  hold(from: string, to: string): void {
    this.#held.set(`${from}>${to}`, []);
  }

  /** Lets the messages arrive that were held back. */
  release(from: string, to: string): void {
    const held = this.#held.get(`${from}>${to}`) ?? [];
    this.#held.delete(`${from}>${to}`);
    for (const arrive of held) this.#timeline.in(1, arrive);
  }

  carry(from: string, to: string, arrive: () => void): void {
    if (this.#cuts.has(`${from}>${to}`)) return;
    const held = this.#held.get(`${from}>${to}`);
    if (held === undefined) this.#timeline.in(1, arrive);
    else held.push(arrive);
  }
}

/** Members of a pool on JetStream, without any fault that the test does not bring. */
export class BucketStage {
  readonly timeline = new Timeline();
  readonly links = new StagedLinks(this.timeline);
  readonly bucket: SimulatedBucket;
  readonly promiseMs: number;
  readonly #options: BucketStageOptions;
  readonly #invariants = new PoolInvariants(this.timeline);
  readonly #machines: BucketMachine[] = [];
  readonly #elections: readonly ElectionName[];
  readonly #random = seededRandom(1);

  constructor(options: BucketStageOptions = {}) {
    const { promiseMs = 3_000, group, elections = group === undefined ? [ELECTION] : shardsOf(group) } = options;
    this.promiseMs = promiseMs;
    this.#options = options;
    this.#elections = elections;
    this.#invariants.watch(elections, this.#machines);
    this.bucket = this.addBucket(options.isNew === true ? undefined : { id: 1, createdMs: 0 });
  }

  /** Makes a bucket. With an `identity`, the pool has used it before. */
  addBucket(identity?: IdentityRecord, location?: string): SimulatedBucket {
    const weather = new Weather<BucketFault>([]);
    weather.calmDown();
    const publish = this.#options.isTransactional === true ? this.#publish.bind(this) : undefined;
    const bucket = new SimulatedBucket({ timeline: this.timeline, weather, random: this.#random, location, publish });
    if (identity === undefined) return bucket;
    const [election = ELECTION] = this.#elections;
    const former = { session: 1, member: parseNodeId('former'), term: 0, promiseMs: this.promiseMs };
    bucket.seed({ kind: 'readIdentity' }, identity);
    bucket.seed({ kind: 'readElection', election }, { ...former, isFree: true, bucket: identity.id });
    return bucket;
  }

  #publish(write: ObservedWrite, revision: Revision): void {
    for (const machine of this.#machines)
      this.links.carry('bucket', machine.name, () => machine.take({ kind: 'observed', write, revision }));
  }

  /** The first violation of an invariant. */
  get violation(): string | undefined {
    return this.#invariants.violation;
  }

  start(...names: readonly string[]): this {
    for (const name of names) this.startWith(name, this.promiseMs);
    return this;
  }

  /** Starts a member with a promise of its own, and perhaps a bucket of its own. */
  startWith(name: string, promiseMs: number, bucket = this.bucket): this {
    const { timeline, links } = this;
    const surroundings = {
      timeline,
      links,
      bucket,
      random: this.#random,
      invariants: this.#invariants,
      makeMember: this.#options.makeMember,
      mayReport: this.#options.mayReport ?? [],
      machines: this.#machines,
    };
    const start = { name: parseNodeId(name), ...this.#wishes(), rate: 1, promiseMs };
    const machine = new BucketMachine(start, surroundings);
    this.#machines.push(machine);
    machine.start();
    return this;
  }

  #wishes(): Pick<BucketMachineStart, 'wants' | 'group'> {
    const { group } = this.#options;
    return group === undefined ? { wants: this.#elections } : { wants: [], group };
  }

  /** The number of shards that each of these members leads. */
  shares(...names: readonly string[]): readonly number[] {
    return names.map((name) => this.#elections.filter((shard) => this.machine(name).leads(shard)).length);
  }

  run(forMs: number): this {
    this.timeline.runUntil(this.timeline.nowMs + forMs, () => false);
    return this;
  }

  tell(name: string, command: BucketCommand): this {
    this.machine(name).take(command);
    return this;
  }

  kill(name: string): this {
    this.machine(name).kill();
    return this;
  }

  leaders(election: ElectionName = ELECTION): readonly string[] {
    return this.#machines.filter((machine) => machine.leads(election)).map(({ name }) => name);
  }

  /** Lets time pass until a member other than `former` leads. @returns the time that it took, in milliseconds. */
  untilLedByOther(former: string, election: ElectionName = ELECTION): number {
    const sinceMs = this.timeline.nowMs;
    const isLed = () => this.leaders(election).some((name) => name !== former);
    this.timeline.runUntil(sinceMs + 60_000, isLed);
    if (!isLed()) throw new Error(`nobody but ${former} leads ${election} within a minute`);
    return this.timeline.nowMs - sinceMs;
  }

  has(name: string): boolean {
    return this.#machines.some((machine) => machine.name === name);
  }

  machine(name: string): BucketMachine {
    const found = this.#machines.find((machine) => machine.name === name);
    if (found === undefined) throw new Error(`there is no ${name}`);
    return found;
  }
}

import { parseNodeId } from '../../../../../src/base/names.ts';
import { type ElectionName, parseElectionName } from '../../../../../src/pool/core/ids.ts';
import type { ObservedWrite, Revision } from '../../../../../src/pool/core/jetstream/records.ts';
import { electionOf } from '../../../../../src/pool/core/shards.ts';
import { CoreWorld, type CoreWorldOptions } from '../../../../verification/simulation/cores/core-world.ts';
import { Links } from '../../../../verification/simulation/cores/links.ts';
import { LEADERSHIP_COVERAGE, PoolInvariants } from '../../world/invariants.ts';
import { BucketMachine, type MakeBucketMember } from './bucket-machine.ts';
import { BUCKET_FAULTS, type BucketFault } from './faults.ts';
import { SimulatedBucket } from './simulated-bucket.ts';

export interface BucketWorldOptions extends CoreWorldOptions<BucketFault> {
  readonly makeMember?: MakeBucketMember;
  /** The number of shards that all members share, in place of elections. Default 0. */
  readonly shards?: number;
  /** A mutant of the driver for PostgreSQL, with which the pool's id survives a loss of writes. */
  readonly keepsId?: boolean;
}

export const BUCKET_COVERAGE = [...BUCKET_FAULTS, ...LEADERSHIP_COVERAGE];

/** How long a healed world has to recover, plus some `promiseMs`. Delayed messages may be in flight for 5 s of that. */
const HEALING_MS = 8_000;
/** How long the leaders must have lasted at the end, at least. */
const STEADY_MS = 3_000;

/** Every third world loses its bucket now and then. In the others, wall clocks are set. */
function faultsOf(seed: number): readonly BucketFault[] {
  return BUCKET_FAULTS.filter((fault) => fault !== (seed % 3 === 0 ? 'wallStep' : 'bucketLost'));
}

/** Bare members of a pool on JetStream, or on PostgreSQL if writes can be lost, with faulty clocks and links, and a faulty bucket. */
export class BucketWorld extends CoreWorld<BucketFault> {
  readonly description: string;
  protected readonly replay: string;
  protected readonly checks: PoolInvariants;
  protected readonly links: Links;
  readonly #promiseMs: number;
  readonly #bucket: SimulatedBucket;
  readonly #machines: BucketMachine[] = [];
  readonly #isSharded: boolean;
  readonly #keepsId: boolean;
  readonly #elections: readonly ElectionName[];

  constructor(options: BucketWorldOptions) {
    const { seed, makeMember, faults = faultsOf(seed), faultyMs = 30_000, shards = 0 } = options;
    super({ seed, faults, faultyMs, maxGapMs: 1_000, maxEvents: 400_000 });
    const { timeline, random } = this;
    const sharded = shards === 0 ? '' : `GRAFT_SHARDS=${shards} `;
    const file = faults.includes('writesLost') ? 'lost-writes' : 'worlds.full';
    this.replay = `GRAFT_SEED=${seed} ${sharded}npx vitest run test/pool/core/jetstream/${file}.test.ts`;
    this.#keepsId = options.keepsId ?? false;
    this.checks = new PoolInvariants(timeline, options.observers);
    // A process that starts on an empty bucket knows neither the old tokens nor the old promises. Rules J8 and J12 then
    // rely on wall clocks that agree, and on equal promises.
    const losesBucket = faults.includes('bucketLost');
    const drift = losesBucket ? 0 : 0.05;
    const upTo = (most: number) => 1 + Math.floor(random() * most);
    const [members, elections] = [upTo(5), upTo(3)];
    const promises = [3_000, 1_000, 500, 500];
    const promiseMs = promises[Math.floor(random() * promises.length)] ?? 500;
    const lossRate = random() < 0.5 ? 0 : random() * 0.3;
    const lateRate = random() < 0.5 ? 0 : random() * 0.05;
    this.#promiseMs = promiseMs;
    this.links = new Links({ timeline, weather: this.weather, random, lossRate, lateRate });
    const publish = faults.includes('writesLost') ? this.#publish.bind(this) : undefined;
    this.#bucket = new SimulatedBucket({ timeline, weather: this.weather, random, publish });
    const group = shards === 0 ? undefined : { group: parseElectionName('shard'), shards };
    this.#isSharded = group !== undefined;
    this.#elections =
      group === undefined
        ? Array.from({ length: elections }, (_, index) => parseElectionName(`e${index + 1}`))
        : Array.from({ length: shards }, (_, shard) => electionOf(group.group, shard));
    const rates: string[] = [];
    for (let index = 1; index <= members; index++) {
      const rate = 1 + drift * (random() < 0.5 ? Math.sign(random() - 0.5) : random() * 2 - 1);
      rates.push(rate.toFixed(3));
      const start = {
        name: parseNodeId(`m${index}`),
        wants: group === undefined ? this.#elections.filter(() => random() < 0.8) : [],
        group,
        rate,
        // Two versions of a service may run side by side, with different options.
        promiseMs: random() < 0.1 && !losesBucket ? promiseMs * 2 : promiseMs,
      };
      this.#machines.push(
        new BucketMachine(start, {
          timeline,
          links: this.links,
          bucket: this.#bucket,
          random,
          invariants: this.checks,
          makeMember,
          // A late announcement of a lost bucket cannot be told from that of a second one.
          mayReport: losesBucket ? ['BUCKET_RECREATED', 'BUCKET_DIFFERS'] : [],
          machines: this.#machines,
        }),
      );
    }
    this.checks.watch(this.#elections, this.#machines);
    for (const machine of this.#machines) timeline.in(random() * 200, () => machine.start());
    this.description =
      `${members} members, ${this.#elections.length} ${group === undefined ? 'elections' : 'shards'}, promise ${promiseMs} ms; clock rates ${rates.join(' ')}; ` +
      `loss ${lossRate.toFixed(2)}, late ${lateRate.toFixed(3)}`;
  }

  /** A poll has no revision for a write that was replaced since. Unlike real polls, these can be lost or overtaken. */
  #publish(write: ObservedWrite, stored: Revision): void {
    for (const machine of this.#machines) {
      const revision = this.random() < 0.1 ? undefined : stored;
      this.links.carry('bucket', machine.name, () => machine.take({ kind: 'observed', write, revision }));
    }
  }

  protected recover(): void {
    this.#bucket.heal();
    for (const machine of this.#machines) machine.start();
    // Shards move only to members that have been up for a while.
    const balancingMs = this.#isSharded ? this.#promiseMs * 8 : 0;
    this.advance(HEALING_MS + this.#promiseMs * 8 + balancingMs);
    const before = this.#leaders();
    this.advance(STEADY_MS + this.#promiseMs * 2);
    this.#checkLeaders(before);
    if (this.#isSharded) this.#checkShares();
  }

  #leaders(): readonly (BucketMachine | undefined)[] {
    return this.#elections.map((election) => this.#machines.find((machine) => machine.leads(election)));
  }

  #checkLeaders(before: readonly (BucketMachine | undefined)[]): void {
    const leaders = this.#leaders();
    for (const [index, election] of this.#elections.entries()) {
      const isWanted = this.#isSharded || this.#machines.some(({ wants }) => wants.has(election));
      const leader = leaders[index];
      if (isWanted && (leader === undefined || leader !== before[index])) {
        this.checks.fail('liveness', `no lasting leader of ${election} after healing`);
      }
    }
  }

  /** Checks that all members lead equally many shards, within one (rule J9, fair share). */
  #checkShares(): void {
    const shares = this.#machines.map((machine) => this.#elections.filter((shard) => machine.leads(shard)).length);
    if (Math.max(...shares) > Math.min(...shares) + 1) {
      this.checks.fail('fair share', `the members lead ${shares.join(', ')} shards after healing`);
    }
  }

  protected inject(fault: BucketFault): void {
    const [machine, election] = [this.pick(this.#machines), this.pick(this.#elections)];
    const random = this.random;
    const leader = this.#machines.find((one) => one.leads(election)) ?? machine;
    const victim = random() < 0.5 ? leader : machine;
    const longMs = this.#promiseMs * 3;
    switch (fault) {
      case 'cut':
        this.#cut(victim);
        break;
      case 'streamDown':
        this.#bucket.goDown(random() * 7_000);
        break;
      case 'streamFrozen':
        this.#bucket.freeze(random() * 4_000);
        break;
      case 'bucketLost':
        this.#bucket.lose(random() * random() * this.#promiseMs);
        // The leader may be the last to notice, for example while it reconnects.
        if (random() < 0.5) leader.block(random() * longMs);
        break;
      case 'writesLost':
        this.#bucket.rollBack({
          sinceMs: random() * 10_000,
          downMs: random() * random() * this.#promiseMs,
          keepsId: this.#keepsId,
        });
        if (random() < 0.5) leader.block(random() * longMs);
        break;
      case 'memberCrash':
        victim.kill();
        this.timeline.in(random() * random() * longMs, () => victim.start());
        break;
      case 'pause':
        victim.block(random() * longMs);
        break;
      case 'suspend':
        victim.suspend(random() * longMs);
        break;
      case 'wallStep':
        victim.stepWallClock((random() - (this.weather.kinds.includes('suspend') ? 0 : 0.5)) * 20_000);
        break;
      case 'stepDown':
        leader.take({ kind: 'stepDown', election });
        break;
      case 'comeAndGo':
        if (this.#isSharded) this.#refuse(victim, election);
        else if (victim.wants.has(election)) victim.leave(election);
        else victim.join(election);
        break;
      case 'close':
        victim.take({ kind: 'close' });
        break;
      case 'loss':
      case 'delay':
      case 'staleRead':
        // Single messages have these faults.
        break;
    }
  }

  /** The work of a member on a shard fails, and is tried again after a while. */
  #refuse(machine: BucketMachine, election: ElectionName): void {
    machine.take({ kind: 'leave', election });
    this.timeline.in(this.random() * this.#promiseMs * 3, () => machine.take({ kind: 'join', election }));
  }

  /** Cuts a member off from the bucket or from another member, in one direction or both; or heals everything. */
  #cut({ name }: BucketMachine): void {
    const random = this.random;
    if (random() < 0.4) {
      this.links.healAll();
      return;
    }
    const other = random() < 0.6 ? 'bucket' : this.pick(this.#machines).name;
    if (random() < 0.7) this.links.cut(name, other);
    if (random() < 0.7) this.links.cut(other, name);
  }
}

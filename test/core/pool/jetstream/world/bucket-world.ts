import { parseNodeId } from '../../../../../src/base/names.js';
import { type ElectionName, parseElectionName } from '../../../../../src/core/pool/ids.js';
import { electionOf } from '../../../../../src/core/pool/shards.js';
import { seededRandom } from '../../../../support/seeded-random.js';
import { Links } from '../../../../verification/simulation/cores/links.js';
import { Timeline } from '../../../../verification/simulation/cores/timeline.js';
import { Weather } from '../../../election/world/faults.js';
import { PoolInvariants } from '../../world/invariants.js';
import { BucketMachine, type MakeBucketMember } from './bucket-machine.js';
import { BUCKET_FAULTS, type BucketFault } from './faults.js';
import { SimulatedBucket } from './simulated-bucket.js';

export interface BucketWorldOptions {
  /** Decides everything. */
  readonly seed: number;
  readonly makeMember?: MakeBucketMember;
  /** The time with faults, in milliseconds. Default 30 s. */
  readonly faultyMs?: number;
  /** The faults of this world. Default: see {@link faultsOf}. */
  readonly faults?: readonly BucketFault[];
  /** The number of shards of which every member wants its share, in place of some elections. Default 0. */
  readonly shards?: number;
}

/** The result of a world. */
export interface BucketWorldReport {
  readonly seed: number;
  /** The first violation of an invariant, with its time. */
  readonly violation: string | undefined;
  readonly plan: string;
  readonly shards: number;
  /** The number of times that each event has happened. */
  readonly seen: ReadonlyMap<string, number>;
  readonly events: number;
}

/**
 * The time after healing until every election has to be led, besides some promises. Old messages arrive for 5 s of it.
 */
const HEALING_MS = 8_000;
/** The time for which the same members have to go on leading, at least. */
const STEADY_MS = 3_000;
const MOST_EVENTS = 400_000;

/** Every third world loses its bucket now and then. In the others, wall clocks are set. */
function faultsOf(seed: number): readonly BucketFault[] {
  return BUCKET_FAULTS.filter((fault) => fault !== (seed % 3 === 0 ? 'wallStep' : 'bucketLost'));
}

/**
 * The rules of several members of a pool on JetStream, with faults of clocks, network and bucket. Only the world knows
 * true time. It first checks safety under faults. Then everything heals, and each election has to have a lasting
 * leader.
 */
export class BucketWorld {
  readonly #seed: number;
  readonly #plan: string;
  readonly #faultyMs: number;
  readonly #promiseMs: number;
  readonly #random: () => number;
  readonly #timeline = new Timeline();
  readonly #weather: Weather<BucketFault>;
  readonly #links: Links;
  readonly #bucket: SimulatedBucket;
  readonly #machines: BucketMachine[] = [];
  readonly #isSharded: boolean;
  readonly #elections: readonly ElectionName[];
  readonly #invariants = new PoolInvariants();

  constructor(options: BucketWorldOptions) {
    const { seed, makeMember, faults = faultsOf(seed), faultyMs = 30_000, shards = 0 } = options;
    const random = seededRandom(seed);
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
    const timeline = this.#timeline;
    this.#seed = seed;
    this.#random = random;
    this.#faultyMs = faultyMs;
    this.#promiseMs = promiseMs;
    this.#weather = new Weather(faults);
    this.#links = new Links({ timeline, weather: this.#weather, random, lossRate, lateRate });
    this.#bucket = new SimulatedBucket({ timeline, weather: this.#weather, random });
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
          links: this.#links,
          bucket: this.#bucket,
          random,
          invariants: this.#invariants,
          makeMember,
          // A late announcement of a lost bucket cannot be told from that of a second one.
          mayReport: losesBucket ? ['BUCKET_RECREATED', 'BUCKET_DIFFERS'] : [],
          machines: this.#machines,
        }),
      );
    }
    this.#invariants.watch(this.#elections, this.#machines);
    for (const machine of this.#machines) timeline.in(random() * 200, () => machine.start());
    this.#plan =
      `${members} members, ${this.#elections.length} ${group === undefined ? 'elections' : 'shards'}, promise ${promiseMs} ms; clock rates ${rates.join(' ')}; ` +
      `loss ${lossRate.toFixed(2)}, late ${lateRate.toFixed(3)}`;
  }

  run(): BucketWorldReport {
    const strike = () => {
      if (this.#weather.calm) return;
      this.#strike();
      this.#timeline.in(20 + this.#random() * 1_000, strike);
    };
    this.#timeline.in(this.#random() * 1_000, strike);
    this.#runUntil(this.#faultyMs);
    this.#heal();
    // Shards are handed to members that have been there for a while, one at a time.
    const spreadMs = this.#isSharded ? this.#promiseMs * 8 + this.#elections.length * 500 : 0;
    this.#runUntil(this.#timeline.nowMs + HEALING_MS + this.#promiseMs * 8 + spreadMs);
    const before = this.#leaders();
    this.#runUntil(this.#timeline.nowMs + STEADY_MS + this.#promiseMs * 2);
    if (this.#invariants.violation === undefined) this.#demandLeaders(before);
    if (this.#invariants.violation === undefined && this.#isSharded) this.#demandShares();
    const { violation, seen } = this.#invariants;
    const at = `${Math.round(this.#timeline.nowMs)} ms`;
    return {
      seed: this.#seed,
      violation: violation === undefined ? undefined : `${violation} (at ${at})`,
      plan: this.#plan,
      shards: this.#isSharded ? this.#elections.length : 0,
      seen,
      events: this.#timeline.count,
    };
  }

  #runUntil(limitMs: number): void {
    this.#timeline.runUntil(limitMs, () => {
      if (this.#timeline.count > MOST_EVENTS) this.#invariants.fail('nobody rests: too many events');
      return this.#invariants.violation !== undefined;
    });
  }

  #heal(): void {
    this.#weather.calmDown();
    this.#links.healAll();
    this.#bucket.heal();
    for (const machine of this.#machines) machine.start();
  }

  #leaders(): readonly (BucketMachine | undefined)[] {
    return this.#elections.map((election) => this.#machines.find((machine) => machine.leads(election)));
  }

  #demandLeaders(before: readonly (BucketMachine | undefined)[]): void {
    const leaders = this.#leaders();
    for (const [index, election] of this.#elections.entries()) {
      const isWanted = this.#isSharded || this.#machines.some(({ wants }) => wants.has(election));
      const leader = leaders[index];
      if (isWanted && (leader === undefined || leader !== before[index])) {
        this.#invariants.fail(`liveness: no lasting leader of ${election} after healing`);
      }
    }
  }

  /** Demands that all members lead equally many shards, within one (rule J9, fair share). */
  #demandShares(): void {
    const shares = this.#machines.map((machine) => this.#elections.filter((shard) => machine.leads(shard)).length);
    if (Math.max(...shares) > Math.min(...shares) + 1) {
      this.#invariants.fail(`fair share: the members lead ${shares.join(', ')} shards after healing`);
    }
  }

  #strike(): void {
    const fault = this.#any(this.#weather.kinds);
    const machine = this.#any(this.#machines);
    const election = this.#any(this.#elections);
    this.#invariants.note(fault);
    this.#bring(fault, machine, election);
  }

  #bring(fault: BucketFault, machine: BucketMachine, election: ElectionName): void {
    const random = this.#random;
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
      case 'memberCrash':
        victim.kill();
        this.#timeline.in(random() * random() * longMs, () => victim.start());
        break;
      case 'pause':
        victim.block(random() * longMs);
        break;
      case 'suspend':
        victim.suspend(random() * longMs);
        break;
      case 'wallStep':
        victim.stepWallClock((random() - (this.#weather.kinds.includes('suspend') ? 0 : 0.5)) * 20_000);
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
    this.#timeline.in(this.#random() * this.#promiseMs * 3, () => machine.take({ kind: 'join', election }));
  }

  /** Cuts a member off from the bucket or from another member, in one direction or both; or heals everything. */
  #cut({ name }: BucketMachine): void {
    const random = this.#random;
    if (random() < 0.4) {
      this.#links.healAll();
      return;
    }
    const other = random() < 0.6 ? 'bucket' : this.#any(this.#machines).name;
    if (random() < 0.7) this.#links.cut(name, other);
    if (random() < 0.7) this.#links.cut(other, name);
  }

  #any<T>(choices: readonly T[]): T {
    const choice = choices[Math.floor(this.#random() * choices.length)];
    if (choice === undefined) throw new Error('a world has at least one of each');
    return choice;
  }
}

/** Describes a failure, with the command that repeats it. */
export function describeBucketFailure({ seed, violation, plan, shards, events }: BucketWorldReport): string {
  return [
    `FAILED  ${violation}`,
    `seed    ${seed}, after ${events} events`,
    `world   ${plan}`,
    `replay  GRAFT_SEED=${seed} ${shards === 0 ? '' : `GRAFT_SHARDS=${shards} `}npx vitest run test/core/pool/jetstream/worlds.test.ts`,
  ].join('\n');
}

import type { Instant } from '../../../../../src/base/instants.ts';
import type { Term } from '../../../../../src/base/messages.ts';
import type { NodeId } from '../../../../../src/base/names.ts';
import { JETSTREAM_WORDS } from '../../../../../src/pool/buckets/jetstream/jetstream-words.ts';
import type { ElectionName } from '../../../../../src/pool/core/ids.ts';
import type { BucketMemberEffect, BucketMemberInput } from '../../../../../src/pool/core/jetstream/bucket-member-io.ts';
import type {
  BucketMemberOptions,
  BucketMemberRules,
} from '../../../../../src/pool/core/jetstream/bucket-member-rules.ts';
import type { BucketAnswer } from '../../../../../src/pool/core/jetstream/records.ts';
import type { ShardGroup } from '../../../../../src/pool/core/shards.ts';
import { Host } from '../../../../verification/simulation/cores/host.ts';
import type { Timeline } from '../../../../verification/simulation/cores/timeline.ts';
import type { PoolInvariants } from '../../world/invariants.ts';
import { comparedWithFullScans } from './full-scan.ts';
import type { SimulatedBucket } from './simulated-bucket.ts';

type Without<Time, Input> = Input extends unknown ? Omit<Input, keyof Time> : never;
export type BucketCommand = Without<Instant, BucketMemberInput>;
export type MakeBucketMember = (start: BucketMemberOptions) => BucketMemberRules;

/** The objects that all machines of one world use. */
export interface BucketSurroundings {
  readonly timeline: Timeline;
  readonly links: { carry(from: string, to: string, arrive: () => void): void };
  readonly bucket: SimulatedBucket;
  readonly random: () => number;
  readonly invariants: PoolInvariants;
  readonly makeMember: MakeBucketMember | undefined;
  /** The codes that members may report. Any other is a violation. */
  readonly mayReport?: readonly string[];
  /** All machines, which hear each other's notices and writes. */
  readonly machines: readonly BucketMachine[];
}

export interface BucketMachineStart {
  readonly name: NodeId;
  readonly wants: Iterable<ElectionName>;
  /** The shards of which it wants its share. */
  readonly group?: ShardGroup | undefined;
  /** How fast its clocks run. */
  readonly rate: number;
  readonly promiseMs: number;
}

/** A machine with at most one process: the rules of one member of a pool on JetStream. */
export class BucketMachine {
  readonly name: NodeId;
  /** The elections in which it takes part whenever it runs. */
  readonly wants: Set<ElectionName>;
  /** The codes that its processes have reported. */
  readonly reported: string[] = [];
  readonly #group: ShardGroup | undefined;
  readonly #promiseMs: number;
  readonly #surroundings: BucketSurroundings;
  readonly #host: Host<BucketCommand>;
  #member: BucketMemberRules | undefined;

  constructor({ name, wants, group, rate, promiseMs }: BucketMachineStart, surroundings: BucketSurroundings) {
    this.name = name;
    this.#group = group;
    this.wants = new Set(wants);
    this.#promiseMs = promiseMs;
    this.#surroundings = surroundings;
    const { timeline, random, invariants } = surroundings;
    this.#host = new Host({
      timeline,
      random,
      rate,
      receive: (command) => this.#handle(command),
      wake: () => this.#handle({ kind: 'deadline' }),
      // Before any event, the application may ask whether it leads, and gets an answer by the clocks.
      onResume: () => invariants.checkLeases(),
    });
  }

  get isRunning(): boolean {
    return this.#member !== undefined;
  }

  /** Tells what an application on this machine is told now. An application on a sleeping machine cannot ask. */
  leads(election: ElectionName): boolean {
    return !this.#host.asleep && (this.#member?.isLeader(election, this.#host.instant()) ?? false);
  }

  token(election: ElectionName): Term | undefined {
    const status = this.#member?.status(this.#host.instant());
    return status?.elections.find((one) => one.election === election)?.term;
  }

  start(): void {
    if (this.#member === undefined) this.#host.boot(() => this.#boot());
  }

  /** The process dies, without a word. */
  kill(): void {
    this.#member = undefined;
    this.#host.stop();
  }

  block(forMs: number): void {
    this.#host.block(forMs);
  }

  suspend(forMs: number): void {
    this.#host.suspend(forMs);
  }

  stepWallClock(byMs: number): void {
    this.#host.stepWallClock(byMs);
  }

  join(election: ElectionName): void {
    this.wants.add(election);
    this.take({ kind: 'join', election });
  }

  leave(election: ElectionName): void {
    this.wants.delete(election);
    this.take({ kind: 'leave', election });
  }

  /** A message, or a call of the application. It waits while the event loop is blocked. */
  take(command: BucketCommand): void {
    if (this.#member !== undefined) this.#host.arrive(command);
  }

  #handle(command: BucketCommand): void {
    const member = this.#member;
    if (member === undefined) return;
    const { effects, nextDeadlineMs } = member.handle({ ...command, ...this.#host.instant() });
    for (const effect of effects) this.#perform(effect);
    this.#surroundings.invariants.checkLeases();
    if (this.#member === member) this.#host.setAlarm(nextDeadlineMs);
  }

  #boot(): void {
    if (this.#member !== undefined) return;
    this.#surroundings.invariants.onStart(this);
    const { random, invariants } = this.#surroundings;
    const differs = (text: string) => invariants.fail('as with full scans', text);
    const { makeMember = (start: BucketMemberOptions) => comparedWithFullScans(start, differs) } = this.#surroundings;
    const settings = { name: this.name, maxClockDrift: 0.05, promiseMs: this.#promiseMs, words: JETSTREAM_WORDS };
    this.#member = makeMember({ settings, rng: { next: random } });
    this.take({ kind: 'start' });
    for (const election of this.wants) this.take({ kind: 'join', election });
    if (this.#group !== undefined) this.take({ kind: 'joinGroup', group: this.#group });
  }

  #perform(effect: BucketMemberEffect): void {
    const { links, bucket, machines, invariants, timeline, random } = this.#surroundings;
    const [member, name] = [this.#member, this.name];
    switch (effect.kind) {
      case 'won':
      case 'lost':
        invariants.onChange(this, effect);
        break;
      case 'report':
        this.reported.push(effect.code);
        if (this.#surroundings.mayReport?.includes(effect.code)) invariants.note(effect.code);
        else invariants.fail('nothing to report', `${name} says ${effect.code}, ${effect.text}`);
        break;
      case 'request': {
        const { action, number } = effect;
        const sentMs = timeline.nowMs;
        const reply = (answer: BucketAnswer) => {
          links.carry('bucket', name, () => {
            if (this.#member === member) this.take({ kind: 'answer', number, answer });
          });
        };
        links.carry(name, 'bucket', () => bucket.take(action, reply, sentMs));
        if (bucket.isTransactional || (action.kind !== 'writeSession' && action.kind !== 'writeElection')) break;
        // All members hear a write when it is published, also one that the bucket refuses.
        for (const other of machines)
          links.carry(name, other.name, () => other.take({ kind: 'observed', write: action }));
        break;
      }
      case 'notify': {
        const { notice } = effect;
        for (const other of machines) links.carry(name, other.name, () => other.take({ kind: 'notice', notice }));
        break;
      }
      case 'handOver':
        // The work on it ends at once.
        this.take({ kind: 'stepDown', election: effect.election });
        break;
      case 'closed':
        invariants.note('closed');
        this.kill();
        timeline.in(random() * 1_000, () => this.start());
        break;
    }
  }
}

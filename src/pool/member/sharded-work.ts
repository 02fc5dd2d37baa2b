import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import { AsyncContext } from '../../runtime/async-context.ts';
import { onAbort } from '../../runtime/timeouts.ts';
import { type LeadOptions, parseLead } from '../../runtime/work/lead-options.ts';
import type { Leadership, Work } from '../../runtime/work/leader-task.ts';
import type { ElectionName } from '../core/ids.ts';
import { givenShardName, storedShardName } from '../core/shard-names.ts';
import { compareNames, electionOf, type ShardGroup, shardKeyOf, splitShard, withShardNames } from '../core/shards.ts';
import type { ElectionWork, WorkRegistry } from './election-work.ts';
import type { AnyPoolMember } from './member.ts';
import type { OwnProfile } from './own-profile.ts';

/** The argument of a {@link ShardWork}. */
export interface ShardLeadership extends Leadership {
  /** The number of the shard, from 0. */
  readonly shard: number;
  /** The shards that this instance leads now, by the clock, in ascending order. */
  readonly ledShards: () => readonly number[];
}

/** Runs for each shard that this instance leads, while it leads it. */
export type ShardWork = (leadership: ShardLeadership) => Promise<void> | void;

/** The argument of a {@link NamedShardWork}. */
export interface NamedShardLeadership extends Leadership {
  /** The name of the shard, such as `acme`. Methods of the pool take its election, such as `tenant.acme`. */
  readonly shard: string;
  /** The shards that this instance leads now, by the clock, sorted by name. */
  readonly ledShards: () => readonly string[];
}

/** Runs for each named shard that this instance leads, while it leads it. */
export type NamedShardWork = (leadership: NamedShardLeadership) => Promise<void> | void;

export interface ShardedWorkDeps {
  readonly profile: OwnProfile;
  readonly member: AnyPoolMember;
  readonly works: WorkRegistry;
  /** Throws if a name in the group clashes with another election of the member. */
  readonly checkNames: (group: ShardGroup) => void;
}

/** One call of `lead()` for a shard group: runs the work once for each shard that this member leads. */
export class ShardedWork {
  #group: ShardGroup;
  /** A {@link NamedShardWork} if the group has names. */
  readonly #work: ShardWork | NamedShardWork;
  readonly #options: LeadOptions;
  readonly #deps: ShardedWorkDeps;
  /** By number or name, as it appears in the election's name. */
  readonly #shards = new Map<string, ElectionWork>();
  /** The shards whose work has been stopped for good, by a new list or in an earlier `lead()`, until it has returned. */
  readonly #blocked = new Set<string>();
  /** That of the call of `lead()`. */
  readonly #context = new AsyncContext();
  #stopping: Promise<void> | undefined;
  /** The error with which `lead()` rejects. */
  #failure: unknown;
  #outcome: PromiseWithResolvers<void> | undefined;
  #hasExplainedName = false;

  constructor(group: ShardGroup, work: ShardWork | NamedShardWork, options: LeadOptions, deps: ShardedWorkDeps) {
    this.#group = group;
    this.#work = work;
    this.#options = options;
    this.#deps = deps;
  }

  get group(): ShardGroup {
    return this.#group;
  }

  /** Takes part until {@link stop} is called or `signal` aborts; see `Pool.lead`. */
  async run(): Promise<void> {
    const { signal } = this.#options;
    this.#join(this.#group);
    this.#blockUnfinished();
    this.#outcome = Promise.withResolvers<void>();
    const stopListening = onAbort(signal, () => void this.stop('lead() was aborted'));
    try {
      await this.#outcome.promise;
      signal?.throwIfAborted();
    } finally {
      stopListening();
    }
  }

  /** Replaces the list of names; see `Pool.setShards`. Nothing changes if it throws. */
  setNames(names: readonly string[]): void {
    const { group } = this.#group;
    if (this.#group.names === undefined) {
      throw new GraftError('INVALID_OPTION', `shards ${group} are numbered: give lead() a list of names to change it`);
    }
    const changed = withShardNames(this.#group, names);
    if (this.#stopping !== undefined) return;
    this.#deps.checkNames(changed);
    this.#join(changed);
    const listed = new Set(changed.names);
    for (const [shard, work] of this.#shards) {
      if (!listed.has(shard) && !this.#blocked.has(shard)) void this.#remove(shard, work);
    }
  }

  /** Tells the rules that this member has begun or stopped draining. */
  drainingChanged(): void {
    if (this.#stopping === undefined) this.#join(this.#group);
  }

  #join(group: ShardGroup): void {
    const { member, profile } = this.#deps;
    member.joinGroup(profile.isDraining ? { ...group, isDraining: true } : group);
    this.#group = group;
  }

  /** The shard stays blocked until its work has returned, even if its name is listed again, so that no two runs overlap. */
  async #remove(shard: string, work: ElectionWork): Promise<void> {
    const { works } = this.#deps;
    const election = electionOf(this.#group.group, shard);
    this.#blocked.add(shard);
    await work.close(`shard ${givenShardName(shard)} was removed from the list`, undefined);
    if (works.all.get(election) === work) works.all.delete(election);
    await this.#unblockAfterEnd(shard);
  }

  /** Leaves to others the shards on which the work of an earlier `lead()` is still running. */
  #blockUnfinished(): void {
    const { member, works } = this.#deps;
    for (const election of works.shardEnds.keys()) {
      const place = splitShard(election);
      if (place?.group !== this.#group.group) continue;
      const shard = String(place.key);
      this.#blocked.add(shard);
      if (this.#isListed(shard)) member.post({ kind: 'leave', election });
      void this.#unblockAfterEnd(shard);
    }
  }

  async #unblockAfterEnd(shard: string): Promise<void> {
    const { member, works } = this.#deps;
    const election = electionOf(this.#group.group, shard);
    await works.shardEnds.get(election);
    this.#shards.delete(shard);
    this.#blocked.delete(shard);
    if (this.#stopping === undefined && this.#isListed(shard)) member.post({ kind: 'join', election });
  }

  #isListed(shard: string): boolean {
    const { names, shards } = this.#group;
    const key = shardKeyOf(shard);
    return names?.includes(shard) ?? (typeof key === 'number' && key < shards);
  }

  /** Returns a warning if `name` is one of these shards without the group's name, but only the first time. */
  explainBareName(name: string): string | undefined {
    const { group } = this.#group;
    if (this.#hasExplainedName || !this.#isListed(storedShardName(name))) return undefined;
    this.#hasExplainedName = true;
    return `the election ${describe(name)} is not the shard of that name. For the shard, give ${describe(`${group}.${name}`)}`;
  }

  /** The work on a shard that this member has won; `undefined` if it is leaving the group. */
  workFor(election: ElectionName): ElectionWork | undefined {
    const shard = election.slice(this.#group.group.length + 1);
    if (this.#group.names?.includes(shard) === false || this.#blocked.has(shard) || this.#stopping !== undefined) {
      this.#deps.member.post({ kind: 'leave', election });
      return undefined;
    }
    const known = this.#shards.get(shard);
    if (known !== undefined) return known;
    const work = this.#deps.works.getOrCreate(election);
    this.#shards.set(shard, work);
    // Parsed again, so that each shard has its own backoff.
    const settings = { ...parseLead(this.#work as Work, this.#options), signal: undefined };
    const { shardEnds } = this.#deps.works;
    const running = this.#context.run(() => work.run(this.#workOn(election, shard), settings));
    const end = running.then(
      () => void shardEnds.delete(election),
      (failure: unknown) => {
        shardEnds.delete(election);
        this.#failure ??= failure;
        void this.stop(`the work on shard ${givenShardName(shard)} has failed`);
      },
    );
    shardEnds.set(election, end);
    return work;
  }

  /** Leaves the group, drains all work and hands the shards over. `lead()` rejects with `failure`, if it is given. */
  stop(reason: string, failure?: GraftError): Promise<void> {
    this.#stopping ??= this.#stop(reason, failure);
    return this.#stopping;
  }

  async #stop(reason: string, failure: GraftError | undefined): Promise<void> {
    const { member, works } = this.#deps;
    // Leave first, or this member would be given new shards in place of those that it hands over.
    member.leaveGroup(this.#group.group);
    await Promise.all([...this.#shards.values()].map((work) => work.close(reason, failure)));
    for (const shard of this.#shards.keys()) works.all.delete(electionOf(this.#group.group, shard));
    this.#failure ??= failure;
    if (this.#failure === undefined) this.#outcome?.resolve();
    else this.#outcome?.reject(this.#failure);
  }

  #workOn(election: ElectionName, name: string): Work {
    const work: Work = (leadership) => {
      if (this.#group.names !== undefined) {
        const ledShards = () => this.#ledShards().map(givenShardName).sort(compareNames);
        return (this.#work as NamedShardWork)({ shard: givenShardName(name), ledShards, ...leadership });
      }
      const ledShards = () =>
        this.#ledShards()
          .map(Number)
          .sort((one, other) => one - other);
      return (this.#work as ShardWork)({ shard: Number(name), ledShards, ...leadership });
    };
    return (leadership) => this.#deps.profile.observe(election, work, leadership);
  }

  #ledShards(): string[] {
    return [...this.#shards].filter(([, work]) => work.term !== undefined).map(([shard]) => shard);
  }
}

import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import type { Reporter } from '../../runtime/reporter.ts';
import type { LeadOptions, LeadSettings } from '../../runtime/work/lead-options.ts';
import type { Work } from '../../runtime/work/leader-task.ts';
import type { ElectionName } from '../core/ids.ts';
import { MAX_CLAIMS } from '../core/messages.ts';
import { escapedElection, givenElection } from '../core/shard-names.ts';
import { electionOf, MAX_GROUPS, type ShardGroup, splitShard } from '../core/shards.ts';
import type { ElectionWork, WorkRegistry } from './election-work.ts';
import type { AnyPoolMember } from './member.ts';
import { checkNameClashes } from './name-clashes.ts';
import type { OwnProfile } from './own-profile.ts';
import { type NamedShardWork, ShardedWork, type ShardWork } from './sharded-work.ts';
import type { PoolEvents } from './status.ts';

export interface LeadCallsDeps {
  readonly member: AnyPoolMember;
  readonly works: WorkRegistry;
  readonly profile: OwnProfile;
  readonly reporter: Reporter<PoolEvents>;
  /** Resolves when the pool has closed; `undefined` until it begins to close. */
  readonly closing: () => Promise<void> | undefined;
}

/** The pending calls of `Pool.lead`, for elections and shard groups. It enforces their limits, and that no names clash. */
export class LeadCalls {
  readonly #deps: LeadCallsDeps;
  /** The number of pending `lead()` calls for each election that is not a shard. */
  readonly #counts = new Map<ElectionName, number>();
  readonly #shardGroups = new Map<string, ShardedWork>();

  constructor(deps: LeadCallsDeps) {
    this.#deps = deps;
  }

  async leadOne(name: ElectionName, work: Work, settings: LeadSettings): Promise<void> {
    if (!this.#counts.has(name) && this.#counts.size >= MAX_CLAIMS) {
      const text =
        `election ${name} was not joined: a member takes part in ${MAX_CLAIMS} elections at most, besides its ` +
        'shards. For more, lead a group of shards';
      throw new GraftError('POOL_FULL', text);
    }
    if (escapedElection(name) !== undefined) checkNameClashes(this.#groups(), [name]);
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    const electionWork = this.#deps.works.getOrCreate(name);
    electionWork.setSuspended(this.#deps.profile.isDraining);
    try {
      await electionWork.run((leadership) => this.#deps.profile.observe(name, work, leadership), settings);
    } finally {
      // A service that keeps using new election names would leak memory otherwise.
      if (electionWork.state === 'none') this.#deps.works.all.delete(name);
      const calls = (this.#counts.get(name) ?? 1) - 1;
      if (calls === 0) this.#counts.delete(name);
      else this.#counts.set(name, calls);
      // The caller may exit as soon as this settles, which must not cut the handover short.
      await this.#deps.closing();
    }
  }

  #groups(): readonly ShardGroup[] {
    return [...this.#shardGroups.values()].map(({ group }) => group);
  }

  async leadShards(group: ShardGroup, work: ShardWork | NamedShardWork, options: LeadOptions): Promise<void> {
    const name = group.group;
    if (this.#shardGroups.has(name)) {
      throw new GraftError(
        'INVALID_OPTION',
        `shards ${name} are already being led: call lead() once for each group of shards`,
      );
    }
    if (this.#shardGroups.size >= MAX_GROUPS) {
      const text =
        `shards ${name} were not joined: a member leads ${MAX_GROUPS} groups of shards at most. Use fewer groups ` +
        'with more shards each';
      throw new GraftError('POOL_FULL', text);
    }
    const checkNames = (changed: ShardGroup): void =>
      checkNameClashes([changed, ...this.#groups().filter((each) => each.group !== name)], this.#counts.keys());
    checkNames(group);
    const { member, works, profile } = this.#deps;
    const sharded = new ShardedWork(group, work, options, { checkNames, member, works, profile });
    this.#shardGroups.set(name, sharded);
    try {
      await sharded.run();
    } finally {
      this.#shardGroups.delete(name);
      await this.#deps.closing();
    }
  }

  setShards(name: string, shards: readonly string[]): void {
    const sharded = this.#shardGroups.get(name);
    if (sharded === undefined) {
      const text = `this instance has no shards ${describe(name)}: call lead({ name, shards: [...] }) first`;
      throw new GraftError('INVALID_OPTION', text);
    }
    sharded.setNames(shards);
  }

  /** The elections other than shards. */
  elections(): Iterable<ElectionName> {
    return this.#counts.keys();
  }

  shardGroups(): Iterable<ShardedWork> {
    return this.#shardGroups.values();
  }

  /** Up to {@link MAX_CLAIMS} of the elections and shards, as users name them. */
  names(): readonly ElectionName[] {
    const all = [...this.#counts.keys()];
    for (const { group, shards, names } of this.#groups()) {
      for (let at = 0; at < shards && all.length < MAX_CLAIMS; at++) all.push(electionOf(group, names?.[at] ?? at));
    }
    return all.map(givenElection);
  }

  /** The work for an election that this member has won; `undefined` if no call wants it any longer. */
  workFor(stored: ElectionName): ElectionWork | undefined {
    return this.#deps.works.all.get(stored) ?? this.#shardGroups.get(splitShard(stored)?.group ?? '')?.workFor(stored);
  }

  /** `acme` is never read as `tenant.acme`: other members may have an ordinary election of that name, with other tokens. */
  warnOfBareShard(election: string): void {
    if (this.#deps.works.all.has(election)) return;
    // A router asks about other members' shards for every request, and must not pay for a search of the lists.
    for (const group of this.#shardGroups.keys())
      if (election[group.length] === '.' && election.startsWith(group)) return;
    for (const sharded of this.#shardGroups.values()) {
      const text = sharded.explainBareName(election);
      if (text !== undefined) this.#deps.reporter.warn(text, { election });
    }
  }
}

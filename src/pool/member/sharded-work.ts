import type { GraftError } from '../../base/errors.js';
import type { ElectionName } from '../../core/pool/ids.js';
import { electionOf, type ShardGroup, shardOf } from '../../core/pool/shards.js';
import { onAbort } from '../../runtime/timeouts.js';
import { type LeadOptions, parseLead } from '../../runtime/work/lead-options.js';
import type { Leadership, Work } from '../../runtime/work/leader-task.js';
import type { ElectionWork, WorkRegistry } from './election-work.js';
import type { AnyPoolMember } from './member.js';

/** The argument of a {@link ShardWork}. */
export interface ShardLeadership extends Leadership {
  /** The number of the shard, from 0. */
  readonly shard: number;
  /** The shards that this instance leads now, by the clock, in ascending order. */
  readonly ledShards: () => readonly number[];
}

/** Runs for each shard that this instance leads, while it leads it. */
export type ShardWork = (leadership: ShardLeadership) => Promise<void> | void;

export interface ShardedWorkDeps {
  readonly member: AnyPoolMember;
  readonly works: WorkRegistry;
}

/** One call of `lead()` for a shard group: runs the work once for each shard that this member leads. */
export class ShardedWork {
  readonly #group: ShardGroup;
  readonly #work: ShardWork;
  readonly #options: LeadOptions;
  readonly #deps: ShardedWorkDeps;
  readonly #shards = new Map<number, ElectionWork>();
  #stopping: Promise<void> | undefined;
  /** The error with which `lead()` rejects. */
  #failure: unknown;
  #settle: { readonly resolve: () => void; readonly reject: (failure: unknown) => void } | undefined;

  constructor(group: ShardGroup, work: ShardWork, options: LeadOptions, deps: ShardedWorkDeps) {
    this.#group = group;
    this.#work = work;
    this.#options = options;
    this.#deps = deps;
  }

  /** Takes part until {@link stop} is called or `signal` aborts; see `Pool.lead`. */
  async run(): Promise<void> {
    const { signal } = this.#options;
    this.#deps.member.joinGroup(this.#group);
    const over = new Promise<void>((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
    const stopListening = onAbort(signal, () => void this.stop('lead() was aborted'));
    try {
      await over;
      signal?.throwIfAborted();
    } finally {
      stopListening();
    }
  }

  /** The work on a shard that this member has won; `undefined` if it is leaving the group. */
  workFor(election: ElectionName): ElectionWork | undefined {
    const shard = shardOf(election)?.shard;
    if (shard === undefined || this.#stopping !== undefined) {
      this.#deps.member.post({ kind: 'leave', election });
      return undefined;
    }
    const known = this.#shards.get(shard);
    if (known !== undefined) return known;
    const work = this.#deps.works.getOrCreate(election);
    this.#shards.set(shard, work);
    // Parsed again, so that each shard has its own backoff.
    const settings = { ...parseLead(this.#work, this.#options), signal: undefined };
    work.run(this.#workOn(shard), settings).catch((failure: unknown) => {
      this.#failure ??= failure;
      void this.stop(`the work on shard ${shard} has failed`);
    });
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
    if (this.#failure === undefined) this.#settle?.resolve();
    else this.#settle?.reject(this.#failure);
  }

  #workOn(shard: number): Work {
    return (leadership) => this.#work({ shard, ledShards: () => this.#ledShards(), ...leadership });
  }

  #ledShards(): readonly number[] {
    const led = [...this.#shards].filter(([, work]) => work.term !== undefined);
    return led.map(([shard]) => shard).sort((one, other) => one - other);
  }
}

import type { GraftError } from '../../base/errors.js';
import type { ElectionName } from '../../core/pool/ids.js';
import { electionOf, type ShardGroup, shardOf } from '../../core/pool/shards.js';
import { onAbort } from '../../runtime/timeouts.js';
import type { LeadSettings } from '../../runtime/work/lead-options.js';
import type { Leadership, Work } from '../../runtime/work/leader-task.js';
import type { ElectionWork } from './election-work.js';
import type { Membership } from './member.js';

/** The leadership of one shard, as the work under `lead()` receives it. */
export interface ShardLeadership extends Leadership {
  /** The number of the shard, from 0. */
  readonly shard: number;
  /** Returns the shards that this copy leads at this instant, by the clock, in rising order. */
  readonly ledShards: () => readonly number[];
}

/** Runs for each shard that this copy leads, while it leads it. */
export type ShardWork = (leadership: ShardLeadership) => Promise<void> | void;

/** The functions that connect a {@link ShardedWork} to its pool. */
export interface ShardedWorkPorts {
  readonly membership: Pick<Membership, 'joinGroup' | 'leaveGroup' | 'leave'>;
  /** Makes the work of one election, or returns it. */
  readonly workOf: (election: ElectionName) => ElectionWork;
  /** Forgets the work of an election, which has ended for good. */
  readonly forget: (election: ElectionName) => void;
  /** Makes the settings for the work on one shard. Each shard has its own pauses after a failure. */
  readonly settings: () => LeadSettings;
}

/** One call of `lead()` for a shard group: runs the work once for each shard that this member leads. */
export class ShardedWork {
  readonly #group: ShardGroup;
  readonly #work: ShardWork;
  readonly #ports: ShardedWorkPorts;
  readonly #shards = new Map<number, ElectionWork>();
  #stopping: Promise<void> | undefined;
  /** The error with which `lead()` rejects. */
  #failure: unknown;
  #settle: { readonly resolve: () => void; readonly reject: (failure: unknown) => void } | undefined;

  constructor(group: ShardGroup, work: ShardWork, ports: ShardedWorkPorts) {
    this.#group = group;
    this.#work = work;
    this.#ports = ports;
  }

  /** Takes part until {@link stop} is called or `signal` aborts; see `Pool.lead`. */
  async run(signal: AbortSignal | undefined): Promise<void> {
    this.#ports.membership.joinGroup(this.#group);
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

  /** Returns the work on a shard that this member has won; `undefined` if this member takes no part any more. */
  workFor(election: ElectionName): ElectionWork | undefined {
    const shard = shardOf(election)?.shard;
    if (shard === undefined || this.#stopping !== undefined) {
      this.#ports.membership.leave(election);
      return undefined;
    }
    const known = this.#shards.get(shard);
    if (known !== undefined) return known;
    const work = this.#ports.workOf(election);
    this.#shards.set(shard, work);
    work.run(this.#workOn(shard), this.#ports.settings()).catch((failure: unknown) => {
      this.#failure ??= failure;
      void this.stop(`the work on shard ${shard} has failed`);
    });
    return work;
  }

  /**
   * Takes no further shards, lets all work end, and hands the shards over.
   * @param failure the error with which `lead()` rejects, if there is one.
   */
  stop(why: string, failure?: GraftError): Promise<void> {
    this.#stopping ??= this.#stop(why, failure);
    return this.#stopping;
  }

  async #stop(why: string, failure: GraftError | undefined): Promise<void> {
    const { membership, forget } = this.#ports;
    // Comes first. Otherwise this member would get new shards in place of those that it hands over.
    membership.leaveGroup(this.#group.group);
    await Promise.all([...this.#shards.values()].map((work) => work.close(why, failure)));
    for (const shard of this.#shards.keys()) forget(electionOf(this.#group.group, shard));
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

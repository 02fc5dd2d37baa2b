import type { Incarnation } from '../../base/messages.ts';
import type { LoopHandle } from '../../runtime/step-loop.ts';
import type { Quarantine } from '../core/membership/seats.ts';
import type { ComparisonOptions } from '../core/raft/comparison-io.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import type { PostedRaftInput } from '../core/raft/raft-io.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { ApplyQueue } from '../machine/apply-queue.ts';
import type { Checksums } from '../machine/checksums.ts';
import type { ReplicaConditions, VersionedGroup } from '../policy.ts';
import { encodeMachineVersion } from '../wire/codec.ts';

export interface ComparedMachineDeps {
  readonly group: Pick<RaftGroup, 'attachMachine'>;
  readonly environment: ReplicaConditions;
  readonly loop: LoopHandle<PostedRaftInput>;
  readonly queue: ApplyQueue;
  readonly state: ComparisonOptions['machine'] & { readonly checksums: Checksums };
  readonly persistence: ComparisonOptions['database'];
  readonly origin: Incarnation;
}

/** Connects a replica's state machine to the `ReplicaComparison` of its `RaftGroup`, which makes the decisions. */
export class ComparedMachine implements VersionedGroup {
  readonly comparison: ReturnType<RaftGroup['attachMachine']>;
  readonly #deps: ComparedMachineDeps;
  readonly #recordsChecksums: boolean;
  #isStepQueued = false;

  constructor(deps: ComparedMachineDeps, compareChecksums: boolean) {
    const { environment, group, queue, state } = deps;
    this.#deps = deps;
    this.#recordsChecksums = compareChecksums;
    this.comparison = group.attachMachine({
      machine: state,
      queue,
      database: deps.persistence,
      environment,
      incarnation: deps.origin,
      compareChecksums,
      encodeVersion: encodeMachineVersion,
    });
    if (!state.isMap && state.declaredVersion > 1) environment.peerVersions?.groups.add(this);
  }

  get state(): VersionedGroup['state'] {
    return this.#deps.state;
  }

  get isReplaying(): boolean {
    return this.comparison.isReplaying;
  }

  /** Called after each entry, and after a snapshot has been restored. */
  applied(index: LogIndex): void {
    if (this.#recordsChecksums) this.#deps.state.checksums.record(index);
    this.comparison.applied(index);
    if (!this.#isStepQueued && this.comparison.needsDeadline) this.#queueStep();
  }

  /**
   * Whether a stored verdict can be lifted. It replays the log up to the verdict's entry, which is known to be committed, and
   * compares the result with what the majority had. That needs no peer, so it ends before the replica joins or serves.
   */
  async isCleared(verdict: Quarantine): Promise<boolean> {
    const action = this.comparison.review(verdict);
    if (action !== 'replay') return action === 'lift';
    await this.#deps.queue.replay(verdict.index);
    return this.comparison.matches(verdict);
  }

  close(): void {
    this.comparison.close();
    this.#deps.environment.peerVersions?.groups.delete(this);
  }

  /** A resting group may get no other input. The step waits, because its effects must not run inside a database transaction. */
  #queueStep(): void {
    this.#isStepQueued = true;
    void Promise.resolve().then(() => {
      this.#isStepQueued = false;
      if (this.comparison.needsDeadline) this.#deps.loop.post({ kind: 'applied' });
    });
  }
}

import { ReplicatedState } from '../../../../src/replica/machine/replicated-state.ts';

/** Without rule 43 (recovery): the indexes of commands, and so the versions of keys, go on from the backup. */
export class KeepsVersionsInARecovery<Command, Result> extends ReplicatedState<Command, Result> {
  protected override recover(): void {}
}

import { TRANSACTIONS_VERSION } from '../../../../src/map/commands.ts';
import { MachineVersions } from '../../../../src/replica/core/raft/machine-versions.ts';

/** Without rule 46 (machine versions): the leader puts its own version into effect, whatever the members run. */
export class RaisesTheVersionAlone extends MachineVersions {
  protected override commonVersion(): number {
    return TRANSACTIONS_VERSION;
  }
}

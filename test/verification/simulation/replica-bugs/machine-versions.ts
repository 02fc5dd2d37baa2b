import { MachineVersions } from '../../../../src/core/raft/machine-versions.js';
import { TRANSACTIONS_VERSION } from '../../../../src/replica/map/commands.js';

/** Without rule 46 (machine versions): the leader puts its own version into effect, whatever the members run. */
export class RaisesTheVersionAlone extends MachineVersions {
  protected override commonVersion(): number {
    return TRANSACTIONS_VERSION;
  }
}

import { RemovalRules } from '../../../../src/host/core/removal-rules.ts';

/** Without rule G18: a host leaves the catalogue while groups still need its vote. */
export class RemovesUnconfirmed extends RemovalRules {
  protected override mayRemove(): boolean {
    return true;
  }
}

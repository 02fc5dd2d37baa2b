import { HostMembers } from '../../../../src/host/host-members.js';

/** Without rule G18: a host leaves the catalogue while groups still need its vote. */
export class RemovesUnconfirmed extends HostMembers {
  protected override isConfirmedForAll(): boolean {
    return true;
  }
}

import { CatalogueMachine } from '../../../../src/host/catalogue/catalogue-machine.ts';
import type { CatalogueCommand, CatalogueResult } from '../../../../src/host/core/catalogue-records.ts';
import type { Entry } from '../../../../src/replica/state-machine.ts';

/** Without the first term of rule G3: every group begins in term 1. */
export class BeginsInTermOne extends CatalogueMachine {
  override apply(command: CatalogueCommand, entry: Entry): CatalogueResult {
    const result = super.apply(command, entry);
    const listing = command.op === 'create' ? this.listings.get(command.name) : undefined;
    if (listing !== undefined) this.listings.set(listing.name, { ...listing, firstTerm: 1 });
    return result;
  }
}

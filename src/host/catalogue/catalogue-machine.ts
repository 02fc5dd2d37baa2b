import { crc32 } from 'node:zlib';
import type { StateMachine } from '../../replica/state-machine.ts';
import {
  CATALOGUE_VERSION,
  type CatalogueCommand,
  type CatalogueEntry,
  type CatalogueResult,
  type Listing,
} from '../core/catalogue-records.ts';
import { CatalogueState } from '../core/catalogue-state.ts';

const LISTINGS_PER_CHUNK = 256;

/** The catalogue as a replica's state machine. A snapshot is JSON: the head, and then lists of listings. */
export class CatalogueMachine extends CatalogueState implements StateMachine<CatalogueCommand, CatalogueResult> {
  readonly snapshotIsRepeatable = true;
  readonly machineVersion = CATALOGUE_VERSION;
  /** Called during each change, so it must put off its work. There is no command if a snapshot was restored. */
  onChange: (command: CatalogueCommand | undefined) => void = () => undefined;

  override apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
    const result = super.apply(command, entry);
    this.onChange(command);
    return result;
  }

  /**
   * Covers the loads from which hosts are chosen, so a host that chooses differently shows at that entry (rule G22, choosing).
   * Other hosts compare it, so another formula needs a new version of the machine.
   */
  stateChecksum(): number {
    const { listings, reservations, retirements, profiles, loads } = this;
    const hosts = [...profiles.keys()].sort().map((id) => [id, loads.copiesOn(id), loads.leadersOn(id)]);
    return crc32(JSON.stringify([listings.size, reservations.size, retirements.size, hosts]));
  }

  snapshot(): readonly Uint8Array[] {
    const all = [...this.listings.values()];
    const parts: unknown[] = [this.head];
    for (let at = 0; at < all.length; at += LISTINGS_PER_CHUNK) parts.push(all.slice(at, at + LISTINGS_PER_CHUNK));
    return parts.map((part) => new TextEncoder().encode(JSON.stringify(part)));
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const [head = '', ...rest] = Array.from(chunks, (chunk) => new TextDecoder().decode(chunk));
    this.load(
      JSON.parse(head),
      rest.flatMap((text): Listing[] => JSON.parse(text)),
    );
    this.onChange(undefined);
  }
}

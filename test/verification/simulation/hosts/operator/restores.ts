import { crc32 } from 'node:zlib';
import type { GroupNumber } from '../../../../../src/base/names.ts';
import { decodeOnlyHeader, encodeOnlyHeader, HEADER_BYTES } from '../../../../../src/storage/wal/batch-file.ts';
import type { Ledger } from '../../replicas/operator/ledger.ts';
import { keysIn } from '../../replicas/operator/volume.ts';
import type { HostReports } from '../invariants.ts';
import { describe } from '../lease-watch.ts';
import type { Handle, HostMachine } from '../machine.ts';
import type { NameWatch } from '../name-watch.ts';

/**
 * Every backup has this key. Each restore writes its own number into its copy of the file, so the state of a group shows
 * which call has made it, even if that call has died with its host.
 */
export const ORIGIN = { key: 'origin', created: 'origin 000' } as const;

export interface RestoreRequest {
  readonly name: string;
  readonly backup: Buffer;
  readonly replace: boolean;
  /** If not, the file has a valid checksum, and a state that the machine rejects. */
  readonly isReadable: boolean;
  /** The fewest hosts that its target can have. Removals lower that. */
  countTarget(): number;
}

export interface Restore extends RestoreRequest {
  readonly file: Buffer;
  readonly onServed: (number: GroupNumber) => void;
  /** The first thing that its group has done for a client. */
  service?: string;
  /** The code with which it has failed for certain. */
  refusal?: string;
}

/** Checks that a restored group serves only if it is replicated and has replaced the old one for good (rule G27). */
export class RestoreWatch {
  readonly #world: HostReports;
  readonly #names: NameWatch;
  readonly #ledger: Ledger;
  readonly #byOrigin = new Map<string, Restore>();
  readonly #byNumber = new Map<GroupNumber, Restore>();
  /** Includes those that have closed, since their data stays on the disk. */
  readonly #replicas: Handle[] = [];
  /** The groups whose first copy was written before the catalogue's upgrade, and that have never been pending. */
  readonly #unstaged = new Set<GroupNumber>();

  constructor(world: HostReports, names: NameWatch, ledger: Ledger) {
    this.#world = world;
    this.#names = names;
    this.#ledger = ledger;
  }

  get hasUnreadable(): boolean {
    return [...this.#byOrigin.values()].some(({ isReadable }) => !isReadable);
  }

  /** Whether a restored group has been started, and has never served. */
  get hasAbandoned(): boolean {
    return [...this.#byNumber.values()].some(({ service }) => service === undefined);
  }

  onSync({ id, program }: HostMachine): void {
    for (const { number, by, isPending } of program?.facts.catalogue.reservations.values() ?? []) {
      if (isPending) this.#unstaged.delete(number);
      else if (by === id && !program.facts.isUpgraded) this.#unstaged.add(number);
    }
  }

  /** Finds the name of a group that was listed before its unreadable backup was read (rule G31), if this host reports its failure. */
  findListedUnreadable({ host, program }: HostMachine): string | undefined {
    return [...this.#byOrigin.values()].find(
      ({ name, isReadable }) =>
        !isReadable &&
        this.#unstaged.has(program?.facts.catalogue.listings.get(name)?.number) &&
        host?.status().unhealthy.some((group) => group.name === name && group.code === 'STATE_MACHINE_FAILED'),
    )?.name;
  }

  begin(request: RestoreRequest): Restore {
    const origin = `origin ${String(this.#byOrigin.size + 1).padStart(3, '0')}`;
    const file = withOrigin(request.backup, request.isReadable ? `"${origin}"` : `{${origin}}`);
    const restore = { ...request, file, onServed: this.#names.restore(request.name, request) };
    this.#byOrigin.set(origin, restore);
    return restore;
  }

  resolved(restore: Restore): void {
    const [number] = [...this.#byNumber].find(([, each]) => each === restore) ?? [];
    if (number !== undefined) this.#serve(number, `the restore of ${restore.name}#${number} resolves`);
    else this.#world.violate('a restored group is replicated', `a restore of ${restore.name} resolves, and never ran`);
  }

  refused(restore: Restore, code: string): void {
    restore.refusal = code;
    this.#checkRefusal(restore);
  }

  /** @returns whether the replica belongs to a restored group that has not served yet. */
  onReplica(handle: Handle): boolean {
    const { number, map } = handle;
    this.#replicas.push(handle);
    const restore = this.#byNumber.get(number) ?? this.#byOrigin.get(map.peek(ORIGIN.key));
    if (restore === undefined) return false;
    if (!this.#byNumber.has(number)) this.#ledger.recovered(number, 'restored', keysIn(restore.file));
    this.#byNumber.set(number, restore);
    return restore.service === undefined;
  }

  served(handle: Handle, what: string): void {
    if (handle.process.isAlive()) this.#serve(handle.number, `${describe(handle)} ${what}`);
  }

  #serve(number: GroupNumber, service: string): void {
    const restore = this.#byNumber.get(number);
    if (restore === undefined || restore.service !== undefined) return;
    restore.service = service;
    restore.onServed(number);
    this.#checkRefusal(restore);
    const filled = this.#replicas.filter((each) => each.number === number && each.map.peek(ORIGIN.key) !== undefined);
    const [{ size }, target] = [new Set(filled.map(({ machine }) => machine.id)), restore.countTarget()];
    if (2 * size <= target)
      this.#world.violate('a restored group is replicated', `${service} with ${size} of ${target} hosts`);
  }

  #checkRefusal({ service, refusal }: Restore): void {
    if (service === undefined || refusal === undefined) return;
    this.#world.violate('a failed restore serves nothing', `${service}, and its restore fails with ${refusal}`);
  }
}

/** Copies a backup, overwrites the JSON of its origin with a text of the same length, and corrects the checksum. */
function withOrigin(backup: Buffer, json: string): Buffer {
  const file = Buffer.from(backup.toString('latin1').replace(/"origin \d{3}"/, json), 'latin1');
  const { length } = decodeOnlyHeader(file);
  file.set(encodeOnlyHeader(length, (seed) => crc32(file.subarray(HEADER_BYTES, HEADER_BYTES + length), seed)));
  return file;
}

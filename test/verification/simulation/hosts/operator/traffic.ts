import { Clients } from '../../replicas/operator/clients.ts';
import { Ledger } from '../../replicas/operator/ledger.ts';
import type { HostReports } from '../invariants.ts';
import type { Handle } from '../machine.ts';
import type { NameWatch } from '../name-watch.ts';
import { ORIGIN, RestoreWatch } from './restores.ts';

/** Runs the clients of the replicas' operator on groups. In their ledger, each group number is a cluster. */
export class Traffic {
  readonly restores: RestoreWatch;
  readonly #world: HostReports;
  readonly #clients: Clients;

  constructor(world: HostReports, names: NameWatch) {
    const ledger = new Ledger(world);
    this.#world = world;
    this.#clients = new Clients(ledger, world);
    this.restores = new RestoreWatch(world, names, ledger);
  }

  /** The backups of all groups. A careless operator restores any of them under any name. */
  get backups(): readonly Buffer[] {
    return this.#clients.backups;
  }

  async write(handle: Handle): Promise<void> {
    await this.#clients.write(asServer(handle));
    this.restores.served(handle, 'acknowledges a write');
    this.#world.note('a write returns');
  }

  async read(handle: Handle): Promise<void> {
    await this.#clients.read(asServer(handle));
    this.restores.served(handle, 'answers a read');
    this.#world.note('a read returns');
  }

  async backUp(handle: Handle, signal?: AbortSignal): Promise<void> {
    const { map } = handle;
    if ((await map.get(ORIGIN.key)) === undefined) await map.set(ORIGIN.key, ORIGIN.created);
    await this.#clients.backUp(asServer(handle), signal);
  }
}

function asServer({ map, number }: Handle) {
  return { program: map, volume: { clusterId: number } };
}

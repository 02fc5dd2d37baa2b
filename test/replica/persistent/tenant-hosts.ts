import { vi } from 'vitest';
import { Replica } from '../../../src/replica/index.ts';
import { Hosts } from '../../host/hosts.ts';
import { backupOf } from '../../host/operations/scenarios.ts';
import { fileIn, inMemory, Ledger } from './ledger.ts';

export const PATHS = {
  name: (_id, name) => name.toLowerCase(),
  'name and id': (id, name) => `${name}.${id}`,
};

/** Three simulated hosts with a ledger for each group. `acme` has the commands `saved` and `live`, and its backup only the first. */
export class TenantHosts {
  files = new Map();
  /** The paths at which `deleteDatabase` has deleted the database of another log. */
  victims = [];
  logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  /** Awaited on host `a` at each call of the application's code. */
  onStep = (_step: string): unknown => undefined;

  static async start(pathOf = PATHS.name, wrapDelete = (deleteDatabase) => deleteDatabase) {
    const tenants = Object.assign(new TenantHosts(), { pathOf, wrapDelete, hosts: new Hosts(['a', 'b', 'c'], {}) });
    const { hosts } = tenants;
    await hosts.settle(Promise.all(hosts.voters.map((host) => tenants.startHost(host))));
    const acme = await hosts.settle(hosts.host('a').open('acme'));
    await hosts.settle(acme.propose('saved'));
    tenants.backup = await backupOf(hosts, 'a', 'acme');
    await hosts.settle(acme.propose('live'));
    await hosts.untilResting();
    for (const host of hosts.ids) await hosts.settle(hosts.host(host).peek('acme').takeSnapshot());
    return tenants;
  }

  startHost(host) {
    const life = { isOver: false };
    if (host === 'a') this.life = life;
    const step = (name) => (life.isOver ? new Promise(() => undefined) : host === 'a' && this.onStep(name));
    const pathOf = (id, name) => `${host}/${this.pathOf(id, name)}`;
    const start = async (options, name) => {
      await step('start');
      const machine = new Ledger((id) => fileIn(this.files)(pathOf(id, name)));
      machine.before = { open: () => step('open'), chunk: () => step('chunk') };
      machine.close = () => step('close');
      return await Replica.start({ ...options, machine: name === 'memory' ? inMemory() : machine });
    };
    const deleteDatabase = async (id, name) => {
      await step('delete');
      const path = pathOf(id, name);
      if (this.files.get(path)?.current.bookmark?.includes(`:${id}:`) === false) this.victims.push(path);
      this.files.delete(path);
      await step('deleted');
    };
    return this.hosts.start(host, { start, logger: this.logger, deleteDatabase: this.wrapDelete(deleteDatabase) });
  }

  /** Cuts the power of host `a`. */
  kill() {
    this.life.isOver = true;
    this.hosts.kill('a');
    for (const [path, file] of this.files) if (path.startsWith('a/')) file.cutPower();
  }

  restore(name = 'acme', options = {}) {
    return this.hosts.host('a').restore(name, this.backup, { replace: true, ...options });
  }

  async read(host, name = 'acme') {
    const replica = await this.hosts.settle(this.hosts.host(host).open(name, { create: false }));
    return await this.hosts.settle(replica.read(({ commands }) => commands.join()));
  }
}

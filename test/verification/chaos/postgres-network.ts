import { PostgresServer } from '../../../scripts/harness/postgres-server.mjs';
import type { Place } from './fault.ts';
import { Link } from './link.ts';
import type { DriverSettings } from './member-settings.ts';
import type { Line, Network, Server } from './network.ts';

const TERMINATE_BACKENDS = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`;

/** One PostgreSQL server, to which each member has a line. */
export class PostgresNetwork implements Network {
  readonly servers: ReadonlyMap<string, Server>;
  readonly #postgres: PostgresServer;
  readonly #links: ReadonlyMap<string, Link>;

  private constructor(names: readonly string[], postgres: PostgresServer, links: ReadonlyMap<string, Link>) {
    this.#postgres = postgres;
    this.#links = links;
    const server: Server = {
      url: postgres.url,
      // PostgreSQL's own signals for a crash and for a shutdown that does not wait for clients.
      kill: (signal) => postgres.stop(signal === 'SIGKILL' ? 'SIGQUIT' : 'SIGINT'),
      restart: () => postgres.start(),
      terminateBackends: () => postgres.sql(TERMINATE_BACKENDS),
    };
    this.servers = new Map(names.map((name) => [name, server]));
  }

  /** @param bin the folder of PostgreSQL's programs. */
  static async start(names: readonly string[], members: readonly string[], bin: string): Promise<PostgresNetwork> {
    // With this setting, a crash loses confirmed writes unless the driver overrides it.
    const postgres = await PostgresServer.start(bin, { settings: { synchronous_commit: 'off' } });
    const links = new Map<string, Link>();
    for (const member of members) links.set(member, await Link.open(`${member}-postgres`, () => postgres.port));
    return new PostgresNetwork(names, postgres, links);
  }

  driverOf(member: string): DriverSettings {
    const link = this.#links.get(member);
    if (link === undefined) throw new Error(`there is no member ${member}`);
    const url = new URL(this.#postgres.url);
    url.port = String(link.port);
    return { transport: 'postgres', url: url.href };
  }

  linesAt(place: Place): readonly Line[] {
    return [...this.#links].flatMap(([member, link]): readonly Line[] => {
      if (place.kind === 'server') return [{ link, dials: false }];
      return place.kind === 'member' && place.member === member ? [{ link, dials: true }] : [];
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#postgres[Symbol.asyncDispose]();
    await Promise.all([...this.#links.values()].map((link) => link[Symbol.asyncDispose]()));
  }
}

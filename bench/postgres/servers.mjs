import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { PostgresServer } from '../../scripts/harness/postgres-server.mjs';
import { ensurePostgres } from '../../scripts/install/ensure-postgres.mjs';
import { recordVersions } from '../versions.mjs';
import { Service } from './service.mjs';

/** A PostgreSQL and a nats-server, on which each service gets a database or a bucket of its own. */
export class Servers {
  #directory = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #postgres;
  #nats;
  #services = [];

  async start() {
    this.#postgres = await PostgresServer.start(await ensurePostgres(), { settings: { max_connections: 300 } });
    this.#nats = await NatsServer.start({ args: ['--jetstream', '--store_dir', this.#directory] });
    const [version] = (await this.#postgres.sql('SHOW server_version')).split(' ');
    recordVersions({ PostgreSQL: version, pg: createRequire(import.meta.url)('pg/package.json').version });
  }

  /** Resolves with a service that has not started. On PostgreSQL, each of its commits takes `commitMs` longer. */
  async createService({ commitMs = 0, ...settings }) {
    const { system, members, shards } = settings;
    const name = `${system}_${members}_${shards}_${this.#services.length}`;
    const url = system === 'jetstream' ? this.#nats.url : await this.#createDatabase(name, commitMs);
    const service = new Service({ ...settings, name, url });
    this.#services.push(service);
    return service;
  }

  async stop() {
    await Promise.all(this.#services.map((service) => service.stop()));
    await this.#postgres?.[Symbol.asyncDispose]();
    await this.#nats?.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #createDatabase(name, commitMs) {
    const settings = [`commit_delay = ${commitMs * 1_000}`, 'commit_siblings = 0'];
    await this.#postgres.sql(
      `CREATE DATABASE ${name}`,
      ...settings.map((each) => `ALTER DATABASE ${name} SET ${each}`),
    );
    return new URL(name, this.#postgres.url).href;
  }
}

/** Resolves with the milliseconds that each of `count` inserts takes in the database at `url`. */
export async function timeCommits(url, count) {
  const client = new pg.Client(url);
  await client.connect();
  try {
    await client.query('CREATE TABLE probe ()');
    const times = [];
    while (times.length < count) {
      const begunMs = performance.now();
      await client.query('INSERT INTO probe DEFAULT VALUES');
      times.push(performance.now() - begunMs);
    }
    return times;
  } finally {
    await client.end();
  }
}

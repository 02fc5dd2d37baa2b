// Lets the tests of pools run on PostgreSQL too. `npm test` needs no PostgreSQL, so they do that only with `--all`.
import { afterAll, beforeAll } from 'vitest';
import { PostgresServer } from '../../scripts/harness/postgres-server.mjs';
import { ensurePostgres } from '../../scripts/install/ensure-postgres.mjs';
import { runsAll } from './rounds.ts';

export const BUCKET_BACKENDS = runsAll ? ['jetstream', 'postgres'] : ['jetstream'];
export const POOL_BACKENDS = ['voters', ...BUCKET_BACKENDS];

export async function startPostgres(tool?: string, options = {}): Promise<PostgresServer> {
  return await PostgresServer.start(await ensurePostgres(tool), options);
}

/**
 * Starts PostgreSQL for the tests of this file, and returns what selects each backend.
 * @param natsUrls the servers of the other backends.
 */
export function usePoolBackends(natsUrls: () => readonly string[]) {
  let postgres: PostgresServer;
  beforeAll(async () => {
    if (runsAll) postgres = await startPostgres();
  }, 300_000);
  afterAll(() => postgres?.[Symbol.asyncDispose]());
  return {
    /** Options of `Pool.join`, for a backend without voters. */
    options: (backend: string) =>
      backend === 'postgres' ? { postgres: postgres.url } : { jetstream: { servers: [...natsUrls()] } },
    flags: (backend: string): string[] =>
      backend === 'postgres'
        ? ['--postgres', postgres.url]
        : ['--server', natsUrls().join(), ...(backend === 'voters' ? [] : ['--jetstream'])],
    /** The URL of PostgreSQL, through a proxy at `port` if that is given. */
    postgresUrl: (port = postgres.port): string => postgres.url.replace(`:${postgres.port}/`, `:${port}/`),
    postgresPort: (): number => postgres.port,
  };
}

import { onTestFinished } from 'vitest';
import * as current from '../../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../../src/transport/nats/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { startPostgres } from '../../../support/pool-backends.ts';

export const LIMIT = { timeout: 40_000, interval: 100 };
/** Several times what fits into a message of {@link smallServer}. */
export const MANY_NAMES = Array.from({ length: 200 }, (_, index) => `t${index}`.padEnd(64, 'x'));

/** Starts a server with a `max_payload` of 4 KiB for one test, and what else the backend needs: a voter of `library`, or PostgreSQL. */
export async function smallServer(backend: string, library = current) {
  const server = await JetstreamCluster.start(1, 'max_payload: 4096');
  onTestFinished(() => server[Symbol.asyncDispose]());
  const [servers, promiseMs] = [server.urls, STURDY_PROMISE_MS];
  const rpc = () => new NatsRpcDriver({ servers });
  if (backend === 'voters') {
    const directory = new library.MemoryJournal();
    const voter = await library.Voter.start({
      id: 'v1',
      voters: ['v1'],
      initialClusterState: 'new',
      directory,
      rpc: rpc(),
      promiseMs,
    });
    voter.on('asyncError', () => undefined);
    onTestFinished(() => voter.close());
  }
  const postgres = backend === 'postgres' ? await startPostgres() : undefined;
  onTestFinished(() => postgres?.[Symbol.asyncDispose]());
  const natsFlags = ['--server', servers.join(), ...(backend === 'voters' ? [] : ['--jetstream'])];
  const flags = ['--pool', 'orders', ...(postgres ? ['--postgres', postgres.url] : natsFlags)];
  const bucket = postgres ? { postgres: postgres.url } : { jetstream: { servers } };
  const errors: string[] = [];
  return {
    errors,
    graft: (...words: readonly string[]) => graftHere([...words, ...flags]),
    async join(member: string, { Pool } = current): Promise<current.Pool> {
      const keeper = backend === 'voters' ? { rpc: rpc() } : { ...bucket, promiseMs };
      const pool = await Pool.join({ name: 'orders', member, drainTimeoutMs: 100, ...keeper });
      onTestFinished(() => pool.close());
      return pool.on('asyncError', ({ code, message }) => errors.push(`${code}: ${message}`));
    },
  };
}

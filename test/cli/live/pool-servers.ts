import { afterAll, beforeAll } from 'vitest';
import { MemoryJournal, Voter } from '../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { usePoolBackends } from '../../support/pool-backends.ts';

/**
 * Runs the servers of every kind of pool for the tests of a file.
 * @param config for NATS. It has the users `all`, `operator` and `bucket`, and every password is `x`.
 */
export function usePoolServers(config: string) {
  let server: JetstreamCluster;
  let voter: Voter;
  const login = (user: string) => ({ servers: server.urls.join(), user, pass: 'x' });
  const as = (user: string) => ['--server', server.urls.join(), '--user', user, '--password', 'x'];
  beforeAll(async () => {
    server = await JetstreamCluster.start(1, config);
    const rpc = new NatsRpcDriver(login('all'));
    voter = await Voter.start({ id: 'v', voters: ['v'], directory: new MemoryJournal(), rpc, promiseMs: 2_000 });
  });
  afterAll(async () => {
    await voter.close();
    await server[Symbol.asyncDispose]();
  });
  const backends = usePoolBackends(() => server.urls);

  /** The options of `Pool.join()`. `user` applies to voters only. */
  const memberOptions = (backend: string, user: string) => {
    if (backend === 'voters') return { rpc: new NatsRpcDriver(login(user)) };
    const bucket = backend === 'postgres' ? backends.options(backend) : { jetstream: login('bucket') };
    return { ...bucket, promiseMs: 2_000 };
  };
  const operatorFlags = (backend: string, pool: string) => {
    const flags = { voters: as('operator'), jetstream: ['--jetstream', ...as('bucket')] }[backend];
    return ['--pool', pool, ...(flags ?? backends.flags(backend))];
  };
  return { login, as, memberOptions, operatorFlags };
}

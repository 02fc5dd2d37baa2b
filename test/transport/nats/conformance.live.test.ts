import { afterAll, beforeAll, describe, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import type { SuiteNetwork } from '../../../src/testing/driver-suite/bench.ts';
import { describeRpcDriver } from '../../../src/testing/driver-suite/suite.ts';
import { type NatsConnectionLike, NatsInquirer, NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { variants } from '../../support/rounds.ts';
import { CLIENTS } from './clients.ts';

/** The promises of NATS while no connection breaks. When one does, fewer hold (docs/internals/transports.md). */
const capabilities = {
  changingPeers: true,
  channels: true,
  reliable: true,
  ordered: true,
  unrepeated: true,
  sharedIds: true,
  interop: true,
  injectable: true,
} as const;
/** Long enough for a busy machine. */
const limits = { timeoutMs: 30_000 } as const;

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server.stop());

for (const { name, connect } of variants(CLIENTS)) {
  const networkOf = async (connectionOfDriver: (stranger: NatsConnectionLike) => Promise<NatsConnectionLike>) => {
    const stranger = await connect({ servers: server.url });
    const opened = new Set<NatsConnectionLike>([stranger]);
    const network: SuiteNetwork = {
      async createDriver() {
        const connection = await connectionOfDriver(stranger);
        opened.add(connection);
        return new NatsRpcDriver(connection);
      },
      injectGarbage: ({ cluster, to, bytes }) => stranger.publish(`graft.${cluster}.${to}.timeout_now`, bytes),
      close: async () => void (await Promise.all([...opened].map((connection) => connection.close()))),
    };
    return network;
  };

  describeRpcDriver({
    runner: { describe, test },
    name: `NatsRpcDriver, all nodes on one shared connection of ${name},`,
    createNetwork: () => networkOf(async (stranger) => stranger),
    capabilities,
    limits,
  });

  describeRpcDriver({
    runner: { describe, test },
    name: `NatsRpcDriver, each node on a connection of ${name} that it was given,`,
    createNetwork: () => networkOf(() => connect({ servers: server.url })),
    capabilities,
    limits,
  });

  describeRpcDriver({
    runner: { describe, test },
    name: `NatsRpcDriver, all nodes on one link over a connection of ${name},`,
    createNetwork: async () => {
      const connection = await connect({ servers: server.url });
      const link = new NatsLink(connection);
      return {
        createDriver: () => new NatsRpcDriver(link),
        injectGarbage: ({ cluster, to, bytes }) => connection.publish(`graft.${cluster}.${to}.timeout_now`, bytes),
        close: () => connection.close(),
      };
    },
    capabilities,
    limits,
  });
}

describeRpcDriver({
  runner: { describe, test },
  name: 'NatsRpcDriver, each node on a connection of its own,',
  createNetwork: () => ({
    createDriver: () => new NatsRpcDriver({ servers: server.url }),
    createMember: (permissions) => new NatsRpcDriver({ servers: server.url }, permissions),
    createInquirer: () => new NatsInquirer({ servers: server.url }),
    close: async () => {},
  }),
  capabilities: { ...capabilities, injectable: false, administration: true },
  limits,
});

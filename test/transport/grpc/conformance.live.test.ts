import { beforeAll, describe, test } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import type { NodeId } from '../../../src/base/names.ts';
import type { DriverContext } from '../../../src/election/rpc-driver.ts';
import type { SuiteNetwork } from '../../../src/testing/driver-suite/bench.ts';
import { describeRpcDriver } from '../../../src/testing/driver-suite/suite.ts';
import {
  type CredentialOptions,
  type GrpcDriverOptions,
  GrpcInquirer,
  GrpcRpcDriver,
} from '../../../src/transport/grpc/index.ts';
import { writePacket } from '../../../src/transport/grpc/peer.pb.ts';
import { EMPTY_PACKET, encodeWith } from '../../../src/transport/grpc/protocol.ts';
import { variants } from '../../support/rounds.ts';
import { Authority, type Identity } from '../http/certificates.ts';
import { SUITE_IDS } from '../peers/peer-cluster.ts';
import { RawClient, userServer } from './grpc-js.ts';

const capabilities = {
  ...{ ordered: true, unrepeated: true, injectable: true },
  ...{ changingPeers: true, peerChannels: true, namedChannels: true, administration: true },
} as const;

/** The drivers of each cluster, by id. */
type Directory = Map<string, Map<NodeId, GrpcRpcDriver>>;

/** The suite chooses ids only at `init`, so each driver learns of the others then. */
class ListedDriver extends GrpcRpcDriver {
  readonly #directory: Directory;

  constructor(options: GrpcDriverOptions, directory: Directory) {
    super(options);
    this.#directory = directory;
    this.setPeers([]);
  }

  override async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    await super.init(context, signal);
    const drivers = (this.#directory.get(context.cluster) ?? new Map()).set(context.id, this);
    this.#directory.set(context.cluster, drivers);
    const peers = [...drivers].map(([id, { address }]) => ({ id, address, announced: undefined }));
    for (const driver of drivers.values()) driver.setPeers(peers);
  }
}

function network(credentials: CredentialOptions, { isMounted = false } = {}): SuiteNetwork {
  const directory: Directory = new Map();
  const servers: Disposable[] = [];
  const tls = credentials.tls && identity;
  const create = async (make: (options: GrpcDriverOptions) => GrpcRpcDriver) => {
    const at = (port?: number) => ({ ...credentials, address: `${tls ? 'grpcs' : 'grpc'}://127.0.0.1:${port}` });
    if (!isMounted) {
      await using reserved = await ReservedPorts.reserve(1);
      return make(at(reserved.all[0]));
    }
    const user = await userServer(0, tls);
    servers.push(user);
    const driver = make({ ...at(user.port), listen: 'mounted' });
    driver.mount(user.server);
    return driver;
  };
  return {
    createDriver: () => create((options) => new ListedDriver(options, directory)),
    createMember: (permissions) => create((options) => new GrpcRpcDriver({ ...options, ...permissions })),
    createInquirer: (peers) => new GrpcInquirer({ peers, ...credentials }),
    injectGarbage: async ({ cluster, to, bytes }) => {
      using client = new RawClient(Number(new URL(directory.get(cluster)?.get(to)?.address ?? '').port), tls);
      const metadata = { 'graft-from': 'other', authorization: `Bearer ${credentials.secret}` };
      await client.call('Send', { metadata, request: encodeWith(writePacket, { ...EMPTY_PACKET, frames: [bytes] }) });
    },
    close: async () => {
      for (const server of servers) server[Symbol.dispose]();
    },
  };
}

let identity: Identity;
beforeAll(async () => {
  await using authority = await Authority.create();
  identity = await authority.issue(SUITE_IDS);
});

const mutualTls = () => ({ tls: { ...identity, members: '*' } });
const NETWORKS = {
  'each node with a server of its own and a shared secret': () => network({ secret: 'correct-horse-battery' }),
  'each node with a server of its own and mutual TLS': () => network(mutualTls()),
  "each node mounted into a user's server with mutual TLS": () => network(mutualTls(), { isMounted: true }),
};

for (const [name, createNetwork] of variants(Object.entries(NETWORKS))) {
  const limits = { timeoutMs: 30_000 };
  describeRpcDriver({
    runner: { describe, test },
    name: `GrpcRpcDriver, ${name},`,
    createNetwork,
    capabilities,
    limits,
  });
}

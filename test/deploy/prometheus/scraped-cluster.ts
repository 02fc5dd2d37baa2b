import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import * as prom from 'prom-client';
import { Node } from '../../../src/election/node/node.ts';
import { MemoryLog } from '../../../src/election/storage/term-log.ts';
import { NodeMetrics } from '../../../src/metrics/node-metrics.ts';
import { PoolMetrics } from '../../../src/metrics/pool-metrics.ts';
import { MemoryJournal, Pool, Voter } from '../../../src/pool/index.ts';
import { MemoryNetwork } from '../../../src/testing/network/memory-network.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { type Samples, samplesOf } from '../../metrics/exposition.ts';
import { STURDY_PROMISE_MS } from '../../support/machine-delays.ts';

const VOTERS = ['a', 'b', 'c'];
/** Has a sample in every metric of schedules. schedules.long.test.ts scrapes real ones. */
const schedules = [
  { name: 'nightly', nextMs: 3, lastSuccessMs: 1, lastSkipMs: 2, pausedMs: 4, error: 'a "b" \\ c\nd' },
  { name: 'digest', group: 'digest', counts: { schedules: 3, failing: 0, paused: 0, waiting: 0 } },
];

interface Member {
  readonly node: Node;
  readonly pool: ScrapedPool;
  readonly server: Server;
  readonly address: string;
}

/** A voter and a member that leads, beside a node. */
class ScrapedPool implements AsyncDisposable {
  readonly #voter: Voter;
  readonly #member: Pool;

  private constructor(voter: Voter, member: Pool) {
    this.#voter = voter;
    this.#member = member;
  }

  static async start(name: string, metrics: PoolMetrics<prom.Registry>): Promise<ScrapedPool> {
    // A network for each, because a new voter starts no set while it hears a voter of another one.
    const rpc = new MockRpcDriver(new MemoryNetwork());
    const id = `v-${name}`;
    const voter = await Voter.start({
      id,
      voters: [id],
      directory: new MemoryJournal(),
      rpc,
      promiseMs: STURDY_PROMISE_MS,
    });
    const member = await Pool.join({ name, rpc });
    void member.lead('nightly', ({ signal }) => {
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
    });
    metrics.watchVoter(voter).watchMember({ status: () => ({ ...member.status(), schedules }) });
    return new ScrapedPool(voter, member);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#member.close();
    await this.#voter.close();
  }
}

/** Three nodes on real time, each with a registry of its own and a real HTTP endpoint that shows it. */
export class ScrapedCluster implements AsyncDisposable {
  readonly members: readonly Member[];

  private constructor(members: readonly Member[]) {
    this.members = members;
  }

  static async start(name: string): Promise<ScrapedCluster> {
    const network = new MemoryNetwork();
    return new ScrapedCluster(await Promise.all(VOTERS.map((id) => startMember(name, id, network))));
  }

  /** host:port of each. */
  get addresses(): readonly string[] {
    return this.members.map(({ address }) => address);
  }

  async scrape(): Promise<readonly string[]> {
    return await Promise.all(
      this.addresses.map(async (address) => await (await fetch(`http://${address}/metrics`)).text()),
    );
  }

  async samples(): Promise<readonly Samples[]> {
    return (await this.scrape()).map(samplesOf);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map(({ node }) => node.close()));
    await Promise.all(this.members.map(({ pool }) => pool[Symbol.asyncDispose]()));
    for (const { server } of this.members) {
      server.closeAllConnections();
      server.close();
    }
  }
}

async function startMember(name: string, id: string, network: MemoryNetwork): Promise<Member> {
  const registry = new prom.Registry();
  const metrics = new NodeMetrics({ prom, registry });
  const server = createServer(async (_request, response) => {
    response.setHeader('content-type', registry.contentType);
    response.end(await registry.metrics());
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  const node = await Node.start({
    cluster: { name, voters: VOTERS },
    id,
    rpc: new MockRpcDriver(network),
    log: new MemoryLog(),
    // With a short lease, a busy machine would cause EVENT_LOOP_BLOCKED errors.
    timings: 'relaxed',
  });
  // Gives the node the metrics of a replica. test/verification/replica-worlds/status.full.test.ts has their real values.
  const status = node.status.bind(node);
  const members = [{ id, role: 'voter', isLeader: false, isActive: true, lastHeardMs: 1, entriesBehind: 0 }];
  const replica = {
    counts: true,
    lastIndex: 1,
    commitIndex: 1,
    appliedIndex: 1,
    role: 'voter',
    members,
    diskUsage: 0.1,
  };
  // And those of a host, which test/cli/commands/hosts.live.full.test.ts checks.
  const groups = {
    ...{ listed: 2, maxGroups: 10, local: 2, leading: 1, resting: 1, queued: 0, retiring: [], diskBytes: 4_096 },
    ...{ moving: 0, underReplicated: 0, hosts: [{ id, zone: 'west', copies: 2 }] },
    problems: { failed: 1, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0, underReplicated: 0 },
    unhealthy: [{ name: 'tenant', problem: 'failed', code: 'REPLICA_DIVERGED' }],
  };
  node.status = () => ({ ...status(), replica, groups, schedules });
  metrics.watchMap({ replica: { election: node }, usage: () => ({ keys: 1, bytes: 200, maxBytes: 1_000 }) });
  const pool = await ScrapedPool.start(`${name}-${id}`, new PoolMetrics({ prom, registry }));
  return { node, pool, server, address: `127.0.0.1:${address.port}` };
}

// Real nodes over HTTP and gRPC: handovers, cuts and repairs. Crashes are in example.test.ts, since they need processes.
import { afterEach, expect, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { ChanHandler, MemoryLog, Node } from '../../../src/index.ts';
import { TcpProxy } from '../nats/tcp-proxy.ts';
import { OVER_GRPC, OVER_HTTP, TRANSPORTS, type Transport } from './peer-cluster.ts';

const VOTERS = ['a', 'b', 'c'];
/** Long enough for a busy machine. */
const TIMINGS = { electionTimeoutMinMs: 1_000, electionTimeoutMaxMs: 2_000, heartbeatIntervalMs: 200 };

const started: AsyncDisposable[] = [];
afterEach(async () => {
  for (const resource of started.splice(0).reverse()) await resource[Symbol.asyncDispose]();
});

/** Starts three nodes. Each connection between two of them goes through a proxy of its own, which the test may cut. */
async function startThree(transport: Transport, options: object = {}) {
  const reserved = await ReservedPorts.reserve(VOTERS.length);
  started.push(reserved);
  const ways = new Map<string, TcpProxy>();
  const nodes: Node[] = [];
  for (const from of VOTERS) {
    for (const [index, to] of VOTERS.entries()) {
      const proxy = await TcpProxy.start(reserved.all[index] ?? 0);
      ways.set(`${from}${to}`, proxy);
      started.push(proxy);
    }
  }
  for (const [index, id] of VOTERS.entries()) {
    const port = reserved.all[index] ?? 0;
    await reserved.take(port);
    const addressTo = (to: string) => ways.get(`${id}${to}`)?.url.replace('nats', transport.scheme) ?? '';
    const peers = Object.fromEntries(VOTERS.map((to) => [to, addressTo(to)]));
    const node = await Node.start({
      cluster: { name: 'orders', voters: VOTERS },
      id,
      rpc: new transport.Driver({ peers, listen: { port }, ...options }),
      handler: new ChanHandler(),
      log: new MemoryLog(),
      timings: TIMINGS,
    });
    nodes.push(node);
    started.push(node);
  }
  /** Stops all traffic of a node in both directions. The connections stay open, so nobody is told. */
  const isolate = (id: string) => {
    for (const [way, proxy] of ways) if (way.includes(id)) proxy.hold();
  };
  const heal = () => {
    for (const proxy of ways.values()) {
      proxy.release();
      proxy.cut();
    }
  };
  return { nodes, isolate, heal };
}

const leaderOf = (nodes: readonly Node[]) =>
  vi.waitUntil(() => nodes.find((node) => node.isLeader()), { timeout: 30_000, interval: 5 });

test.each<[string, Transport, object]>([
  ['protobuf', OVER_HTTP, { body: 'protobuf' }],
  ['json', OVER_HTTP, { body: 'json' }],
  ['gRPC', OVER_GRPC, {}],
])('three nodes that speak %s elect one, and it hands over on stepDown', async (_, transport, options) => {
  const { nodes } = await startThree(transport, options);
  const first = await vi.waitUntil(() => nodes.find((node) => node.isLeader() && node.status().heir !== undefined), {
    timeout: 30_000,
    interval: 5,
  });
  const term = first.term;
  await first.stepDown();
  const second = await leaderOf(nodes);
  expect(second.id).not.toBe(first.id);
  expect(second.term).toBeGreaterThan(term);
  expect(nodes.filter((node) => node.isLeader())).toHaveLength(1);
});

test.each(TRANSPORTS)(
  'over $name, a leader that is cut off stops leading before another begins, and follows when the cut heals',
  async (transport) => {
    const { nodes, isolate, heal } = await startThree(transport);
    const first = await leaderOf(nodes);
    const rest = nodes.filter((node) => node !== first);
    isolate(first.id);
    await vi.waitUntil(
      () => {
        expect(nodes.filter((node) => node.isLeader()).length).toBeLessThanOrEqual(1);
        return rest.find((node) => node.isLeader());
      },
      { timeout: 30_000, interval: 1 },
    );
    expect(first.isLeader()).toBe(false);
    heal();
    // The one that led then, or, on a busy machine, the next.
    await vi.waitUntil(() => rest.some(({ id }) => id === first.leader), 30_000);
  },
);

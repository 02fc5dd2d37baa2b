// A new cluster under load, in which one node at a time fails while it has a client's write.
import { expect, onTestFinished, vi } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { GRAFT_MAIN } from '../../support/built.ts';
import { Authority } from '../../transport/http/certificates.ts';
import { HttpNetwork } from '../../verification/chaos/http-network.ts';
import { NatsNetwork } from '../../verification/chaos/nats-network.ts';
import type { Network } from '../../verification/chaos/network.ts';
import { type KvNode, leaderOf, startCluster, untilServing, untilWriteIds, WAIT } from './cluster.ts';
import { startHaproxy } from './haproxy.ts';
import { startNginx } from './nginx.ts';
import { type Interceptor, recordWrites } from './sent-writes.ts';
import { startWorkload } from './workload.ts';

const IDS = ['a', 'b', 'c'];
/** nginx avoids a frozen node only after a timeout of its own. It must exceed the 5 s between the lines of an idle stream. */
const NGINX_DIRECTIVES = 'proxy_set_header Host 127.0.0.1; proxy_read_timeout 6s;';
/** A node that happens to have no leader refuses a write, which leaves nothing to repeat. The fault is then tried again. */
const MAX_ATTEMPTS = 8;

const FAULTS = {
  /** A signal rarely falls between a commit and its response, so the response is discarded here. */
  kill: (node) => ({
    async begin(send) {
      await send().finally(() => node.process.end('SIGKILL'));
      throw new Error('other side closed');
    },
    end() {
      node.process = node.start();
    },
  }),
  /** The node finds the first copy in its socket when it resumes, long after the second one was applied. */
  freeze: (node) => ({
    begin(send) {
      node.process.signal('SIGSTOP');
      return send();
    },
    end: () => node.process.signal('SIGCONT'),
  }),
  /** Clients still reach the node. What it has sent to its peers arrives when the partition ends. */
  partition(node, network) {
    const ways = network.linesAt({ kind: 'member', member: node.id }).flatMap(({ link }) => [link.up, link.down]);
    let repairs: (() => void)[] = [];
    return {
      begin(send) {
        repairs = ways.map((way) => way.add({ kind: 'silence' }));
        return send();
      },
      end() {
        for (const repair of repairs) repair();
      },
    };
  },
} satisfies Record<string, (node: KvNode, network: Network) => { begin: Interceptor; end(): void }>;

export type Failure = readonly [fault: keyof typeof FAULTS, role: 'leader' | 'follower'];

export interface Deployment {
  readonly peers: 'HTTP' | 'NATS';
  /** With a gateway, two clients use it, beside those that connect directly. */
  readonly clients: 'HTTP' | 'fetch' | 'TLS' | 'nginx' | 'HAProxy';
}

/** Checks that each failure makes a client repeat a write, that no call fails, and that the history is linearizable. */
export async function expectExactlyOnce({ peers, clients }: Deployment, failures: readonly Failure[]): Promise<void> {
  const network = await (peers === 'NATS' ? NatsNetwork.start(['nats'], IDS) : HttpNetwork.start(IDS));
  onTestFinished(() => network[Symbol.asyncDispose]());
  await using authority = clients === 'TLS' ? await Authority.create() : undefined;
  const tls = await authority?.issue(['localhost']);
  const nodes = await startCluster(GRAFT_MAIN, IDS, { network, tls });
  await untilWriteIds(nodes);
  const nginx = clients === 'nginx' ? await startNginx(await freePort(), nodes, NGINX_DIRECTIVES) : undefined;
  const { copies, interceptNext } = recordWrites();
  const proxy = clients === 'HAProxy' ? await startHaproxy(await freePort(), nodes) : nginx;
  const gateways = proxy ? [proxy, proxy] : [];
  const isDirect = () => clients !== 'fetch';
  const workload = await startWorkload(nodes, { gateways, isDirect, tls, timeoutMs: WAIT.timeout });
  await workload.progress();

  /** Returns whether the write that met the failure was repeated. */
  const survive = async ([kind, role]: Failure): Promise<boolean> => {
    const leader = await leaderOf(nodes);
    const node = nodes.find(({ id }) => (id === leader.id) === (role === 'leader'));
    const fault = FAULTS[kind](node, network);
    const ids = interceptNext(node.url, fault.begin);
    await vi.waitUntil(() => ids.length > 0 || workload.reconnectTo(node), { ...WAIT, interval: 500 });
    await workload.progress();
    fault.end();
    await untilServing(node);
    await workload.progress();
    expect(workload.failures, `${kind} of a ${role}`).toEqual([]);
    return ids.some((id) => copies.get(id).length > 1);
  };
  for (const failure of failures) {
    for (let attempts = 1; !(await survive(failure)); attempts++)
      expect(attempts, `attempts without a repetition: ${failure}`).toBeLessThan(MAX_ATTEMPTS);
  }
  // It is nginx that chooses the node, so its writes meet a failure only by chance.
  for (let attempts = 0; nginx && ![...copies.values()].some(([, second]) => second === nginx.url); attempts++) {
    expect(attempts, 'attempts without a repetition through nginx').toBeLessThan(MAX_ATTEMPTS);
    await survive(['freeze', 'leader']);
  }
  await workload.check();
  expect(workload.failures).toEqual([]);
}

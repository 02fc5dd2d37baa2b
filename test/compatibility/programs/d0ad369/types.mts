// Uses the type names of this release, and builds by hand the objects that a user's tests build.
import assert from 'node:assert/strict';
import {
  type ElectionNode,
  type GraftErrorCode,
  type Handler,
  type Leadership,
  MemoryLog,
  Node,
  type NodeOptions,
  type NodeStatus,
  type Refusal,
  type TermLog,
  type Work,
} from 'graft-election';
import type { NodeReport, Patience, StepDownRequest, SteppedDown } from 'graft-election/client';
import {
  type DriverContext,
  decodeFrame,
  encodeFrame,
  type Message,
  type NodeId,
  parseClusterName,
  parseNodeId,
  type RpcDriver,
} from 'graft-election/driver';
import { type HttpDriverOptions, HttpRpcDriver } from 'graft-election/http';
import { NodeMetrics } from 'graft-election/metrics';
import { NatsRpcDriver, OWN_CONNECTION_DEFAULTS } from 'graft-election/nats';
import {
  drawPlan,
  type FrameEvent,
  type Harm,
  MemoryNetwork,
  MockRpcDriver,
  type MockRpcDriverOptions,
  runWorld,
  SimulatedClock,
} from 'graft-election/testing';
import type { ThreadedNodeOptions } from 'graft-election/thread';
import type { NatsConnection } from 'nats';
import * as prom from 'prom-client';
import { Pool } from 'undici';

// A driver that wraps another one.
class CountingDriver implements RpcDriver {
  readonly #inner: RpcDriver;
  starts = 0;

  constructor(inner: RpcDriver) {
    this.#inner = inner;
  }

  init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    this.starts++;
    return this.#inner.init(context, signal);
  }

  broadcast(message: Message): void {
    this.#inner.broadcast(message);
  }

  send(to: NodeId, message: Message): void {
    this.#inner.send(to, message);
  }

  rehearse(message: Message): void {
    this.#inner.rehearse?.(message);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

const clock = new SimulatedClock();
const mockOptions: MockRpcDriverOptions = { onEncoded: (bytes, message) => assert.ok(bytes.length && message.kind) };
const rpc = new CountingDriver(new MockRpcDriver(new MemoryNetwork({ clock }), mockOptions));
const alarming: readonly GraftErrorCode[] = ['INPUT_OVERFLOW', 'MISSING_HANDLER', 'LOG_WRITE_FAILED'];
const handler: Handler = { asyncError: ({ code }) => assert.ok(!alarming.includes(code)) };
const log: TermLog = new MemoryLog();
const options: NodeOptions = { cluster: { name: 'typed', voters: ['a'] }, id: 'a', rpc, handler, log, clock };
const node: ElectionNode = await Node.start(options);
new NodeMetrics({ prom, registry: new prom.Registry() }).watch(node);

const terms: number[] = [];
const work: Work = ({ term }: Leadership) => void terms.push(term);
void node.lead(work);
await clock.advanceUntil(() => terms.length > 0, 10_000);
const status: NodeStatus = node.status();
assert.deepEqual(terms, [status.term]);
assert.equal((status.errors.INPUT_OVERFLOW ?? 0) + (status.errors.MISSING_HANDLER ?? 0), 0);
assert.equal(rpc.starts, 1);

const refusal: Refusal = 'votedForOther';
const patience: Patience = { limitMs: 100 };
const request: StepDownRequest = { ...patience, to: 'b' };
const steppedDown: SteppedDown = { from: parseNodeId('a'), to: parseNodeId('b'), term: 2 };
assert.equal(steppedDown.to, request.to, refusal);

const report: NodeReport = {
  ...{ id: node.id, version: '0.1.0', voters: undefined, size: 1, state: 'LEADER', term: 1, leader: node.id },
  ...{ isLeader: true, leaseLeftMs: 400, heir: undefined, priority: 1, observer: false, interop: false },
  ...{ incarnation: 1, uptimeMs: 1, timings: undefined, measured: undefined, errors: {}, roundTripMs: 1 },
} as const;
const bytes = encodeFrame({ kind: 'timeoutNow', term: 1, leader: report.id });
const frame: FrameEvent = {
  kind: 'sent',
  atMs: 0,
  cluster: parseClusterName('typed'),
  from: undefined,
  to: node.id,
  bytes,
};
// Some fields can be read without checking the kind first.
const message: Message = decodeFrame(frame.bytes);
assert.deepEqual([message.term, message.round, message.incarnation], [1, undefined, undefined]);

assert.equal(OWN_CONNECTION_DEFAULTS.name, 'graft-election');

const httpOptions: HttpDriverOptions = { peers: { a: 'http://127.0.0.1:1' }, listen: 'mounted', undici: { Pool } };
assert.equal(typeof new HttpRpcDriver(httpOptions).rehearse, 'function');

// A plan with more voters than the cluster's size is run as such.
const harm: Harm = 'crowd';
const seed = Array.from({ length: 1_000 }, (_, index) => index).find((each) => {
  const { cluster, machines } = drawPlan(each);
  return 'size' in cluster && machines.filter((machine) => !machine.observer).length > cluster.size;
});
assert.ok(seed !== undefined);
assert.equal((await runWorld(seed, { plan: (drawn) => ({ ...drawn, harm }) })).verdict, 'passed');

// These only have to compile.
export const overNats = (connection: NatsConnection): NatsRpcDriver['rehearse'] =>
  new NatsRpcDriver(connection).rehearse;
export const inThread = (servers: string): ThreadedNodeOptions => ({
  cluster: options.cluster,
  id: 'a',
  rpc: { nats: { servers } },
  handler,
  log: './a.json',
  thread: { mainThreadTimeoutMs: 5_000 },
});

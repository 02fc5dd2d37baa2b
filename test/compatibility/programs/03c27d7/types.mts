// Uses the type names of this release, and reads the fields that it added without checking for `undefined`.
import assert from 'node:assert/strict';
import {
  type GraftErrorCode,
  type Leadership,
  type LeadOptions,
  MemoryLog,
  Node,
  type NodeStatus,
  type TimingsName,
  type VoteRefusal,
  type WorkState,
} from 'graft-election';
import type { CallLimit, ClusterClient, NodeReport, StepDownResult } from 'graft-election/client';
import type { Message, RpcDriver } from 'graft-election/driver';
import { HttpRpcDriver } from 'graft-election/http';
import { NatsRpcDriver, RECOMMENDED_CONNECT_OPTIONS } from 'graft-election/nats';
import { MemoryJournal, Pool, type ShardLeadership, Voter } from 'graft-election/pool';
import { type Entry, Replica, ReplicatedMap, type ReplicationOptions, type StateMachine } from 'graft-election/replica';
import { type FrameEvent, type Harm, MemoryNetwork, MockRpcDriver, SimulatedClock } from 'graft-election/testing';
import { connect } from 'nats';
import * as undici from 'undici';

const clock = new SimulatedClock();
const network = new MemoryNetwork({ clock });
const timings: TimingsName = 'relaxed';
const cluster = { name: 'typed', voters: ['a'] };
const node = await Node.start({
  cluster,
  id: 'a',
  rpc: new MockRpcDriver(network),
  log: new MemoryLog(),
  clock,
  timings,
});

const retrying: LeadOptions = { retry: { firstPauseMs: 10 } };
void node.lead(async ({ setFailing, signal }: Leadership) => {
  setFailing(true);
  await new Promise((resolve) => signal.addEventListener('abort', resolve));
}, retrying);
await clock.advanceUntil(() => node.status().work === 'failing', 60_000);
const status: NodeStatus = node.status();
const work: WorkState = status.work;
assert.equal(work, 'failing');

const voter = { id: 'v', voters: ['v'], directory: new MemoryJournal(), clock };
await Voter.start({ ...voter, rpc: new MockRpcDriver(network) });
const pool = await Pool.join({ name: 'typed', rpc: new MockRpcDriver(network), clock });
const shards: number[] = [];
void pool.lead({ shards: 2 }, ({ shard }: ShardLeadership) => void shards.push(shard));
await clock.advanceUntil(() => shards.length === 2, 60_000);
assert.deepEqual(shards.sort(), [0, 1]);

// The rest only has to compile.
export const names: [VoteRefusal, Harm, GraftErrorCode] = ['votedForOther', 'surplusVoters', 'LOG_WRITE_HANGS'];
export const stepDown = (client: ClusterClient, limit: CallLimit): Promise<StepDownResult> => client.stepDown(limit);
export const placeOf = ({ host, pid }: NodeStatus): [string | undefined, number | undefined] => [host, pid];
export const workOf = (report: NodeReport): WorkState | undefined => report.work;
export const messageOf = (event: FrameEvent): Message | undefined => event.message;
export const warmUp = (driver: RpcDriver, message: Message): void => driver.warmUp?.(message);
export const overHttp = (peers: Record<string, string>): RpcDriver => new HttpRpcDriver({ peers, undici });
export const overNats = async (servers: string): Promise<RpcDriver> =>
  new NatsRpcDriver(await connect({ ...RECOMMENDED_CONNECT_OPTIONS, servers }));

class Counter implements StateMachine<number, number> {
  total = 0;

  apply(amount: number, { timeMs }: Entry): number {
    this.total += timeMs > 0 ? amount : 0;
    return this.total;
  }

  snapshot(): Uint8Array[] {
    return [Uint8Array.of(this.total)];
  }

  restore([chunk]: Iterable<Uint8Array>): void {
    this.total = chunk?.[0] ?? 0;
  }
}

export async function count(options: ReplicationOptions): Promise<[number, number, string | undefined]> {
  await using replica = await Replica.start({ ...options, machine: new Counter() });
  await using map = await ReplicatedMap.start<{ owner: string }>(options);
  return [await replica.propose(1), await replica.read(({ total }) => total), (await map.get('shard'))?.owner];
}

// Restarts a state machine with a database of its own, and uses the types that this release has added or requires.
import assert from 'node:assert/strict';
import type { Leadership, NodeStatus, ScheduleOptions } from 'graft-election';
import type { KvClientOptions } from 'graft-election/client';
import type { NatsMessageLike } from 'graft-election/nats';
import {
  type GroupLocation,
  type GroupsStatus,
  type HostOptions,
  type PersistentSnapshot,
  PersistentStateMachine,
  Replica,
  ReplicaHost,
  type ReplicatedMap,
} from 'graft-election/replica';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

const database: { total: number; bookmark?: string } = { total: 0 };

class Counter extends PersistentStateMachine<number, number> {
  applied = 0;

  open(): string | undefined {
    return database.bookmark;
  }

  transaction(applyBatch: () => string): void {
    database.bookmark = applyBatch();
  }

  apply(amount: number): number {
    this.applied += 1;
    database.total += amount;
    return database.total;
  }

  snapshot(): PersistentSnapshot {
    const chunks = [Uint8Array.of(database.total)];
    return { read: () => chunks, close() {} };
  }

  async restore(chunks: AsyncIterable<Uint8Array>, bookmark: string): Promise<void> {
    for await (const [total] of chunks) Object.assign(database, { total, bookmark });
  }

  sync(): void {}
  close(): void {}
}

for (const total of [5, 10]) {
  const replica = await Replica.start({
    cluster: { name: 'counter', voters: ['a'] },
    id: 'a',
    directory: './a',
    rpc: new MockRpcDriver(new MemoryNetwork()),
    timeoutMs: 90_000,
    machine: new Counter(),
  });
  const states: string[] = [];
  replica.on('stateChange', ({ to }) => void states.push(to));
  assert.deepEqual([await replica.propose(5), await replica.read(({ applied }) => applied)], [total, 1]);
  await replica.close();
  assert.deepEqual([states.at(-1), replica.status().state], ['CLOSED', 'CLOSED']);
}

// The rest only has to compile.
export async function count(
  options: Pick<HostOptions, 'id' | 'cluster' | 'rpc' | 'directory'>,
): Promise<number | undefined> {
  const serve = (map: ReplicatedMap<number>, { page }: { page: string }) => map.update(page, (now = 0) => now + 1);
  const host = await ReplicaHost.start({ ...options, copies: 3, zone: 'west', repairAfterMs: 600_000, serve });
  return await host.call('acme', { page: '/' });
}

export const client: KvClientOptions = { endpoints: [] };
export const retried: ScheduleOptions = { retries: 2, retryDelayMs: 1_000, timeoutMs: 60_000 };
export const location: GroupLocation = { hosts: [], target: [] };
export const problems: GroupsStatus['problems'] = {
  failed: 0,
  starting: 0,
  noLeader: 0,
  catchingUp: 0,
  voterSilent: 0,
  underReplicated: 0,
};
export const short: number = problems.underReplicated;
export const statusOf = (map: ReplicatedMap<string>): NodeStatus => map.once('stateChange', () => {}).status();
export const fail = ({ setFailing }: Leadership): void => setFailing(true);
export const processOf = (status: NodeStatus): { work: unknown; host: unknown; pid: unknown } => status;
export const subjectOf = (message: NatsMessageLike): string => message.subject;

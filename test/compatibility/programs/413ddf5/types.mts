// Uses the type names that this release added, both to read results and to build options and test doubles.
import assert from 'node:assert/strict';
import type { ClusterClient, ClusterMembers, NodeReport, RemoteSnapshot } from 'graft-election/client';
import { type GrpcDriverOptions, GrpcRpcDriver, type GrpcTransportCounts } from 'graft-election/grpc';
import type {
  LeaderHint,
  NamedShards,
  NamedShardWork,
  Pool,
  ScheduledJob,
  ScheduleOptions,
  ScheduleStatus,
  ScheduleStore,
} from 'graft-election/pool';
import {
  type Entry,
  type GraftErrorCode,
  type GroupsStatus,
  type HostBackup,
  type HostOptions,
  type HostRestore,
  type MapEntry,
  type MapPage,
  type MapTransaction,
  type Recovery,
  Replica,
  ReplicaHost,
  type ReplicaMember,
  type ReplicatedMap,
  type ReplicationOptions,
  restoreSnapshot,
  type StateMachine,
  type TransactionResult,
  type VerifiedSnapshot,
} from 'graft-election/replica';
import { simulateStateMachine } from 'graft-election/testing';

class Counter implements StateMachine<number, number> {
  readonly machineVersion = 2;
  total = 0;

  apply(amount: number, { machineVersion = 1 }: Entry): number {
    this.total = (this.total + amount * machineVersion) % 256;
    return this.total;
  }

  stateChecksum(): number {
    return this.total;
  }

  snapshot(): Uint8Array[] {
    return [Uint8Array.of(this.total)];
  }

  async restore([chunk]: Iterable<Uint8Array>): Promise<void> {
    this.total = chunk?.[0] ?? 0;
  }
}

const { seeds } = await simulateStateMachine({
  machine: () => new Counter(),
  command: (random) => Math.floor(random.next() * 10),
  seeds: 1,
});
assert.equal(seeds, 1);

// The rest only has to compile.
export const codes: GraftErrorCode[] = ['NOT_HERE', 'UNSAFE_CHANGE', 'BACKUP_CORRUPT', 'RUN_SKIPPED', 'MAP_FULL'];
export const joining = (grpc: GrpcDriverOptions): ReplicationOptions => ({
  id: 'd',
  cluster: { name: 'owners' },
  join: true,
  role: 'learner',
  rpc: new GrpcRpcDriver(grpc),
});
export const countsOf = (driver: GrpcRpcDriver): GrpcTransportCounts => driver.counts;
export const report = (rest: Omit<NodeReport, 'host' | 'pid' | 'work'>): NodeReport => rest;
export const admin = (client: ClusterClient): [ClusterMembers, Promise<RemoteSnapshot>] => [
  client.members,
  client.snapshot(),
];
export const restore = (file: string, { name }: VerifiedSnapshot): Promise<Recovery> =>
  restoreSnapshot({ file, name, id: 'a', directory: './a' });

const entry: MapEntry<string> = { key: 'lock', value: 'a', version: 2 };
export const page: MapPage<string> = { entries: [entry], next: undefined, version: 2 };
export const backup: HostBackup = { groups: [], missing: [] };
export const status: ScheduleStatus = { name: 'report', pattern: '0 3 * * *', timezone: 'UTC' };

export async function lock(map: ReplicatedMap<string>): Promise<[number, readonly ReplicaMember[]]> {
  const transaction: MapTransaction<string> = { conditions: [entry], writes: [{ key: 'lock', delete: true }] };
  const result: TransactionResult = await map.transaction(transaction);
  return [result.succeeded ? result.version : result.conflicts.length, await map.replica.members.list()];
}

export async function useHosts(
  common: Pick<HostOptions, 'id' | 'cluster' | 'rpc'>,
): Promise<[number, string | undefined, GroupsStatus, HostRestore]> {
  await using counters = await ReplicaHost.start({
    ...common,
    start: (options) => Replica.start({ ...options, machine: new Counter() }),
  });
  await using maps = await ReplicaHost.start<string>(common);
  await maps.refill('acme');
  const total = await (await counters.open('visits')).read((counter) => counter.total);
  return [total, maps.peek('acme')?.peek('plan'), maps.status(), await maps.restoreAll('./backup', { replace: true })];
}

export async function usePool(pool: Pool): Promise<LeaderHint | undefined> {
  const store: ScheduleStore = { read: async () => undefined, replace: async () => true };
  const options: ScheduleOptions = { store, missed: 'skip', interrupted: 'repeat', maxAttempts: 2, catchUpMs: 60_000 };
  const job: ScheduledJob = ({ scheduledAt, attempt, lost }) => [scheduledAt.getTime() + attempt, lost.aborted];
  const shards: NamedShards = { name: 'tenant', shards: ['acme'] };
  const work: NamedShardWork = ({ shard, ledShards }) => void ledShards().includes(shard.toLowerCase());
  await Promise.all([pool.schedule('report', '0 3 * * *', job, options), pool.lead(shards, work)]);
  return await pool.leaderOf('tenant.acme');
}

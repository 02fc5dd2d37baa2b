// Builds test doubles of replicas, maps, hosts and voters from the members that this release has.
import assert from 'node:assert/strict';
import type { NodeStatus } from 'graft-election';
import type { Watched, WatchedMap, WatchedVoter } from 'graft-election/metrics';
import type { Voter } from 'graft-election/pool';
import {
  type ElectionNode,
  type GroupsStatus,
  type HostOptions,
  mapScheduleStore,
  type Replica,
  type ReplicaHost,
  ReplicatedMap,
} from 'graft-election/replica';

type Settings = ReplicatedMap<string>;

class FakeSettings implements Pick<Settings, 'get' | 'update'> {
  readonly status = 'ready';
  readonly on = true;
  readonly get = async (key: string) => `the value of ${key}`;
  readonly update = async () => undefined;
}

const fake: Pick<Settings, 'get' | 'update'> = new FakeSettings();
const { signal } = new AbortController();
assert.equal(await mapScheduleStore(fake as Settings).read('tick', { signal }), 'the value of schedules/tick');

// The rest only has to compile.
type Queries = 'id' | 'state' | 'leader' | 'term' | 'vote' | 'fencingToken' | 'isLeader' | 'status';
type Calls = 'on' | 'once' | 'off' | 'lead' | 'transfer' | 'stepDown' | 'untilLeader';
export const election = (double: Pick<ElectionNode, Queries | Calls>): Replica<number, number>['election'] => double;

export const replicaOfMap = (
  double: Pick<Settings['replica'], 'id' | 'election' | 'lead' | 'schedule' | 'snapshot' | 'members' | 'leave'>,
): Settings['replica'][] => {
  const withOwnMembers = { ...double, status: 'ready', on: true };
  return [double, withOwnMembers];
};

export const host = (status: GroupsStatus): Pick<ReplicaHost<Settings>, 'status'> => ({ status: () => status });
export const voter = (double: Pick<Voter, 'status'>): WatchedVoter => double;
export const watched = (status: NodeStatus): Watched => ({ status: () => status });
export const watchedMap = (node: Watched, usage: WatchedMap['usage']): WatchedMap => ({
  replica: { election: node },
  usage,
});
export const labelled = (map: Settings): string => Object.assign(map, { status: 'ready' }).status;
export const start: HostOptions<{ map: Settings; status: string }>['start'] = async (options) => ({
  map: await ReplicatedMap.start<string>(options),
  status: 'ready',
});

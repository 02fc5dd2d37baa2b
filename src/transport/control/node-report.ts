import {
  arrayOf,
  INVALID,
  isCount,
  isRecord,
  type JsonReader,
  lenient,
  matching,
  memberOf,
  numberWhere,
  objectWith,
  optional,
  parseJsonObject,
} from '../../base/json.ts';
import { type ClusterName, isNodeId, MAX_NAME_LENGTH, type NodeId } from '../../base/names.ts';
import { sanitizeRemoteText } from '../../base/printable.ts';
import {
  GROUP_PROBLEMS,
  type GroupsStatus,
  HOST_PROBLEMS,
  MAX_NAMED_GROUPS,
  type ReplicaMember,
  type ReplicaStatus,
  SHORTAGES,
  type State,
  type TransferProgress,
  type UnhealthyGroup,
  WORK_STATES,
  type WorkState,
} from '../../base/states.ts';
import type { Timings } from '../../base/timings.ts';
import type { Measured, MeasuredWithLosses, Spread } from '../../election/core/tuning/measured.ts';
import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import { type ListedSchedules, readListedSchedules } from '../../schedule/core/schedule-json.ts';
import type { Arrival } from './inquirer.ts';
import { CONTROL_ERRORS, CONTROL_VERSION, type ControlError } from './protocol.ts';

/** The validated status of one node. Times are in milliseconds, by the node's own clock. */
export interface NodeReport {
  readonly id: NodeId;
  readonly version: string;
  /** The voters, if the cluster lists them. */
  readonly voters: readonly NodeId[] | undefined;
  /** The number of voters. */
  readonly size: number;
  readonly state: State;
  readonly term: number;
  readonly leader: NodeId | undefined;
  /** Whether the node led when it responded. */
  readonly isLeader: boolean;
  /** 0 on a node that does not lead, `Infinity` in interop mode. */
  readonly leaseLeftMs: number;
  /** The state of its work under `lead()`; `undefined` if its version does not report it. */
  readonly work?: WorkState | undefined;
  /** True if work other than a schedule is failing. */
  readonly isLeadFailing?: boolean | undefined;
  readonly heir: NodeId | undefined;
  readonly priority: number;
  readonly observer: boolean;
  readonly interop: boolean;
  /** Responses with the same id and different incarnations come from different processes. */
  readonly incarnation: number;
  /** `host`, `pid`, `timings` and `measured` are `undefined` if the node's version does not report them. */
  readonly host?: string | undefined;
  readonly pid?: number | undefined;
  readonly uptimeMs: number;
  readonly timings: Timings | undefined;
  readonly measured: Measured | undefined;
  /** The state of its replicated log. Absent unless the node belongs to a replica. */
  readonly replica?: ReplicaStatus;
  /** The summary of its groups. Absent unless it is a `ReplicaHost`, whose catalogue the other fields describe. */
  readonly groups?: GroupsStatus;
  /** Its schedules, the unhealthy ones first. Only the leader knows their runs. */
  readonly schedules?: readonly ScheduleStatus[];
  /** How many of the leader's schedules had no room in the response. */
  readonly omittedSchedules?: number;
  /** Present if it accepts changes of members and backups from outside. */
  readonly allowAdmin?: true;
  /** Counts by error code. */
  readonly errors: Readonly<Record<string, number>>;
  /** From request to response, by the client's clock. */
  readonly roundTripMs: number;
}

export interface NodeRefusal extends ControlError {
  readonly id: NodeId;
}

/** Enough for the status of a node with 255 voters with long ids. */
export const MAX_ANSWER_BYTES = 65_536;
/** The longest name that DNS allows. */
const MAX_HOST_LENGTH = 253;

/** Parses a response from a node of `cluster`. Returns `undefined` for anything else. */
export function readArrival(
  { payload, roundTripMs }: Arrival,
  cluster: ClusterName,
): NodeReport | NodeRefusal | undefined {
  const fields = payload.length > MAX_ANSWER_BYTES ? undefined : parseJsonObject(payload);
  if (fields?.['v'] !== CONTROL_VERSION || fields['cluster'] !== cluster) return undefined;
  const { id, error, message } = fields;
  if (isNodeId(id) && error !== undefined && typeof message === 'string') {
    // A newer version may send an error that is unknown here.
    return {
      id,
      error: CONTROL_ERRORS.find((known) => known === error) ?? 'failed',
      message: sanitizeRemoteText(message),
    };
  }
  const report = readReport(fields);
  if (report === INVALID) return undefined;
  const replica = readReplica(fields['replica']);
  const groups = readGroups(fields['groups']);
  const admin = fields['allowAdmin'] === true && { allowAdmin: true as const };
  return {
    ...report,
    roundTripMs,
    ...(replica !== INVALID && { replica }),
    ...(groups !== INVALID && { groups }),
    ...readListedSchedules(fields),
    ...admin,
  };
}

export function isRefusal(response: NodeReport | NodeRefusal): response is NodeRefusal {
  return 'error' in response;
}

const id = matching(isNodeId);
const flag = memberOf([true, false]);
const count = matching(isCount);
const duration = numberWhere((value) => value >= 0);
const finite = numberWhere((value) => Number.isFinite(value) && value >= 0);
const positive = numberWhere((value) => Number.isFinite(value) && value > 0);

const readTimings = objectWith<Timings>({
  electionTimeoutMinMs: positive,
  electionTimeoutMaxMs: positive,
  heartbeatIntervalMs: positive,
  requestIntervalMs: positive,
  maxClockDrift: numberWhere((value) => value >= 0 && value < 1),
});
const spread = objectWith<Spread>({
  count: finite,
  p50Ms: finite,
  p99Ms: finite,
  recurringMs: finite,
  longestMs: finite,
});
const readMeasured = objectWith<MeasuredWithLosses>({
  roundTrip: spread,
  eventLoopDelay: spread,
  persist: spread,
  leaseGap: optional(spread),
  outage: optional(spread),
});
const ROLES = ['voter', 'staging', 'learner'] as const;
const readMember = objectWith<ReplicaMember>({
  id,
  role: memberOf(ROLES),
  address: (value) => (typeof value === 'string' ? sanitizeRemoteText(value) : undefined),
  isLeader: flag,
  isActive: lenient(flag),
  lastHeardMs: lenient(finite),
  entriesBehind: lenient(count),
  snapshot: lenient(objectWith<TransferProgress>({ bytes: count, totalBytes: count })),
});
/** A newer version may report a resource that is unknown here. */
const readShortages: JsonReader<ReplicaStatus['shortages']> = (value) =>
  Array.isArray(value) ? SHORTAGES.filter((known) => value.includes(known)) : undefined;
const readReplica = objectWith<ReplicaStatus>({
  role: lenient(memberOf([...ROLES, 'joining', 'removed'])),
  members: lenient(arrayOf(readMember, 255)),
  clusterId: lenient(count),
  format: lenient(memberOf([1, 2])),
  counts: flag,
  lastIndex: count,
  commitIndex: count,
  appliedIndex: count,
  machineVersion: lenient(count),
  verifiedIndex: lenient(count),
  divergedAtIndex: lenient(count),
  diskUsage: lenient(numberWhere((share) => share >= 0)),
  shortages: readShortages,
  isHeld: lenient(flag),
  awaitsCluster: lenient(flag),
  map: lenient(objectWith({ keys: count, bytes: count })),
});

const errorCode = matching((value): value is string => typeof value === 'string' && /^[A-Z_]{1,64}$/.test(value));
const name: JsonReader<string> = (value) =>
  typeof value === 'string' ? sanitizeRemoteText(value, MAX_NAME_LENGTH) : INVALID;
const readUnhealthy = objectWith<UnhealthyGroup>({
  name,
  problem: memberOf(GROUP_PROBLEMS),
  code: lenient(errorCode),
});
const readGroups = objectWith<GroupsStatus>({
  listed: count,
  maxGroups: count,
  maxListed: lenient(count),
  moving: lenient(count),
  underReplicated: lenient(count),
  hosts: lenient(
    arrayOf(
      objectWith<NonNullable<GroupsStatus['hosts']>[number]>({
        id,
        zone: lenient(name),
        copies: count,
        problem: lenient(memberOf(HOST_PROBLEMS)),
      }),
      255,
    ),
  ),
  local: count,
  leading: count,
  resting: count,
  queued: count,
  problems: objectWith({
    failed: count,
    starting: count,
    noLeader: count,
    catchingUp: count,
    voterSilent: count,
    // Optional, so that a host that is too old to send it is still listed, with the advice to upgrade it.
    underReplicated: (value) => count(value ?? 0),
  }),
  // A newer version may report a problem that is unknown here.
  unhealthy: (value) =>
    Array.isArray(value)
      ? value
          .slice(0, MAX_NAMED_GROUPS)
          .map(readUnhealthy)
          .filter((group) => group !== INVALID)
      : INVALID,
  awaitingRestore: lenient(arrayOf(name, MAX_NAMED_GROUPS)),
  retiring: arrayOf(id, 255),
  diskBytes: count,
  heapUsage: lenient(finite),
  shortages: readShortages,
  diskUsage: lenient(numberWhere((share) => share >= 0)),
});

const readReport = objectWith<
  Omit<NodeReport, 'replica' | 'groups' | 'allowAdmin' | 'roundTripMs' | keyof ListedSchedules>
>({
  id,
  version: (value) => (typeof value === 'string' && /^[\w.+-]{1,64}$/.test(value) ? value : INVALID),
  voters: optional((value) => (Array.isArray(value) && value.length <= 255 && value.every(isNodeId) ? value : INVALID)),
  size: count,
  state: memberOf<State>(['FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE', 'LEADER', 'CLOSED']),
  term: count,
  leader: optional(id),
  isLeader: flag,
  leaseLeftMs: (value) => duration(value ?? Number.POSITIVE_INFINITY),
  heir: optional(id),
  priority: count,
  observer: flag,
  interop: flag,
  work: lenient(memberOf(WORK_STATES)),
  isLeadFailing: lenient(flag),
  incarnation: count,
  host: (value) => (typeof value === 'string' ? sanitizeRemoteText(value, MAX_HOST_LENGTH) : undefined),
  pid: lenient(count),
  uptimeMs: duration,
  timings: optional(keepingUnknownFields(readTimings)),
  measured: optional(keepingUnknownFields(readMeasured)),
  errors: readErrorCounts,
});

function keepingUnknownFields<T>(read: JsonReader<T>): JsonReader<T> {
  return matching((value): value is T => read(value) !== INVALID);
}

function readErrorCounts(value: unknown): Readonly<Record<string, number>> {
  const entries = Object.entries(isRecord(value) ? value : {});
  return Object.fromEntries(
    entries.filter(
      (entry): entry is [string, number] => errorCode(entry[0]) !== INVALID && count(entry[1]) !== INVALID,
    ),
  );
}

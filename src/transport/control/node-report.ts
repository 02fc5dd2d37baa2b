import { type ClusterName, isNodeId, type NodeId } from '../../base/names.js';
import { type ReplicaStatus, type State, WORK_STATES, type WorkState } from '../../base/states.js';
import type { Timings } from '../../base/timings.js';
import type { Measured, Spread } from '../../core/tuning/measured.js';
import type { Arrival } from './inquirer.js';
import { CONTROL_VERSION, type ControlRefusal, type RefusalReason } from './protocol.js';

/** The status of one node in its own words, checked. Times are milliseconds, by the node's own clock. */
export interface NodeReport {
  readonly id: NodeId;
  readonly version: string;
  /** The voters, if the cluster lists them. */
  readonly voters: readonly NodeId[] | undefined;
  /** The number of voters in the cluster. */
  readonly size: number;
  readonly state: State;
  readonly term: number;
  readonly leader: NodeId | undefined;
  /** True if the node led when it answered, by its clock. */
  readonly isLeader: boolean;
  /** The rest of its lease at that moment; 0 on a node that does not lead, `Infinity` in interop mode. */
  readonly leaseLeftMs: number;
  /** The state of its work under `lead()`; `undefined` if the node's version does not tell. */
  readonly work?: WorkState | undefined;
  readonly heir: NodeId | undefined;
  readonly priority: number;
  readonly observer: boolean;
  readonly interop: boolean;
  /** The number of this process. Answers with the same id and different incarnations come from different processes. */
  readonly incarnation: number;
  /** The machine and the process that the node runs in; `undefined` if its version does not tell. */
  readonly host?: string | undefined;
  readonly pid?: number | undefined;
  readonly uptimeMs: number;
  /** The node's timings and measurements; `undefined` if its version does not tell. */
  readonly timings: Timings | undefined;
  readonly measured: Measured | undefined;
  /** The state of its replicated log. Absent unless the node belongs to a replica. */
  readonly replica?: ReplicaStatus;
  /** The number of times that each error has occurred, by code. */
  readonly errors: Readonly<Record<string, number>>;
  /** Milliseconds from the question to the answer, by the asker's clock. */
  readonly roundTripMs: number;
}

/** A node's refusal, with the node's id. */
export interface NodeRefusal extends ControlRefusal {
  readonly id: NodeId;
}

/** The longest answer that is read, in bytes. The status of a node with 255 voters of long names fits. */
export const MAX_ANSWER_BYTES = 65_536;

/** Reads an answer of a node of `cluster`. Returns `undefined` for anything else that arrived. */
export function readArrival(
  { payload, roundTripMs }: Arrival,
  cluster: ClusterName,
): NodeReport | NodeRefusal | undefined {
  if (payload.length > MAX_ANSWER_BYTES) return undefined;
  const fields = parseObject(payload);
  if (fields?.get('v') !== CONTROL_VERSION || fields.get('cluster') !== cluster) return undefined;
  return readRefusal(fields) ?? readReport(fields, roundTripMs);
}

export function isRefusal(answer: NodeReport | NodeRefusal): answer is NodeRefusal {
  return 'error' in answer;
}

/** The longest name that DNS allows. */
const MAX_HOST_LENGTH = 253;

type Fields = ReadonlyMap<string, unknown>;

/** Returns a map, so that a field such as `constructor` is not found in Object.prototype. */
function parseObject(payload: Uint8Array): Fields | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(payload));
    return typeof value === 'object' && value !== null ? new Map(Object.entries(value)) : undefined;
  } catch {
    return undefined;
  }
}

const REFUSALS: ReadonlySet<unknown> = new Set<RefusalReason>([
  ...(['malformed', 'stepDownOff', 'notLeader', 'noHeir', 'noSuccessor', 'failed'] as const),
]);

function isRefusalReason(value: unknown): value is RefusalReason {
  return REFUSALS.has(value);
}

function readRefusal(fields: Fields): NodeRefusal | undefined {
  const id = fields.get('id');
  const error = fields.get('error');
  const message = fields.get('message');
  if (!isNodeId(id) || error === undefined || typeof message !== 'string') return undefined;
  // A newer version may give a reason that is unknown here. It is a refusal all the same.
  return { id, error: isRefusalReason(error) ? error : 'failed', message: printable(message) };
}

function readReport(fields: Fields, roundTripMs: number): NodeReport | undefined {
  const id = fields.get('id');
  const version = fields.get('version');
  const voters = fields.get('voters');
  const state = fields.get('state');
  const leader = fields.get('leader');
  const heir = fields.get('heir');
  const [isLeader, observer, interop] = [fields.get('isLeader'), fields.get('observer'), fields.get('interop')];
  const leaseLeftMs = fields.get('leaseLeftMs') ?? Number.POSITIVE_INFINITY;
  const [size, term, priority] = [fields.get('size'), fields.get('term'), fields.get('priority')];
  const [incarnation, uptimeMs] = [fields.get('incarnation'), fields.get('uptimeMs')];
  const [timings, measured] = [fields.get('timings'), fields.get('measured')];
  if (!isNodeId(id) || !isState(state) || !isVersion(version)) return undefined;
  if (!isOptional(voters, isVoterList) || !isOptional(leader, isNodeId) || !isOptional(heir, isNodeId))
    return undefined;
  if (!isFlag(isLeader) || !isFlag(observer) || !isFlag(interop)) return undefined;
  if (!isOptional(timings, isTimings) || !isOptional(measured, isMeasured)) return undefined;
  if (!isAmount(leaseLeftMs) || !isAmount(uptimeMs)) return undefined;
  if (!isCount(size) || !isCount(term) || !isCount(priority) || !isCount(incarnation)) return undefined;
  return {
    ...{ id, version, voters, size, state, term, leader, isLeader, leaseLeftMs, heir, priority, observer, interop },
    ...{
      work: readWork(fields.get('work')),
      incarnation,
      host: readHost(fields.get('host')),
      pid: readPid(fields.get('pid')),
      uptimeMs,
      timings,
      measured,
      errors: readErrors(fields.get('errors')),
      roundTripMs,
    },
    ...readReplica(fields.get('replica')),
  };
}

/** Returns `undefined` for a state that only a newer version knows, since it cannot be shown. */
function readWork(value: unknown): WorkState | undefined {
  return WORK_STATES.find((state) => state === value);
}

function readReplica(value: unknown): Pick<NodeReport, 'replica'> {
  const { counts, lastIndex, commitIndex, appliedIndex }: Readonly<Record<string, unknown>> = Object(value);
  if (!isFlag(counts) || !isCount(lastIndex) || !isCount(commitIndex) || !isCount(appliedIndex)) return {};
  return { replica: { counts, lastIndex, commitIndex, appliedIndex } };
}

function readHost(value: unknown): string | undefined {
  return typeof value === 'string' ? printable(value.slice(0, MAX_HOST_LENGTH)) : undefined;
}

function readPid(value: unknown): number | undefined {
  return isCount(value) ? value : undefined;
}

function readErrors(value: unknown): Readonly<Record<string, number>> {
  if (typeof value !== 'object' || value === null) return {};
  const counts = Object.entries(value).filter(([code, count]) => /^[A-Z_]{1,64}$/.test(code) && isCount(count));
  return Object.fromEntries(counts);
}

const STATES: ReadonlySet<unknown> = new Set<State>(['FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE', 'LEADER', 'CLOSED']);

function isState(value: unknown): value is State {
  return STATES.has(value);
}

function isVersion(value: unknown): value is string {
  return typeof value === 'string' && /^[\w.+-]{1,64}$/.test(value);
}

function isVoterList(value: unknown): value is readonly NodeId[] {
  return Array.isArray(value) && value.length <= 255 && value.every(isNodeId);
}

function isOptional<T>(value: unknown, is: (value: unknown) => value is T): value is T | undefined {
  return value === undefined || is(value);
}

function isFlag(value: unknown): value is boolean {
  return typeof value === 'boolean';
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && typeof value === 'number' && value >= 0;
}

function isAmount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0;
}

/** Replaces control characters, which could move the cursor of a terminal. */
function printable(text: string): string {
  return text.slice(0, 1_024).replace(/[\p{Cc}\p{Cf}]/gu, '\uFFFD');
}

/** Tells whether `value` can be a node's timings. A newer version may send more fields. */
export function isTimings(value: unknown): value is Timings {
  if (!isRecord(value)) return false;
  const { maxClockDrift } = value;
  const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs, requestIntervalMs } = value;
  const times = [electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs, requestIntervalMs];
  return times.every((ms) => isFiniteAmount(ms) && ms > 0) && isFiniteAmount(maxClockDrift) && maxClockDrift < 1;
}

export function isMeasured(value: unknown): value is Measured {
  return isRecord(value) && [value['roundTrip'], value['eventLoopDelay'], value['persist']].every(isSpread);
}

function isSpread(value: unknown): value is Spread {
  if (!isRecord(value)) return false;
  const { count, p50Ms, p99Ms, recurringMs, longestMs } = value;
  return [count, p50Ms, p99Ms, recurringMs, longestMs].every(isFiniteAmount);
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

function isFiniteAmount(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value) && value >= 0;
}

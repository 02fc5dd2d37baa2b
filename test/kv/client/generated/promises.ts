// What docs/reference/kv.md promises behind a gateway, and the checks of it. A promise depends only on the gateway, the cluster
// and the call. It never depends on the requests that the client has chosen, or a wrong choice would excuse itself.
import { checkMapHistory, type MapOperation } from '../../../verification/histories/map-history.js';
import { OUTAGE_MS, type Traits } from './generated-gateway.js';

export type Check =
  | 'applied twice'
  | 'denied write'
  | 'other key'
  | 'not linearizable'
  | 'failed call'
  | 'lasting harm';

export interface Violation {
  readonly check: Check;
  readonly text: string;
}

export interface World {
  readonly hasIds: boolean;
  readonly direct: boolean;
  readonly endpoints: number;
  readonly gateway: Traits;
}

export interface Call {
  readonly kind: 'get' | 'set' | 'delete' | 'update' | 'transaction' | 'renew';
  readonly key: string;
  /** No other call has it. A value begins with it. */
  readonly tag: string;
  /** JSON escapes make an `escaped` value too large for a transaction. */
  readonly size: 'small' | 'large' | 'escaped';
  readonly abortsAfterMs?: number;
}

export interface Outcome {
  readonly call: Call;
  /** The code of its error, or `aborted`. */
  readonly error?: string;
  /** Undefined if it has written nothing. */
  readonly operation?: MapOperation;
}

export interface Change {
  readonly key: string;
  /** Undefined for a delete. */
  readonly tag: string | undefined;
}

export const isInDoubt = (error: string | undefined) => error === 'OUTCOME_UNKNOWN' || error === 'aborted';
export const refusesTxn = ({ gateway }: World) => ['POST', '/txn'].includes(gateway.refuses);
const idsArrive = ({ hasIds, gateway }: World) => hasIds && !gateway.droppedHeaders.includes('graft-fence');
const idsArriveInQueries = (world: World) => idsArrive(world) && !world.gateway.dropsQuery;

/** Whether the write has no other form than PUT or DELETE. A 503 for /txn may be an outage, so it allows only those with ids. */
function needsPath(world: World, { kind, size }: Call): boolean {
  if (!['set', 'delete', 'update'].includes(kind)) return false;
  return size === 'escaped' || (refusesTxn(world) && world.gateway.refusalStatus !== 503);
}

/** The table "Retries of a gateway". */
function mayBeRepeated(world: World, call: Call): boolean {
  const { repeats } = world.gateway;
  if (needsPath(world, call)) return repeats.includes('PUT') && !idsArriveInQueries(world);
  return repeats.includes('POST') && !idsArrive(world);
}

/** The client cannot tell this from an outage, in which a write without an id must not become a PUT. */
export function cannotAvoidTxn(world: World): boolean {
  return refusesTxn(world) && world.gateway.refusalStatus === 503 && !idsArriveInQueries(world);
}

/** Whether the call must outlast the faults. */
function mustSucceed(world: World, { kind, size, key, abortsAfterMs }: Call): boolean {
  const { refuses, maxBodyBytes, dropsQuery, droppedHeaders, normalizes, bursts } = world.gateway;
  if (bursts.some(({ startMs, endMs }) => endMs - startMs > OUTAGE_MS / 2)) return false;
  if (abortsAfterMs !== undefined || refusesTxn(world) || dropsQuery) return false;
  if (kind === 'get') return true;
  if (!idsArrive(world) || size === 'escaped' || (size === 'large' && maxBodyBytes < Infinity)) return false;
  if (kind === 'renew') return refuses !== 'PATCH' && (normalizes === undefined || !/\/\.*\//.test(key));
  return kind !== 'delete' || !droppedHeaders.includes('graft-batch');
}

/** Compares what the clients were told with what the cluster has applied. */
export function checkWrites(world: World, outcomes: readonly Outcome[], changes: readonly Change[]): Violation[] {
  const violations: Violation[] = [];
  const report = (check: Check, text: string) => violations.push({ check, text });
  const isUnprotected = ({ call }: Outcome): boolean => call.kind !== 'get' && mayBeRepeated(world, call);
  /** Behind a gateway that repeats writes, `BUSY` does not prove that nothing was written. */
  const mayDeny = (outcome: Outcome): boolean => outcome.error === 'BUSY' && world.gateway.repeats.length > 0;

  for (const outcome of outcomes) {
    const { call, error } = outcome;
    const name = `${call.kind} ${call.tag} of ${call.key}`;
    if (error === 'endless' || (error !== undefined && mustSucceed(world, call)))
      report('failed call', `${name} failed with ${error}`);
    if (isUnprotected(outcome)) continue;
    const times = changes.filter(({ tag }) => tag?.split('#')[0] === call.tag).length;
    if (times > 1) report('applied twice', `${name} was applied ${times} times`);
    if (times > 0 && error !== undefined && !isInDoubt(error) && !mayDeny(outcome))
      report('denied write', `${name} failed with ${error}, but was applied`);
  }

  for (const key of new Set(changes.map((change) => change.key))) {
    const calls = outcomes.filter(({ call }) => call.key === key);
    if (calls.length === 0) report('other key', `no call has named ${key}`);
    const deletes = calls.filter(({ call }) => call.kind === 'delete');
    const possible = deletes.filter(
      (each) => each.operation?.answer?.succeeded ?? (isInDoubt(each.error) || mayDeny(each)),
    );
    const removals = changes.filter((change) => change.key === key && change.tag === undefined).length;
    if (calls.length > 0 && removals > possible.length && !deletes.some(isUnprotected))
      report(
        removals > deletes.length ? 'applied twice' : 'denied write',
        `${key} was removed ${removals} times by ${possible.length} deletes`,
      );
  }

  // A PUT has its condition in a header, and its lifetime in the query.
  const { dropsConditions, dropsQuery } = world.gateway;
  const isAltered = ({ call }: Outcome): boolean =>
    call.kind === 'update' && (dropsConditions || dropsQuery) && needsPath(world, call);
  const excused = outcomes.filter((each) => isUnprotected(each) || mayDeny(each) || isAltered(each));
  const history = outcomes
    .filter(({ call }) => !excused.some((each) => each.call.key === call.key))
    .flatMap(({ operation }) => operation ?? []);
  const problem = checkMapHistory(history, { dueAt: () => Infinity });
  if (problem !== undefined) report('not linearizable', problem);
  return violations;
}

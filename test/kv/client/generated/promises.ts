// What docs/reference/kv.md promises behind a gateway, and the checks of it. A promise depends only on the gateway, the cluster
// and the call. It never depends on the requests that the client has chosen, or a wrong choice would excuse itself.
import { checkMapHistory, type MapOperation } from '../../../verification/histories/map-history.ts';
import { NODE_STATUS, OUTAGE_MS, type Traits } from './generated-gateway.ts';

export type Check =
  'applied twice' | 'denied write' | 'other key' | 'out of order' | 'not linearizable' | 'failed call' | 'lasting harm';

export interface Violation {
  readonly check: Check;
  readonly text: string;
}

export interface World {
  readonly hasIds: boolean;
  readonly endpoints: number;
  readonly gateway: Traits;
}

export interface Call {
  readonly kind: 'get' | 'set' | 'delete' | 'update' | 'transaction' | 'renew';
  readonly key: string;
  /** No other call has it. A value begins with it. */
  readonly tag: string;
  /** JSON makes an `escaped` value six times as long. */
  readonly size: 'small' | 'large' | 'escaped';
  readonly abortsAfterMs?: number;
}

export interface Outcome {
  readonly call: Call;
  /** Its place among the calls of its client. */
  readonly serial: number;
  /** How many calls its client had made when it ended. */
  readonly endSerial: number;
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
export const mayCrash = ({ gateway: { crashes, repeats, bursts } }: World) =>
  crashes && repeats.includes('POST') && bursts.some(({ faults }) => faults.some((fault) => fault in NODE_STATUS));

/** The table "Retries of a gateway". */
const mayBeRepeated = (world: World) => world.gateway.repeats.includes('POST') && !idsArrive(world);

/** Whether the call must outlast the faults. */
function mustSucceed(world: World, { kind, size, key, abortsAfterMs }: Call): boolean {
  const { refuses, maxBodyBytes, dropsQuery, normalizes, bursts } = world.gateway;
  if (bursts.some(({ startMs, endMs }) => endMs - startMs > OUTAGE_MS / 2)) return false;
  if (abortsAfterMs !== undefined || mayCrash(world)) return false;
  // A read of such a key is a listing, which has a query.
  const hasOddKey = /\/\.*\//.test(key);
  if ((kind === 'get' || kind === 'update') && hasOddKey && dropsQuery) return false;
  if (kind === 'get') return true;
  if (!idsArrive(world)) return false;
  if (kind === 'renew') return refuses !== 'PATCH' && !dropsQuery && (normalizes === undefined || !hasOddKey);
  // Silence alone does not make the client repeat so large a request, which may still be crossing a slow link.
  if (size === 'escaped' && bursts.some(({ faults }) => faults.includes('lost'))) return false;
  return !refusesTxn(world) && (size === 'small' || maxBodyBytes === Infinity);
}

/** "The order of writes": a write waits for the earlier ones of its key, even for one that the gateway never passes. */
function isBehindFailure(world: World, own: Outcome, outcomes: readonly Outcome[]): boolean {
  const seriesOf = ({ tag, key, kind }: Call) => (kind === 'get' ? tag : `${tag.split('.')[0]} ${key}`);
  // An update takes its place only after its read.
  const place = own.call.kind === 'update' ? own.endSerial : own.serial;
  return outcomes.some(
    ({ call, error, serial, endSerial }) =>
      seriesOf(call) === seriesOf(own.call) &&
      serial < place &&
      own.serial < endSerial &&
      ![undefined, 'aborted'].includes(error) &&
      !mustSucceed(world, call),
  );
}

/** Compares what the clients were told with what the cluster has applied. */
export function checkWrites(world: World, outcomes: readonly Outcome[], changes: readonly Change[]): Violation[] {
  const violations: Violation[] = [];
  const report = (check: Check, text: string) => violations.push({ check, text });
  const isUnprotected = ({ call }: Outcome): boolean => call.kind !== 'get' && mayBeRepeated(world);

  for (const outcome of outcomes) {
    const { call, error } = outcome;
    const name = `${call.kind} ${call.tag} of ${call.key}`;
    if (
      error === 'endless' ||
      (error !== undefined && mustSucceed(world, call) && !isBehindFailure(world, outcome, outcomes))
    )
      report('failed call', `${name} failed with ${error}`);
    const isWrite = call.kind !== 'get' && call.kind !== 'renew';
    if (isWrite && refusesTxn(world) && (error === undefined || error === 'OUTCOME_UNKNOWN'))
      report('failed call', `${name} was sent, although /txn is blocked`);
    if (isUnprotected(outcome)) continue;
    const times = changes.filter(({ tag }) => tag?.split('#')[0] === call.tag).length;
    if (times > 1) report('applied twice', `${name} was applied ${times} times`);
    if (times > 0 && error !== undefined && !isInDoubt(error))
      report('denied write', `${name} failed with ${error}, but was applied`);
  }

  for (const key of new Set(changes.map((change) => change.key))) {
    const calls = outcomes.filter(({ call }) => call.key === key);
    if (calls.length === 0) report('other key', `no call has named ${key}`);
    const deletes = calls.filter(({ call }) => call.kind === 'delete');
    const possible = deletes.filter((each) => each.operation?.answer?.succeeded ?? isInDoubt(each.error));
    const removals = changes.filter((change) => change.key === key && change.tag === undefined).length;
    if (calls.length > 0 && removals > possible.length && !deletes.some(isUnprotected))
      report(
        removals > deletes.length ? 'applied twice' : 'denied write',
        `${key} was removed ${removals} times by ${possible.length} deletes`,
      );
  }

  const lastVersions = new Map<string, number>();
  for (const outcome of outcomes.toSorted((one, other) => one.serial - other.serial)) {
    const { kind, key, tag } = outcome.call;
    const [version, series] = [outcome.operation?.answer?.version, `${tag.split('.')[0]} ${key}`];
    if (version === undefined || isUnprotected(outcome)) continue;
    if (version < lastVersions.get(series))
      report('out of order', `${kind} ${tag} of ${key} came before an earlier call`);
    lastVersions.set(series, version);
  }

  const excused = outcomes.filter(isUnprotected);
  const history = outcomes
    .filter(({ call }) => !excused.some((each) => each.call.key === call.key))
    .flatMap(({ operation }) => operation ?? []);
  const problem = checkMapHistory(history, { dueAt: () => Infinity });
  if (problem !== undefined) report('not linearizable', problem);
  return violations;
}

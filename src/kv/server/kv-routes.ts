import type { ServerResponse } from 'node:http';
import { describe } from '../../base/names.ts';
import type { MapResult, TransactionCommand } from '../../map/commands.ts';
import type { MapEntry } from '../../map/map-state.ts';
import type { MapStore } from '../../map/map-store.ts';
import { answerJson } from '../../transport/http/server.ts';
import type { CallResult } from './kv-batch.ts';
import { asKeyCommand, commandFor } from './kv-commands.ts';
import { badRequest, KvError, nodeBusy } from './kv-error.ts';
import { answerIfUnmodified, asOneCondition, conditionFailed, failedPrecondition } from './kv-preconditions.ts';
import type { KvBatchCall, KvChangeRequest, KvGetRequest, KvStreamRequest } from './kv-request.ts';
import { answerChanged, answerValue, setCommonHeaders, setKeyHeaders, setStoreHeaders } from './kv-response.ts';
import { type KvCapacity, KvStreams } from './kv-streams.ts';

/** How often a write with a list of ETags is proposed, while other writes keep changing its key. */
const MAX_ATTEMPTS = 8;
/** Such a value is served whatever slow readers hold, so that they cannot keep others from their locks and flags. */
const SHORT_VALUE_LENGTH = 4_096;

/** Answers the requests of `graft kv` from a replica of the map. */
export class KvRoutes {
  readonly #store: MapStore<string>;
  readonly #capacity: KvCapacity;
  readonly #streams: KvStreams;

  constructor(store: MapStore<string>, capacity: KvCapacity) {
    this.#capacity = capacity;
    this.#store = store;
    this.#streams = new KvStreams(store, capacity);
  }

  get store(): MapStore<string> {
    return this.#store;
  }

  /**
   * @param signal aborts when the client has disconnected, and for a stream also when the response has ended.
   * @throws KvError, or an error of the replica.
   */
  answer(request: KvBatchCall | KvStreamRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    if (request.kind === 'change') return this.#change(request, response, signal);
    if (request.kind === 'get') return this.#get(request, response, signal);
    setCommonHeaders(response);
    if (request.kind === 'transaction') return this.#transact(request.command, response, signal);
    return this.#stream(request, response, signal);
  }

  /** Carries out one call of a batch, and rejects as {@link answer} does. */
  carryOut(call: KvBatchCall, signal: AbortSignal): Promise<CallResult> {
    if (call.kind === 'get') return this.#read(call, signal);
    if (call.kind === 'transaction') return this.#commit(call.command, signal);
    return call.value === undefined ? this.#deleteInBatch(call, signal) : this.#write(call, signal);
  }

  close(): void {
    this.#streams.close();
  }

  async #get(request: KvGetRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { isStale, preconditions } = request;
    if (isStale) await this.#checkLocalState(response, signal);
    const found = await this.#read(request, signal);
    if (failedPrecondition(preconditions, found.version) === undefined)
      return this.#respond(() => this.#sendValue(response, found));
    setKeyHeaders(setStoreHeaders(setCommonHeaders(response), this.#store), found);
    await this.#respond(() => answerIfUnmodified(preconditions, found.version, response));
  }

  async #read({ key, isStale }: KvGetRequest, signal: AbortSignal): Promise<MapEntry<unknown>> {
    const found = isStale ? this.#store.machine.get(key) : await this.#store.get(key, { signal });
    if (found === undefined) throw noSuchKey(key);
    return found;
  }

  #sendValue(response: ServerResponse, entry: MapEntry<unknown>): void {
    const { unsent } = this.#capacity;
    const isShort = typeof entry.value === 'string' && entry.value.length <= SHORT_VALUE_LENGTH;
    if (!isShort && unsent.untilRoom !== undefined) throw nodeBusy('too many responses are waiting for slow readers');
    answerValue(response, entry, this.#store);
    if (!isShort) unsent.count(response);
  }

  /** One commit or read index can complete thousands of requests at once. */
  #respond(send: () => void): void | Promise<void> {
    return this.#capacity.turns.responses.run(send);
  }

  async #stream(request: KvStreamRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    if (request.isStale) await this.#checkLocalState(response, signal);
    await this.#streams.answer(request, response, signal);
  }

  /**
   * A node applies its log only once a leader says what is committed. Without one, a restarted node has just its last
   * snapshot, or nothing, and that must not pass for an empty map.
   */
  async #checkLocalState(response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { replica, machine } = this.#store;
    // A new node has no local state to serve, so it waits for a leader as any request does. At a first start, clients
    // expect an empty map, not an error.
    if (replica.election.status().replica?.lastIndex === 0) await this.#store.catchUp({ signal }).catch(() => false);
    const { leader, replica: log } = replica.election.status();
    const { appliedIndex = 0, lastIndex = 0 } = log ?? {};
    const unapplied = Math.max(0, lastIndex - appliedIndex);
    response.setHeader('graft-unapplied-entries', unapplied);
    if (machine.size > 0 || (appliedIndex > 0 && (unapplied === 0 || leader !== undefined))) return;
    const text = `this node has no values yet: it needs a leader to apply the ${unapplied} entries in its log, or to fill it`;
    throw new KvError('NO_LEADER', `${text}. If a majority is lost for good, see graft force-new-cluster --help`);
  }

  async #change(request: KvChangeRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { version, expiresAtMs } = await this.#write(request, signal);
    return this.#respond(() => answerChanged(response, { key: request.key, version, expiresAtMs }, this.#store));
  }

  async #write(request: KvChangeRequest, signal: AbortSignal): Promise<CallResult> {
    const simple = asOneCondition(request.preconditions);
    const result = await (simple === undefined
      ? this.#writeIfMet(request, signal)
      : this.#store.write(commandFor(request, simple.only), { signal }));
    const version = versionAfter(result);
    if (result.outcome === 'changed') return { version, expiresAtMs: result.expiresAtMs };
    throw result.outcome === 'noSuchKey' ? noSuchKey(request.key) : conditionFailed(version);
  }

  /** With an id it returns a version, even for a missing key, so that the client can check the order of its writes. */
  async #deleteInBatch(request: KvChangeRequest, signal: AbortSignal): Promise<CallResult> {
    const { key, id } = request;
    const { outcome } = await this.#store.write(commandFor(request, undefined), { signal });
    const fields = { version: id && this.#store.machine.indexOfWrite(id.writer, id.serial) };
    if (outcome === 'noSuchKey') throw noSuchKey(key, fields);
    return fields;
  }

  /**
   * A command in the log has at most one condition: the stored format has room for no more. Other
   * preconditions are evaluated here, and the command then requires the version that they were evaluated for.
   */
  async #writeIfMet(request: KvChangeRequest, signal: AbortSignal): Promise<MapResult> {
    if (request.id !== undefined)
      throw badRequest(
        'a write with an id takes one condition: give If-Match with * or one version, or If-None-Match: *',
      );
    let version = (await this.#store.get(request.key, { signal }))?.version;
    for (let attempt = 1; failedPrecondition(request.preconditions, version) === undefined; attempt++) {
      if (attempt > MAX_ATTEMPTS) throw new KvError('BUSY', 'the key changes too often to evaluate the ETags: retry');
      const result = await this.#store.write(commandFor(request, version ?? 'absent'), { signal });
      if (result.outcome !== 'conditionFailed') return result;
      version = versionAfter(result);
    }
    return { outcome: 'conditionFailed', version };
  }

  async #transact(command: TransactionCommand<string>, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const result = await this.#commit(command, signal);
    return this.#respond(() => answerJson(setStoreHeaders(response, this.#store), result));
  }

  async #commit(command: TransactionCommand<string>, signal: AbortSignal): Promise<CallResult> {
    const single = this.#store.machine.hasTransactions ? undefined : asKeyCommand(command);
    const result = await this.#store.write(single ?? command, { signal });
    const { outcome, version } = result;
    if (outcome !== 'conditionFailed') return { version };
    const conflicts = single === undefined ? result.conflicts : [{ key: single.key, version: version ?? 0 }];
    throw new KvError('CONDITION_FAILED', 'these keys have other versions', { fields: { conflicts } });
  }
}

/** The version that the one key of a command has afterwards, if it exists. */
function versionAfter({ outcome, version, conflicts }: MapResult): number | undefined {
  if (outcome === 'noSuchKey') return undefined;
  return conflicts === undefined ? version : conflicts[0]?.version || undefined;
}

function noSuchKey(key: string, fields = {}): KvError {
  return new KvError('NO_SUCH_KEY', `there is no key ${describe(key)}`, { fields });
}

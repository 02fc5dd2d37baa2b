import type { ServerResponse } from 'node:http';
import { describe } from '../../base/names.js';
import { pause } from '../../runtime/timeouts.js';
import { answerJson } from '../../transport/http/receiving/answer.js';
import type { KvChange, KvCommand, KvMachine, KvReplica } from './kv-machine.js';
import { KvRefusal } from './kv-refusal.js';
import type { KvRequest, KvStreamRequest } from './kv-request.js';
import { KvStream } from './kv-stream.js';

export interface KvRoutesStart {
  readonly replica: KvReplica;
  /** The state machine of `replica`. */
  readonly machine: KvMachine;
  /** The most lists and streams of changes at a time. */
  readonly mostStreams: number;
  /** The milliseconds after which a stream of changes makes sure again that it misses nothing. */
  readonly confirmEveryMs: number;
}

/** Answers the requests of `graft kv` from a replica. */
export class KvRoutes {
  readonly #start: KvRoutesStart;
  readonly #streams = new Set<KvStream>();
  #hasCaughtUp = false;

  constructor(start: KvRoutesStart) {
    this.#start = start;
  }

  /**
   * @param signal aborts when the answer has ended, or the client has gone.
   * @throws KvRefusal; the errors of the replica.
   */
  async answer(request: KvRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    if (request.kind === 'change') return await this.#change(request.command, response, signal);
    if (request.kind !== 'get') return await this.#stream(request, response, signal);
    const found = await this.#read(request, signal, ({ values }) => values.get(request.key));
    if (found === undefined) throw noSuchKey(request.key);
    const body = Buffer.from(found.value);
    const content = { 'content-type': 'text/plain; charset=utf-8', 'content-length': body.length };
    response.writeHead(200, { ...content, etag: `"${found.version}"` }).end(body);
  }

  /** Ends all streams, since this replica closes. */
  close(): void {
    for (const stream of this.#streams)
      stream.end({ code: 'NODE_CLOSED', message: 'this node closes: ask another one' });
  }

  async #change(command: KvCommand, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { key } = command;
    // A proposal of a replica that is far behind counts as too old, and its outcome as unknown (rule 26, exactly once).
    this.#hasCaughtUp ||= await this.#start.replica.read(() => true, { signal });
    const { outcome, version } = await this.#start.replica.propose(command, { signal });
    if (version !== undefined) response.setHeader('etag', `"${version}"`);
    if (outcome === 'noSuchKey') throw noSuchKey(key);
    if (outcome === 'conditionFailed') {
      const state = version === undefined ? 'is not there' : `has version ${version}`;
      throw new KvRefusal('CONDITION_FAILED', `the key ${state}`);
    }
    answerJson(response, { key, version });
  }

  async #stream(request: KvStreamRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { machine, mostStreams } = this.#start;
    if (this.#streams.size >= mostStreams)
      throw new KvRefusal('BUSY', `${mostStreams} streams are open, which is the most`);
    const stream = new KvStream();
    const listener = (change: KvChange): void => {
      if (change.key.startsWith(request.prefix)) stream.push(change);
    };
    this.#streams.add(stream);
    try {
      // Takes the values and begins to listen in one turn, so that no change falls between the two.
      const present = await this.#read(request, signal, () => {
        if (request.kind === 'list') stream.end();
        else {
          stream.push({ kind: 'current' });
          machine.listeners.add(listener);
        }
        return valuesWith(request.prefix, machine);
      });
      if (request.kind === 'changes') void this.#keepConfirming(stream, signal);
      await stream.writeTo(response.writeHead(200, { 'content-type': 'application/x-ndjson' }), present, signal);
    } finally {
      machine.listeners.delete(listener);
      this.#streams.delete(stream);
    }
  }

  /** Ends the stream of a replica that is cut off. Its reader would take the silence for a map that does not change. */
  async #keepConfirming(stream: KvStream, signal: AbortSignal): Promise<void> {
    const { replica, confirmEveryMs } = this.#start;
    try {
      while (!signal.aborted) {
        await pause(confirmEveryMs, signal);
        await replica.read(() => stream.push({ kind: 'current' }), { signal });
      }
    } catch (error) {
      stream.end(KvRefusal.of(error));
    }
  }

  async #read<Found>(
    { isStale }: { readonly isStale: boolean },
    signal: AbortSignal,
    query: (machine: KvMachine) => Found,
  ): Promise<Found> {
    return isStale ? query(this.#start.machine) : await this.#start.replica.read(query, { signal });
  }
}

function valuesWith(prefix: string, { values }: KvMachine): readonly KvChange[] {
  const found: KvChange[] = [];
  for (const [key, { value, version }] of values) {
    if (key.startsWith(prefix)) found.push({ kind: 'set', key, value, version });
  }
  return found;
}

function noSuchKey(key: string): KvRefusal {
  return new KvRefusal('NO_SUCH_KEY', `there is no key ${describe(key)}`);
}

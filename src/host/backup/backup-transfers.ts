import type { SnapshotStream } from '../../base/backups.ts';
import { causeText, GraftError, type GraftErrorCode } from '../../base/errors.ts';
import { INVALID, isCount, type JsonObject, matching, memberOf, objectWith, parseJsonObject } from '../../base/json.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { SnapshotOptions } from '../../replica/backup/backups.ts';
import { drawStorageId } from '../../replica/log/replica-log.ts';
import { onAbort } from '../../runtime/timeouts.ts';
import { type AdminMessage, decodeAdminResponse } from '../../transport/control/admin.ts';
import { ReplyStream } from '../../transport/control/reply-stream.ts';
import type { GroupId } from '../core/catalogue-records.ts';
import { assertOpen, type HostParts } from '../host-parts.ts';
import type { HostRequests } from '../links/host-requests.ts';
import { parseGroupName } from '../options.ts';

export interface GroupSnapshot {
  readonly stream: SnapshotStream;
  /** Whether it is a stale one of a replica that had not caught up since it was created. */
  readonly isFilling: boolean;
}

export interface TransferHost extends Pick<HostParts<unknown>, 'id' | 'isOpen' | 'settings'> {
  readonly requests: HostRequests;
}

type TakeLocal = (group: GroupId, options: SnapshotOptions) => Promise<GroupSnapshot>;
type Exchange = (args: JsonObject) => Promise<AdminMessage>;

interface Upload {
  readonly abort: AbortController;
  /** Undefined while the backup is being prepared. */
  parts?: ReplyStream;
}

const KIND = 'backup';
/** Parts share the link with the groups' entries, so a download has only one small part in flight. */
const PART_BYTES = 128 * 1_024;
const HEADER_BYTES = 64;
/** Enough for two backups of the cluster at once. */
const MAX_UPLOADS = 16;
/** The time for computing the checksum of a large database, on top of `timeoutMs`. A host that falls silent is given up much sooner. */
const RESPONSE_MS = 900_000;

const count = matching(isCount);
const readOpened = objectWith<Omit<SnapshotStream, typeof Symbol.asyncIterator> & Pick<GroupSnapshot, 'isFilling'>>({
  ...{ bytes: count, index: count, term: count, unappliedEntries: count },
  isFilling: memberOf([true, false]),
});

/**
 * Carries the backup of a group from one host to another, which pulls it in parts (docs/internals/groups.md, rule G29, backups of
 * a cluster). The messages are in docs/internals/formats.md.
 */
export class BackupTransfers {
  readonly #host: TransferHost;
  readonly #takeLocal: TakeLocal;
  /** By the requesting host and its number for the stream. */
  readonly #uploads = new Map<string, Upload>();

  constructor(host: TransferHost, takeLocal: TakeLocal) {
    this.#host = host;
    this.#takeLocal = takeLocal;
  }

  // ---------------------------------------------------------------- the requesting host

  /**
   * The stream can be read once. The other host keeps it until it has been read, `signal` aborts, or it has been idle for 30 s.
   * @throws GraftError `NO_ANSWER`, also from the stream; the error of the other host.
   */
  async fetch(from: NodeId, group: GroupId, { stale, signal }: SnapshotOptions): Promise<GroupSnapshot> {
    // The requester names the stream, so that it can close one whose opening it has stopped waiting for.
    const stream = drawStorageId(this.#host.settings.catalogue.rng);
    const exchange: Exchange = (args) => this.#exchange(from, group, { ...args, stream }, signal);
    const close = (): void => {
      stopListening();
      this.#exchange(from, group, { op: 'close', stream }, undefined).catch(() => undefined);
    };
    const stopListening = onAbort(signal, close);
    try {
      const opened = readOpened((await exchange({ op: 'open', name: group.name, stale })).fields);
      if (opened === INVALID) throw malformed(`the response of host ${from}`);
      const { isFilling, ...head } = opened;
      return { isFilling, stream: { ...head, [Symbol.asyncIterator]: () => download(exchange, head.bytes, close) } };
    } catch (error) {
      close();
      throw error;
    }
  }

  async #exchange(
    to: NodeId,
    group: GroupId,
    args: JsonObject,
    signal: AbortSignal | undefined,
  ): Promise<AdminMessage> {
    const { requests, settings } = this.#host;
    const request = { kind: KIND, group: group.number, payload: encodeLine(args) };
    const outcome = await requests.send(to, request, { signal, timeoutMs: settings.catalogue.timeoutMs + RESPONSE_MS });
    signal?.throwIfAborted();
    if (outcome.kind !== 'answer') {
      const text = `group ${describe(group.name)} could not be fetched, because host ${to} ${outcome.reason}`;
      throw new GraftError('NO_ANSWER', `${text}: try again`);
    }
    const response = decodeAdminResponse(outcome.payload);
    if (response === undefined) throw malformed(`the response of host ${to}`);
    const { code, message } = response.fields;
    if (code === undefined) return response;
    if (typeof code !== 'string' || typeof message !== 'string') throw malformed(`the response of host ${to}`);
    throw new GraftError(code as GraftErrorCode, `on host ${to}: ${message}`);
  }

  // ---------------------------------------------------------------- the serving host

  start(): void {
    this.#host.requests.handle(KIND, async ({ group, payload }, from) => ({
      kind: 'answer',
      payload: await this.#serve(from, group, parseJsonObject(payload) ?? {}).catch((error: unknown) =>
        encodeLine({ code: error instanceof GraftError ? error.code : 'HANDLER_FAILED', message: causeText(error) }),
      ),
    }));
  }

  close(): void {
    for (const key of this.#uploads.keys()) this.#end(key);
  }

  async #serve(from: NodeId, number: GroupId['number'], args: JsonObject): Promise<Uint8Array> {
    const { op, stream, name, stale } = args;
    if (typeof stream !== 'number') throw malformed(`the request of host ${from}`);
    const key = `${from} ${stream}`;
    assertOpen(this.#host, 'backup');
    switch (op) {
      case 'open':
        return await this.#open(key, { name: parseGroupName(name), number }, stale === true);
      case 'read': {
        const parts = this.#uploads.get(key)?.parts;
        if (parts === undefined) throw streamGone();
        return await parts.read(args, Math.min(PART_BYTES, this.#host.requests.maxPayloadBytes - HEADER_BYTES));
      }
      case 'close':
        this.#end(key);
        return encodeLine({});
      default:
        throw malformed(`the request of host ${from}`);
    }
  }

  async #open(key: string, group: GroupId, stale: boolean): Promise<Uint8Array> {
    // It would replace a stream without closing it.
    if (this.#uploads.has(key)) throw malformed('the number of a new stream');
    if (this.#uploads.size >= MAX_UPLOADS) {
      throw new GraftError('BUSY', `${MAX_UPLOADS} backups of groups are being sent to other hosts: try again later`);
    }
    const abort = new AbortController();
    const upload: Upload = { abort };
    this.#uploads.set(key, upload);
    try {
      const { stream, isFilling } = await this.#takeLocal(group, { stale, signal: abort.signal });
      abort.signal.throwIfAborted();
      upload.parts = new ReplyStream(stream, { abort, expired: () => this.#end(key), encodeHeader: encodeLine });
      const { bytes, index, term, unappliedEntries } = stream;
      return encodeLine({ bytes, index, term, unappliedEntries, isFilling });
    } catch (error) {
      this.#end(key);
      throw error;
    }
  }

  #end(key: string): void {
    const upload = this.#uploads.get(key);
    this.#uploads.delete(key);
    if (upload?.parts === undefined) upload?.abort.abort(streamGone());
    else upload.parts.end();
  }
}

async function* download(exchange: Exchange, totalBytes: number, close: () => void): AsyncGenerator<Uint8Array> {
  try {
    for (let part = 0, left = totalBytes; left > 0; part++) {
      const { bytes } = await exchange({ op: 'read', part });
      if (bytes.length === 0 || bytes.length > left) throw malformed('the length of a part');
      left -= bytes.length;
      yield bytes;
    }
  } finally {
    close();
  }
}

function encodeLine(fields: JsonObject): Uint8Array {
  return Buffer.from(`${JSON.stringify(fields)}\n`);
}

function streamGone(): GraftError {
  return new GraftError('NO_ANSWER', 'the backup has expired, or its host has closed or restarted: try again');
}

function malformed(what: string): GraftError {
  return new GraftError('MALFORMED_MESSAGE', `${what} is invalid in the transfer of a backup: try again`);
}

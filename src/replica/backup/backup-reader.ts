// Opens and verifies a backup (docs/internals/replication.md, rule 42, backups). A restore reads it twice, since it writes
// nothing before all is verified. A file is read again for that, and a pipe is copied to a temporary file.

import { randomUUID } from 'node:crypto';
import { constants, createReadStream, open as openDescriptor } from 'node:fs';
import { type FileHandle, open, stat, unlink } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { addAbortSignal, type Readable } from 'node:stream';
import { isatty } from 'node:tty';
import { promisify } from 'node:util';
import { causeText, GraftError } from '../../base/errors.ts';
import { type ClusterName, parseClusterName } from '../../base/names.ts';
import type { Waiting } from '../../runtime/timeouts.ts';
import { type ByteRange, logFailure, unlessMissing } from '../../storage/files/file-system.ts';
import { inheritedFile, type NamedFile, resolveFile } from '../../storage/files/named-files.ts';
import { readRange } from '../../storage/files/node-file-system.ts';
import { BATCH_BLOCK_BYTES, decodeOnlyHeader } from '../../storage/wal/batch-file.ts';
import type { SeatList } from '../core/membership/seats.ts';
import type { SnapshotPlace } from '../storage/log-storage.ts';
import { SnapshotFile } from '../storage/snapshot-format.ts';
import { isCheckpointMarker } from '../wire/persistent-formats.ts';
import { headerIn } from '../wire/state-chunks.ts';
import { BackupStream, defectiveBackup, notOneFile, PIECE_BYTES, type Pieces } from './backup-stream.ts';

/** A path, the bytes themselves, or 0 for the standard input. */
export type BackupInput = string | Uint8Array | 0;

/** What an intact backup says about itself. */
export interface BackupSummary {
  readonly name: ClusterName;
  /** Without compression. */
  readonly bytes: number;
  readonly place: SnapshotPlace;
  readonly list: SeatList | undefined;
}

/** A backup that has been verified, and is open for reading. */
export interface OpenBackup extends BackupSummary, AsyncDisposable {
  /** Each call begins a new pass over the state. */
  snapshot(): Promise<SnapshotFile>;
}

interface OpenOptions extends Waiting {
  /** The copy of a pipe is made here, or in the parent if this is missing. Default: the directory for temporary files. */
  readonly directory?: string | undefined;
}

/** In a stream, the header of the state is buffered before the checksum can show that its length is corrupt. */
const MAX_STATE_HEADER_BYTES = 64 * 1_048_576;

/** Verifies a backup, and writes nothing. @throws GraftError `BACKUP_CORRUPT`, `LOG_READ_FAILED`. */
export async function inspectBackup(input: BackupInput, signal?: AbortSignal): Promise<BackupSummary> {
  const what = nameOf(input);
  const source = await openSource(input, signal);
  try {
    return 'pieces' in source ? await inspectStream(what, source.pieces) : await verified(what, source);
  } finally {
    await source.close();
  }
}

/** Returns what the start of an uncompressed file claims, without verifying it. Undefined if that cannot be read. */
export async function peekBackup(path: string): Promise<BackupSummary | undefined> {
  try {
    await using file = await open(path, 'r');
    const { size, readAt } = fileSource(path, file, (await file.stat()).size);
    const snapshot = await SnapshotFile.open({ size, readAt, errorFor: (defect) => defectiveBackup(path, defect) });
    return { ...(await summarize(path, snapshot, upTo(MAX_STATE_HEADER_BYTES, snapshot.read()))), bytes: size };
  } catch {
    return undefined;
  }
}

/** @throws GraftError as {@link inspectBackup}; `LOG_WRITE_FAILED` if there is no room for the copy of a pipe. */
export async function openBackup(input: BackupInput, { directory, signal }: OpenOptions = {}): Promise<OpenBackup> {
  const what = nameOf(input);
  const source = await openSource(input, signal);
  const file = 'pieces' in source ? await spool(what, source.pieces, directory).finally(source.close) : source;
  try {
    return await verified(what, file);
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Verifies a backup in one pass. @param what names it in errors. */
export async function inspectStream(what: string, pieces: Pieces): Promise<BackupSummary> {
  const stream = await BackupStream.open(what, pieces);
  const snapshot = await SnapshotFile.open(stream);
  const start: Uint8Array[] = [];
  let [bytes, wanted] = [0, 0];
  for await (const piece of snapshot.read()) {
    // The state begins with the length of its header.
    if (bytes === 0 && piece.length >= 4) wanted = 4 + Buffer.from(piece.subarray(0, 4)).readUInt32BE();
    if (bytes <= Math.min(wanted, MAX_STATE_HEADER_BYTES)) start.push(piece);
    bytes += piece.length;
  }
  await stream.finish();
  return { ...(await summarize(what, snapshot, each(start))), bytes: stream.size };
}

async function verified(what: string, file: SeekableSource): Promise<OpenBackup> {
  const { size, readAt, close } = file;
  if (decodeOnlyHeader(await readAt({ position: 0, length: BATCH_BLOCK_BYTES })) === undefined) {
    const snapshot = async (): Promise<SnapshotFile> => SnapshotFile.open(await BackupStream.open(what, inOrder(file)));
    return { ...(await inspectStream(what, inOrder(file))), snapshot, [Symbol.asyncDispose]: close };
  }
  const plain = await SnapshotFile.open({ size, readAt, errorFor: (defect) => defectiveBackup(what, defect) });
  await plain.verify();
  const summary = await summarize(what, plain, plain.read());
  return { ...summary, bytes: size, snapshot: async () => plain, [Symbol.asyncDispose]: close };
}

async function summarize(what: string, snapshot: SnapshotFile, state: Pieces): Promise<Omit<BackupSummary, 'bytes'>> {
  try {
    const header = await headerIn(state);
    const summary = { name: parseClusterName(snapshot.cluster), place: snapshot.place, list: header?.voters };
    if (header === undefined || !isCheckpointMarker(header)) return summary;
  } catch (cause) {
    // A failed read says nothing about the format.
    if (cause instanceof GraftError && ['BACKUP_CORRUPT', 'LOG_READ_FAILED'].includes(cause.code)) throw cause;
    throw defectiveBackup(what, { kind: 'unknown', reason: causeText(cause) });
  }
  const text = `${what} is the checkpoint of a PersistentStateMachine, whose state is in its database`;
  throw new GraftError('BACKUP_CORRUPT', `${text}: use a backup from graft snapshot save, or from snapshot()`);
}

interface SeekableSource {
  readonly size: number;
  readonly readAt: (range: ByteRange) => Promise<Uint8Array>;
  readonly close: () => Promise<void>;
}

interface PipeSource extends Pick<SeekableSource, 'close'> {
  readonly pieces: Pieces;
}

/** @param signal ends the wait for a pipe. */
async function openSource(input: BackupInput, signal: AbortSignal | undefined): Promise<SeekableSource | PipeSource> {
  if (typeof input === 'object') {
    const readAt = async ({ position, length }: ByteRange) => input.subarray(position, position + length);
    return { size: input.length, readAt, close: async () => undefined };
  }
  try {
    if (input !== 0) {
      const stats = await stat(input);
      if (stats.isDirectory()) throw notOneFile(nameOf(input), 'a directory');
      if (stats.isFile()) return fileSource(nameOf(input), await open(input, 'r'), stats.size);
    }
    const pieces = await openPipe(input === 0 ? await inheritedFile(0) : await resolveFile(input));
    // An error before the first read is thrown by that read.
    pieces.on('error', () => undefined);
    if (signal !== undefined) addAbortSignal(signal, pieces);
    return { pieces, close: async () => void pieces.destroy() };
  } catch (error) {
    throw unreadable(nameOf(input), error);
  }
}

/** A pipe is read as a socket. As a file, it would block a thread, and the process could not exit until the writer does. */
async function openPipe({ path, descriptor, stats }: NamedFile): Promise<Readable> {
  if (descriptor !== undefined && isatty(descriptor)) throw new Error('it is a terminal; give a file or a pipe');
  if (descriptor === 0) return process.stdin;
  if (descriptor !== undefined && stats?.isSocket()) return new Socket({ fd: descriptor, writable: false });
  if (!stats?.isFIFO()) return createReadStream(path);
  // Linux reports the end of a pipe only once a writer has been there, so the open need not wait for one.
  const flags = constants.O_RDONLY | (process.platform === 'linux' ? constants.O_NONBLOCK : 0);
  return new Socket({ fd: await promisify(openDescriptor)(path, flags), writable: false });
}

function fileSource(what: string, file: FileHandle, size: number): SeekableSource {
  const failed = (error: unknown): Promise<never> => Promise.reject(unreadable(what, error));
  return { size, readAt: (range) => readRange(file, range).catch(failed), close: () => file.close() };
}

/** The copy loses its name before it is written, so that a crash leaves no values behind. */
async function spool(what: string, pieces: Pieces, directory = tmpdir()): Promise<SeekableSource> {
  const unwritable = (error: unknown): never => {
    throw logFailure('LOG_WRITE_FAILED', `${what} is a stream, and could not be copied to ${directory}`, error);
  };
  const exists = (await unlessMissing(stat(directory)).catch(unwritable)) !== undefined;
  const path = join(exists ? directory : dirname(directory), `.graft-restore-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600).catch(unwritable);
  try {
    await unlink(path).catch(unwritable);
    const stream = await BackupStream.open(what, pieces, (bytes) => file.writeFile(bytes).catch(unwritable));
    await stream.finish();
    return fileSource(what, file, stream.size);
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function* inOrder({ size, readAt }: SeekableSource): Pieces {
  for (let position = 0; position < size; position += PIECE_BYTES) yield readAt({ position, length: PIECE_BYTES });
}

async function* upTo(maxBytes: number, pieces: Pieces): Pieces {
  let bytes = 0;
  for await (const piece of pieces) {
    yield piece;
    bytes += piece.length;
    if (bytes >= maxBytes) return;
  }
}

async function* each(pieces: readonly Uint8Array[]): Pieces {
  yield* pieces;
}

function nameOf(input: BackupInput): string {
  if (input === 0) return 'the backup on the standard input';
  return typeof input === 'string' ? `backup ${input}` : 'the backup';
}

function unreadable(what: string, error: unknown): GraftError {
  return logFailure('LOG_READ_FAILED', `${what} cannot be read`, error);
}

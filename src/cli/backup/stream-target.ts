import { constants, fstatSync, fsync, openSync, writeFile } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { Socket } from 'node:net';
import { dirname } from 'node:path';
import type { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { promisify } from 'node:util';
import { inspectStream } from '../../replica/backup/backup-reader.ts';
import type { Pieces } from '../../replica/backup/backup-stream.ts';
import { pause, untilAborted } from '../../runtime/timeouts.ts';
import { errnoOf } from '../../storage/files/file-system.ts';
import { isSameFile, type NamedFile } from '../../storage/files/named-files.ts';
import { syncDirectory } from '../../storage/files/node-file-system.ts';
import { UsageError } from '../exit.ts';
import { type BackupTarget, checkDataDirectory, type TargetOptions } from './target.ts';

const READER_POLL_MS = 20;

type Sink = Omit<BackupTarget, 'isStandardOutput'>;

/**
 * Opens a target that a rename cannot replace: a pipe, or a descriptor.
 * @throws UsageError if it cannot hold a backup; the system's error.
 */
export async function openStreamTarget(target: NamedFile, options: TargetOptions): Promise<BackupTarget> {
  const { path, descriptor, stats } = target;
  const name = descriptor === 1 ? 'the standard output' : options.file;
  if (stats?.isDirectory()) throw new Error('it is a directory; give a file');
  if (!(stats?.isFile() || stats?.isFIFO() || (stats?.isSocket() && descriptor !== undefined))) {
    const kind = descriptor !== undefined && isatty(descriptor) ? 'a terminal' : 'a device or a socket';
    throw new UsageError(`${name} is ${kind}, which keeps no backup: give a file or a pipe`);
  }
  // Some systems give every pipe the inode 0.
  const isAlso = (other: number): boolean =>
    descriptor === other || (stats.ino !== 0 && isSameFile(stats, fstatSync(other)));
  if (isAlso(2)) {
    throw new UsageError(`${name} is also the standard error, whose messages would corrupt the backup: leave out 2>&1`);
  }
  if (stats.isFile() && stats.size > 0) {
    throw new UsageError(`${name} is a file that already has ${stats.size} bytes: give its path to replace it`);
  }
  const fd = descriptor ?? (await openNamedPipe(path, options));
  return { ...(stats.isFile() ? await fileSink(fd, options) : pipeSink(fd, options)), isStandardOutput: isAlso(1) };
}

/** A blocking open could be ended neither by a timeout nor by a signal. */
async function openNamedPipe(path: string, { timeoutMs, signal }: TargetOptions): Promise<number> {
  const endsAtMs = performance.now() + timeoutMs;
  do {
    signal.throwIfAborted();
    try {
      return openSync(path, constants.O_WRONLY | constants.O_NONBLOCK);
    } catch (error) {
      if (errnoOf(error) !== 'ENXIO') throw error;
    }
    await pause(READER_POLL_MS, signal);
  } while (performance.now() < endsAtMs);
  throw new Error(`the pipe has had no reader for ${timeoutMs} ms; start one, or raise --timeout`);
}

function pipeSink(fd: number, { signal }: TargetOptions): Sink {
  const pipe: Writable = fd === 1 ? process.stdout : new Socket({ fd, readable: false });
  // The callback of the write gets the error too.
  pipe.on('error', () => undefined);
  const send = (part: Uint8Array): Promise<void> =>
    new Promise((resolve, reject) => {
      pipe.write(part, (error) =>
        error ? reject(new Error(`its reader has not taken all of it (${errnoOf(error)})`)) : resolve(),
      );
    });
  return {
    isDurable: false,
    write: (backup) => sendVerified(backup, (part) => untilAborted(send(part), signal)),
    async [Symbol.asyncDispose]() {
      if (fd !== 1) pipe.destroy();
    },
  };
}

/** A file that the shell has opened, as in `> flags.snapshot`. */
async function fileSink(fd: number, options: TargetOptions): Promise<Sink> {
  // Only Linux tells its name.
  const path = await realpath(`/proc/self/fd/${fd}`).catch(() => undefined);
  if (path !== undefined) await checkDataDirectory(path, options);
  return {
    isDurable: true,
    async write(backup) {
      let bytes = 0;
      await sendVerified(backup, async (part) => {
        await promisify(writeFile)(fd, part);
        bytes += part.length;
      });
      await promisify(fsync)(fd);
      const { size } = fstatSync(fd);
      if (size !== bytes) throw new Error(`it has ${size} bytes instead of ${bytes}, so another process writes to it`);
      if (path === undefined) return;
      await syncDirectory(dirname(path)).catch((error: unknown) => {
        // After `sudo -u`, the directory may be one that only the shell's user can open.
        if (errnoOf(error) !== 'EACCES') throw error;
      });
    },
    [Symbol.asyncDispose]: async () => undefined,
  };
}

/** Holds back the last part until all is verified, so that the output of a failed save never has the full length. */
async function sendVerified(backup: Pieces, send: (part: Uint8Array) => Promise<void>): Promise<void> {
  let held: Uint8Array | undefined;
  let failure: unknown;
  async function* passing(): AsyncGenerator<Uint8Array, void> {
    try {
      for await (const part of backup) {
        if (held !== undefined) await send(held);
        held = part;
        yield part;
      }
    } catch (error) {
      failure = error;
      throw error;
    }
  }
  const parts = passing();
  try {
    await inspectStream('the downloaded backup', parts);
  } catch (error) {
    // This frees the member's stream at once.
    await parts.return();
    throw failure ?? error;
  }
  if (held !== undefined) await send(held);
}

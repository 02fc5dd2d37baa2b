import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { lstat, unlink } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { errnoOf, unlessMissing } from '../files/errno.js';
import { withShortPath } from './short-path.js';
import { findTruncatedSockets, linkTruncatedNames, unlinkTruncatedNames } from './truncated-paths.js';

/**
 * A socket in a directory, which answers for as long as this process lives. The kernel closes it when the process has
 * ended in any way, and none of its threads can touch a file any more. Process ids would not do: they are used again,
 * are all 1 in containers, and mean nothing in another container.
 */
export class LifeSign {
  readonly name: string;
  readonly #path: string;
  readonly #server: Server;

  private constructor(directory: string, name: string, server: Server) {
    this.name = name;
    this.#path = join(directory, name);
    this.#server = server;
  }

  /** Resolves when {@link isAlive} would return true. Rejects with the system's error. */
  static async start(directory: string): Promise<LifeSign> {
    const name = `.graft-lock-${randomBytes(8).toString('hex')}`;
    const server = createServer((visitor) => visitor.destroy());
    await withShortPath(join(directory, name), async (path) => {
      // exclusive: in a worker of node:cluster, the socket would otherwise belong to the primary process and outlive
      // the worker. writableAll: a restart as another user must be able to see that the former process is gone.
      server.listen({ path, exclusive: true, writableAll: true });
      await once(server, 'listening');
    });
    // A visitor that cannot be accepted, for want of file descriptors, was connected all the same. That is all it
    // needs.
    server.on('error', () => undefined);
    server.unref();
    const sign = new LifeSign(directory, name, server);
    try {
      await linkTruncatedNames(sign.#path);
    } catch (error) {
      await sign.stop();
      throw error;
    }
    return sign;
  }

  async stop(): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    await closed;
    await removeLifeSign(this.#path);
  }
}

/** Removes the files of a life sign that no longer listens. */
export async function removeLifeSign(path: string): Promise<void> {
  await unlinkTruncatedNames(path);
  // Not `rm`, which calls lstat first. On Node.js 20 that leaves "socket" in a buffer that the module loader reads, and
  // the next import then fails to resolve symbolic links, as in a project that pnpm has installed.
  await unlessMissing(unlink(path));
}

/** Tells whether the process with the life sign `name` still runs. It must run, or have run, on this kernel. */
export async function isAlive(directory: string, name: string): Promise<boolean> {
  const path = join(directory, name);
  const errno = await withShortPath(path, tryConnect);
  if (errno !== 'ENOENT') return mayListen(errno);
  // If the socket is there, its short path was what went missing, for example to a cleaner of temporary files.
  if ((await unlessMissing(lstat(path))) !== undefined) return true;
  const errnos = await Promise.all((await findTruncatedSockets(path)).map(tryConnect));
  return errnos.some(mayListen);
}

/** Any other error, such as a full queue of a stopped process, does not prove that the process has ended. */
function mayListen(errno: string | undefined): boolean {
  return errno !== 'ECONNREFUSED' && errno !== 'ENOENT';
}

/** Connects to a socket and hangs up. Resolves with the system's name of the error, if there was one. */
async function tryConnect(path: string): Promise<string | undefined> {
  const visitor = connect({ path });
  try {
    await once(visitor, 'connect');
    return undefined;
  } catch (error) {
    return errnoOf(error);
  } finally {
    visitor.destroy();
  }
}

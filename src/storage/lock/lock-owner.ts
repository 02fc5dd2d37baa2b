import { readFile, stat, statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { fieldsOf, tryParseJson } from '../../base/json.ts';
import { LOCAL_FILE_SYSTEMS } from '../files/node-file-system.ts';
import { isAlive } from './liveness-socket.ts';

/** The record of a lock's owner. */
export interface LockOwner {
  readonly pid: number;
  readonly host: string;
  /** The id of the running kernel. It changes at every boot, and is the same in most containers of one machine. */
  readonly kernel: string;
  /** The name of the owner's {@link LivenessSocket}. It is random, so no two owners have the same record. */
  readonly socket: string;
  /** The file system through which the owner reaches the lock: see `volumeOf`. */
  readonly volume: string;
}

const SOCKET_NAME = /^\.graft-lock-[0-9a-f]{16}$/;

/** Describes this process as an owner, whose liveness socket `socket` is in `directory`. */
export async function describeSelf(directory: string, socket: string): Promise<LockOwner> {
  const host = hostname();
  const [kernel, volume] = await Promise.all([runningKernel(host), volumeOf(directory)]);
  return { pid: process.pid, host, kernel, socket, volume };
}

export function formatOwner({ pid, host, kernel, socket, volume }: LockOwner): string {
  return JSON.stringify({ pid, host, kernel, socket, volume });
}

/** Parses a record; undefined if it was not written by this protocol. */
export function parseOwner(text: string): LockOwner | undefined {
  const { pid, host, kernel, socket, volume } = fieldsOf(tryParseJson(text));
  if (!Number.isSafeInteger(pid) || typeof pid !== 'number') return undefined;
  if (typeof host !== 'string' || typeof kernel !== 'string' || typeof volume !== 'string') return undefined;
  if (typeof socket !== 'string' || !SOCKET_NAME.test(socket)) return undefined;
  return { pid, host, kernel, socket, volume };
}

async function runningKernel(host: string): Promise<string> {
  try {
    return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
  } catch {
    // Outside Linux, the host name is the best that Node.js can determine.
    return `host ${host}`;
  }
}

/** Whether a lock's owner is running; `unknown` if that cannot be determined from here. */
export type OwnerLife = 'runs' | 'ended' | 'unknown';

/**
 * Probes the liveness socket of `owner` in the lock's directory, on behalf of `self`.
 *
 * A connection proves that the owner is running. A failure proves that it has ended only if its socket would be
 * reachable from here. The kernel finds a socket by the in-memory inode of its file, so it is unreachable from another
 * machine, or through another instance of a file system. There are three cases:
 *
 * 1. Both processes use a local file system. A live owner then runs on this kernel and shares the inode, whatever their
 * host names and boot ids (containers can have their own). So the owner has ended, even if its machine lost power or
 * its disk moved to another machine.
 * 2. Both use the same instance of any other file system, on one kernel. The same holds.
 * 3. Anything else is unknown: another machine on a network share, a second mount of the same share, or the folder
 * beneath the mount point.
 */
export async function lifeOf(owner: LockOwner, self: LockOwner, directory: string): Promise<OwnerLife> {
  if (await isAlive(directory, owner.socket)) return 'runs';
  if (owner.volume !== self.volume) return 'unknown';
  return isLocalVolume(self.volume) || owner.kernel === self.kernel ? 'ended' : 'unknown';
}

/** The root file system of a container. Its upper layer is on a local file system, and belongs to one mount. */
const OVERLAY = { type: 0x794c7630, name: 'overlay' };

/**
 * Names the file system through which this process reaches `directory`. Two processes on one kernel get the same name
 * only if they use the same instance of it. The name of a local file system survives a reboot and a move to another
 * machine. Outside Linux, nothing is known.
 */
export async function volumeOf(directory: string): Promise<string> {
  if (process.platform !== 'linux') return process.platform;
  const [{ type }, { dev }] = await Promise.all([statfs(directory), stat(directory)]);
  if (type === OVERLAY.type) return OVERLAY.name;
  return LOCAL_FILE_SYSTEMS.get(type) ?? `${type.toString(16)}:${dev}`;
}

/** Whether only one kernel can have `volume` mounted. */
export function isLocalVolume(volume: string): boolean {
  return volume === OVERLAY.name || [...LOCAL_FILE_SYSTEMS.values()].includes(volume);
}

import { readFile, stat, statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { KEPT_BY_THE_KERNEL } from '../files/node-file-system.js';
import { isAlive } from './liveness-socket.js';

/** The record of a lock's owner. */
export interface LockOwner {
  readonly pid: number;
  readonly host: string;
  /** The id of the running kernel. It changes at every boot, and is the same in most containers of one machine. */
  readonly kernel: string;
  /** The name of the owner's {@link LifeSign}. It is random, so no two owners have the same record. */
  readonly socket: string;
  /** The file system through which the owner reaches the lock: see `volumeOf`. */
  readonly volume: string;
}

const SOCKET_NAME = /^\.graft-lock-[0-9a-f]{16}$/;

/** Makes the record of an owner in this process. Its life sign `socket` is in `directory`. */
export async function describeSelf(directory: string, socket: string): Promise<LockOwner> {
  const host = hostname();
  const [kernel, volume] = await Promise.all([runningKernel(host), volumeOf(directory)]);
  return { pid: process.pid, host, kernel, socket, volume };
}

/** Writes a record as text. */
export function formatOwner({ pid, host, kernel, socket, volume }: LockOwner): string {
  return JSON.stringify({ pid, host, kernel, socket, volume });
}

/** Reads a record; undefined when it was not written by a process that follows this protocol. */
export function parseOwner(text: string): LockOwner | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const { pid, host, kernel, socket, volume }: { [field in keyof LockOwner]?: unknown } = value;
  if (!Number.isSafeInteger(pid) || typeof pid !== 'number') return undefined;
  if (typeof host !== 'string' || typeof kernel !== 'string' || typeof volume !== 'string') return undefined;
  if (typeof socket !== 'string' || !SOCKET_NAME.test(socket)) return undefined;
  return { pid, host, kernel, socket, volume };
}

async function runningKernel(host: string): Promise<string> {
  try {
    return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
  } catch {
    // Outside of Linux, a pure Node program can learn no more than the name of its machine.
    return `host ${host}`;
  }
}

/** The state of a lock's owner; `unknown` where it cannot be seen from here. */
export type OwnerLife = 'runs' | 'ended' | 'unknown';

/**
 * Looks at the life sign of `owner`, in the directory of the lock, as `self` would see it.
 *
 * An answer proves that the owner runs. Silence proves that it has ended only if its sign could be heard here. The
 * kernel finds a socket by its file, as it has that file in memory: so not from another machine, and not through
 * another instance of a file system.
 *
 * Three cases follow.
 *
 * 1. Both processes reach the directory through a file system that only one kernel can have mounted. Then a living
 * owner runs on this kernel and has the same file in memory, whatever host names and boot ids the two have: containers
 * can have boot ids of their own. So the owner has ended if its machine lost its power, or gave its disk to another
 * machine.
 *
 * 2. Both reach it through one instance of any other file system, on one kernel. Then the same holds.
 *
 * 3. Everything else is unknown: another machine on a network share, a second mount of the same share, or the folder
 * beneath it.
 */
export async function lifeOf(owner: LockOwner, self: LockOwner, directory: string): Promise<OwnerLife> {
  if (await isAlive(directory, owner.socket)) return 'runs';
  if (owner.volume !== self.volume) return 'unknown';
  return isOfOneKernel(self.volume) || owner.kernel === self.kernel ? 'ended' : 'unknown';
}

/** The file system that containers have at `/`. Its upper layer lies on one of the above, and belongs to one mount. */
const OVERLAY = { type: 0x794c7630, name: 'overlay' };

/**
 * Names the file system through which this process reaches `directory`. Two processes of one kernel get the same name
 * only if they reach it through the same instance of the file system. Where only one kernel can have it mounted, the
 * name outlives a restart and a move to another machine. Outside of Linux nothing is known.
 */
export async function volumeOf(directory: string): Promise<string> {
  if (process.platform !== 'linux') return process.platform;
  const [{ type }, { dev }] = await Promise.all([statfs(directory), stat(directory)]);
  if (type === OVERLAY.type) return OVERLAY.name;
  return KEPT_BY_THE_KERNEL.get(type) ?? `${type.toString(16)}:${dev}`;
}

/** Tells whether only one kernel can have `volume` mounted. */
export function isOfOneKernel(volume: string): boolean {
  return volume === OVERLAY.name || [...KEPT_BY_THE_KERNEL.values()].includes(volume);
}

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BroadcastChannel, receiveMessageOnPort } from 'node:worker_threads';
import { onTestFinished, vi } from 'vitest';
import type { Message } from '../../src/base/messages.ts';
import type { GraftError, Handler, StateChange } from '../../src/index.ts';
import { ThreadedNode, type ThreadedNodeOptions } from '../../src/thread/index.ts';

/** Generous: the machine may be busy. */
export const LIMIT = { timeout: 20_000, interval: 5 };

export const drivers = new URL('./drivers.mjs', import.meta.url);

/** Remembers what a node tells, in order. */
export class Told implements Handler {
  readonly changes: StateChange[] = [];
  readonly errors: GraftError[] = [];

  stateChange(change: StateChange): void {
    this.changes.push(change);
  }

  asyncError(error: GraftError): void {
    this.errors.push(error);
  }
}

/** Nodes in threads of this process, with a folder for their logs; gone when the test is over. */
export class Threads {
  readonly directory: string;
  readonly #nodes: ThreadedNode[] = [];

  private constructor(directory: string) {
    this.directory = directory;
  }

  static async create(): Promise<Threads> {
    const threads = new Threads(await mkdtemp(join(tmpdir(), 'graft-thread-')));
    onTestFinished(async () => {
      await Promise.all(threads.#nodes.map((node) => node.close()));
      await rm(threads.directory, { recursive: true, force: true });
    });
    return threads;
  }

  /** Options of a node that is alone in its cluster. A test replaces those that it is about. */
  options(changes: Partial<ThreadedNodeOptions> = {}): ThreadedNodeOptions {
    const { id = 'a' } = changes;
    return {
      cluster: { name: 'alone', voters: [id] },
      id,
      rpc: { module: drivers, export: 'lone' },
      log: join(this.directory, `${id}.log`),
      firstTerm: 1,
      ...changes,
    };
  }

  async start(changes: Partial<ThreadedNodeOptions> = {}): Promise<ThreadedNode> {
    const node = await ThreadedNode.start(this.options(changes));
    this.#nodes.push(node);
    return node;
  }

  /** Nodes `a`, `b` and `c` that hear each other. */
  async startThree(of: (id: string) => Partial<ThreadedNodeOptions> = () => ({})): Promise<readonly ThreadedNode[]> {
    const voters = ['a', 'b', 'c'];
    const cluster = { name: `three-${this.directory.slice(-6)}`, voters };
    return await Promise.all(voters.map((id) => this.start({ cluster, id, rpc: { module: drivers }, ...of(id) })));
  }
}

/** Resolves with the one that leads. */
export async function leaderOf(nodes: readonly ThreadedNode[], not?: ThreadedNode): Promise<ThreadedNode> {
  return await vi.waitFor(() => {
    const leader = nodes.find((node) => node !== not && node.isLeader());
    if (leader === undefined) throw new Error('nobody leads');
    return leader;
  }, LIMIT);
}

/** Resolves when the node, alone in its cluster, leads. */
export async function untilLeads(node: ThreadedNode): Promise<void> {
  await vi.waitFor(() => {
    if (!node.isLeader()) throw new Error('it does not lead');
  }, LIMIT);
}

/** Nothing runs on this thread for so long. */
export function blockThisThread(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** A message on the hub of drivers.mjs. */
export interface Said {
  readonly from: string;
  readonly to: string | undefined;
  /** By the process's clock. */
  readonly atMs: number;
  readonly message: Message;
}

/** Everything that is said in a cluster, and a voice in it. */
export class Wire {
  readonly heard: Said[] = [];
  readonly #channel: BroadcastChannel;

  constructor(cluster: string) {
    this.#channel = new BroadcastChannel(`graft-${cluster}`);
    this.#channel.onmessage = ({ data }: { readonly data: Said }) => void this.heard.push(data);
    onTestFinished(() => this.#channel.close());
  }

  /** Blocks this thread until `isDone`. Meanwhile nothing is heard here but this wire. */
  blockUntil(isDone: () => boolean): void {
    const endMs = performance.now() + LIMIT.timeout;
    while (!isDone()) {
      if (performance.now() > endMs) throw new Error(`not heard within ${LIMIT.timeout} ms`);
      blockThisThread(LIMIT.interval);
      for (let next = receiveMessageOnPort(this.#channel); next; next = receiveMessageOnPort(this.#channel)) {
        this.heard.push(next.message);
      }
    }
  }

  say(from: string, to: string, message: Message): void {
    this.#channel.postMessage({ from, to, atMs: 0, message });
  }
}

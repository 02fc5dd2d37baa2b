import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { GraftError } from '../../../src/base/errors.ts';
import { type CommandCodec, Replica, type StateMachine } from '../../../src/replica/index.ts';
import { type NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { isMachineDelay } from '../../support/machine-delays.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

/** Remembers the bytes that it was given. */
class Bytes implements StateMachine<Uint8Array, number> {
  commands: Uint8Array[] = [];

  /** @returns the length of the command. */
  apply(command: Uint8Array): number {
    this.commands.push(command);
    return command.length;
  }

  /** A digest of each command. Comparing the bytes one by one would block the event loop, which the replicas report. */
  get digests(): readonly string[] {
    return this.commands.map((command) => createHash('sha256').update(command).digest('hex'));
  }

  snapshot(): Iterable<Uint8Array> {
    return [...this.commands];
  }

  restore(chunks: Iterable<Uint8Array>): void {
    this.commands = [...chunks].map((chunk) => new Uint8Array(chunk));
  }
}

const asTheyAre: CommandCodec<Uint8Array> = { encode: (command) => command, decode: (bytes) => new Uint8Array(bytes) };

/** A replica of this process, and the errors that it has reported, without the delays of a busy machine. */
export interface StartedReplica {
  readonly replica: Replica<Uint8Array, number>;
  readonly machine: Bytes;
  readonly errors: readonly GraftError[];
}

/** Three replicas in this process, each with a disk and a connection of its own. */
export class Replicas {
  readonly #name: string;
  readonly #directory: string;

  private constructor(name: string, directory: string) {
    this.#name = name;
    this.#directory = directory;
  }

  static async prepare(name: string): Promise<Replicas> {
    return new Replicas(name, scratchDirectory());
  }

  /** Starts all of them, on one server. */
  async startAll(servers: string): Promise<readonly [StartedReplica, StartedReplica, StartedReplica]> {
    return await Promise.all([this.start('a', servers), this.start('b', servers), this.start('c', servers)]);
  }

  /** Starts one of `a`, `b` and `c`. It closes when the test ends. */
  async start(id: string, servers: string | NatsLink): Promise<StartedReplica> {
    const machine = new Bytes();
    const errors: GraftError[] = [];
    const replica = await Replica.start({
      cluster: { name: this.#name, voters: ['a', 'b', 'c'] },
      id,
      rpc: new NatsRpcDriver(typeof servers === 'string' ? { servers } : servers),
      initialClusterState: 'new',
      directory: join(this.#directory, id),
      machine,
      codec: asTheyAre,
      handler: { asyncError: (error) => isMachineDelay(error) || errors.push(error) },
    });
    onTestFinished(() => replica.close());
    return { replica, machine, errors };
  }
}

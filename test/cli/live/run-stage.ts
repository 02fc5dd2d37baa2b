import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';

/** Timings with which a busy machine causes no change of leader, and no restart of the program. */
export const STEADY = [
  '--election-timeout-min',
  '1500ms',
  '--election-timeout-max',
  '1800ms',
  '--heartbeat-interval',
  '150ms',
  '--warn-before',
  '150ms',
  '--kill-before',
  '150ms',
];

export interface RunOptions {
  readonly cluster: string;
  readonly id?: string;
  readonly voters?: string;
  readonly args?: readonly string[];
}

/** A nats-server and a folder for logs, which all tests of a file share, for nodes that run a shell script. */
export class RunStage {
  server!: NatsServer;
  folder!: string;

  /** Starts the stage before the tests of this file, and takes it down after them. */
  constructor() {
    beforeAll(async () => {
      this.server = await NatsServer.start();
      this.folder = await mkdtemp(join(tmpdir(), 'graft-run-'));
    });
    afterAll(async () => {
      await this.server.stop();
      await rm(this.folder, { recursive: true, force: true });
    });
  }

  /** Returns the arguments of a node that runs the shell script `script`. */
  run(script: string, { cluster, id = 'a', voters = 'a', args = [] }: RunOptions): readonly string[] {
    const log = join(this.folder, `${cluster}-${id}.json`);
    const node = ['--cluster', cluster, '--voters', voters, '--id', id, '--log', log];
    return ['run', ...node, '--server', this.server.url, ...STEADY, ...args, '--', 'sh', '-c', script];
  }
}

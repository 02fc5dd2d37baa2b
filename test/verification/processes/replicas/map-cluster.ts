import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { RegisterOperation } from '../../../../src/testing/index.js';
import { compiledSourceDir } from '../../../support/compiled.js';
import { type ClientEntry, operationsIn } from './client-entries.js';

/** Something that a member has said, with the time by the clock that all processes share, in microseconds. */
type MapLine =
  | ClientEntry
  | ({ readonly atUs: number } & (
      | { readonly kind: 'started' | 'voter' | 'closed' }
      | { readonly kind: 'error'; readonly code: string; readonly message: string }
    ));

const MEMBER = fileURLToPath(new URL('map-member.mjs', import.meta.url));
const LIMIT_MS = 60_000;

/** A process with a replica and some clients. */
export class MapMember {
  readonly id: string;
  readonly lines: MapLine[] = [];
  readonly #process: ChildProcess;
  #errors = '';

  constructor(id: string, settings: object) {
    this.id = id;
    this.#process = spawn(process.execPath, [MEMBER, JSON.stringify(settings)], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#process.stderr?.on('data', (text) => {
      this.#errors += text;
    });
    const { stdout } = this.#process;
    if (stdout !== null) createInterface({ input: stdout }).on('line', (line) => this.lines.push(JSON.parse(line)));
  }

  get hasEnded(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null;
  }

  /** The number of operations that have succeeded. */
  get successes(): number {
    return this.lines.filter(({ kind }) => kind === 'return').length;
  }

  /** Resolves when `count` more operations have succeeded. */
  async succeeds(count: number): Promise<void> {
    const goal = this.successes + count;
    await this.until(() => this.successes >= goal, `${count} more operations succeed`);
  }

  /** Resolves when its vote counts. It serves clients before that (rule 38), even as a founder that was late. */
  async votes(): Promise<void> {
    await this.until(() => this.lines.some(({ kind }) => kind === 'voter'), 'it is a voter');
  }

  async until(condition: () => boolean, what: string): Promise<void> {
    for (const endMs = Date.now() + LIMIT_MS; !condition(); await setTimeout(10)) {
      if (this.hasEnded && !condition()) throw new Error(`${this.id} ended before ${what}:\n${this.#errors}`);
      if (Date.now() > endMs) {
        const last = this.lines.slice(-10).map((line) => JSON.stringify(line));
        throw new Error(`${this.id}: not within ${LIMIT_MS} ms: ${what}. It said last:\n${last.join('\n')}`);
      }
    }
  }

  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (this.hasEnded) return;
    const closed = once(this.#process, 'close');
    this.#process.kill(signal);
    await closed;
  }
}

/** Three replicas of a map in processes of their own, on one nats-server. */
export class MapCluster implements AsyncDisposable {
  /** All processes that were ever started. */
  readonly members: MapMember[] = [];
  readonly #home: string;
  readonly #servers: string;
  readonly #sourceDir: string;

  private constructor(home: string, servers: string, sourceDir: string) {
    this.#home = home;
    this.#servers = servers;
    this.#sourceDir = sourceDir;
  }

  static async start(servers: string): Promise<MapCluster> {
    const home = await mkdtemp(join(tmpdir(), 'graft-map-'));
    const cluster = new MapCluster(home, servers, await compiledSourceDir());
    for (const id of ['a', 'b', 'c']) cluster.start(id);
    return cluster;
  }

  start(id: string): MapMember {
    const cluster = { name: 'owners', voters: ['a', 'b', 'c'] };
    const options = { cluster, id, directory: join(this.#home, id) };
    const member = new MapMember(id, { sourceDir: this.#sourceDir, servers: this.#servers, clients: 3, options });
    this.members.push(member);
    return member;
  }

  /** Removes the directory of a member that has ended. */
  async loseDisk(id: string): Promise<void> {
    await rm(join(this.#home, id), { recursive: true });
  }

  /** The members that run. */
  get running(): readonly MapMember[] {
    return this.members.filter(({ hasEnded }) => !hasEnded);
  }

  /** Everything that all clients have seen. */
  get history(): readonly RegisterOperation[] {
    return this.members.flatMap(({ lines }) => operationsIn(lines));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running.map((member) => member.end('SIGKILL')));
    await rm(this.#home, { recursive: true, force: true });
  }
}

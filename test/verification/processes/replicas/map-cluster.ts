import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../../../scripts/harness/subprocess.mjs';
import type { RegisterOperation } from '../../../../src/testing/index.ts';
import { DIST } from '../../../support/built.ts';
import { type ClientEntry, operationsIn } from './client-entries.ts';

/** Something that a member has said, with the time by the clock that all processes share, in microseconds. */
type MapLine =
  | ClientEntry
  | ({ readonly atUs: number } & (
      | { readonly kind: 'started' | 'voter' | 'closed' }
      | { readonly kind: 'error'; readonly code: string; readonly message: string }
    ));

const MEMBER = fileURLToPath(new URL('map-member.mjs', import.meta.url));
const LIMIT_MS = 60_000;
/** The longest pause of a client. A light load leaves processor time for a member that is starting. */
const PAUSE_MS = { fullLoad: 20, lightLoad: 600 };

/** A process with a replica and some clients. */
export class MapMember extends Subprocess {
  readonly id: string;
  readonly lines: MapLine[] = [];

  constructor(id: string, settings: object) {
    super(process.execPath, [MEMBER, JSON.stringify(settings)], {
      messages: 'json-lines',
      onMessage: (line) => this.lines.push(line),
      timeoutMs: LIMIT_MS,
    });
    this.id = id;
  }

  /** The number of operations that have succeeded. */
  get successes(): number {
    return this.lines.filter(({ kind }) => kind === 'return').length;
  }

  /** Resolves when `count` more operations have succeeded. */
  async succeeds(count: number): Promise<void> {
    const goal = this.successes + count;
    await this.#expect(`${count} more successful operations`, () => this.successes >= goal);
  }

  /** Resolves when its vote counts. It serves clients before that (rule 38), even as a founder that was late. */
  async votes(): Promise<void> {
    await this.#expect('its promotion to voter', () => this.lines.some(({ kind }) => kind === 'voter'));
  }

  async #expect(what: string, condition: () => boolean): Promise<void> {
    await this.until(what, condition).catch((cause) => {
      const last = this.lines.slice(-10).map((line) => JSON.stringify(line));
      throw new Error(`${this.id}: ${cause.message}\nIts last messages:\n${last.join('\n')}`);
    });
  }
}

/** Three replicas of a map in processes of their own, on one nats-server. */
export class MapCluster implements AsyncDisposable {
  /** All processes that were ever started. */
  readonly members: MapMember[] = [];
  readonly #home: string;
  readonly #servers: string;
  readonly #dist: string;

  private constructor(home: string, servers: string, dist: string) {
    this.#home = home;
    this.#servers = servers;
    this.#dist = dist;
  }

  static async start(servers: string): Promise<MapCluster> {
    const home = await mkdtemp(join(tmpdir(), 'graft-map-'));
    const cluster = new MapCluster(home, servers, DIST);
    for (const id of ['a', 'b', 'c']) cluster.start(id);
    return cluster;
  }

  start(id: string): MapMember {
    const cluster = { name: 'owners', voters: ['a', 'b', 'c'] };
    const options = { cluster, id, initialClusterState: 'new', directory: join(this.#home, id) };
    const member = new MapMember(id, { dist: this.#dist, servers: this.#servers, clients: 3, options });
    this.members.push(member);
    member.send(PAUSE_MS.lightLoad);
    return member;
  }

  /** Kills a member under full load, and waits until the others go on without it. */
  async kill(id: string): Promise<void> {
    await this.#raiseLoad();
    await this.running.find((member) => member.id === id).end('SIGKILL');
    await Promise.all(this.running.map((member) => member.succeeds(10)));
    for (const member of this.running) member.send(PAUSE_MS.lightLoad);
  }

  /** Closes all members under full load. */
  async close(): Promise<void> {
    await this.#raiseLoad();
    await Promise.all(this.running.map((member) => member.end('SIGTERM')));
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

  async #raiseLoad(): Promise<void> {
    for (const member of this.running) member.send(PAUSE_MS.fullLoad);
    await Promise.all(this.running.map((member) => member.succeeds(10)));
  }
}

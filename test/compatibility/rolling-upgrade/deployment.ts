import { renameSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { GraftProcess } from '../../cli/graft-process.ts';
import { nowUs } from '../../verification/processes/clock.ts';
import type { Answer } from '../../verification/processes/entries.ts';
import type { Installation } from './installation.ts';

const LIMIT_MS = 60_000;

export type Program = 'node' | 'replica' | 'host' | 'voter' | 'pool-member';

/** A line that a program prints, with the time on the monotonic clock that all processes share. */
export type Report = { readonly atUs: number } & (
  | { readonly kind: 'started'; readonly library: string }
  /** One step of a leader's work. */
  | (Answer & { readonly election: string })
  /** An acknowledged write. */
  | { readonly kind: 'written'; readonly key: string; readonly value: number }
  | { readonly kind: 'values'; readonly values: Readonly<Record<string, number>> }
  /** The start of a scheduled run. */
  | { readonly kind: 'run'; readonly scheduledMs: number; readonly attempt: number }
  | { readonly kind: 'inStep' }
  | { readonly kind: 'snapshot' }
  | { readonly kind: 'error'; readonly code: string; readonly message: string }
);

type ReportOf<Kind> = Extract<Report, { readonly kind: Kind }>;

/** What the test wants of all processes. They poll it from a file. */
export interface Orders {
  /** The id of the process that should lead the election `main`. */
  readonly leader?: string;
  readonly isLoadOver?: boolean;
}

/** One run of a program. An upgrade replaces it by another one with the same id and the same stored data. */
export class Service {
  readonly id: string;
  readonly program: Program;
  readonly installation: Installation;
  readonly process: GraftProcess;
  readonly #reports: Report[] = [];
  #parsedLength = 0;

  constructor(id: string, program: Program, installation: Installation, settings: object) {
    this.id = id;
    this.program = program;
    this.installation = installation;
    this.process = GraftProcess.startProgram(join(installation.folder, `${program}.mjs`), [JSON.stringify(settings)]);
  }

  get name(): string {
    return `${this.id} on ${this.installation.name}`;
  }

  reports<Kind extends Report['kind']>(kind: Kind, sinceUs = 0): ReportOf<Kind>[] {
    const lines = this.process.stdout.slice(this.#parsedLength).split('\n').slice(0, -1);
    for (const line of lines) {
      this.#reports.push(JSON.parse(line));
      this.#parsedLength += line.length + 1;
    }
    return this.#reports.filter((report): report is ReportOf<Kind> => report.kind === kind && report.atUs >= sinceUs);
  }

  /** Returns the elections in which it has worked as the leader since that time. */
  electionsLedSince(sinceUs: number): ReadonlySet<string> {
    return new Set(this.reports('answer', sinceUs).map(({ election }) => election));
  }
}

/** The real processes of one cluster or pool, each of which may run a different build. */
export class Deployment implements AsyncDisposable {
  /** Every process that was ever started. */
  readonly services: Service[] = [];
  readonly #running = new Set<Service>();
  readonly #directory: string;
  readonly #settings: object;

  private constructor(directory: string, settings: object) {
    this.#directory = directory;
    this.#settings = settings;
    this.order({});
  }

  /** @param settings are passed to every program. */
  static async create(settings: object): Promise<Deployment> {
    return new Deployment(await mkdtemp(join(tmpdir(), 'graft-upgrade-')), settings);
  }

  /** The processes that have been started and not told to stop, by id. */
  get running(): readonly Service[] {
    return [...this.#running].sort((a, b) => a.id.localeCompare(b.id));
  }

  /** Starts a process, and checks that it has loaded the library from the installation's build. */
  async start(id: string, program: Program, installation: Installation): Promise<Service> {
    const settings = { ...this.#settings, id, path: join(this.#directory, id), ordersFile: this.#ordersFile };
    const service = new Service(id, program, installation, settings);
    this.services.push(service);
    this.#running.add(service);
    await this.until(`${service.name} has started`, () => service.reports('started').length > 0);
    const libraries = service.reports('started').map(({ library }) => fileURLToPath(library));
    expect(libraries, service.name).toEqual([expect.stringContaining(installation.build + sep)]);
    return service;
  }

  /** Lets a process found a cluster, with the `graft init` of its installation. */
  async init(id: string, { build }: Installation): Promise<void> {
    const command = GraftProcess.startProgram(join(build, 'cli/main.js'), ['init', join(this.#directory, id)]);
    expect(await command.end(), command.stderr).toBe(0);
  }

  async stop(service: Service, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#running.delete(service);
    service.process.signal(signal);
    await this.until(`${service.name} has exited`, () => service.process.hasEnded);
    const ending = await service.process.end();
    expect(ending, `${service.name}\n${service.process.stderr}`).toBe(signal === 'SIGTERM' ? 0 : signal);
  }

  order(orders: Orders): void {
    // Renamed into place, because a process may read the file at any moment.
    writeFileSync(`${this.#ordersFile}.new`, JSON.stringify(orders));
    renameSync(`${this.#ordersFile}.new`, this.#ordersFile);
  }

  /** Waits for a condition, which gets the time at which the wait began. Fails early if a process crashes. */
  async until(what: string, condition: (sinceUs: number) => boolean): Promise<void> {
    const sinceUs = nowUs();
    while (!condition(sinceUs)) {
      const crashed = this.running.find(({ process }) => process.hasEnded);
      if (crashed !== undefined) throw new Error(`${crashed.name} exited before ${what}\n${this.#describe()}`);
      if (nowUs() - sinceUs > LIMIT_MS * 1000)
        throw new Error(`not within ${LIMIT_MS} ms: ${what}\n${this.#describe()}`);
      await setTimeout(20);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.services.map(({ process }) => process[Symbol.asyncDispose]()));
    await rm(this.#directory, { recursive: true, force: true });
  }

  get #ordersFile(): string {
    return join(this.#directory, 'orders.json');
  }

  #describe(): string {
    const lines = this.services.flatMap((service) => [
      `--- ${service.name}, last step of work: ${JSON.stringify(service.reports('answer').at(-1))}`,
      ...service
        .reports('error')
        .slice(-5)
        .map(({ code, message }) => `${code}: ${message}`),
      service.process.stderr,
    ]);
    return lines.filter((line) => line !== '').join('\n');
  }
}

// Access to the folders test/fixtures/stored-COMMIT of the releases, whose READMEs describe the samples.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect } from 'vitest';

export const FIXTURES = fileURLToPath(new URL('../fixtures', import.meta.url));
const HOUR_MS = 3_600_000;
/** A release wrote all its samples within this time, and they may share one `clockMs`. */
const SAMPLING_MS = 180_000;
const DAY_MS = 24 * HOUR_MS;

interface Sample {
  /** Relative to test/fixtures. */
  readonly file: string;
  readonly writtenAtMs: number;
}

export interface NodeSample extends Sample {
  readonly cluster: string;
  readonly logs: Readonly<Record<string, { readonly term: number; readonly vote: string }>>;
}

export interface ReplicaSample<Values> extends Sample {
  readonly cluster: string;
  readonly term: number;
  readonly values: Values;
  readonly absent: readonly string[];
}

export interface KvEntry {
  readonly key: string;
  readonly value: string;
  readonly version: number;
}

export interface PoolSample extends Sample {
  readonly pool: string;
  readonly elections: readonly string[];
  readonly shards: number;
  /** The named shards of the group `tenant`. */
  readonly tenants?: readonly string[];
  /** The last fencing token of each named election and each shard. */
  readonly tokens: Readonly<Record<string, number>>;
}

export const SAMPLES: {
  readonly node: NodeSample;
  readonly 'node-d0ad369': NodeSample;
  readonly map: ReplicaSample<Readonly<Record<string, unknown>>>;
  readonly kv: ReplicaSample<readonly KvEntry[]> & { readonly lastVersion: number };
  readonly voters: PoolSample;
  readonly bucket: PoolSample;
} = readSamples('stored-03c27d7');

export const SAMPLES_413DDF5 = readSamples('stored-413ddf5');
export const SAMPLES_D0B6A89 = readSamples('stored-d0b6a89');
export const SAMPLES_9D60578C = readSamples('stored-9d60578c');
export const SAMPLES_23BC9617 = readSamples('stored-23bc9617');
export const SAMPLES_4860AA58 = readSamples('stored-4860aa58');
export const SAMPLES_948196F7 = readSamples('stored-948196f7');
export const SAMPLES_53D26475 = readSamples('stored-53d26475');

function readSamples(folder: string) {
  const samples = JSON.parse(readFixture(join(folder, 'expected.json')));
  for (const sample of Object.values<{ file: string }>(samples)) sample.file = join(folder, sample.file);
  return samples;
}

/** Options of `vi.waitFor`. The limit is generous because the machine may be busy. */
export const EVENTUALLY = { timeout: 40_000, interval: 20 };

export function readFixture(file: string): string {
  return readFileSync(join(FIXTURES, file), 'utf8');
}

export const lastVersion = (entries) => Math.max(0, ...entries.map(({ version }) => version));

/** A restore keeps values and deadlines, and raises every version above the stored ones. */
export function afterRestore(entries) {
  return entries.map((entry) => ({ ...entry, version: expect.toSatisfy((version) => version > lastVersion(entries)) }));
}

/**
 * A sample's `clockMs` is two hours after it was written, and runs on from the start of the tests. Time stands still for keys
 * meanwhile, so the first command moves their deadlines by that much, and never back (rule 49, expiry).
 */
export function afterStart(entries) {
  return entries.map((entry) => {
    if (entry.expiresAtMs === undefined) return entry;
    const latestMs = entry.expiresAtMs + 2 * HOUR_MS + SAMPLING_MS;
    const isInRange = (ms: number): boolean => ms >= entry.expiresAtMs && ms <= latestMs + performance.now();
    return { ...entry, expiresAtMs: expect.toSatisfy(isInRange) };
  });
}

/** Leaves out the keys under `due/`, which the samples do not list: their deadlines are before `clockMs`. */
export function withoutDue(entries) {
  return entries.filter(({ key }) => !key.startsWith('due/'));
}

export async function expectToContinue(map, { entries, term }): Promise<void> {
  await map.set('next', 1);
  expect((await map.getEntry('next'))?.version).toBeGreaterThan(lastVersion(entries));
  expect(map.replica.election.term).toBeGreaterThan(term);
}

/** A private copy of a sample in a temporary directory. */
export class UnpackedSample implements AsyncDisposable {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async of({ file }: Sample): Promise<UnpackedSample> {
    const directory = await mkdtemp(join(tmpdir(), 'graft-stored-'));
    await promisify(execFile)('tar', ['-xzf', join(FIXTURES, file), '--no-same-owner', '-C', directory]);
    return new UnpackedSample(directory);
  }

  /** Returns the path of one process's file or directory. */
  path(name: string): string {
    return join(this.#directory, name);
  }

  /** Deletes one process's data, or everything. To a process, that is the same as a release that overlooks the data. */
  async empty(name?: string): Promise<void> {
    const names = name === undefined ? await readdir(this.#directory) : [name];
    for (const each of names) await rm(this.path(each), { recursive: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.#directory, { recursive: true, force: true });
  }
}

/**
 * Sets `Date.now` to a day before the oldest sample was written, for all tests of the calling file. New vote files,
 * voters and buckets take their first term from the wall clock, so with the real clock tokens would rise even if no
 * stored data had been read.
 *
 * @returns the environment that sets the clock of a child process back in the same way.
 */
export function setWallClockBack(): Readonly<Record<string, string>> {
  return setWallClock(Math.min(...Object.values(SAMPLES).map(({ writtenAtMs }) => writtenAtMs)) - DAY_MS);
}

/** Like {@link setWallClockBack}, for the calling suite. The clock runs on from `wallMs`. */
export function setWallClock(wallMs: number): Readonly<Record<string, string>> {
  const realNow = Date.now;
  const offsetMs = wallMs - realNow();
  beforeAll(() => {
    Date.now = () => realNow() + offsetMs;
  });
  afterAll(() => {
    Date.now = realNow;
  });
  const preload = `const realNow = Date.now; Date.now = () => realNow() + ${offsetMs};`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}` };
}

/** Collects resources that are started in a loop, and closes them at the end of an `await using` block. */
export class Running<Resource extends AsyncDisposable> implements AsyncDisposable {
  readonly all: Resource[] = [];

  add(resource: Resource): Resource {
    this.all.push(resource);
    return resource;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((resource) => resource[Symbol.asyncDispose]()));
  }
}

import type { SuiteRunner } from './driver-suite.js';
import type { StorageUnderTest } from './log-storage-suite/bench.js';
import { STORAGE_CASES } from './log-storage-suite/cases.js';

/** Options of {@link describeLogStorage}. */
export interface LogStorageSuiteOptions {
  readonly runner: SuiteRunner;
  /** The name of the storage in the titles of the tests. */
  readonly name: string;
  /** Makes a storage whose log does not exist yet. Called once for each case. */
  readonly createStorage: () => StorageUnderTest | Promise<StorageUnderTest>;
  /** True if the storage can have its power cut. This adds a test. */
  readonly cutsPower: boolean;
}

/** Declares the tests that every `LogStorage` must pass (docs/internals/replication.md, section 4). */
export function describeLogStorage({ runner, name, createStorage, cutsPower }: LogStorageSuiteOptions): void {
  runner.describe(`${name} keeps the contract of LogStorage`, () => {
    for (const { title, cutsPower: needsCuts, run } of STORAGE_CASES) {
      if (needsCuts && !cutsPower) continue;
      runner.test(title, async () => run(await createStorage()));
    }
  });
}

/** The contract of a replicated log's storage. Our storages keep it, and storages that break it are noticed. */
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import type { StorageUnderTest } from '../../../src/testing/log-storage-suite/bench.ts';
import { describeLogStorage, STORAGE_CASES } from '../../../src/testing/log-storage-suite/cases.ts';
import { seededRng } from '../../../src/testing/random.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { BREAKS, brokenStorage } from './broken-storages.ts';

const owner = { cluster: parseClusterName('owners'), id: parseNodeId('a') };

function simulated(): StorageUnderTest {
  const storage = new SimulatedLogStorage({ owner, rng: seededRng(1) });
  return { storage, cutPower: () => storage.cutPower() };
}

describeLogStorage({
  runner: { describe, test },
  name: 'DirectoryLogStorage',
  createStorage: async () => {
    const directory = join(scratchDirectory(), 'log');
    return { storage: new DirectoryLogStorage({ directory, owner, segmentBytes: 32_768 }) };
  },
  cutsPower: false,
});

describeLogStorage({
  runner: { describe, test },
  name: 'SimulatedLogStorage',
  createStorage: simulated,
  cutsPower: true,
});

describeLogStorage({
  runner: { describe, test },
  name: 'a storage without snapshotStreams',
  createStorage: () => {
    const { storage, cutPower } = simulated();
    const hideStreams = (log) => Object.defineProperty(log, 'snapshotStreams', { value: undefined });
    return { storage: { open: (ports) => storage.open(ports).then(hideStreams) }, cutPower };
  },
  cutsPower: true,
});

test.each(Object.entries(BREAKS))('a storage that %s fails the cases for it', async (name, { noticedBy }) => {
  const failed: string[] = [];
  for (const { title, run } of STORAGE_CASES) {
    await run(brokenStorage(simulated(), name)).catch(() => failed.push(title));
  }
  expect(failed).toEqual(expect.arrayContaining(noticedBy.map((title) => expect.stringContaining(title))));
});

test.each([[['isHeld']], [['former', 'lineage', 'isHeld', 'isReplaced', 'quarantine']]])(
  'a storage that drops the roster fields %j fails, and the failure names them',
  async (fields) => {
    const { storage } = simulated();
    const open = async (ports) => {
      const log = await storage.open(ports);
      for (const field of fields) delete log.voters?.roster?.[field];
      return log;
    };
    const { run } = STORAGE_CASES.find(({ title }) => title.includes('optional fields'));
    await expect(run({ storage: { format: 2, open } })).rejects.toThrow(
      `does not keep ${fields.join(', ')} in the roster`,
    );
  },
);

test.each([false, true])('a storage passes, and gets a warning if it drops grantMs: %s', async (drops) => {
  using warning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const { storage } = simulated();
  const open = async (ports) => {
    const log = await storage.open(ports);
    if (drops) delete log.hardState.grantMs;
    return log;
  };
  await STORAGE_CASES.find(({ title }) => title.includes('lease grants')).run({ storage: { open } });
  expect(warning).toHaveBeenCalledTimes(Number(drops));
});

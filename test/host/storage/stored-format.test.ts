// test/fixtures/stored-shared-log-1, whose README describes the sample.
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { DirectoryHostStorage } from '../../../src/host/storage/directory-host-storage.ts';
import { decodeWrite } from '../../../src/replica/storage/records.ts';
import { writeLogWrite } from '../../../src/replica/wire/replica.pb.ts';
import { LogUser, shown } from '../../../src/testing/log-storage-suite/bench.ts';
import { WireWriter } from '../../../src/wire/protobuf.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { owner, Ports } from './hosts.ts';

const FIXTURE = fileURLToPath(new URL('../../fixtures/stored-shared-log-1', import.meta.url));

test('a shared log of version 1 opens with all that it held', async () => {
  const parent = scratchDirectory();
  await promisify(execFile)('tar', ['-xzf', join(FIXTURE, 'host.tar.gz'), '--no-same-owner', '-C', parent]);
  const shared = await new DirectoryHostStorage({ directory: join(parent, 'a'), owner }).open(new Ports());
  const copies = [];
  for (const copy of [{ group: 0 }, ...shared.copies()]) {
    const user = await LogUser.open(shared.storageOf(copy.group));
    const { storageId, hardState, voters } = user.log;
    const state = (await user.log.readSnapshot())?.state;
    const snapshot = state && Buffer.from(state).toString();
    copies.push({ ...copy, storageId, hardState, voters, entries: shown(await user.entries()), snapshot });
  }
  await shared.close();
  const expected: unknown = JSON.parse(await readFile(join(FIXTURE, 'expected.json'), 'utf8'));
  expect({ storageId: shared.storageId, mark: shared.mark, copies }).toEqual(expected);
});

test('a segment of a newer version is refused', () => {
  const header = { kind: 'header', version: 0, cluster: 'shop', nodeId: 'a', firstWrite: 0, nextIndex: 1 } as const;
  const write = { storageId: 1, records: [{ ...header, sharedVersion: 2 }] };
  expect(() => decodeWrite(writeLogWrite(new WireWriter(), write).payload())).toThrow('SharedVersion');
});

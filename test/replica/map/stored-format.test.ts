// Maps of each machine version open in this release. The READMEs in test/fixtures/stored-map-* describe them.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { ReplicatedMap } from '../../../src/host/index.js';
import { systemClock } from '../../../src/runtime/clock.js';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.js';

test.each([2, 3])(
  'machine version %i has its values, versions, deadlines, size and recent changes',
  async (version) => {
    const fixture = fileURLToPath(new URL(`../../fixtures/stored-map-${version}`, import.meta.url));
    const { cluster, wallMs, entries, created, bytes, after, changes } = JSON.parse(
      readFileSync(join(fixture, 'expected.json'), 'utf8'),
    );
    const root = mkdtempSync(join(tmpdir(), 'graft-map-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    execFileSync('tar', ['-xzf', join(fixture, 'map.tar.gz'), '--no-same-owner', '-C', root]);
    const { nowMs, setTimer, afterPendingInput } = systemClock;
    await using map = await ReplicatedMap.start({
      cluster: { name: cluster, voters: ['a'] },
      id: 'a',
      rpc: new MockRpcDriver(new MemoryNetwork()),
      directory: join(root, 'a'),
      clock: { nowMs, setTimer, afterPendingInput, wallMs: () => wallMs + nowMs() },
      timeoutMs: 40_000,
    });
    expect((await map.list()).entries).toEqual(entries);
    expect([map.peekAll().map(([key]) => key), map.usage().bytes]).toEqual([created, bytes]);
    const watcher = map.watch({ after });
    for (const expected of changes) expect((await watcher.next()).value).toEqual(expected);
  },
  90_000,
);

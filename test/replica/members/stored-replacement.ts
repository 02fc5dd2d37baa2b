import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';

const ARCHIVE = fileURLToPath(new URL('../../fixtures/stored-former-members/map.tar.gz', import.meta.url));

/** Unpacks test/fixtures/stored-former-members, and returns a function that starts a replica on one of its directories. */
export function storedReplacement() {
  const root = mkdtempSync(join(tmpdir(), 'graft-former-members-'));
  execFileSync('tar', ['-xzf', ARCHIVE, '--no-same-owner', '-C', root]);
  onTestFinished(() => rmSync(root, { recursive: true }));
  const network = new MemoryNetwork();
  const options = {
    cluster: { name: 'flags' },
    join: true,
    timeoutMs: 40_000,
    handler: { asyncError: () => undefined },
  };
  return async (id: string) => {
    const map = await ReplicatedMap.start({
      ...options,
      id,
      rpc: new MockRpcDriver(network),
      directory: join(root, id),
    });
    onTestFinished(() => map.close());
    return map;
  };
}

// Snapshots of many parts between this code and release 3.0 (rule 28, snapshots).
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { freePort } from '../../scripts/harness/ports.mjs';
import { Replica } from '../../src/replica/index.ts';
import { decodeReplicaMessage } from '../../src/replica/wire/codec.ts';
import { HttpRpcDriver } from '../../src/transport/http/index.ts';

const CHUNKS = Array.from({ length: 50 }, () => randomBytes(100_000));
const STATE = Buffer.concat(CHUNKS);
const libraries = { 'this code': { Replica, HttpRpcDriver }, 'release 3.0': {} };

beforeAll(() => {
  const require = createRequire(join(builtRelease(), 'package.json'));
  libraries['release 3.0'] = { ...require('graft-election/replica'), ...require('graft-election/http') };
}, 600_000);

/** Starts a replica that loses the fourth part with data, and gets the sixth twice. */
async function start(library, options) {
  const address = `http://127.0.0.1:${await freePort()}`;
  const seen = { commands: 0, parts: 0, bytes: 0, restores: [] };
  class LossyDriver extends library.HttpRpcDriver {
    openPeerChannel(receive) {
      return super.openPeerChannel((from, payload) => {
        const bytes = decodeReplicaMessage(payload).data?.length ?? 0;
        const number = bytes > 0 ? ++seen.parts : undefined;
        seen.bytes += bytes;
        if (number !== 4) receive(from, payload);
        if (number === 6) receive(from, payload);
      });
    }
  }
  const machine = {
    apply: (command) => void (command.length > 100 && seen.commands++),
    snapshot: () => CHUNKS,
    restore: (chunks) => void seen.restores.push(Buffer.concat([...chunks]).equals(STATE)),
  };
  const directory = mkdtempSync(join(tmpdir(), 'graft-snapshots-'));
  const rpc = new LossyDriver({ address });
  const replica = await library.Replica.start({
    ...options,
    initialClusterState: 'new',
    directory,
    rpc,
    machine,
    timeoutMs: 60_000,
  });
  onTestFinished(() => replica.close().then(() => rmSync(directory, { recursive: true })));
  return { replica, address, seen };
}

test.each([
  ['this code', 'release 3.0'],
  ['release 3.0', 'this code'],
])('%s sends a snapshot and the entries after it to %s, despite a loss and a duplicate', async (from, to) => {
  const leader = await start(libraries[from], { id: 'a', cluster: { name: 'mixed', voters: ['a'] } });
  for (const command of ['first', 'second']) {
    await leader.replica.propose(command);
    await leader.replica.takeSnapshot();
  }
  for (let count = 0; count < 20; count++) await leader.replica.propose('x'.repeat(200_000));
  const joining = { id: 'b', cluster: { name: 'mixed' }, join: leader.address, role: 'learner' };
  const { replica, seen } = await start(libraries[to], joining);
  await replica.read(() => undefined);
  expect(seen).toMatchObject({ restores: [true], commands: 20 });
  expect(seen.bytes / STATE.length).toBeLessThan(1.2);
});

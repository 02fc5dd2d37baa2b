import { randomBytes } from 'node:crypto';
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';

export const QUICK = {
  timings: { electionTimeoutMinMs: 100, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 20 },
  timeoutMs: 30_000,
  handler: { asyncError: () => undefined },
};

/** A map of one voter over HTTP, in the directory `a` of a new folder. Each value has 100 kB. */
export async function servedMap(values = 1) {
  const folder = await realpath(scratchDirectory());
  const path = (name: string) => join(folder, name);
  const address = `http://127.0.0.1:${await freePort()}`;
  const rpc = new HttpRpcDriver({ address, allowAdmin: true });
  const cluster = { name: 'flags', voters: ['a'] };
  const map = await ReplicatedMap.start({
    ...QUICK,
    id: 'a',
    cluster,
    rpc,
    initialClusterState: 'new',
    directory: path('a'),
  });
  onTestFinished(() => map.close());
  for (let at = 0; at < values; at++) await map.set(`key-${at}`, randomBytes(75_000).toString('base64'));
  const env = { GRAFT_CLUSTER: 'flags', GRAFT_ENDPOINTS: address };
  const save = (name: string, flags: string[] = [], signal?: AbortSignal) =>
    graftHere(['snapshot', 'save', path(name), ...flags], { env, signal });
  return { folder, path, map, env, save, backup: async () => buffer(await map.snapshot()) };
}

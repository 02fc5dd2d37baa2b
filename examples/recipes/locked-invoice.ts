// Works on one invoice under its lock. Copies of this program take turns. It needs a running `graft kv`.
import { setTimeout } from 'node:timers/promises';
import { KvClient } from 'graft-election/client';
import { KeyLocks } from './key-locks.js';

async function main(): Promise<void> {
  const { GRAFT_KV_ENDPOINTS = '127.0.0.1:7500', GRAFT_KV_TOKEN: token } = process.env;
  const locks = new KeyLocks(new KvClient({ endpoints: GRAFT_KV_ENDPOINTS.split(','), token }));

  const lock = await locks.acquire('invoice/42', { signal: AbortSignal.timeout(30_000) });
  try {
    console.log(`working with token ${lock.token}`);
    await setTimeout(1_000, undefined, { signal: lock.lost }); // your work here
    console.log(`finished with token ${lock.token}`);
  } finally {
    await lock.release();
  }
}

main();

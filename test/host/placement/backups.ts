// What the tests of backups and restores of groups with `copies` share.
import { setImmediate, setTimeout } from 'node:timers/promises';
import { expect } from 'vitest';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { ZonedHosts } from './clusters.ts';

/** Like `Hosts.settle`, but the simulated time stands still while a real file is in use, so a slow disk causes no timeout. */
export async function withFiles(hosts, promise, onStep = () => undefined) {
  let isSettled = false;
  const done = () => (isSettled = true);
  promise.then(done, done);
  while (!isSettled) {
    await setImmediate();
    while (process.getActiveResourcesInfo().some((name) => /^(?:FSReq|CloseReq)/.test(name))) await setTimeout(1);
    await hosts.clock.advance(10);
    onStep();
  }
  return await promise;
}

export async function backUp(hosts, id, options = {}) {
  const directory = scratchDirectory();
  return { directory, ...(await withFiles(hosts, hosts.host(id).backup(directory, options))) };
}

/** The directory of a backup of `count` groups with one copy each, from a cluster that is gone. */
export async function backupOfGroups(count) {
  const hosts = await ZonedHosts.start('x', { copies: 1 });
  await hosts.fill(count);
  const { directory } = await backUp(hosts, 'x');
  hosts.kill('x');
  return directory;
}

export async function restoreAll(hosts, id, directory, options = {}, onStep = undefined) {
  const result = await withFiles(hosts, hosts.host(id).restoreAll(directory, options), onStep);
  hosts.names = [...result.restored, ...result.existing].sort();
  return result;
}

export const errorWith = (code, text) => ({ code, message: expect.stringMatching(text) });

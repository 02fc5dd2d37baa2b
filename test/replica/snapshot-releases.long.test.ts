// During an upgrade, the code of release 03c27d7 reads this code's snapshots: after a rollback, and from the leader.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { decodeReplicaMessage, encodeReplicaMessage } from '../../src/wire/replica/codec.js';
import { SimulatedReplicas } from '../verification/replica-worlds/simulated-replicas.js';

const released = {};
beforeAll(async () => {
  const folder = join(builtRelease('03c27d7'), 'dist/replica');
  for (const module of ['log/snapshot-files.js', 'wire/state.js', 'wire/messages.js']) {
    Object.assign(released, await import(pathToFileURL(join(folder, module)).href));
  }
}, 600_000);

test('release 03c27d7 reads the snapshot file that a replica of a format 1 cluster has streamed', async () => {
  const world = await SimulatedReplicas.start({}, 1);
  const { id, replica, tally, disk } = world.leader;
  for (const command of ['first', 'second']) await world.settled(replica.propose(command));
  await world.settled(replica.takeSnapshot());
  await world.settled(replica.close());
  const fs = disk.mount(async (_step, land) => land());
  const directory = { fs, directory: '/', owner: { cluster: 'tally', id } };
  const files = await released.SnapshotFiles.open(directory, await fs.open('/', 'r'));
  const [header, ...chunks] = released.splitChunks((await files.read()).state);
  const { commandIndex, recentProposals } = released.decodeStateHeader(header);
  expect([commandIndex, recentProposals.length]).toEqual([tally.lastIndex, 2]);
  expect(Buffer.concat(chunks).toString()).toBe('2');
});

test('release 03c27d7 ignores the checksum in a snapshot part, and its own parts have none', () => {
  const place = { last: { term: 1, index: 9 }, length: 3, offset: 0, data: Uint8Array.of(1, 2, 3) };
  const part = { kind: 'snapshotPart', term: 2, leader: 'a', ...place };
  const withPlainData = (message) => ({ ...message, data: Uint8Array.from(message.data) });
  const sent = encodeReplicaMessage({ ...part, checksum: 2 ** 32 - 1 });
  expect(withPlainData(released.decodeReplicaMessage(sent))).toEqual(part);
  expect(withPlainData(decodeReplicaMessage(released.encodeReplicaMessage(part)))).toEqual(part);
});

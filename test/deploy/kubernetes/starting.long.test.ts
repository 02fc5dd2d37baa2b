// A container's first process ignores a signal for which it has no handler. So exiting by the signal does not count here.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { dirname } from 'node:path';
import { test } from 'vitest';
import { ensureSqlite } from '../../../scripts/ensure-sqlite.mjs';
import { podOf, readManifests } from './manifests.ts';
import { createImage, Pod } from './pods.ts';

const NODE_PATH = dirname(await ensureSqlite());

test.concurrent.for([
  ['reports', 'service.mjs'],
  ['orders', 'pool-service.mjs'],
  ['store', 'map-service.mjs'],
  ['store', 'tenants-service.mjs'],
  ['store', 'sqlite-service.mjs'],
])('%s.yaml: %s handles a SIGTERM during its start', async ([file, program], { expect, onTestFinished }) => {
  const silentNats = createServer((socket) => socket.on('error', () => undefined)).listen(0, '127.0.0.1');
  onTestFinished(() => void silentNats.close());
  await once(silentNats, 'listening');
  const { container } = podOf((await readManifests(`${file}.yaml`)).find(({ spec }) => 'template' in spec));
  await using image = await createImage();
  const changed = { volumeMounts: [{ mountPath: '/none' }], ...container, command: ['node', program] };
  const NATS_URL = `nats://127.0.0.1:${silentNats.address().port}`;
  await using pod = new Pod(`${file}-0`, changed, image, { NATS_URL, NODE_PATH });
  const connected = once(silentNats, 'connection');
  pod.start();
  await connected;
  expect(await pod.end(), pod.output).toBe(0);
});

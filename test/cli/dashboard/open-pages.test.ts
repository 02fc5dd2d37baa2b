// Long polling for snapshots, over real connections.
import { expect, onTestFinished, test } from 'vitest';
import { DashboardServer } from '../../../src/cli/dashboard/dashboard-server.ts';
import { Observation } from '../../../src/cli/dashboard/observation.ts';

async function start() {
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await DashboardServer.start({ cluster: 'jobs', assets: new Map(), names: [], patienceMs: 9, listen });
  onTestFinished(() => server.close());
  const request = (after = '') => fetch(`${server.url}snapshot?after=${after}`);
  return {
    request,
    next: async (after?: string) => await (await request(after)).json(),
    publish: (atMs: number) => server.publish(new Observation(0).snapshot(atMs, 0)),
  };
}

test('a new page gets the greeting and the newest snapshot', async () => {
  const { publish, next } = await start();
  for (const atMs of [1, 2]) publish(atMs);
  expect(await next()).toMatchObject({
    greeting: { cluster: 'jobs', patienceMs: 9, stepDownToken: null },
    snapshot: { atMs: 2 },
  });
});

test('a slow page gets the newest snapshot, and none of those that it has missed', async () => {
  const { publish, next } = await start();
  publish(1);
  const { id } = await next();
  for (let atMs = 2; atMs <= 50; atMs++) publish(atMs);
  expect((await next(id)).snapshot.atMs).toBe(50);
});

test('all pages that wait get the next snapshot', async () => {
  const { publish, next } = await start();
  publish(1);
  const { id } = await next();
  const waiting = Array.from({ length: 32 }, () => next(id));
  publish(2);
  expect((await Promise.all(waiting)).map(({ snapshot }) => snapshot.atMs)).toEqual(waiting.map(() => 2));
});

test('without a new snapshot, the request ends with 204, so that its connection is free again', async () => {
  const { publish, next, request } = await start();
  publish(1);
  expect((await request((await next()).id)).status).toBe(204);
});

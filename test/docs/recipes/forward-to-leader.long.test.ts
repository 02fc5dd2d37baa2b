// examples/recipes/forward-to-leader.ts in three real processes, on a pool and on nodes.
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { readPage } from '../pages.ts';
import { RunningService } from '../running-service.ts';
import { UserProject } from '../user-project.ts';

const IDS = ['a', 'b', 'c'];

let server: JetstreamCluster;
let project: UserProject;
let clusters = 0;

beforeAll(async () => {
  server = await JetstreamCluster.start(1);
  project = await UserProject.create();
  await project.program('forward', (await readPage('examples/recipes/forward-to-leader.ts')).text);
  await copyFile(new URL('forwarding-service.mjs', import.meta.url), join(project.folder, 'service.mjs'));
  await copyFile('examples/kubernetes/replica-server.mjs', join(project.folder, 'replica-server.mjs'));
});

afterAll(async () => {
  await server?.[Symbol.asyncDispose]();
  await project?.[Symbol.asyncDispose]();
});

/** Starts three instances. Each has forwarded or handled a request, and so has a hint of the leader. */
async function startInstances(kind: string) {
  const ports = await freePorts(IDS.length);
  const addresses = Object.fromEntries(IDS.map((id, at) => [id, `http://127.0.0.1:${ports[at]}`]));
  const common = { kind, name: `orders-${++clusters}`, servers: server.urls, addresses };
  const all = IDS.map((id) => {
    const service = new RunningService('service.mjs', [JSON.stringify({ ...common, id })], project.folder);
    onTestFailed(() => console.error(service.output));
    onTestFinished(async () => void (await service.end('SIGKILL')));
    const post = (path: string, init?: RequestInit) => fetch(addresses[id] + path, { method: 'POST', ...init });
    return { id, service, post };
  });
  for (const { service } of all) await service.prints(/listens/);
  const replies = await Promise.all(all.map(async ({ post }) => (await post('/first')).json()));
  const leader = all.find(({ id }) => id === replies[0].id);
  const [follower, other] = all.filter((each) => each !== leader);
  /** Ends the processes, so that their output is complete, and lists who has handled `path`, once for each time. */
  const handlersOf = async (path: string) => {
    await Promise.all(all.map(({ service }) => service.end('SIGKILL')));
    return all.flatMap(({ id, service }) =>
      service.output.split('\n').flatMap((line) => (line === `handles ${path}` ? id : [])),
    );
  };
  return { leader, follower, other, token: replies[0].token, handlersOf };
}

test('the recipe compiles under strict options', async () => {
  const { text } = await readPage('examples/recipes/forward-to-leader.ts');
  expect(await project.complaints(new Map([['forward.ts', text]]))).toBe('');
});

describe.each(['pool', 'node'])('with a %s', (kind) => {
  test("a follower passes on the request and the leader's reply, and repeats neither an error nor a refusal", async () => {
    const { leader, follower, token, handlersOf } = await startInstances(kind);
    // A stream is sent in chunks, without a length.
    const init = { method: 'DELETE', headers: { 'x-user': 'ada' }, body: new Blob(['é']).stream(), duplex: 'half' };
    const response = await follower.post('//orders/7?a=b', init);
    expect([response.status, response.headers.get('x-order'), await response.json()]).toEqual([
      201,
      '7',
      { id: leader.id, token, method: 'DELETE', url: '//orders/7?a=b', body: 'é', user: 'ada' },
    ]);

    const inExpress = await follower.post('/express', { body: 'tea' });
    expect(await inExpress.json()).toMatchObject({ id: leader.id, body: 'tea' });

    expect((await follower.post('/busy')).status).toBe(503);
    expect((await follower.post('/throws')).status).toBe(500);
    expect((await follower.post('/large', { body: Buffer.alloc(2 ** 20 + 1) })).status).toBe(413);
    expect((await follower.post('/twice', { headers: { 'x-forwarded-to-leader': '1' } })).status).toBe(503);
    const handlers = [];
    for (const path of ['/busy', '/throws', '/large', '/twice']) handlers.push(await handlersOf(path));
    expect(handlers).toEqual([[leader.id], [leader.id], [], []]);
  });

  test('in Express, the path of a router is kept, and a body that a parser has taken is an error', async () => {
    const { leader, follower, handlersOf } = await startInstances(kind);
    expect(await (await follower.post('/api/orders', { body: 'tea' })).text()).toContain('"body":"tea"');
    const json = { body: '{"tea":1}', headers: { 'content-type': 'application/json' } };
    for (const { post } of [leader, follower]) expect((await post('/parsed', json)).status).toBe(500);
    await follower.service.prints(/before any body parser/);
    expect(await handlersOf('/parsed')).toEqual([]);
  });

  test("with the header's shutdown, the leader exits and no forwarded request fails", async () => {
    const { leader, follower, token } = await startInstances(kind);
    const keepPosting = async () => {
      for (let latest = token; latest === token;) {
        const response = await follower.post('/order');
        expect(response.status).toBe(201);
        latest = (await response.json()).token;
      }
    };
    const [status] = await Promise.all([leader.service.end('SIGTERM'), keepPosting(), keepPosting()]);
    expect(status).toBe(0);
  });

  test('an instance whose election is closed gives 503 without retries', async () => {
    const { follower } = await startInstances(kind);
    await follower.post('/close');
    expect((await follower.post('/late', { signal: AbortSignal.timeout(10_000) })).status).toBe(503);
  });

  test('each request during a handover is handled exactly once', async () => {
    const { leader, follower, other, token, handlersOf } = await startInstances(kind);
    const paths: string[] = [];
    const keepPosting = async ({ post }) => {
      for (let latest = token; latest === token;) {
        const response = await post(paths[paths.push(`/order-${paths.length}`) - 1]);
        expect(response.status).toBe(201);
        latest = (await response.json()).token;
      }
    };
    await Promise.all([...[leader, follower, other].map(keepPosting), leader.post('/step-down')]);
    for (const path of paths) expect(await handlersOf(path), path).toHaveLength(1);
  });

  test('after a crash, a new request reaches the successor, and one in flight is repeated only if idempotent', async () => {
    const { leader, follower, token, handlersOf } = await startInstances(kind);
    const headers = { 'x-hang-on': leader.id };
    const [once, repeated] = ['/once', '/idempotent'].map((path) => follower.post(path, { headers }));
    for (const pattern of [/handles \/once/, /handles \/idempotent/]) await leader.service.prints(pattern);
    await leader.service.end('SIGKILL');

    const next = await (await follower.post('/next')).json();
    expect(next.token).toBeGreaterThan(token);
    expect([(await once).status, (await (await repeated).json()).id]).toEqual([500, next.id]);
    expect([await handlersOf('/once'), await handlersOf('/next')]).toEqual([[leader.id], [next.id]]);
  });

  test('a frozen leader gives 500, and an idempotent request reaches its successor', async () => {
    const { leader, follower, token } = await startInstances(kind);
    leader.service.signal('SIGSTOP');
    const [once, repeated] = await Promise.all([follower.post('/hasty'), follower.post('/idempotent')]);
    expect(once.status).toBe(500);
    expect((await repeated.json()).token).toBeGreaterThan(token);
  });

  test('a request that reaches no leader in time gets 503, and is not handled later', async () => {
    const { leader, follower, handlersOf } = await startInstances(kind);
    await leader.service.end('SIGKILL');
    const abandoned = follower.post('/abandoned', { signal: AbortSignal.timeout(200) }).catch(({ name }) => name);
    expect([(await follower.post('/hasty')).status, await abandoned]).toEqual([503, 'TimeoutError']);
    expect((await follower.post('/next')).status).toBe(201);
    expect([await handlersOf('/hasty'), await handlersOf('/abandoned')]).toEqual([[], []]);
  });
});

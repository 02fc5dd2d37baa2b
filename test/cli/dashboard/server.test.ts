// The server of graft dashboard over real connections: the pages that it serves, and the requests that it
// refuses.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { afterEach, describe, expect, test } from 'vitest';
import { DashboardServer } from '../../../src/cli/dashboard/dashboard-server.ts';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { TOKEN_HEADER } from '../../../src/cli/dashboard/page-protocol.ts';
import { parseAllowedNames } from '../../../src/cli/dashboard/request-guard.ts';
import { UsageError } from '../../../src/cli/exit.ts';
import { parseListenAddress } from '../../../src/cli/flags/flags.ts';
import { ClusterClient } from '../../../src/client/index.ts';
import type { Inquirer, Question } from '../../../src/transport/control/inquirer.ts';
import { following, leading, type Report, statusOf } from './reports.ts';

const ASSETS = new Map([['/', { type: 'text/html; charset=utf-8', body: Buffer.from('<!doctype html>') }]]);

let server: DashboardServer | undefined;
afterEach(() => server?.close());

async function start(options: { readonly stepDownClient?: ClusterClient; readonly listen?: string } = {}) {
  server = await DashboardServer.start({
    ...{ cluster: 'jobs', assets: ASSETS, names: [], patienceMs: 2_000 },
    listen: parseListenAddress(options.listen ?? '127.0.0.1:0'),
    stepDownClient: options.stepDownClient,
  });
  server.publish(new Observation(0).snapshot(1, 0));
  return server;
}

interface Asking {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Sends a request as no browser would, with any header. Resolves when the head of the answer is there. */
async function ask(path: string, { method = 'GET', headers = {}, body }: Asking = {}): Promise<IncomingMessage> {
  const asking = request(server?.url ?? '', { path, method, headers }).end(body);
  const [response]: IncomingMessage[] = await once(asking, 'response');
  if (response === undefined) throw new Error('no response');
  return response;
}

async function answer(path: string, asking?: Asking) {
  const response = await ask(path, asking);
  const text = (await response.setEncoding('utf8').toArray()).join('');
  return { status: response.statusCode, headers: response.headers, text };
}

/** The body of a request for the leadership of `a` in term 1. */
const confirmed = (more = {}) => JSON.stringify({ leader: 'a', term: 1, ...more });

/** A leader that hands over to the named node, or to `b`. A test can hold it back. */
class ObedientCluster implements Inquirer {
  readonly obstacle = undefined;
  readonly heirs: (string | undefined)[] = [];
  isHeldBack = false;
  #handOver = (): void => undefined;

  async open(): Promise<void> {}
  async close(): Promise<void> {}

  ask({ inquiry, body: { to } }: Question, hear: Parameters<Inquirer['ask']>[1]): void {
    const tell = (report: Report) => hear({ payload: payloadOf(report), roundTripMs: 1 });
    if (inquiry === 'status') {
      for (const report of [leading('a', 1), following('b', 'a', 1), following('c', 'a', 1)]) tell(report);
      return;
    }
    this.heirs.push(to);
    this.#handOver = () => tell(following('a', to ?? 'b', 2));
    if (!this.isHeldBack) this.#handOver();
  }

  releaseWaiting(): void {
    this.#handOver();
  }
}

function payloadOf(report: Report): Uint8Array {
  const [node] = statusOf(0, report).nodes;
  return new TextEncoder().encode(JSON.stringify({ v: 1, cluster: 'jobs', ...node }));
}

/** Starts a dashboard that may make the leader hand over, and returns the request that its page sends. */
async function startObeyed() {
  const cluster = new ObedientCluster();
  const stepDownClient = new ClusterClient({ cluster: 'jobs', inquirer: cluster });
  const { url } = await start({ stepDownClient });
  const { stepDownToken } = JSON.parse((await answer('/snapshot')).text).greeting;
  const headers = { origin: new URL(url).origin, [TOKEN_HEADER]: stepDownToken };
  const post = (body: string, more = {}) =>
    answer('/step-down', { method: 'POST', headers: { ...headers, ...more }, body });
  return { cluster, headers, post };
}

describe('the page', () => {
  test('has headers that allow only its own scripts and files', async () => {
    await start();
    const { status, headers, text } = await answer('/');
    expect([status, text]).toEqual([200, '<!doctype html>']);
    expect(headers).toMatchObject({
      'content-security-policy': expect.stringMatching(/^default-src 'none'; script-src 'self'; style-src 'self';/),
      'x-content-type-options': 'nosniff',
      'x-frame-options': 'DENY',
      'referrer-policy': 'no-referrer',
      'cache-control': 'no-store',
    });
    expect(headers['content-security-policy']).not.toMatch(/unsafe|\*|http/);
  });

  test.each(['/package.json', '/..%2f..%2fetc/passwd', '/../../../etc/passwd', '/dashboard/', '//', '/constructor'])(
    'is the only thing that is served: %s does not exist',
    async (path) => {
      await start();
      expect((await answer(path)).status).toBe(404);
    },
  );

  test('can only be read: other methods are refused, and HEAD has no body', async () => {
    await start();
    expect(await answer('/', { method: 'HEAD' })).toMatchObject({ status: 200, text: '' });
    expect(await answer('/snapshot', { method: 'HEAD' })).toMatchObject({ status: 200, text: '' });
    for (const path of ['/', '/snapshot']) {
      expect(await answer(path, { method: 'POST' })).toMatchObject({ status: 405, headers: { allow: 'GET, HEAD' } });
    }
  });

  test.each(['/', '/snapshot', '/leader', '/step-down'])(
    'is refused under a host name that is not allowed: %s',
    async (path) => {
      await start();
      expect((await answer(path, { headers: { host: 'evil.example' } })).status).toBe(421);
      expect((await answer(path, { headers: { origin: 'http://evil.example' } })).status).toBe(403);
    },
  );
});

describe('a step-down', () => {
  test('is refused if it is not allowed, with any token', async () => {
    await start();
    const headers = { origin: new URL(server?.url ?? '').origin, [TOKEN_HEADER]: 'null' };
    const { status, text } = await answer('/step-down', { method: 'POST', headers, body: '{}' });
    expect([status, JSON.parse(text).message]).toEqual([403, expect.stringContaining('--allow-step-down')]);
  });

  test('from the page makes the leader hand over, to its heir or to the named node', async () => {
    const { cluster, post } = await startObeyed();
    expect(await post(confirmed())).toMatchObject({ status: 200, text: '{"from":"a","to":"b","term":2}\n' });
    expect(await post(confirmed({ to: 'c' }))).toMatchObject({ status: 200, text: '{"from":"a","to":"c","term":2}\n' });
    expect(cluster.heirs).toEqual([undefined, 'c']);
  });

  test('is refused by GET, without the token, and with an invalid body, before the leader is asked', async () => {
    const { cluster, headers, post } = await startObeyed();
    expect((await answer('/step-down', { headers })).status).toBe(405);
    expect((await post(confirmed(), { [TOKEN_HEADER]: 'another' })).status).toBe(403);
    expect((await post(confirmed(), { origin: 'http://evil.example' })).status).toBe(403);
    const wrong = [{ to: 1 }, { to: 'a b' }, { to: 'x'.repeat(2_000) }, { leader: undefined }, { term: '1' }];
    for (const body of ['', '[]', '{', '{}', ...wrong.map(confirmed)]) {
      expect((await post(body)).status, body).toBe(400);
    }
    expect(cluster.heirs).toEqual([]);
  });

  test.each([{ leader: 'b' }, { term: 0 }])('for a leadership that has ended is refused: %j', async (former) => {
    const { cluster, post } = await startObeyed();
    const { status, text } = await post(confirmed(former));
    expect([status, JSON.parse(text).error, cluster.heirs]).toEqual([409, 'NOT_LEADER', []]);
  });

  test('is refused while another one is under way, and does not reach the new leader', async () => {
    const { cluster, post } = await startObeyed();
    cluster.isHeldBack = true;
    const first = post(confirmed());
    await expect.poll(() => cluster.heirs, { timeout: 30_000 }).toEqual([undefined]);
    expect((await post(confirmed())).status).toBe(409);
    cluster.releaseWaiting();
    expect((await first).status).toBe(200);
    expect(cluster.heirs).toEqual([undefined]);
  });
});

describe('the server', () => {
  test('closes while a step-down is under way', async () => {
    const { cluster, post } = await startObeyed();
    cluster.isHeldBack = true;
    const cut = expect(post(confirmed())).rejects.toThrow();
    await expect.poll(() => cluster.heirs, { timeout: 30_000 }).toEqual([undefined]);
    await server?.close();
    await cut;
  });

  test('refuses an address that is in use, with advice', async () => {
    const { url } = await start();
    const { port } = new URL(url);
    const first = server;
    await expect(start({ listen: port })).rejects.toThrow(UsageError);
    server = first;
  });
});

describe('--listen', () => {
  test.each([
    ['7480', { host: '127.0.0.1', port: 7480 }],
    ['0.0.0.0:80', { host: '0.0.0.0', port: 80 }],
    ['[::1]:0', { host: '::1', port: 0 }],
    ['ops.example.org:7480', { host: 'ops.example.org', port: 7480 }],
  ])('%s is understood', (text, address) => {
    expect(parseListenAddress(text)).toEqual(address);
  });

  test.each(['', 'localhost', '127.0.0.1:', '1:2:3', '::1:7480', ':7480x', '127.0.0.1:65536', 'http://a:1'])(
    '%j is refused',
    (text) => {
      expect(() => parseListenAddress(text)).toThrow(UsageError);
    },
  );
});

describe('--allow-host', () => {
  test('takes host names', () => {
    expect(parseAllowedNames(['ops.example.org', 'n1'])).toEqual(['ops.example.org', 'n1']);
  });

  test.each(['https://ops.example.org', 'ops.example.org:7480', '*', ''])(
    'refuses %j, which could never match',
    (name) => {
      expect(() => parseAllowedNames(['n1', name])).toThrow(UsageError);
    },
  );
});

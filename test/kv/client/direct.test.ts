// The option `direct`, which is on by default. Each endpoint is a proxy for one map, and gives the hint that a test sets.
import dns from 'node:dns';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KvClient } from '../../../src/client/index.ts';
import { KvEndpoint } from '../../../src/kv/client/kv-endpoint.ts';
import { serve, until } from '../server/served-map.ts';
import { clientOf, frozen, gateway, movableClock, relay } from './gateway.ts';

async function setUp(hints: (string | undefined)[], direct?: boolean, hosts: string[] = []) {
  const { port } = await serve({ machineVersion: 4 });
  const withHint = (at: number) => async (response, forward) => {
    const answer = await forward();
    delete answer.headers['graft-leader'];
    if (hints[at] !== undefined) answer.headers['graft-leader'] = hints[at];
    return relay(response, async () => answer);
  };
  const nodes = await Promise.all(hints.map((_, at) => gateway(port, withHint(at))));
  const endpoints = nodes.map(({ url }, at) => ({ url: url.replace('127.0.0.1', hosts[at] ?? '127.0.0.1') }));
  const [kv, advance] = [clientOf(endpoints, { direct, timeoutMs: 60_000 }), movableClock()];
  /** Writes after a pause, and returns the index of the endpoint that has got the write. */
  const write = async (): Promise<number> => {
    advance(1_000);
    for (const { requests } of nodes) requests.length = 0;
    await kv.set('k', 'v');
    return nodes.findIndex(({ requests }) => requests.includes('POST /txn'));
  };
  const untilUsing = (at: number) => vi.waitUntil(async () => (await write()) === at, { timeout: 30_000, interval: 1 });
  return { kv, nodes, write, untilUsing };
}

test('a client moves to the leader, and follows it, without fetch', async () => {
  using fetched = vi.spyOn(globalThis, 'fetch');
  const hints = ['0', '0', '1'];
  const { write, untilUsing } = await setUp(hints);
  expect(await write()).toBe(0);
  await untilUsing(2);
  hints.splice(1, 2, '1', '0');
  await untilUsing(1);
  expect(fetched).not.toHaveBeenCalled();
});

test.each([
  ['with direct: false', ['0', '1'], false],
  ['at the leader', ['1', '1'], undefined],
  ['at a node that gives no hint', [undefined, '1'], undefined],
])('%s, a client contacts no other endpoint', async (_, hints, direct) => {
  const { nodes, write } = await setUp(hints, direct);
  for (let round = 0; round < 5; round++) expect([await write(), nodes[1].requests]).toEqual([0, []]);
});

test('a frozen endpoint delays no call', async () => {
  const { nodes, write, untilUsing } = await setUp(['0', '1', '1']);
  nodes[1].fault = frozen;
  expect([await write(), await write()]).toEqual([0, 0]);
  await untilUsing(2);
});

/** Holds every DNS lookup. Returns a function for each that completes it. */
function holdLookups(): (() => void)[] {
  const held: (() => void)[] = [];
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((_host, _options, done) => {
    held.push(() => done(null, [{ address: '127.0.0.1', family: 4 }]));
  });
  onTestFinished(() => spy.mockRestore());
  return held;
}

test('a client moves to a leader whose lookup takes longer than any call', async () => {
  const { kv, nodes, write } = await setUp(['0', '1'], undefined, [undefined, 'localhost']);
  const lookups = holdLookups();
  await write();
  // Time stands still, so that no later call starts another search.
  vi.mocked(performance.now).mockReturnValue(performance.now());
  await kv.get('k');
  await until(() => lookups.length > 0);
  lookups[0]();
  await until(() => kv.get('k').then(() => nodes[1].requests.includes('GET /kv/k')));
});

test('all searches share the lookup of a name that hangs, so that it blocks only one thread', async () => {
  const { write } = await setUp(['0', '1'], undefined, [undefined, 'dead.test']);
  const lookups = holdLookups();
  for (let round = 0; round < 5; round++) expect(await write()).toBe(0);
  expect(lookups).toHaveLength(1);
  lookups[0]();
});

test('while no endpoint leads, each is probed at most once a second', async () => {
  const { kv, nodes } = await setUp(['0', '0']);
  using probes = vi.spyOn(KvEndpoint.prototype, 'probe');
  vi.mocked(performance.now).mockReturnValue(performance.now());
  for (let round = 0; round < 20; round++) await kv.get('k');
  expect(probes.mock.contexts.map(({ url }) => url)).toEqual([nodes[1].url]);
});

test('each kind of response says whether the node leads', async () => {
  const { open, replica } = await serve();
  const requests = [['PUT /kv/k', 'v'], ['GET /kv/k'], ['GET /kv/missing'], ['GET /kv'], ['POST /txn', '{"batch":[]}']];
  for (const [state, hint] of Object.entries({ FOLLOWER: '0', LEADER: '1' })) {
    replica.election.state = state;
    for (const request of requests) expect((await open(...request)).resume().headers['graft-leader']).toBe(hint);
  }
});

test('the option is a boolean', () => {
  expect(() => new KvClient({ endpoints: ['a:1'], direct: 'false' })).toThrow('direct is "false": give true or false');
});

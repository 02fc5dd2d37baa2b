// Rule 53, write ids: when the client repeats a write, and under which id. lost-responses.live.test.ts has the ordinary case.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { WriteCopies } from '../../../src/kv/client/kv-copies.ts';
import { KvEndpoint } from '../../../src/kv/client/kv-endpoint.ts';
import { KvTransport } from '../../../src/kv/client/kv-transport.ts';
import { MAX_TRANSACTION_BYTES } from '../../../src/kv/protocol/kv-protocol.ts';
import { Receipts } from '../../../src/map/receipts.ts';
import { serve, until } from '../server/served-map.ts';
import { clientOf, failureOf, frozen, methodOf, rejects, relay } from './gateway.ts';
import { ESCAPED, LARGE, setUp } from './lossy-map.ts';
import { recordBatches } from './sent-batches.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

function dropQueries({ server }) {
  server.prependListener('request', (request) => {
    [request.url] = request.url.split('?');
  });
}

test('mutant: if a delete is repeated under its id as a transaction, its result is lost', async () => {
  const { repetition } = WriteCopies.prototype;
  vi.spyOn(WriteCopies.prototype, 'repetition').mockImplementation(function () {
    const copy = repetition.call(this);
    if (copy === undefined) return undefined;
    const [{ id, write }] = JSON.parse(copy.body).batch;
    return { ...copy, body: JSON.stringify({ batch: [{ id, transaction: { writes: [write] } }] }) };
  });
  const { loseResponse, kv } = await setUp('node');
  loseResponse();
  expect(await failureOf(kv.delete('k'))).toMatch(/^OUTCOME_UNKNOWN .*belongs to another write/);
});

describe('a gateway repeats an applied write by itself, and passes on the refusal of its second copy', () => {
  async function afterRefusal(route, refusal, { isForGood = false } = {}) {
    const { first, second, machine, call } = await setUp(route);
    const pass = first.fault;
    first.fault = async (response, forward) => {
      const answer = await forward();
      if (machine.get('k').value === '1') return pass(response, async () => answer);
      for (const each of [first, second]) each.fault = isForGood ? rejects(401, 'WRONG_TOKEN') : pass;
      rejects(...refusal)(response);
    };
    const failure = await failureOf(
      call((kv) => (route === 'batch' ? kv.set('k', '1+') : kv.update('k', (now) => `${now}+`))),
    );
    return [failure.split(' the ')[0], machine.get('k').value];
  }

  test.each([
    ['node', [429, 'BUSY']],
    ['node', [503, 'NODE_CLOSED']],
    ['gateway', [503, 'NO_LEADER']],
  ])('by way of a %s, the call keeps its id after %j', async (route, refusal) => {
    expect(await afterRefusal(route, refusal)).toEqual(['no error', '1+']);
  });

  test('mutant: with a new id, the update is applied twice', async () => {
    vi.spyOn(WriteCopies.prototype, 'repetition').mockReturnValue(undefined);
    expect(await afterRefusal('node', [429, 'BUSY'])).toEqual(['no error', '1++']);
  });

  test.each([
    [503, 'NODE_CLOSED'],
    [503, 'NO_LEADER'],
    [410, 'VERSION_TOO_OLD'],
    [429, 'BUSY'],
    [401, 'WRONG_TOKEN'],
  ])('a call that gets no result after %i %s does not claim that nothing was written', async (...refusal) => {
    for (const route of ['node', 'batch'])
      expect(await afterRefusal(route, refusal, { isForGood: true })).toEqual(['OUTCOME_UNKNOWN', '1+']);
  });

  test('mutant: if every refusal ends the doubt, the call denies a write that was applied', async () => {
    vi.spyOn(WriteCopies.prototype, 'endsDoubt').mockReturnValue(true);
    expect(await afterRefusal('node', [503, 'NO_LEADER'], { isForGood: true })).toEqual(['DRIVER_FAILED', '1+']);
  });
});

test.each([
  ['a small value', '2'],
  ['a value that JSON enlarges', ESCAPED],
])('%s is repeated safely through a proxy that drops the query', async (_, value) => {
  const { first, second, kv, loseResponse, machine } = await setUp('node');
  for (const endpoint of [first, second]) dropQueries(endpoint);
  loseResponse();
  expect([await kv.set('k', value), machine.get('k').value]).toEqual([2, 'later']);
});

test('a lone write is one batch with its id in the body, also after a call was aborted', async () => {
  const [{ kv }, batches] = [await setUp('node'), recordBatches()];
  await kv.get('k');
  await kv.set('k', 'never', { signal: AbortSignal.abort() }).catch(() => undefined);
  await kv.set('k', LARGE);
  await kv.update('k', () => '2');
  await kv.delete('k');
  expect(batches.map(({ calls }) => calls.flatMap(Object.keys).join())).toEqual([
    'id,write',
    'id,transaction',
    'id,write',
  ]);
});

describe('the cluster refuses an id after a recovery', () => {
  const recover = ({ machine, state }) => machine.recovered({ ...state, index: ++state.index });

  async function withCopyInDoubt() {
    const world = await setUp();
    world.loseResponse(() => {
      world.first.fault = relay;
      recover(world);
    });
    return [await failureOf(world.kv.update('k', (now) => `${now}+`)), await world.kv.get('k')];
  }

  test('a write with a copy in doubt stays unknown', async () => {
    expect(await withCopyInDoubt()).toEqual([expect.stringMatching(/^OUTCOME_UNKNOWN .*too old.*repeat it$/), '1+']);
  });

  test('mutant: if the call goes on without its id, the update is applied twice', async () => {
    const { dropsIdAfter } = WriteCopies.prototype;
    vi.spyOn(WriteCopies.prototype, 'dropsIdAfter').mockImplementation(function ({ code }) {
      if (code !== 'VERSION_TOO_OLD') return false;
      this.inDoubt = 0;
      return dropsIdAfter.call(this, { code: 'UPGRADE_NEEDED' });
    });
    expect(await withCopyInDoubt()).toEqual(['no error', '1++']);
  });

  test('any other write is unknown too, since a gateway may have sent it before, and the next one succeeds', async () => {
    const world = await setUp();
    const { propose } = world.replica;
    vi.spyOn(world.replica, 'propose').mockImplementationOnce((command) => {
      recover(world);
      return propose(command);
    });
    expect(await failureOf(world.kv.set('k', '2'))).toMatch(/^OUTCOME_UNKNOWN .*too old/);
    expect(await world.kv.update('k', (now) => `${now}+`)).toBe('1+');
  });

  test('a write that could not connect before the recovery succeeds', async () => {
    const world = await setUp();
    // Otherwise the next request would be a search for the leader.
    world.replica.election.state = 'LEADER';
    await world.kv.set('k', '2');
    vi.spyOn(KvTransport.prototype, 'send').mockImplementationOnce(async () => {
      recover(world);
      throw Object.assign(new Error('refused'), { syscall: 'connect' });
    });
    expect(await failureOf(world.kv.set('k', '3'))).toBe('no error');
  });
});

test('a write that a full map refuses keeps its error', async () => {
  const { server } = await serve({ machineVersion: 4, maxBytes: 10 });
  expect(await failureOf(clientOf([server]).set('k', LARGE))).toMatch(/^MAP_FULL/);
});

test('a transaction of the largest size is repeated, and a larger one is not sent', async () => {
  const { kv, loseResponse } = await setUp('node');
  const writes = [
    { key: 'k', value: ESCAPED },
    { key: 'a', value: '' },
  ];
  writes[1].value = 'x'.repeat(MAX_TRANSACTION_BYTES - 128 - JSON.stringify({ conditions: [], writes }).length);
  loseResponse();
  expect(await kv.transaction({ writes })).toEqual({ succeeded: true, version: 2 });
  writes[1].value += 'x';
  expect(await failureOf(kv.transaction({ writes }))).toMatch(/^COMMAND_TOO_LARGE the transaction has/);
});

test('while ids are off, nothing is repeated, and the error says how to turn them on', async () => {
  const { loseResponse, kv, second, writesTo } = await setUp('node', 3);
  loseResponse();
  expect(await failureOf(kv.set('k', '2'))).toMatch(/^OUTCOME_UNKNOWN .*once all nodes are upgraded/);
  expect(writesTo(second)).toEqual([]);
});

test('the client keeps writing when its cluster is replaced by one without ids', async () => {
  const [{ kv, first, second }, { port }] = [await setUp(), await serve()];
  await kv.set('k', '2');
  for (const endpoint of [first, second]) endpoint.port = port;
  expect([await kv.set('k', '3'), await kv.set('k', '4')]).toEqual([1, 2]);
});

test('a client has as many writers as it has writes in flight', async () => {
  const { kv } = await setUp();
  const { mock } = vi.spyOn(Receipts.prototype, 'record');
  for (let round = 0; round < 10; round++) await Promise.all(['a', 'b', 'c'].map((key) => kv.set(key, 'v')));
  expect(mock.calls).toHaveLength(30);
  expect(new Set(mock.calls.map(([[, writer]]) => writer)).size).toBeLessThanOrEqual(3);
});

describe('a copy gets no response', () => {
  /** Holds the first copy before the node. */
  async function withHeldCopy(value: string) {
    const world = await setUp();
    await world.kv.set('k', '2');
    let deliver: (() => void) | undefined;
    world.first.fault = (response, forward) => {
      if (methodOf(response.req) === 'GET' || deliver !== undefined) return relay(response, forward);
      deliver = () => relay(response, forward);
    };
    const result = world.kv.set('k', value);
    await until(() => deliver);
    return { ...world, result, deliver };
  }

  test('a small write is repeated although the endpoint responds, as a load balancer would', async () => {
    expect(await (await withHeldCopy('3')).result).toBe(3);
  });

  test.each([
    [507, 'MAP_FULL'],
    [410, 'VERSION_TOO_OLD'],
  ])('the first copy completes the call although its repetitions get %i', async (status, code) => {
    const { first, second, result, deliver, writesTo } = await withHeldCopy('3');
    for (const endpoint of [first, second])
      endpoint.fault = (response, forward) =>
        (methodOf(response.req) === 'GET' ? relay : rejects(status, code))(response, forward);
    await Promise.race([result, until(() => writesTo(second).length >= 3)]);
    deliver();
    expect(await result).toBe(3);
  });

  test('while no endpoint passes a probe, the call only waits for its first copy', async () => {
    const { first, second, result, deliver } = await withHeldCopy('3');
    for (const endpoint of [first, second]) endpoint.fault = (response) => response.destroy();
    const { mock } = vi.spyOn(KvEndpoint.prototype, 'health');
    await until(() => mock.contexts.filter(({ url }) => url === second.url).length === 2);
    deliver();
    expect(await result).toBe(3);
  });

  test('a large write is repeated only once its node fails a probe, and its first copy can still complete it', async () => {
    const { first, second, result, deliver, writesTo } = await withHeldCopy(LARGE);
    const { mock } = vi.spyOn(KvEndpoint.prototype, 'health');
    await until(() => mock.contexts.filter(({ url }) => url === second.url).length === 2);
    expect(writesTo(second)).toEqual([]);
    first.fault = (response) => response.destroy();
    second.fault = (response, forward) => (methodOf(response.req) === 'GET' ? relay : frozen)(response, forward);
    await until(() => writesTo(second).length > 0);
    deliver();
    expect(await result).toBe(3);
  });
});

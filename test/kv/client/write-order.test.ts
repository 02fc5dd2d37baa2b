// One client's writes of a key are applied in the order of the calls, although requests overtake each other, and a node
// carries out each call of a batch by itself.
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { WriteTurn } from '../../../src/kv/client/kv-write-order.ts';
import { MapMachine } from '../../../src/map/map-machine.ts';
import { serve, until } from '../server/served-map.ts';
import { clientOf, gateway, movableClock, rejects, relay } from './gateway.ts';
import { recordBatches, untilBatching } from './sent-batches.ts';

const outcomes = (calls) => Promise.all(calls.map((call) => call.then(() => 'done').catch((error) => error.code)));
const numbers = (length: number) => Array.from({ length }, (_, at) => `${at}`);
const busy = () => Promise.reject(new GraftError('BUSY', 'as told'));
const LARGE = 'x'.repeat(10_000);

function mutate(...spied: Parameters<typeof vi.spyOn>) {
  const spy = vi.spyOn(...spied);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

/** `applied` lists the first write of each command that has changed the map. `propose` is the replica's. */
async function setUp({ machineVersion = 4, direct = true } = {}) {
  const served = await serve({ machineVersion });
  served.apply({ key: 'first', value: '' });
  const node = await gateway(served.port, relay, /^POST/);
  const [kv, batches] = [clientOf([node], { timeoutMs: 600_000, direct }), recordBatches()];
  if (direct) await untilBatching(kv, batches);
  const applied: string[] = [];
  const apply = async (command) => {
    const result = served.apply(command);
    const { value, ttlMs } = command.writes?.[0] ?? command;
    const isRepetition = result.version < served.state.index && value !== undefined;
    if (result.outcome === 'changed' && !isRepetition) applied.push(value?.slice(0, 8) ?? (ttlMs ? 'renew' : 'delete'));
    return result;
  };
  const propose = vi.spyOn(served.replica, 'propose').mockImplementation(apply);
  /** Holds the next command, and resolves with a function that applies it. */
  const holdNext = () =>
    new Promise<() => void>((held) =>
      propose.mockImplementationOnce((command) => new Promise((resolve) => held(() => resolve(apply(command))))),
    );
  const setAll = (length: number) => numbers(length).map((value) => kv.set('k', value));
  const sizes = () => batches.map(({ calls }) => calls.length);
  return { kv, node, applied, apply, propose, holdNext, setAll, sizes, batches };
}

/** Makes the gateway lose the response to the next request with a write. */
function loseResponse(node): void {
  node.fault = async (response, forward) => {
    const answer = await forward();
    const body = await text(answer);
    if (body.includes('graft-probe')) return response.writeHead(200, answer.headers).end(body);
    node.fault = relay;
    return response.destroy();
  };
}

describe('while a write is slow, a later one of its key waits, and those of other keys pass', () => {
  const WRITES = {
    set: (kv) => kv.set('k', 'set'),
    xxxxxxxx: (kv) => kv.set('k', LARGE),
    delete: (kv) => kv.delete('k'),
    renew: (kv) => kv.renew('k', { ttlMs: 60_000 }),
    txn: (kv) => kv.transaction({ writes: ['j', 'k'].map((key) => ({ key, value: 'txn' })) }),
    update: (kv) => kv.update('k', () => 'update', { ttlMs: 60_000 }),
  };

  async function orderOf(first: string, second: string, options = {}) {
    const { kv, applied, holdNext } = await setUp(options);
    await kv.set('k', 'old');
    const held = holdNext();
    const calls = [WRITES[first](kv)];
    const release = await held;
    calls.push(WRITES[second](kv));
    // The later write needs at most three requests, with its read or its probes.
    for (let round = 0; round < 4; round++) await kv.set('other', 'other');
    release();
    await Promise.all(calls);
    return applied.slice(1).filter((value) => value !== 'other');
  }

  test.each([
    ['set', 'delete'],
    ['set', 'renew'],
    ['set', 'update'],
    ['set', 'txn'],
    ['xxxxxxxx', 'set'],
    ['delete', 'set'],
    ['renew', 'set'],
    ['update', 'set'],
    ['txn', 'set'],
  ])('%s, then %s', async (first, second) => {
    expect(await orderOf(first, second)).toEqual([first, second]);
  });

  test('with direct: false', async () => {
    expect(await orderOf('txn', 'set', { direct: false })).toEqual(['txn', 'set']);
  });

  test('mutant: if it does not wait, the earlier write wins', async () => {
    mutate(WriteTurn.prototype, 'isFirst', 'get').mockReturnValue(true);
    expect(await orderOf('xxxxxxxx', 'set')).toEqual(['set', 'xxxxxxxx']);
  });
});

test.each([2, 4])('at machine version %i, the waiting writes of a key share batches', async (machineVersion) => {
  const { applied, setAll, sizes } = await setUp({ machineVersion });
  await Promise.all(setAll(300));
  expect([applied, sizes()]).toEqual([numbers(300), [128, 128, 44]]);
});

test('transactions share a batch with sets', async () => {
  const { kv, applied, sizes } = await setUp();
  const both = (value) => kv.transaction({ writes: ['j', 'k'].map((key) => ({ key, value })) });
  await Promise.all([kv.set('j', '0'), kv.set('k', '1'), both('2'), both('3')]);
  expect([applied, sizes()]).toEqual([numbers(4), [4]]);
});

describe('deletes', () => {
  const mixed = (kv) => [kv.delete('k'), kv.set('k', '0'), kv.delete('k'), kv.delete('k'), kv.set('k', '1')];
  const RESULTS = [false, expect.any(Number), true, false, expect.any(Number)];
  const hideVersions = () => mutate(MapMachine.prototype, 'indexOfWrite').mockReturnValue(undefined);

  test('share a batch once one has returned a version', async () => {
    const { kv, applied, sizes } = await setUp();
    expect([await Promise.all(mixed(kv)), applied, sizes()]).toEqual([RESULTS, ['0', 'delete', '1'], [1, 4]]);
  });

  test('are sent one after the other to a node that returns no version, as those of 3.0 do', async () => {
    hideVersions();
    const { kv, sizes } = await setUp();
    expect([await Promise.all(mixed(kv)), sizes()]).toEqual([RESULTS, [1, 1, 1, 1, 1]]);
  });

  test('end in doubt if they have shared a batch and return no version, and then share none for a while', async () => {
    const { kv, sizes } = await setUp();
    await kv.delete('k');
    const hidden = hideVersions();
    const results = await outcomes([kv.delete('k'), kv.set('k', '0'), kv.delete('k')]);
    expect(results).toEqual(['OUTCOME_UNKNOWN', 'done', 'OUTCOME_UNKNOWN']);
    hidden.mockRestore();
    await Promise.all(mixed(kv));
    movableClock()(61_000);
    await Promise.all(mixed(kv));
    expect(sizes()).toEqual([1, 3, 1, 1, 1, 1, 1, 1, 4]);
  });

  test.each([
    ['finds no key before a set', (kv) => [kv.set('k', '0'), kv.delete('k')]],
    ['removes a later value', (kv) => [kv.delete('k'), kv.set('k', '0')]],
  ])('do not succeed along with the set if a lost response has hidden that one %s', async (_, write) => {
    const { kv, node, propose } = await setUp();
    await kv.delete('k');
    propose.mockImplementationOnce(busy);
    loseResponse(node);
    expect(await outcomes(write(kv))).toEqual(['done', 'OUTCOME_UNKNOWN']);
  });
});

test("one key's backlog fails with BUSY at a limit of its own, and leaves room for other keys", async () => {
  const { kv, holdNext, setAll } = await setUp();
  const held = holdNext();
  const slow = kv.set('k', 'slow');
  await held;
  const calls = outcomes([slow, ...setAll(10_200)]);
  const others = await outcomes([kv.get('other'), kv.set('other', '0'), kv.set('other', '1')]);
  await kv.close();
  expect([others, (await calls).filter((code) => code === 'BUSY').length]).toEqual([Array(3).fill('done'), 73]);
});

test('the writes of several busy keys keep their order when batches fill up', async () => {
  const { kv } = await setUp();
  const write = (key) => Promise.all(numbers(100).map((value) => kv.set(key, value.padEnd(900))));
  for (const versions of await Promise.all(['a', 'b', 'c', 'd', 'e'].map(write)))
    expect(versions).toEqual(versions.toSorted((one, other) => one - other));
});

test('a renewal with a version, and a transaction that only has a condition on the key, do not wait', async () => {
  const { kv, holdNext } = await setUp();
  const version = await kv.set('lock', 'mine');
  const held = holdNext();
  const slow = kv.delete('lock');
  const release = await held;
  expect(await kv.renew('lock', { ttlMs: 60_000, version })).toBe(true);
  const fenced = await kv.transaction({ conditions: [{ key: 'lock', version }], writes: [{ key: 'k', value: '' }] });
  release();
  expect([fenced.succeeded, await slow]).toEqual([true, true]);
});

test('a waiting write that is aborted is never sent, and the next one still waits', async () => {
  const { kv, applied, holdNext } = await setUp();
  const [held, abort] = [holdNext(), new AbortController()];
  const first = kv.set('k', 'first');
  const release = await held;
  const calls = outcomes([first, kv.set('k', 'aborted', { signal: abort.signal }), kv.set('k', 'last')]);
  abort.abort({ code: 'aborted' });
  await kv.set('other', 'other');
  release();
  expect(await calls).toEqual(['done', 'aborted', 'done']);
  expect(applied).toEqual(['other', 'first', 'last']);
});

test.each([
  ['BUSY', 'has waited for most of its timeout', () => movableClock()(500_000), 'done'],
  ['DRIVER_CLOSED', 'waits when the client closes', (kv) => kv.close(), 'OUTCOME_UNKNOWN'],
])('a write fails unsent with %s if it %s', async (code, _, meanwhile, outcome) => {
  const { kv, applied, holdNext } = await setUp();
  const held = holdNext();
  const calls = outcomes([kv.set('k', 'first'), kv.delete('k')]);
  const release = await held;
  meanwhile(kv);
  release();
  expect([await calls, applied]).toEqual([[outcome, code], ['first']]);
});

describe('writes of one key that have shared a batch', () => {
  test.each([
    ['response is lost', loseResponse],
    [
      'request is refused',
      (node) => {
        node.fault = (response) => {
          node.fault = relay;
          rejects(429, 'BUSY')(response);
        };
      },
    ],
  ])('are applied once and in order if its %s', async (_, fail) => {
    const { node, applied, setAll, sizes } = await setUp();
    fail(node);
    const versions = await Promise.all(setAll(5));
    expect([applied, versions, sizes()[0]]).toEqual([numbers(5), [2, 3, 4, 5, 6], 5]);
  });

  test.each([
    ['applied', loseResponse],
    [
      'not applied',
      (node) => {
        node.fault = (response) => {
          node.fault = relay;
          response.destroy();
        };
      },
    ],
  ])('are repeated in a batch, with their ids, if the connection breaks and they were %s', async (_, fail) => {
    const { node, applied, setAll, batches } = await setUp();
    fail(node);
    // Batches would otherwise resume only after a backoff.
    movableClock()(500);
    await Promise.all(setAll(100));
    const [first, ...repetitions] = batches.map(({ calls }) => calls);
    expect([applied, repetitions.flat()]).toEqual([numbers(100), first]);
    expect(repetitions.length).toBeLessThan(20);
  });

  test('are repeated in order, and only once the first has ended, if the last ones are refused', async () => {
    const { kv, applied, propose, holdNext, setAll, sizes } = await setUp();
    const held = holdNext();
    propose.mockImplementationOnce(busy).mockImplementationOnce(busy);
    const calls = outcomes(setAll(3));
    const release = await held;
    await kv.set('other', 'other');
    release();
    expect([await calls, applied, sizes()]).toEqual([Array(3).fill('done'), ['other', '0', '1', '2'], [3, 1, 2]]);
  });

  /** The node refuses the first two writes at once, and applies the third after it has reported that. */
  async function afterRefusals(options = {}) {
    const { kv, applied, propose, holdNext, setAll } = await setUp(options);
    propose.mockImplementationOnce(busy).mockImplementationOnce(busy);
    const held = holdNext();
    const calls = outcomes(setAll(3));
    const release = await held;
    await kv.get('k');
    release();
    return [await calls, applied];
  }

  test.each([
    [2, 'BUSY'],
    [4, 'OUTCOME_UNKNOWN'],
  ])('are not repeated over a later one: at machine version %i they fail with %s', async (machineVersion, code) => {
    expect(await afterRefusals({ machineVersion })).toEqual([[code, code, 'done'], ['2']]);
  });

  test('mutant: if they are, a refused write replaces a later one', async () => {
    mutate(WriteTurn.prototype, 'isOvertaken').mockResolvedValue(false);
    const { applied, propose, setAll } = await setUp();
    propose.mockImplementationOnce(busy);
    await outcomes(setAll(2));
    expect(applied).toEqual(['1', '0']);
  });

  /** As on a follower whose first proposal is lost on its way to the leader, and is sent again. */
  async function afterReordering() {
    const { applied, holdNext, setAll } = await setUp();
    const held = holdNext();
    const calls = outcomes(setAll(2));
    const release = await held;
    await until(() => applied.length > 0);
    release();
    return [await calls, applied];
  }

  test('do not both succeed if the node has reordered them', async () => {
    expect(await afterReordering()).toEqual([
      ['done', 'OUTCOME_UNKNOWN'],
      ['1', '0'],
    ]);
  });

  test('do not both succeed if a lost response has hidden that only the first was refused', async () => {
    const { node, applied, propose, setAll } = await setUp();
    propose.mockImplementationOnce(busy);
    loseResponse(node);
    expect([await outcomes(setAll(2)), applied]).toEqual([
      ['done', 'OUTCOME_UNKNOWN'],
      ['1', '0'],
    ]);
  });

  test('mutant: unless their versions are compared, both succeed', async () => {
    mutate(WriteTurn.prototype, 'checkOrder').mockReturnValue();
    expect((await afterReordering())[0]).toEqual(['done', 'done']);
  });
});

// call() and locate() in simulated time (docs/internals/groups.md, rule G28). Hosts a to e; the group `g` is on a, b and c.
import { inspect } from 'node:util';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { CallRouter } from '../../src/host/calls/call-router.ts';
import { CallServer } from '../../src/host/calls/call-server.ts';
import { GraftError, ReplicatedMap } from '../../src/replica/index.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { Hosts } from './hosts.ts';

afterEach(() => void vi.restoreAllMocks());

const IDS = ['a', 'b', 'c', 'd', 'e'];
const codeOf = ({ code }) => code;
const increment = (map) => map.update('n', (n = 0) => n + 1);

/** `world.serve` may be replaced. `runs` has the host of each run. */
async function start({ voters = ['a', 'b', 'c'], ...options } = {}) {
  const world = { runs: [], serve: increment };
  const serve = (map, request, name) => {
    world.runs.push(map.replica.election.id);
    return world.serve(map, request, name);
  };
  const hosts = await Hosts.start({ serve, timeoutMs: 4_000, ...options }, IDS);
  const call = (id, request, given, name = 'g') => hosts.settle(hosts.host(id).call(name, request, given));
  expect(await call('e', null, { voters })).toBe(1);
  await hosts.clock.advance(300);
  world.runs.length = 0;
  const [first] = (await hosts.host('e').locate('g')).hosts;
  const slowly = async (map) => {
    await timePassed(hosts.clock, 300);
    return await increment(map);
  };
  return Object.assign(world, { hosts, call, first, slowly });
}

/** Calls without a pause through each of `ids`. The result stops that, and returns the codes of the failures. */
function load({ hosts, runs }, ids) {
  const [results, failures] = [[], []];
  let isOver = false;
  const loops = ids.map(async (id) => {
    while (!isOver && failures.length === 0) {
      await hosts
        .host(id)
        .call('g', null)
        .then(
          (n) => results.push(n),
          (error) => failures.push(error.code),
        );
    }
  });
  return async () => {
    isOver = true;
    await hosts.settle(Promise.all(loops));
    if (failures.length === 0) expect(results.sort((x, y) => x - y)).toEqual(runs.map((_, at) => at + 2));
    return failures;
  };
}

test('every host reaches the preferred leader, and locate() and NOT_HERE name the hosts', async () => {
  const { hosts, call, runs, first } = await start();
  for (const id of IDS) await call(id);
  expect(runs).toEqual(IDS.map(() => first));
  expect(hosts.leadersOf('g')).toEqual([first]);
  const location = await hosts.host('d').locate('g');
  expect(location.hosts).toEqual(location.target);
  expect([...location.hosts].sort()).toEqual(['a', 'b', 'c']);
  await expect(hosts.get('d', 'g', 'n')).rejects.toMatchObject({ code: 'NOT_HERE', hosts: ['a', 'b', 'c'] });
  expect(await hosts.settle(hosts.host('d').locate('other')).catch(codeOf)).toBe('UNKNOWN_GROUP');
  expect(await call('d', null, { create: false }, 'other').catch(codeOf)).toBe('UNKNOWN_GROUP');
  expect(await call('d', null, { copies: 3 }, 'other')).toBe(1);
  expect((await hosts.host('d').locate('other')).target).toHaveLength(3);
  expect(await call('d', null, { craete: false }).catch(codeOf)).toBe('INVALID_OPTION');
  await expect(hosts.start('f', { serve: 1 })).rejects.toThrow('serve is 1');
});

describe.each([
  ['local', 'a'],
  ['remote', 'e'],
])('a %s call', (_where, id) => {
  test('passes through JSON, and its error says whether it ran', async () => {
    const world = await start({ voters: ['a'] });
    const { call, runs } = world;
    const invalid = [
      [1n, 'INVALID_VALUE'],
      [new Map(), 'INVALID_VALUE'],
      [() => 1, 'INVALID_VALUE'],
      ['x'.repeat(1e6), 'COMMAND_TOO_LARGE'],
    ];
    for (const [value, code] of invalid) {
      world.serve = () => value;
      expect(await call(id, value).catch(codeOf)).toBe(code);
      const message = expect.stringContaining('ran on host a, but its response cannot be delivered');
      await expect(call(id)).rejects.toMatchObject({ code: 'CALL_FAILED', message, cause: { code } });
      expect(runs.splice(0)).toEqual(['a']);
    }
    world.serve = (map) => increment(map).then(() => Promise.reject(new GraftError('BUSY', 'later')));
    const error = await call(id).catch((thrown) => thrown);
    expect([error.code, error.cause.code, error.cause instanceof GraftError, runs]).toEqual([
      'CALL_FAILED',
      'BUSY',
      true,
      ['a'],
    ]);
    world.serve = () => Promise.reject(undefined);
    expect(await call(id).catch(codeOf)).toBe('CALL_FAILED');
    world.serve = (_map, request) => request;
    for (const value of [undefined, null, { error: 'é' }]) expect(await call(id, value)).toEqual(value);
    world.serve = (_map, request, name) => [typeof request, name, new Date(0)];
    expect(await call(id, new Date(0))).toEqual(['string', 'g', '1970-01-01T00:00:00.000Z']);
  });

  test('logs the causes of an error on the serving host, if the caller does not get them', async () => {
    const logger = { debug() {}, info() {}, warn: vi.fn(), error: vi.fn() };
    const world = await start({ voters: ['a'], logger });
    logger.warn.mockClear();
    const cause = new Error('postgres://ada:hunter2@db has no such column');
    for (const error of [new Error('sold out'), cause, new Error('the query failed', { cause })]) {
      world.serve = () => Promise.reject(error);
      await expect(world.call(id)).rejects.toMatchObject({ code: 'CALL_FAILED', cause: { message: error.message } });
    }
    expect(logger.warn.mock.calls.map(([text]) => text)).toEqual([
      expect.stringMatching(/\/a: serve threw for group "g", caused by: postgres.* has no such column$/),
    ]);
    expect(inspect(logger.warn.mock.calls, { depth: 8 })).not.toContain('hunter2');
    expect(logger.error).not.toHaveBeenCalled();
  });

  test("logs neither a query's parameters nor a flood, and finds the cause behind a long query", async () => {
    const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} };
    const world = await start({ voters: ['a'], logger });
    world.serve = (_map, reason) => Promise.reject(new Error('hunter2, '.repeat(500), { cause: new Error(reason) }));
    const loggedFor = async (reasons) => {
      logger.warn.mockClear();
      for (const reason of reasons) await world.call(id, reason).catch(codeOf);
      return logger.warn.mock.calls.map(([text]) => text.replace(/.*"g", caused by: /, ''));
    };
    expect(await loggedFor(['taken', 'taken', 'no table', 'taken'])).toEqual(['taken', 'no table']);
    expect(await loggedFor(Array.from({ length: 20 }, (_, row) => `row ${row}`))).toHaveLength(14);
    await world.hosts.clock.advance(60_000);
    expect(await loggedFor(['taken'])).toEqual(['taken']);
  });

  test('that hangs has an unknown outcome after an abort, the timeout or close(), and is not repeated', async () => {
    const world = await start({ voters: ['a'], timeoutMs: 1_500 });
    const { hosts, call, runs } = world;
    const aborts = new AbortController();
    const { signal } = aborts;
    world.serve = () => new Promise(() => aborts.abort('enough'));
    await expect(call(id, null, { signal })).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', cause: 'enough' });
    await expect(call(id, null, { signal })).rejects.toBe('enough');
    expect(await call(id).catch(codeOf)).toBe('OUTCOME_UNKNOWN');
    const last = hosts.host(id).call('g').catch(codeOf);
    await hosts.settle(hosts.host(id).close());
    expect([await last, await call(id).catch(codeOf), runs.length]).toEqual(['OUTCOME_UNKNOWN', 'NODE_CLOSED', 3]);
  });

  test('finishes although its own host closes', async () => {
    const world = await start({ voters: ['a'] });
    const host = world.hosts.host(id);
    world.serve = world.slowly;
    expect(await world.hosts.settle(Promise.all([host.call('g'), host.close()]))).toEqual([2, undefined]);
  });
});

test('waiting and running calls are bounded, and a group that hangs leaves room for others', async () => {
  const world = await start({ voters: ['a'], timeoutMs: 1_500 });
  const { hosts, call, runs } = world;
  world.serve = (_map, _request, name) => (name === 'g' ? new Promise(() => undefined) : 'served');
  const calls = Array.from({ length: 18 }, () => hosts.host('a').call('g', 'x'.repeat(990_000)).catch(codeOf));
  expect(await call('a', null, { voters: ['a'] }, 'other')).toBe('served');
  expect(await hosts.settle(Promise.all(calls))).toEqual([...Array(17).fill('OUTCOME_UNKNOWN'), 'BUSY']);
  await expect(call('e')).rejects.toThrow(/did not run.*host a has too many running calls/);
  expect(runs).toHaveLength(18);
});

test('a call to a group without a quorum does not run, and names the obstacle on each host', async () => {
  const { hosts, call, runs } = await start();
  for (const id of ['a', 'b']) hosts.kill(id);
  await hosts.clock.advance(1_500);
  const message = expect.stringMatching(/did not run.*host c knows no leader.*host a is unreachable/);
  await expect(call('e')).rejects.toMatchObject({ code: 'NO_LEADER', message });
  expect(runs).toEqual([]);
});

test('the calls that wait for a group share their retries, and all run when it is back', async () => {
  const world = await start({ voters: ['a', 'b'], timeoutMs: 10_000 });
  const { hosts, runs } = world;
  world.serve = (_map, request) => timePassed(hosts.clock, 1_000).then(() => request);
  hosts.kill('a');
  await hosts.clock.advance(1_500);
  const offers = vi.spyOn(CallServer.prototype, 'obstacleOf');
  const requests = [...Array(50).keys()];
  const calls = Promise.all(requests.map((request) => hosts.host('e').call('g', request)));
  await hosts.clock.advance(2_000);
  expect(offers.mock.calls.length).toBeLessThan(2 * requests.length);
  await hosts.start('a');
  expect([await hosts.settle(calls), runs.length]).toEqual([requests, requests.length]);
});

test('a creation with an unknown outcome is a call that did not run', async () => {
  const { hosts, call } = await start();
  hosts.network.isolate('e');
  await expect(call('e', null, {}, 'new')).rejects.toMatchObject({
    code: 'NO_LEADER',
    cause: { code: 'OUTCOME_UNKNOWN' },
  });
});

test.each([
  ['has no serve', { serve: undefined }],
  ['cannot start its copy', { start: () => Promise.reject(new Error('down')) }],
])('a host that %s is passed over', async (_what, options) => {
  const { hosts, call, first } = await start();
  hosts.kill(first);
  await hosts.start(first, options);
  await hosts.clock.advance(1_500);
  expect([await call('e'), await call(first)]).toEqual([2, 3]);
});

test('without forwarding, a call finds the leader', async () => {
  const { hosts, call, first, runs } = await start({ forward: false, balance: false });
  const other = first === 'a' ? 'b' : 'a';
  await hosts.handTo(other, 'g');
  expect([await call('e'), runs]).toEqual([2, [other]]);
});

test('a caller whose catalogue has missed a move runs its call once, on the new host (cockroach 31013)', async () => {
  const { hosts, call, runs } = await start({ voters: ['a'] });
  await hosts.handTo('c');
  hosts.cut('c', 'e');
  await hosts.settle(hosts.host('a').move('g', { voters: ['b'] }));
  await hosts.until(() => hosts.host('a').peek('g') === undefined);
  expect((await hosts.host('e').locate('g')).hosts).toEqual(['a']);
  expect([await call('e'), runs]).toEqual([2, ['b']]);
});

test('calls work without a quorum of the catalogue, also after all hosts have restarted (scylladb 21969)', async () => {
  const { hosts, call } = await start({ voters: ['a'] });
  for (const id of ['b', 'c', 'd']) hosts.kill(id);
  await hosts.clock.advance(1_500);
  expect(await call('e')).toBe(2);
  hosts.kill('e');
  await hosts.start('e');
  expect(await call('e')).toBe(3);
  for (const id of ['a', 'e']) hosts.kill(id);
  for (const id of ['a', 'e']) await hosts.start(id);
  expect([await call('e', null, { create: false }), await call('a')]).toEqual([4, 5]);
  await expect(call('e', null, {}, 'new')).rejects.toThrow(/did not run.*the catalogue has no leader/);
});

test('no call fails while a copy is refilled and its host is removed', async () => {
  const world = await start();
  const { hosts, first } = world;
  world.serve = world.slowly;
  const stop = load(world, ['d', 'e']);
  await hosts.settle(hosts.host(first).refill('g'));
  await hosts.clock.advance(500);
  await hosts.settle(hosts.host('e').members.remove(first));
  expect(await stop()).toEqual([]);
});

describe.each([
  ['with the rule', false],
  ['in the mutant', true],
])('%s', (_which, isMutant) => {
  const mutate = ({ prototype }, rule, result) => isMutant && vi.spyOn(prototype, rule).mockReturnValue(result);

  test('a call whose host falls silent goes to no other', async () => {
    const world = await start();
    const { hosts, call, first } = world;
    mutate(CallRouter, 'mayTryElsewhere', true);
    world.serve = (map) => increment(map).finally(() => hosts.cut(first, 'e'));
    expect(await call('e').catch(codeOf)).toBe(isMutant ? 3 : 'OUTCOME_UNKNOWN');
    expect(await hosts.get('a', 'g', 'n')).toBe(isMutant ? 3 : 2);
  });

  test('a copy that is still joining leaves the call to another (cockroach 31013)', async () => {
    const { hosts, call, first, runs } = await start();
    hosts.loseDisk(first);
    await hosts.clock.advance(1_500);
    const startUnheard = (options) => {
      vi.spyOn(options.rpc, 'sendToAddress').mockReturnValue(undefined);
      vi.spyOn(options.rpc, 'receive').mockReturnValue(true);
      return ReplicatedMap.start(options);
    };
    await hosts.start(first, { start: startUnheard });
    await hosts.until(() => hosts.host(first).peek('g') !== undefined);
    await hosts.clock.advance(500);
    mutate(CallServer, 'obstacleOf', undefined);
    mutate(CallServer, 'tryRead', undefined);
    expect((await hosts.host('d').locate('g')).hosts[0]).toBe(first);
    expect([await call('d').catch(() => 'failed'), runs.length]).toEqual([isMutant ? 'failed' : 2, 1]);
  });

  test('a call does not reach a group that its caller knows to be removed', async () => {
    const { hosts, call } = await start({ voters: ['a'] });
    await hosts.handTo('c');
    hosts.cut('c', 'a');
    await hosts.settle(hosts.host('e').remove('g', { force: true }));
    mutate(CallServer, 'isMeant', true);
    expect(await call('e', null, { voters: ['a'] }).catch(codeOf)).toBe(isMutant ? 2 : 'NO_LEADER');
  });

  test('no call fails while its group moves', async () => {
    const world = await start();
    const { hosts } = world;
    mutate(CallServer, 'drainMember', Promise.resolve());
    world.serve = world.slowly;
    const stop = load(world, ['a', 'e']);
    for (const voters of [['d', 'e'], ['a']]) {
      await hosts.settle(hosts.host('e').move('g', { voters }));
      await hosts.until(() => `${hosts.membersOf('g')}` === `${voters}`);
    }
    expect((await stop())[0]).toBe(isMutant ? 'CALL_FAILED' : undefined);
  });

  test('no call fails while the hosts of its group restart in turn', async () => {
    const world = await start();
    const { hosts } = world;
    mutate(CallRouter, 'drain', Promise.resolve());
    world.serve = world.slowly;
    const stop = load(world, ['d', 'e']);
    for (const id of ['a', 'b', 'c']) {
      await hosts.settle(hosts.host(id).close());
      await hosts.clock.advance(400);
      await hosts.start(id);
      await hosts.clock.advance(1_500);
    }
    expect((await stop())[0]).toBe(isMutant ? 'OUTCOME_UNKNOWN' : undefined);
  });
});

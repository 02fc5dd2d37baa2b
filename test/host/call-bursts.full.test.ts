// Bursts of calls on a link that they saturate (docs/internals/groups.md, rule G28), in simulated time.
import { expect, test } from 'vitest';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { Hosts } from './hosts.ts';

/** The link carries 10 of these a second. */
const LARGE = 'x'.repeat(50_000);

/** Each host leads the group of its own name. */
async function start(respond) {
  let runs = 0;
  const serve = (_map, request) => {
    runs++;
    return respond(request, hosts.clock);
  };
  const hosts = await Hosts.start({ serve, timeoutMs: 3_000 }, ['a', 'b']);
  for (const id of hosts.ids) await hosts.settle(hosts.host(id).open(id, { voters: [id] }));
  await hosts.clock.advance(300);
  hosts.network.setConditions({ delayMs: 1, bytesPerSecond: 500_000 });
  const changes = [];
  for (const id of hosts.ids) hosts.host(id).election.on('stateChange', (change) => changes.push(change));
  /** Counts the outcomes, and checks that only the successful calls have run and that heartbeats got through. */
  const burst = async (length: number, request: string, routes = ['ab']) => {
    runs = 0;
    const calls = routes.flatMap(([from, to]) => Array.from({ length }, () => hosts.host(from).call(to, request)));
    const counts = { done: 0 };
    for (const { reason: { code = 'done' } = {} } of await hosts.settle(Promise.allSettled(calls)))
      counts[code] = (counts[code] ?? 0) + 1;
    expect({ runs, changes }).toEqual({ runs: counts.done, changes: [] });
    return counts;
  };
  return { hosts, burst };
}

test.each([
  ['requests', LARGE, ''],
  ['responses', '', LARGE],
])('large %s use the link, and those that do not fit into the timeout do not run', async (_what, request, response) => {
  const { burst } = await start(() => response);
  const { done, ...failures } = await burst(80, request);
  expect(done).toBeGreaterThanOrEqual(28);
  expect(Object.keys(failures)).toEqual(['NO_LEADER']);
});

test('requests and responses share the link in both directions', async () => {
  const { burst } = await start((request) => request);
  expect(await burst(12, LARGE, ['ab', 'ba'])).toEqual({ done: 24 });
});

test('slow calls run concurrently, and the caller waits beyond the timeout for their queued responses', async () => {
  const { burst } = await start((_request, clock) => timePassed(clock, 2_000).then(() => LARGE));
  expect(await burst(40, '')).toEqual({ done: 40 });
});

test('each call of a burst has the whole timeout for serve', async () => {
  const { burst } = await start((_request, clock) => timePassed(clock, 2_950));
  expect(await burst(200, '')).toEqual({ done: 200 });
});

test.each(['a', 'b'])('each call of a burst has the whole timeout for serve although %s closes', async (id) => {
  const { hosts } = await start((_request, clock) => timePassed(clock, 2_950).then(() => 'done'));
  const calls = Array.from({ length: 200 }, () =>
    hosts
      .host('a')
      .call('b', '')
      .catch(({ code }) => code),
  );
  await hosts.clock.advance(30);
  await hosts.settle(hosts.host(id).close());
  expect(new Set(await hosts.settle(Promise.all(calls)))).toEqual(new Set(['done']));
});

test.each([
  ['requests', LARGE, ''],
  ['responses', '', LARGE],
  ['requests and responses', LARGE, LARGE],
])('the window for large %s grows after the route has become longer', async (_what, request, response) => {
  const { hosts, burst } = await start(() => response);
  await burst(2, request);
  hosts.network.setConditions({ delayMs: 120, bytesPerSecond: 100_000_000 });
  await hosts.clock.advance(21_000);
  expect(await burst(60, request)).toEqual({ done: 60 });
});

// What the groups of a host do not send, since thousands of them would send it at once (rules G8 and G11).
import { expect, test } from 'vitest';
import { decodeBundle } from '../../src/host/wire/codec.ts';
import { decodeReplicaMessage } from '../../src/replica/wire/codec.ts';
import { publishedIn } from '../../src/testing/network/memory-channel.ts';
import { Hosts } from './hosts.ts';

/** Collects the kinds of the log messages that groups send from now on. */
function watchKinds(hosts) {
  const kinds = [];
  hosts.network.tap(({ kind: event, bytes, message }) => {
    if (event !== 'sent') return;
    const { subject, payload } = message === undefined ? publishedIn(bytes) : {};
    if (!subject?.endsWith('.host.groups')) return;
    for (const frame of decodeBundle(payload).frames) {
      const { kind, hello } = decodeReplicaMessage(frame.payload);
      kinds.push((hello && 'hello') ?? kind);
    }
  });
  return kinds;
}

async function restingHosts() {
  const hosts = await Hosts.start({ balance: false });
  await hosts.create(6);
  await hosts.untilResting();
  await hosts.clock.advance(5_000);
  return hosts;
}

test('after a pause that ends all leases, the groups elect again without hellos and comparisons', async () => {
  const hosts = await restingHosts();
  const kinds = watchKinds(hosts);
  for (const { clock } of hosts.processes.values()) clock.pause();
  await hosts.clock.advance(1_000);
  for (const { clock } of hosts.processes.values()) clock.resume();
  await hosts.untilResting();
  expect([...new Set(kinds)].sort()).toEqual(['acknowledgement', 'appendRequest']);
});

test('while messages take over a second, only a few groups retry, so that overloaded hosts can recover', async () => {
  const hosts = await Hosts.start({ balance: false });
  await hosts.create(40);
  await hosts.untilResting();
  hosts.network.setConditions({ delayMs: 1_100 });
  await hosts.clock.advance(9_000);
  const kinds = watchKinds(hosts);
  await hosts.clock.advance(2_000);
  for (const id of hosts.ids) expect(hosts.host(id).status().queued).toBeGreaterThanOrEqual(38);
  // If a hello made a waiting group repeat its own, all 120 copies would greet both peers every second.
  expect(kinds.filter((kind) => kind === 'hello').length).toBeLessThan(120);
  hosts.network.setConditions({ delayMs: 1 });
  await hosts.untilResting();
});

test('a host that reaches no peer does not take the lack of late beats for spare capacity', async () => {
  const hosts = await Hosts.start({ balance: false });
  await hosts.create(40);
  await hosts.untilResting();
  hosts.network.isolate('a');
  await hosts.clock.advance(5_000);
  expect(hosts.host('a').status().queued).toBeGreaterThanOrEqual(40 - 16);
});

test('a group that was created while a host is down falls silent too', async () => {
  const hosts = await restingHosts();
  hosts.kill('c');
  await hosts.settle(
    hosts
      .host('a')
      .open('new')
      .then((map) => map.set('k', 1)),
  );
  await hosts.untilResting();
  await hosts.clock.advance(3_000);
  const kinds = watchKinds(hosts);
  await hosts.clock.advance(5_000);
  expect(kinds).toEqual([]);
});

test.each(['a', 'b', 'c'])('the first write to a new group, on %s, waits for no retry', async (id) => {
  const hosts = await restingHosts();
  const startMs = hosts.clock.nowMs();
  await hosts.settle(
    hosts
      .host(id)
      .open('new')
      .then((map) => map.set('k', 1)),
  );
  expect(hosts.clock.nowMs() - startMs).toBeLessThan(50);
});

test('when the shared log is cleaned, a cold group trades its entries for a snapshot', async () => {
  const hosts = await Hosts.start({}, ['a']);
  const [cold, hot] = await hosts.settle(Promise.all(['cold', 'hot'].map((name) => hosts.host('a').open(name))));
  const fill = async (map, writes) => {
    for (let count = 0; count < writes; count++) await map.set('k', `${count}`.repeat(1_000));
  };
  await hosts.settle(fill(cold, 60));
  await hosts.settle(fill(hot, 500));
  await hosts.clock.advance(1_000);
  // The entries of the two groups take 1.5 MB.
  expect(hosts.host('a').status().diskBytes).toBeLessThan(500_000);
  hosts.kill('a');
  await hosts.start('a');
  expect(await hosts.get('a', 'cold', 'k')).toBe('59'.repeat(1_000));
});

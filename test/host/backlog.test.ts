// A copy that has many commands to apply (docs/internals/groups.md, rules G13 and G28), in simulated time.
import { expect, test } from 'vitest';
import { Replica } from '../../src/replica/index.ts';
import { Hosts } from './hosts.ts';

const COMMAND_MS = 20;
/** It takes a slow host 12 s. */
const BACKLOG = 600;

/** A call proposes some commands to the group `g`, and returns the host on which it ran. */
async function start(options = {}) {
  const slow = new Set<string>();
  const startGroup = (given) => {
    const apply = () => void (slow.has(given.id) && hosts.processes.get(given.id)?.cpu.spend(COMMAND_MS));
    return Replica.start({ ...given, machine: { apply, snapshot: () => new Uint8Array(), restore: () => undefined } });
  };
  const serve = (replica, length) =>
    Promise.all(Array.from({ length }, () => replica.propose(1))).then(() => replica.id);
  const hosts = await Hosts.start({ start: startGroup, serve, timeoutMs: 3_000, ...options });
  await hosts.settle(hosts.host('a').call('g', 1));
  await hosts.untilResting();
  const [preferred, second, third] = (await hosts.host('a').locate('g')).hosts;
  const call = (commands = 1) => hosts.settle(hosts.host(third).call('g', commands));
  const electionOf = (id: string) => hosts.host(id).peek('g')?.election;
  const leader = () => hosts.ids.find((id) => electionOf(id)?.isLeader());
  return { hosts, slow, call, electionOf, leader, preferred, second, third };
}

/** The preferred leader misses the backlog, and has been applying it for 2.5 s. */
async function afterAbsence(absence: 'restart' | 'partition', options = {}) {
  const cluster = await start(options);
  const { hosts, slow, call, leader, preferred, second } = cluster;
  if (absence === 'restart') hosts.kill(preferred);
  else hosts.network.isolate(preferred);
  await hosts.until(() => leader() === second);
  await hosts.clock.advance(1_000);
  await call(BACKLOG);
  slow.add(preferred);
  if (absence === 'restart') await hosts.start(preferred);
  else hosts.network.heal();
  await hosts.clock.advance(2_500);
  return cluster;
}

test.each(['restart', 'partition'] as const)(
  'after a %s, a host leads and serves only when it has applied its backlog',
  async (absence) => {
    const { hosts, call, leader, preferred, second } = await afterAbsence(absence);
    for (let seconds = 0; seconds < 8; seconds++) {
      expect([await call(), leader()]).toEqual([second, second]);
      await hosts.clock.advance(1_000);
    }
    await hosts.until(() => leader() === preferred);
    expect(await call()).toBe(preferred);
  },
);

test.each(['crashes', 'closes'])('if the leader %s, the copy without a backlog succeeds it', async (how) => {
  const { hosts, call, leader, second, third } = await afterAbsence('restart');
  if (how === 'closes') await hosts.settle(hosts.host(second).close());
  hosts.kill(second);
  await hosts.until(() => leader() !== undefined);
  expect(leader()).toBe(third);
  // A call could still go to the dead host, until that counts as silent.
  await hosts.clock.advance(1_000);
  expect(await call()).toBe(third);
});

test('a copy that becomes the leader despite its backlog leaves the calls to a follower, and hands over', async () => {
  const { hosts, call, electionOf, leader, preferred, second } = await afterAbsence('restart');
  await hosts.settle(electionOf(second).transfer({ to: preferred }));
  expect(await call()).toBe(second);
  await hosts.until(() => leader() === second, 5_000);
});

test('after a restart of all hosts, the group has a leader at once, and serves when a copy has applied the log', async () => {
  const { hosts, slow, call, leader } = await start({ timeoutMs: 20_000 });
  await call(BACKLOG / 2);
  for (const id of hosts.voters) {
    hosts.kill(id);
    slow.add(id);
  }
  await Promise.all(hosts.voters.map((id) => hosts.start(id)));
  await hosts.until(() => leader() !== undefined, 4_000);
  await hosts.clock.advance(2_000);
  expect(hosts.ids).toContain(await call());
});

test('a leader that stays behind its own entries keeps leading and serving', async () => {
  const { hosts, slow, call, electionOf, preferred, third } = await start({ timeoutMs: 20_000 });
  const { term } = electionOf(preferred);
  slow.add(preferred);
  const proposals = Array.from({ length: BACKLOG }, () => hosts.host(third).peek('g').propose(1));
  await hosts.clock.advance(3_000);
  expect(await call()).toBe(preferred);
  await hosts.settle(Promise.all(proposals));
  expect(electionOf(preferred).term).toBe(term);
});

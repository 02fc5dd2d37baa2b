// Steps and checks that the tests of restore, refill, move and host removal share. They use only the public API.
import { buffer } from 'node:stream/consumers';
import { expect } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.ts';

export const FIVE_HOSTS = ['a', 'b', 'c', 'd', 'e'];

/** Long enough for the others to notice that a host is down, and to replace its leaders. */
export const FAILOVER_MS = 2_500;

/** Resolves with `ok`, or with the code of the error. */
export function outcomeOf(promise) {
  return promise.then(
    () => 'ok',
    (error) => error.code ?? error.message,
  );
}

/** Follows a call that may never settle, because its host is killed. */
export function track(promise) {
  const call = { outcome: 'pending' };
  void outcomeOf(promise).then((outcome) => (call.outcome = outcome));
  return call;
}

/** Writes the key `plan` through a host, and creates the group if necessary. */
export async function write(hosts, id, name, value, options = {}) {
  const map = await hosts.settle(hosts.host(id).open(name, options));
  await hosts.settle(map.set('plan', value));
}

export function backupOf(hosts, id, name) {
  return hosts.settle(hosts.host(id).snapshot(name).then(buffer));
}

/** Checks the key `plan` with a linearizable read on each of these hosts. */
export async function expectPlan(hosts, name, value, ids = hosts.ids) {
  for (const id of ids) expect(await hosts.get(id, name, 'plan'), `${name} on ${id}`).toBe(value);
}

/** The hosts that run a replica of the group. */
export function holdersOf(hosts, name) {
  return hosts.ids.filter((id) => hosts.host(id).peek(name) !== undefined);
}

/** Like `Hosts.until`, for a condition that is too expensive to check after every event. */
export async function eventually(hosts, condition) {
  for (let waitedMs = 0; waitedMs < 60_000 && !condition(); waitedMs += 50) await hosts.clock.advance(50);
  await hosts.until(condition, 0);
}

/** Waits until exactly these hosts are members of the group, all as voters, and no other host runs it. */
export function untilPlaced(hosts, name, voters) {
  const running = voters.filter((id) => hosts.ids.includes(id));
  const isPlaced = () => `${hosts.membersOf(name)}` === `${voters}` && `${holdersOf(hosts, name)}` === `${running}`;
  return eventually(hosts, isPlaced).catch((cause) => {
    const found = `the members [${hosts.membersOf(name)}] and replicas on [${holdersOf(hosts, name)}]`;
    throw new Error(`${name} should be on [${voters}], and has ${found}`, { cause });
  });
}

/** The distinct problems that any host reports, as `name: problem`. */
export function problemsOf(hosts) {
  const unhealthy = hosts.ids.flatMap((id) => hosts.host(id).status().unhealthy);
  return [...new Set(unhealthy.map(({ name, problem }) => `${name}: ${problem}`))].sort();
}

export function untilHealthy(hosts) {
  return eventually(hosts, () => problemsOf(hosts).length === 0);
}

/** The hosts that vote in the catalogue, as far as one host knows. */
export function votingHosts(hosts, id) {
  const members = hosts.host(id).members.peek();
  return members.flatMap((member) => (member.role === 'voter' ? [member.id] : [])).sort();
}

/** Lets the replicas compare their checksums, and checks that every host runs, with this version of the catalogue. */
export async function expectAgreement(hosts, version) {
  await hosts.clock.advance(3_000);
  const faults = /DIVERGED|DIFFER|MISMATCH|CORRUPT|INTERNAL|MACHINE|MALFORMED/;
  expect(hosts.errors.filter(({ code }) => faults.test(code))).toEqual([]);
  for (const id of hosts.ids) {
    const { state, replica } = hosts.host(id).election.status();
    expect([state === 'CLOSED', replica.machineVersion ?? 1], id).toEqual([false, version]);
  }
}

export async function addHost(hosts, id) {
  const [via] = hosts.ids;
  await hosts.start(id);
  await hosts.settle(hosts.host(via).members.add(id));
  await eventually(hosts, () => hosts.ids.every((each) => votingHosts(hosts, each).includes(id)));
}

/** Delays the `start` function on chosen hosts. They stay reachable, but their new replicas do not join. */
export class StartGate {
  #held = new Map();

  start = async (options) => {
    const waiters = this.#held.get(options.id);
    if (waiters !== undefined) await new Promise((resolve) => waiters.push(resolve));
    return await ReplicatedMap.start(options);
  };

  hold(...ids) {
    for (const id of ids) this.#held.set(id, []);
  }

  isWaiting(id) {
    return this.#held.get(id)?.length > 0;
  }

  release(...ids) {
    for (const id of ids) {
      for (const resume of this.#held.get(id)) resume();
      this.#held.delete(id);
    }
  }
}

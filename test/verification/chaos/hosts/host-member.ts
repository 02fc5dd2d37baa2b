// A ReplicaHost with some clients, in a process of its own.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ReplicaHost } from '../../../../src/replica/index.ts';
import { nowUs } from '../../processes/clock.ts';
import type { MemberAnswer } from '../member-life.ts';
import { type HostMemberSettings, joinTargets } from '../member-settings.ts';
import { codeOf, runProcess } from '../run-process.ts';
import { GroupClients, type MapHost } from './group-clients.ts';
import { CREATED, type HostRequest, nameOf } from './requests.ts';

/** How many groups an operator's request works on at a time. */
const AT_ONCE = 64;
/** A temporary group, from which the backups are taken. */
const SOURCE = 'source';
const SAMPLE_LEASES_EVERY_MS = 20;
/** The leases of all groups are sampled less often if there are many. */
const LEASES_PER_MS = 10;

await runProcess(async (settings: HostMemberSettings, { rpc, history }) => {
  const { id, founders, directory, groups } = settings;
  const host: MapHost = await ReplicaHost.start<string>({
    cluster: { name: 'chaos', voters: founders },
    join: founders === undefined && joinTargets(settings),
    ...{ id, rpc, initialClusterState: 'new', directory, maxGroups: groups, timeoutMs: 60_000 },
    timings: settings.relaxed ? 'relaxed' : undefined,
    handler: { asyncError: ({ code, message }) => history.say({ kind: 'error', code, message }) },
  });
  history.say({ kind: 'started' });
  const clients = new GroupClients(host, history, groups);
  const all = Array.from({ length: groups }, (_, group) => group);
  const sampleLeases = (chosen: readonly number[]): void => {
    const atUs = nowUs();
    const led = chosen.flatMap((group) => {
      const token = host.peek(nameOf(group))?.replica.election.fencingToken;
      return token === undefined ? [] : [[group, token] as const];
    });
    if (led.length > 0) history.say({ kind: 'shards', atUs, untilUs: nowUs(), led });
  };
  const allEveryMs = Math.max(SAMPLE_LEASES_EVERY_MS, groups / LEASES_PER_MS);
  const timers = [setInterval(() => sampleLeases(all), allEveryMs)];
  if (allEveryMs > SAMPLE_LEASES_EVERY_MS) {
    timers.push(setInterval(() => sampleLeases(clients.inUse), SAMPLE_LEASES_EVERY_MS));
  }
  process.on('message', async (request: HostRequest) => {
    const answer: MemberAnswer = await carryOut(host, clients, request).then(
      (problem) => (problem === undefined ? {} : { result: problem }),
      (error) => ({ code: codeOf(error), result: String(error) }),
    );
    if (process.connected) process.send?.({ answer });
  });
  return async () => {
    for (const timer of timers) clearInterval(timer);
    await Promise.all([clients.end(), host.close()]);
  };
});

/** @returns what is still wrong, if the request asks for a state. */
async function carryOut(host: MapHost, clients: GroupClients, request: HostRequest): Promise<string | undefined> {
  switch (request.action) {
    case 'createGroups':
      return await forEach(request.groups, async ([group, value]) => {
        await (await host.open(nameOf(group))).set(CREATED, value);
      });
    case 'removeGroups':
      return await forEach(request.groups, (group) => host.remove(nameOf(group)));
    case 'readGroups':
      return await forEach(request.groups, (group) => clients.use(group, 'read'));
    case 'refillGroups':
      return await forEach(request.groups, (group) => host.refill(nameOf(group)));
    case 'moveGroups':
      return await forEach(request.groups, (group) => host.move(nameOf(group), { voters: request.voters }));
    case 'prepareBackups':
      for (const [, value] of request.groups) {
        await (await host.open(SOURCE)).set(CREATED, value);
        await writeFile(join(request.directory, value), await host.snapshot(SOURCE));
      }
      await host.remove(SOURCE);
      return undefined;
    case 'restoreGroups':
      return await forEach(request.groups, async ([group, value]) => {
        // Repeating a restore that has taken effect would discard acknowledged writes.
        if ((await (await host.open(nameOf(group), { create: false })).get(CREATED)) === value) return;
        await host.restore(nameOf(group), join(request.directory, value), { replace: true });
      });
    case 'awaitLocal':
      return host.status().local === request.count ? undefined : JSON.stringify(host.status());
    case 'removeHost':
      if (host.members.peek().some(({ id }) => id === request.host)) await host.members.remove(request.host);
      return undefined;
    case 'awaitLeaders':
      return withoutLeader(host, request);
    case 'awaitHealth':
      return unhealthy(host, request);
  }
}

/** Rejects only when all work has ended, so that a repeated request does not overlap this one. */
async function forEach<Item>(items: readonly Item[], work: (item: Item) => Promise<unknown>): Promise<undefined> {
  const queue = items.values();
  const worker = async (): Promise<void> => {
    for (const item of queue) await work(item);
  };
  for (const outcome of await Promise.allSettled(Array.from({ length: AT_ONCE }, worker))) {
    if (outcome.status === 'rejected') throw outcome.reason;
  }
  return undefined;
}

interface Expected {
  readonly groups: readonly number[];
  readonly hosts: readonly string[];
}

function withoutLeader(host: MapHost, { groups, hosts }: Expected): string | undefined {
  const wrong = groups.map(nameOf).filter((name) => !hosts.includes(host.peek(name)?.replica.election.leader ?? ''));
  return wrong.length === 0 ? undefined : `${wrong.length} groups, such as ${wrong[0]}, have no leader among ${hosts}`;
}

function unhealthy(host: MapHost, { groups, hosts }: Expected): string | undefined {
  const status = host.status();
  const isComplete = status.listed === groups.length && status.local === groups.length;
  if (!isComplete || status.unhealthy.length > 0 || status.retiring.length > 0) return JSON.stringify(status);
  const expected = hosts.map((id) => `${id} voter`).join();
  for (const name of [undefined, ...groups.map(nameOf)]) {
    const { election, members } = (name === undefined ? host : host.peek(name)?.replica) ?? {};
    const role = election?.status().replica?.role;
    const actual = members?.peek().map((member) => `${member.id} ${member.role}`);
    if (role !== 'voter' || actual?.sort().join() !== expected) {
      return `${name ?? 'the catalogue'} has the members ${actual}, and this host's role is ${role}`;
    }
  }
  return undefined;
}

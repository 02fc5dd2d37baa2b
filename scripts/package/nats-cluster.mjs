// Runs the README's election on three clustered nats-servers, which are restarted and killed one at a time.
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { NatsServer } from '../harness/nats-server.mjs';
import { freePort } from '../harness/ports.mjs';
import { check, expectEqual } from './check.mjs';
import { overlapsOf, ProbedInstance, untilAgreed, writeProbedProgram } from './probed-instance.mjs';
import { UserProject } from './user-project.mjs';

/** With the defaults, a busy machine can cost the leader its lease although no server has stopped. */
const TIMINGS = 'relaxed';
const ROUTES_TIMEOUT_MS = 60_000;

export function prepareNatsCluster(folder, tarball) {
  return UserProject.create(folder, [tarball, 'nats']);
}

export async function checkNatsCluster(user) {
  await check(
    'on three nats-servers, the leader outlasts their restarts and kills, and overlaps with no successor',
    async () => {
      const leases = new Map();
      const all = ['a', 'b', 'c'].map((id) => new ProbedInstance(id, user, leases));
      const servers = [];
      try {
        await startCluster(servers);
        writeProbedProgram(user, servers[0]);
        for (const each of all) await each.restart(TIMINGS, servers.map(({ url }) => url).join());
        await untilAgreed(all);
        const leader = all.find(({ leads }) => leads);
        const { term } = leader.report;

        // Every server has its turn, so each way of stopping hits the leader's connection at least once.
        for (const stop of ['retire', 'kill']) {
          for (const server of servers) {
            await server[stop]();
            await untilLeaseHasPassed(leader);
            const views = all.map(({ report }) => [stop, report.leader, report.term]);
            expectEqual(views, Array(all.length).fill([stop, leader.id, term]));
            await server.restart();
            await untilRouted(servers);
          }
        }

        await Promise.all([servers[0].kill(), leader.child.end('SIGKILL')]);
        const survivors = all.filter((each) => each !== leader);
        await untilAgreed(survivors);
        expectEqual(survivors[0].report.term > term, true);
        expectEqual(overlapsOf([...leases.values()]), []);
      } finally {
        await Promise.all([...all.map((each) => each.close()), ...servers.map((server) => server.stop())]);
      }
    },
  );
}

/** Adds each server to `servers` at once, so that the caller can stop it if the next one fails. */
async function startCluster(servers) {
  const ports = [await freePort(), await freePort(), await freePort()];
  const routes = ports.map((port) => `nats://127.0.0.1:${port}`).join(', ');
  for (const port of ports) {
    const config = `lame_duck_grace_period: "100ms"
      cluster { name: check, listen: "127.0.0.1:${port}", routes: [${routes}] }`;
    servers.push(await NatsServer.start({ config, port: await freePort() }));
  }
  await untilRouted(servers);
}

/** A lease is shorter than the election timeout, so a node that still leads afterwards has renewed it. */
function untilLeaseHasPassed(leader) {
  const endMs = Number(process.hrtime.bigint()) / 1e6 + leader.report.minMs;
  return leader.child.until('a lease has passed', () => leader.report.untilMs > endMs);
}

async function untilRouted(servers) {
  const signal = AbortSignal.timeout(ROUTES_TIMEOUT_MS);
  for (const server of servers) {
    while ((await knownServers(server, signal)).length < servers.length) await sleep(50, undefined, { signal });
  }
}

/** A server greets each client with its own address, and those of the servers to which it has a route. */
async function knownServers({ port }, signal) {
  const socket = connect(port, '127.0.0.1');
  try {
    const [line] = await once(createInterface({ input: socket }), 'line', { signal });
    return JSON.parse(line.slice('INFO '.length)).connect_urls ?? [];
  } finally {
    socket.destroy();
  }
}

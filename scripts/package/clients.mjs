import { mkdtempSync } from 'node:fs';
import { freePorts } from '../harness/ports.mjs';
import { check, expectEqual } from './check.mjs';
import { checkCommand } from './command.mjs';
import { COMPILERS, compile, NEWEST, TYPESCRIPTS, versionOf } from './typescript.mjs';
import { manifest, pinned, UserProject } from './user-project.mjs';

/** successors.mjs checks `@prometheus-io/client`, and test/sqlite checks better-sqlite3. */
const CHECKED_ELSEWHERE = ['@prometheus-io/client', 'better-sqlite3'];
const CLIENTS = Object.keys(manifest.peerDependencies).filter((name) => !CHECKED_ELSEWHERE.includes(name));
const NATS_CLIENTS = CLIENTS.filter((name) => /nats/.test(name));

/** Installs the versions of the clients that the tests use. */
export async function prepareClients(folder, tarball) {
  const clients = [...CLIENTS, 'pino', '@types/node'].map(pinned);
  const user = await UserProject.create(folder, [tarball, ...clients, ...TYPESCRIPTS]);
  user.take('with-clients');
  await checkClientTypes(user);
  return user;
}

/** Installs the oldest versions of the clients that we support. */
export async function prepareOldestClients(folder, tarball) {
  const clients = ['undici@7', '@nats-io/transport-node@3.0', 'nats@2.29'];
  const user = await UserProject.create(folder, [tarball, ...clients, pinned('@types/node')]);
  user.take('with-clients');
  return user;
}

async function checkClientTypes(user) {
  // The clients' own declarations would not pass so strict a check.
  const options = { module: 'nodenext', skipLibCheck: true, include: ['*.ts'] };
  for (const [number, compiler] of COMPILERS.entries()) {
    const version = versionOf(user, compiler);
    await check(`the clients' connections, registry and logger are taken under TypeScript ${version}`, () =>
      compile(user, compiler, { ...options, outDir: `out-${number}` }),
    );
  }
}

export async function checkClients(user, server) {
  await checkElections(user, 'out-0', server);
  await check('three copies of a service elect in a pool over NATS', async () => {
    const output = await user.node('out-0/elect-in-a-pool.js', server.url, logsOf(user));
    expectEqual(output, 'leads: true, with a token from 1: true, aborted: false\n');
  });
  await check('three copies of a service share a map over NATS', async () => {
    expectEqual(await user.node('out-0/share-a-map.js', server.url, logsOf(user)), 'x is 2\n');
  });
  await check("three nodes show their metrics on prom-client's registry", async () => {
    const output = await user.node('out-0/show-metrics.js');
    expectEqual(output, 'leaders 1, elections won 1, shown once closed: false\n');
  });
  await check('three nodes in threads elect over NATS, where no code may be made from strings', async () => {
    const program = ['--disallow-code-generation-from-strings', user.path('out-0/elect-in-threads.js')];
    const { stdout, stderr } = await user.run(process.execPath, [...program, server.url, logsOf(user)]);
    expectEqual(stdout + stderr, 'leads after a block: true, closed: CLOSED CLOSED CLOSED\n');
  });
  await checkCommand(user, server);
}

export async function checkOldestClients(user, server) {
  const include = ['elect-over-http.ts', 'elect-over-nats.ts'];
  await check('the connections of the oldest clients are taken', () =>
    compile(user, NEWEST, { module: 'nodenext', skipLibCheck: true, include, outDir: 'out' }),
  );
  await checkElections(user, 'out', server);
}

async function checkElections(user, out, server) {
  const run = async (program, ...args) => (await user.run(process.execPath, [user.path(out, program), ...args])).stdout;
  await check(`three nodes elect over HTTP with undici ${user.versionOf('undici')}`, async () => {
    const ports = await freePorts(3);
    const output = await run('elect-over-http.js', logsOf(user), ...ports.map(String));
    expectEqual(output, 'elected, and all agree: true\n');
  });
  for (const client of NATS_CLIENTS) {
    await check(`three nodes elect over NATS with ${client} ${user.versionOf(client)}`, async () => {
      const output = await run('elect-over-nats.js', server.url, client, logsOf(user));
      expectEqual(output, 'leads: true, in a term from 1: true, aborted: false\n');
    });
  }
}

export function logsOf(user) {
  return mkdtempSync(user.path('logs-'));
}

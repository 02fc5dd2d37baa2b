import { once } from 'node:events';
import { cpSync, readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { freePort, freePorts } from '../harness/ports.mjs';
import { PostgresServer } from '../harness/postgres-server.mjs';
import { Subprocess } from '../harness/subprocess.mjs';
import { ensurePostgres } from '../install/ensure-postgres.mjs';
import { check, expectEqual } from './check.mjs';
import { compile, NEWEST } from './typescript.mjs';
import { pinned, project, UserProject } from './user-project.mjs';

const GRAFT = 'node_modules/graft-election/dist/cli/main.js';

/** Copies examples/recipes into a new project, and installs everything that the recipes use. */
export async function prepareRecipes(folder, tarball) {
  const frameworks = [
    'croner',
    'fastify',
    'fastify-plugin',
    '@nestjs/core',
    '@nestjs/common',
    '@nestjs/platform-express',
  ];
  const others = ['reflect-metadata', 'rxjs', pinned('nats'), pinned('pg'), '@types/pg', pinned('@types/node')];
  const user = await UserProject.create(folder, [tarball, ...frameworks, ...others]);
  user.take('recipes');
  cpSync(join(project, 'examples/recipes'), user.folder, { recursive: true });
  return user;
}

export async function checkRecipes(user, server) {
  await check('the recipes compile', () =>
    compile(user, NEWEST, {
      module: 'nodenext',
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
      skipLibCheck: true,
      include: ['*.ts'],
      outDir: 'out',
    }),
  );
  const env = { NATS_URL: server.url };
  const programs = {
    schedule: 'the next leader continues, and each second has one run: true\n',
    'in-order': 'by several: true, at most 1 at a time, in order: true\n',
    'per-tenant': 'the last by b, once and in order: true\n',
    'reloadable-jobs': 'an import starts the jobs: false\nold starts, old ends, new starts, new ends\n',
  };
  for (const [name, output] of Object.entries(programs)) {
    await check(`recipe ${name}`, async () => {
      const { stdout } = await user.run(process.execPath, [`out/try-${name}.js`], { env });
      expectEqual(stdout, output);
    });
  }
  await check('recipe key-locks: two programs take turns on graft kv, with rising tokens', () => checkLocks(user, env));
  await check('recipe fastify-election: three services agree who leads, stay ready without a leader, and end', () =>
    checkService(user, 'out/fastify-service.js', env, '/ready'),
  );
  await check('recipe fastify-pool-service: of three copies one leads; when it is told to end, another one does', () =>
    checkPoolService(user, env),
  );
  await check(
    'recipe nest-reports: of three copies on PostgreSQL one leads; when it is told to end, another one does',
    async () => {
      await using postgres = await PostgresServer.start(await ensurePostgres());
      await checkCopies(user, 'out/nest-service.js', { DATABASE_URL: postgres.url });
    },
  );
  await check('the Fastify and NestJS services end when they are told to during their start', () =>
    checkEarlyEnd(user),
  );
  await check('recipe workers: another one leads after kill -9, and the killed one comes back under its name', () =>
    checkWorkers(user, env),
  );
}

async function checkLocks(user, env) {
  const port = await freePort();
  await user.node(GRAFT, 'init', './locks-a');
  const store = start(
    user,
    GRAFT,
    env,
    `kv --cluster locks --id a --voters a --dir ./locks-a --serve ${port}`.split(' '),
  );
  await endingAll([store], async () => {
    await until([store], () => store.output.includes('a leads in term'));
    // Both write to one pipe, which keeps the order of their lines.
    const both = ['-c', '"$0" "$1" & "$0" "$1" && wait $!', process.execPath, 'out/locked-invoice.js'];
    const { stdout } = await user.run('sh', both, { env: { GRAFT_KV_ENDPOINTS: `127.0.0.1:${port}` } });
    const tokens = [...new Set(stdout.match(/\d+/g))].sort((one, other) => one - other);
    expectEqual(tokens.length, 2);
    expectEqual(stdout, tokens.map((token) => `working with token ${token}\nfinished with token ${token}\n`).join(''));
  });
}

/** Runs `program` as a, b and c, and asks each who leads. All answer at `health` then, and a also when it is alone. */
async function checkService(user, program, env, health) {
  const ports = await freePorts(3);
  const services = ['a', 'b', 'c'].map((id, index) =>
    start(user, program, { ...env, PORT: String(ports[index]), NODE_ID: id }),
  );
  await endingAll(services, async () => {
    const ask = async (port) => (await (await fetch(`http://127.0.0.1:${port}/leader`)).json()).leader;
    await until(services, async () => {
      const leaders = await Promise.all(ports.map(ask)).catch(() => [null]);
      return leaders[0] !== null && new Set(leaders).size === 1;
    });
    for (const port of ports) expectEqual((await fetch(`http://127.0.0.1:${port}${health}`)).status, 200);
    for (const service of services.slice(1)) await service.end('SIGTERM');
    await until(services, async () => (await ask(ports[0])) === null);
    expectEqual((await fetch(`http://127.0.0.1:${ports[0]}${health}`)).status, 200);
  });
  // A node that was closed has released its log. One that was killed has not.
  const locks = readdirSync(user.folder).filter((name) => name.endsWith('.lock'));
  expectEqual(locks, []);
}

/**
 * Runs three voters and three copies of the service. The copies need only a port each, since they share a machine here.
 */
async function checkPoolService(user, env) {
  const ids = ['v1', 'v2', 'v3'];
  await user.node(GRAFT, 'init', ...ids.map((id) => `./${id}`));
  const voters = ids.map((id) =>
    start(user, GRAFT, env, ['voters', '--id', id, '--voters', ids.join(','), '--dir', `./${id}`, '--promise', '3s']),
  );
  await endingAll(voters, () => checkCopies(user, 'out/fastify-pool-service.js', env));
}

/** Runs three copies of a pool's member. One leads and works, and after its SIGTERM another one does. */
async function checkCopies(user, program, env) {
  const ports = await freePorts(3);
  const copies = ports.map((port) => ({ port, child: start(user, program, { ...env, PORT: String(port) }) }));
  const leads = async ({ port }) => (await (await fetch(`http://127.0.0.1:${port}/`)).json()).leads;
  const services = copies.map(({ child }) => child);
  const untilOneWorks = async (among) => {
    let leader;
    await until(services, async () => {
      const answers = await Promise.all(among.map(leads)).catch(() => []);
      leader = answers.filter((answer) => answer).length === 1 ? among[answers.indexOf(true)] : undefined;
      return leader?.child.output.includes('reports are sent with token');
    });
    return leader;
  };
  await endingAll(services, async () => {
    const leader = await untilOneWorks(copies);
    leader.child.signal('SIGTERM');
    await untilOneWorks(copies.filter((each) => each !== leader));
    // A second SIGTERM would cut its shutdown short.
    await leader.child.ended;
  });
}

/** The signal comes while they wait for their server. Only NestJS may exit by it, since a container's first process cannot. */
async function checkEarlyEnd(user) {
  const silent = createServer((socket) => socket.on('error', () => undefined)).listen(0, '127.0.0.1');
  await once(silent.unref(), 'listening');
  const address = `127.0.0.1:${silent.address().port}`;
  const env = { NATS_URL: `nats://${address}`, DATABASE_URL: `postgres://app@${address}/orders` };
  for (const [name, end] of Object.entries({ fastify: 0, 'fastify-pool': 0, nest: 'SIGTERM' })) {
    const service = start(user, `out/${name}-service.js`, { ...env, PORT: String(await freePort()) });
    await service.waitFor('a connection to its server', once(silent, 'connection'));
    expectEqual([name, await service.end('SIGTERM')], [name, end]);
  }
  silent.close();
}

async function checkWorkers(user, env) {
  const host = start(user, 'out/workers.js', env);
  await endingAll([host], async () => {
    const leaderships = () => [...host.output.matchAll(/^(worker-\d), process (\d+), leads term \d+$/gm)];
    await until([host], () => leaderships().length === 1);
    const [[, killed, pid]] = leaderships();
    process.kill(Number(pid), 'SIGKILL');
    await until([host], () => leaderships().length === 2);
    // After one of three was killed, both others must be there. So the third election needs the copy that came back.
    const [, [, second, secondPid]] = leaderships();
    expectEqual(second !== killed, true);
    process.kill(Number(secondPid), 'SIGKILL');
    await until([host], () => leaderships().length === 3);
  });
}

function start(user, program, env, args = []) {
  return new Subprocess(process.execPath, [program, ...args], { cwd: user.folder, env: { ...process.env, ...env } });
}

/**
 * Runs `body`, then ends the services by SIGTERM. They must end with code 0 or by that signal, as NestJS does after its
 * hooks.
 */
async function endingAll(services, body) {
  try {
    await body();
  } finally {
    for (const child of services) child.signal('SIGTERM');
  }
  const ends = await Promise.all(services.map(({ ended }) => ended));
  const others = ends.filter((end) => end !== 0 && end !== 'SIGTERM');
  if (others.length > 0) throw new Error(`ended with ${others}: ${services.map(({ output }) => output).join('\n')}`);
}

async function until(services, condition) {
  const limitMs = Date.now() + 60_000;
  while (!(await condition())) {
    if (Date.now() > limitMs) throw new Error(`it did not happen: ${services.map(({ output }) => output).join('\n')}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

// Uses the library and the commands with @nats-io/transport-node and @prometheus-io/client, without nats and prom-client.
import { copyFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../harness/ports.mjs';
import { NO_OUTPUT, Subprocess } from '../harness/subprocess.mjs';
import { check, expectEqual } from './check.mjs';
import { logsOf } from './clients.mjs';
import { compile, NEWEST } from './typescript.mjs';
import { manifest, pinned, UserProject } from './user-project.mjs';

const PROGRAM = '-- sleep 600';
const GRAFT = `node_modules/${manifest.name}/${manifest.bin.graft}`;

export async function prepareSuccessors(folder, tarball) {
  const clients = ['@nats-io/transport-node@^3.5', '@prometheus-io/client@0.16'];
  const user = await UserProject.create(folder, [tarball, ...clients, pinned('@types/node')]);
  user.take('successors');
  copyFileSync(user.path('use-successors.mts'), user.path('use-successors.cts'));
  return user;
}

export async function checkSuccessors(user, server) {
  const commands = new Commands(user, server);
  try {
    await checkLibrary(user, server);
    await checkCommands(commands);
    await checkWithoutMetrics(user, commands);
  } finally {
    await commands.stop();
  }
}

async function checkLibrary(user, server) {
  await check('a program compiles with only the successors of nats and prom-client installed', async () => {
    expectEqual(
      user.installed.filter((name) => name === 'nats' || name === 'prom-client'),
      [],
    );
    await compile(user, NEWEST, { module: 'nodenext', skipLibCheck: true, include: ['*.mts', '*.cts'], outDir: 'out' });
  });
  for (const format of ['mjs', 'cjs']) {
    await check(
      `nodes, a thread and a pool on JetStream elect and export metrics with the successors (.${format})`,
      async () => {
        const { stdout } = await user.run(process.execPath, [
          `out/use-successors.${format}`,
          server.url,
          logsOf(user),
          format,
        ]);
        expectEqual(stdout, 'series of closed nodes: 0\n');
      },
    );
  }
}

async function checkCommands(commands) {
  await check('graft run, kv and voters serve /metrics with the successors', () =>
    Promise.all(
      [
        [`run -c jobs --voters a,b --id a --log a.json --allow-step-down --metrics PORT ${PROGRAM}`, 'knows_leader'],
        [`run -c jobs --voters a,b --id b --log b.json --allow-step-down --metrics PORT ${PROGRAM}`, 'knows_leader'],
        [
          'kv -c map --voters a --id a --dir map --initial-cluster-state new --serve 0 --allow-admin --http PORT',
          'is_leader',
        ],
        ['voters --voters v --id v --dir voter --initial-cluster-state new --http PORT', 'voter_votes'],
        [`run --pool voted --election e --member m --metrics PORT ${PROGRAM}`, 'pool_is_leader'],
        [`run --pool stored --jetstream --election e --member m --metrics PORT ${PROGRAM}`, 'pool_is_leader'],
      ].map(([line, metric]) => commands.serve(line, '/metrics', new RegExp(`^graft_${metric}\\{.* 1$`, 'm'))),
    ),
  );
  await check(`graft status shows version ${manifest.version} for nodes, replicas and voters`, async () => {
    for (const line of ['status -c jobs', 'status -c map', 'voters status']) {
      await eventually(async () => expectMatch((await commands.run(line)).stdout, new RegExp(` ${manifest.version}`)));
    }
  });
  await check('the commands that query and control work with the successors', async () => {
    await commands.serve('dashboard -c jobs --listen PORT', '/', /^200 /);
    for (const line of [
      'watch -c jobs --for 300ms',
      'step-down -c jobs',
      'members -c map',
      'snapshot save map.snapshot -c map',
      'status --pool voted',
      'watch --pool stored --jetstream --for 300ms',
      'drain --pool stored --jetstream --member m --resume',
    ]) {
      await eventually(() => commands.run(line));
    }
    // The cluster is too young for a verdict.
    expectMatch((await commands.run('tune -c jobs --json').catch((error) => error)).stdout, /"verdict"/);
  });
}

async function checkWithoutMetrics(user, commands) {
  const kv = (name) =>
    `kv -c ${name} --voters a --id a --dir ${name} --initial-cluster-state new --serve 0 --http PORT`;
  await check('/metrics says why an installed Prometheus client does not load', async () => {
    rmSync(user.path('node_modules/tdigest'), { recursive: true });
    await commands.serve(kv('broken'), '/metrics', /^404 .*@prometheus-io\/client does not load: .*tdigest/);
  });
  await check('without a Prometheus client, /metrics and --metrics say what to install', async () => {
    rmSync(user.path('node_modules/@prometheus-io'), { recursive: true });
    await commands.serve(kv('bare'), '/metrics', /^404 .*npm install @prometheus-io\/client/);
    const { code, stderr } = await commands
      .run(`run --pool p --election e --metrics 0 ${PROGRAM}`)
      .catch((error) => error);
    expectMatch(`${code} ${stderr}`, /^2 graft: --metrics .*npm install @prometheus-io\/client/);
  });
}

/** Runs the installed `graft` against one NATS server. */
class Commands {
  #user;
  #env;
  #running = [];

  constructor(user, { url }) {
    this.#user = user;
    this.#env = { NATS_URL: url };
  }

  run(line) {
    return this.#user.run(process.execPath, [GRAFT, ...line.split(' ')], { env: this.#env });
  }

  /** Starts a command with a free port in place of PORT, and waits until the status and body at `path` match. */
  async serve(line, path, pattern) {
    const port = await freePort();
    const options = { cwd: this.#user.folder, env: { ...process.env, ...this.#env }, ...NO_OUTPUT };
    const child = new Subprocess(process.execPath, [GRAFT, ...line.replace('PORT', port).split(' ')], options);
    this.#running.push(child);
    await eventually(async () => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`).catch(() => {
        throw new Error(`graft ${line} does not respond; its exit status is ${child.status}`);
      });
      expectMatch(`${response.status} ${await response.text()}`, pattern);
    });
  }

  async stop() {
    await Promise.all(this.#running.map((child) => child.end('SIGTERM')));
  }
}

function expectMatch(text, pattern) {
  if (!pattern.test(text)) throw new Error(`${pattern} does not match:\n${text}`);
}

async function eventually(attempt) {
  for (const endMs = Date.now() + 60_000; ; await sleep(100)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > endMs) throw error;
    }
  }
}

// `npm run check:package`: tests the package as its users get it. Packs it, installs the tarball in projects of every
// common kind, and uses it there: without a client of any transport, with several versions of TypeScript and of the
// clients, with bundlers and Jest, and against a real server. It also installs from a git URL, and with each package
// manager. Both the tarball and the git repository are made from the working tree, including uncommitted changes.
// `npm run check:package -- types recipes` runs these parts alone. `--ci` tries only two of the ways to install.
// `GRAFT_COMPILE_INSTALLS=1` builds the package in every install from git.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtPackage } from './build/built-package.mjs';
import { withoutExtraCertificates } from './harness/extra-certificates.mjs';
import { NatsServer } from './harness/nats-server.mjs';
import { ensureNatsServer } from './install/ensure-nats-server.mjs';
import { checkAlone, prepareAlone } from './package/alone.mjs';
import { countFailures } from './package/check.mjs';
import { checkClients, checkOldestClients, prepareClients, prepareOldestClients } from './package/clients.mjs';
import { checkContents } from './package/contents.mjs';
import { checkGrpc, prepareGrpc } from './package/grpc.mjs';
import { checkInstalls, prepareInstalls } from './package/install.mjs';
import { checkNatsCluster, prepareNatsCluster } from './package/nats-cluster.mjs';
import { checkAsNewcomer, prepareNewcomer } from './package/newcomer.mjs';
import { checkPostgres, preparePostgres } from './package/postgres.mjs';
import { checkRecipes, prepareRecipes } from './package/recipes.mjs';
import { checkRollingTimings, prepareRollingTimings } from './package/rolling-timings.mjs';
import { checkSuccessors, prepareSuccessors } from './package/successors.mjs';
import { checkTypes, prepareTypes } from './package/types.mjs';
import { project } from './package/user-project.mjs';

const given = process.argv.slice(2);
const triesEveryWay = !given.includes('--ci');

/**
 * Each part has two steps. The first installs, and runs slow compilers and bundlers. The second runs programs on real
 * clocks, so it begins when no first step keeps the processors busy any more. The longest parts come first.
 */
const PARTS = {
  recipes: [prepareRecipes, checkRecipes],
  clients: [prepareClients, checkClients],
  'rolling-timings': [prepareRollingTimings, checkRollingTimings],
  'nats-cluster': [prepareNatsCluster, checkNatsCluster],
  successors: [prepareSuccessors, checkSuccessors],
  install: [(folder, tarball) => prepareInstalls(folder, tarball, { triesEveryWay }), checkInstalls],
  grpc: [prepareGrpc, checkGrpc],
  newcomer: [prepareNewcomer, checkAsNewcomer],
  types: [prepareTypes, checkTypes],
  postgres: [preparePostgres, checkPostgres],
  alone: [prepareAlone, checkAlone],
  'oldest-clients': [prepareOldestClients, checkOldestClients],
};
/** The second steps mostly wait for election timeouts. */
const PARTS_AT_ONCE = 3;

const named = given.filter((one) => one !== '--ci');
const chosen = named.length > 0 ? named : Object.keys(PARTS);
const unknown = chosen.filter((name) => !(name in PARTS));
if (unknown.length > 0) {
  console.error(`${unknown.join(', ')}: no such part; there are ${Object.keys(PARTS).join(', ')}`);
  process.exit(1);
}

const scratch = mkdtempSync(join(tmpdir(), 'graft-package-'));
const servers = [];
try {
  rmSync(join(project, 'dist'), { recursive: true, force: true });
  cpSync(join(await builtPackage(), 'dist'), join(project, 'dist'), { recursive: true });
  const { path } = await ensureNatsServer();
  process.env = withoutExtraCertificates({ ...process.env, GRAFT_NATS_SERVER: path });
  const pack = ['pack', '--ignore-scripts', '--json', '--pack-destination', scratch];
  const shell = process.platform === 'win32';
  // npm 12 prints an object, and earlier versions an array.
  const [tarball] = Object.values(JSON.parse(execFileSync('npm', pack, { cwd: project, encoding: 'utf8', shell })));
  await checkContents(tarball);
  // Parts use the same cluster names, so each has its own server. All start now, because a first step can block the event
  // loop for longer than a server may take to start.
  for (const name of chosen) {
    servers.push(await NatsServer.start({ args: ['--jetstream', '--store_dir', join(scratch, `jetstream-${name}`)] }));
  }
  const packed = join(scratch, tarball.filename);
  const waiting = await Promise.all(chosen.map((name, index) => prepare(name, packed, servers[index])));
  const checkWaiting = async () => {
    while (waiting.length > 0) await waiting.shift()();
  };
  await Promise.all(Array.from({ length: PARTS_AT_ONCE }, checkWaiting));
} finally {
  await Promise.all(servers.map((server) => server.stop()));
  rmSync(scratch, { recursive: true, force: true });
}
if (countFailures() > 0) {
  console.error(`${countFailures()} of the checks of the package failed.`);
  process.exit(1);
}

/** Runs the first step of a part, and returns the second. */
async function prepare(name, tarball, server) {
  const [first, second] = PARTS[name];
  const user = await first(join(scratch, name), tarball, server);
  return () => second(user, server);
}

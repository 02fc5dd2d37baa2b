// `npm run check:package`: tests the package as its users get it. Packs it, installs the tarball in projects of every
// common kind, and uses it there: without a client of any transport, with several versions of TypeScript and of the
// clients, with bundlers and Jest, and against a real server. It also installs from a git URL. Both the tarball and the
// git repository are made from the working tree, including uncommitted changes.
// `npm run check:package -- types recipes` runs these parts alone.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NatsServer } from './harness/nats-server.mjs';
import { checkAlone, prepareAlone } from './package/alone.mjs';
import { countFailures } from './package/check.mjs';
import { checkClients, checkNewestClients, prepareClients, prepareNewestClients } from './package/clients.mjs';
import { checkContents } from './package/contents.mjs';
import { checkGrpc, prepareGrpc } from './package/grpc.mjs';
import { checkInstalls, prepareInstalls } from './package/install.mjs';
import { checkAsNewcomer, prepareNewcomer } from './package/newcomer.mjs';
import { checkRecipes, prepareRecipes } from './package/recipes.mjs';
import { checkRollingTimings, prepareRollingTimings } from './package/rolling-timings.mjs';
import { checkSuccessors, prepareSuccessors } from './package/successors.mjs';
import { checkTypes, prepareTypes } from './package/types.mjs';
import { project } from './package/user-project.mjs';

const PARTS = {
  alone: [prepareAlone, checkAlone],
  types: [prepareTypes, checkTypes],
  clients: [prepareClients, checkClients],
  'newest-clients': [prepareNewestClients, checkNewestClients],
  successors: [prepareSuccessors, checkSuccessors],
  grpc: [prepareGrpc, checkGrpc],
  newcomer: [prepareNewcomer, checkAsNewcomer],
  recipes: [prepareRecipes, checkRecipes],
  'rolling-timings': [prepareRollingTimings, checkRollingTimings],
  // Last, since it installs in the background until it is checked.
  install: [prepareInstalls, checkInstalls],
};
const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS);
const unknown = chosen.filter((name) => !(name in PARTS));
if (unknown.length > 0) {
  console.error(`${unknown.join(', ')}: no such part; there are ${Object.keys(PARTS).join(', ')}`);
  process.exit(1);
}

const scratch = mkdtempSync(join(tmpdir(), 'graft-package-'));
let server;
try {
  execFileSync(process.execPath, [join(project, 'scripts/build.mjs')], { stdio: 'inherit' });
  const pack = ['pack', '--ignore-scripts', '--json', '--pack-destination', scratch];
  const shell = process.platform === 'win32';
  const [tarball] = JSON.parse(execFileSync('npm', pack, { cwd: project, encoding: 'utf8', shell }));
  await checkContents(tarball);
  server = await NatsServer.start({ args: ['--jetstream', '--store_dir', join(scratch, 'jetstream')] });
  // All parts install at once, which is mostly waiting. They are then checked one by one.
  const users = await Promise.all(
    chosen.map((name) => PARTS[name][0](join(scratch, name), join(scratch, tarball.filename))),
  );
  for (const [index, name] of chosen.entries()) await PARTS[name][1](users[index], server);
} finally {
  await server?.stop();
  rmSync(scratch, { recursive: true, force: true });
}
if (countFailures() > 0) {
  console.error(`${countFailures()} of the checks of the package failed.`);
  process.exit(1);
}

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { check, expectEqual } from './check.mjs';
import { demoElects } from './documented-programs.mjs';
import { manifest, UserProject } from './user-project.mjs';

const ENTRIES = Object.keys(manifest.exports)
  .filter((path) => path !== './package.json')
  .map((path) => path.replace('.', manifest.name));

const BOTH_COPIES = `
import { createRequire } from 'node:module';
import { MemoryLog, Node } from 'graft-election';
const { MemoryNetwork, MockRpcDriver } = createRequire(import.meta.url)('graft-election/testing');

const rpc = new MockRpcDriver(new MemoryNetwork());
const start = (id) => Node.start({ cluster: { name: 'x', voters: ['a'] }, id, rpc, log: new MemoryLog() });
const node = await start('a');
const leader = await node.untilLeader();
const { code } = await start('a').catch((error) => error);
console.log(leader + ' leads; ' + code);
await node.close();
`;

const WITHOUT_PG = `
import { Pool } from 'graft-election/pool';
const error = await Pool.join({ name: 'orders', postgres: 'postgres://127.0.0.1/orders' }).catch((error) => error);
console.log(error.code, error.message.includes('npm install pg'));
`;

/** Prints the scripts that importing the election and its drivers loads. */
const LOADED_SCRIPTS = `
import { Session } from 'node:inspector';
await Promise.all(['graft-election', 'graft-election/nats', 'graft-election/http'].map((entry) => import(entry)));
const session = new Session();
session.connect();
session.on('Debugger.scriptParsed', ({ params }) => console.log(params.url));
session.post('Debugger.enable');
`;

const BEYOND_THE_ELECTION = ['pool', 'replica', 'map', 'host', 'testing', 'transport/grpc'];

/** Installs the package with nothing beside it. */
export function prepareAlone(folder, tarball) {
  return UserProject.create(folder, [tarball]);
}

/** Checks what was installed, that importing it does nothing, and the command. */
export async function checkAlone(user) {
  await check('it installs protobufjs and eventemitter3 alone, and no client of a transport', () => {
    // `long` belongs to protobufjs.
    expectEqual(user.installed, ['eventemitter3', 'graft-election', 'long', 'protobufjs']);
  });
  for (const [type, load] of Object.entries({ module: 'await import', commonjs: 'require' })) {
    await check(`${load} of any entry needs no client, makes no code from strings and starts nothing`, async () => {
      const program = ENTRIES.map((entry) => `if (!Object.keys(${load}('${entry}')).length) throw '${entry}';`);
      const flags = ['--disallow-code-generation-from-strings', `--input-type=${type}`, '--eval', program.join('\n')];
      // Anything that was started would keep the process alive beyond its time limit.
      const { stdout, stderr } = await user.run(process.execPath, flags);
      expectEqual(stdout + stderr, '');
    });
  }
  await check('a service that imports only the election loads no pool, replica, gRPC or simulator code', async () => {
    user.write('loaded.mjs', LOADED_SCRIPTS);
    const scripts = (await user.node('loaded.mjs')).split('\n').filter((url) => url.includes('/graft-election/dist/'));
    // The bundler names the source file of each part in a comment.
    const sources = scripts.flatMap(
      (url) => readFileSync(fileURLToPath(url), 'utf8').match(/(?<=^\/\/(?:#region)? )src\/.*/gm) ?? [],
    );
    expectEqual(sources.includes('src/election/node/node.ts'), true);
    expectEqual(
      sources.filter((path) => BEYOND_THE_ELECTION.some((folder) => path.startsWith(`src/${folder}/`))),
      [],
    );
  });
  await check('the published code keeps its indentation and the names of private fields', async () => {
    const scripts = (await user.node('loaded.mjs')).split('\n').filter((url) => url.includes('/graft-election/dist/'));
    const code = scripts.map((url) => readFileSync(fileURLToPath(url), 'utf8')).join('\n');
    expectEqual(/^\t+this\.#clock = clock;$/m.test(code), true);
  });
  await check('a node that was imported takes a driver that was required, and knows its errors', async () => {
    user.write('copies.mjs', BOTH_COPIES);
    expectEqual(await user.node('copies.mjs'), 'a leads; DRIVER_IN_USE\n');
  });
  await check('graft says its version and demonstrates an election, with nothing else installed', async () => {
    const { stdout } = await user.run('graft', ['--version']);
    expectEqual(stdout, `${manifest.version}\n`);
    await demoElects(user, 'graft');
  });
  await check('a pool on PostgreSQL says that pg is to be installed', async () => {
    user.write('without-pg.mjs', WITHOUT_PG);
    expectEqual(await user.node('without-pg.mjs'), 'MISSING_PACKAGE true\n');
  });
  await check('graft status says which client is to be installed where there is none', async () => {
    const { code, stderr } = await user.run('graft', ['status', '--cluster', 'reports']).catch((error) => error);
    expectEqual([code, stderr.includes('npm install nats')], [6, true]);
  });
}

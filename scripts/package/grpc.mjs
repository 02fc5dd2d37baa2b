import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, freePorts } from '../harness/ports.mjs';
import { check, expectEqual } from './check.mjs';
import { only } from './documented-programs.mjs';
import { compile, NEWEST } from './typescript.mjs';
import { pinned, project, UserProject } from './user-project.mjs';

const COMPATIBILITY = readFileSync(join(project, 'docs/reference/compatibility.md'), 'utf8');

const REQUIRED = `
const { MemoryLog, Node } = require('graft-election');
const { GrpcRpcDriver } = require('graft-election/grpc');

const rpc = new GrpcRpcDriver({ peers: { a: process.argv[2] } });
Node.start({ cluster: { name: 'x', voters: ['a'] }, id: 'a', rpc, log: new MemoryLog() }).then(
  async (node) => {
    console.log(await node.untilLeader(), 'leads');
    await node.close();
  },
  ({ code, message }) => console.log(code, message),
);
`;

/** Loaded before a command, it prints the scripts that have to do with gRPC when the command ends. */
const PRINT_LOADED = `
const session = new (require('node:inspector').Session)();
session.connect();
const urls = [];
session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
session.post('Debugger.enable');
process.on('exit', () => {
  // The guard of graft run is a process of its own.
  if (process.argv[1].includes('guard')) return;
  const kinds = urls.flatMap((url) => /(?<=graft-election\\/dist\\/.*)grpc|grpc-js/.exec(url) ?? []);
  require('node:fs').writeFileSync('loaded.json', JSON.stringify([...new Set(kinds)]));
});
`;

export async function prepareGrpc(folder, tarball) {
  const tools = ['@grpc/grpc-js', 'undici', '@types/node', 'rolldown'].map(pinned);
  const user = await UserProject.create(folder, [tarball, ...tools, 'esbuild']);
  user.take('with-clients');
  user.write('required.cjs', REQUIRED);
  user.write('print-loaded.cjs', PRINT_LOADED);
  await check("a program that mounts the driver into its own grpc.Server compiles with gRPC's types", async () => {
    await compile(user, NEWEST, { module: 'nodenext', skipLibCheck: true, include: ['*-grpc.ts'], outDir: 'out' });
    cpSync(user.path('out/elect-over-grpc.js'), user.path('service.mjs'));
  });
  return user;
}

export async function checkGrpc(user) {
  await check(`three nodes elect over gRPC with @grpc/grpc-js ${user.versionOf('@grpc/grpc-js')}`, () =>
    elects(user, user.path('service.mjs')),
  );
  await check('a node elects over gRPC by require', async () => {
    expectEqual(await user.node('required.cjs', await address('grpc')), 'a leads\n');
  });
  for (const bundler of ['esbuild', 'rolldown']) {
    await check(`${bundler} makes a program that elects over gRPC where nothing is installed`, async () => {
      await user.run('sh', ['-c', only(new RegExp(`^(npx ${bundler} .*)$`, 'm'), COMPATIBILITY)]);
      await elects(user, user.path(`dist/${bundler}.mjs`), { isBundle: true });
    });
  }
  await check('a command loads the driver only for a grpc:// address, and grpc-js only to serve', async () => {
    const loaded = [];
    for (const args of [await run('http'), await status('http'), await run('grpc'), await status('grpc')]) {
      const { code = 0 } = await graft(user, args, { NODE_OPTIONS: '--require ./print-loaded.cjs' });
      loaded.push([code, ...JSON.parse(readFileSync(user.path('loaded.json'), 'utf8'))].join(' '));
    }
    // Nobody answers the status commands.
    expectEqual(loaded, ['0', '6', '0 grpc grpc-js', '6 grpc']);
  });
  renameSync(user.path('node_modules/@grpc'), user.path('uninstalled'));
  await check('without @grpc/grpc-js, a program and graft run say what to install', async () => {
    const said = await user.node('required.cjs', await address('grpc'));
    expectEqual(/^DRIVER_FAILED .*npm install @grpc\/grpc-js/.test(said), true);
    const { code, stderr } = await graft(user, await run('grpc'));
    expectEqual([code, stderr.includes('npm install @grpc/grpc-js')], [6, true]);
  });
}

async function elects(user, program, { isBundle = false } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'graft-grpc-'));
  try {
    const file = isBundle ? join(folder, 'bundle.mjs') : program;
    if (isBundle) cpSync(program, file);
    const ports = await freePorts(3);
    const { stdout } = await user.run(process.execPath, [file, folder, ...ports.map(String)]);
    expectEqual(stdout, 'elected, and answered by a, b, c\n');
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function address(scheme) {
  return `${scheme}://127.0.0.1:${await freePort()}`;
}

/** The arguments of a `graft run` that ends as soon as it leads. */
async function run(scheme) {
  const node = ['--cluster', 'x', '--voters', 'a', '--id', 'a', '--log', 'a.json', '--on-exit', 'exit'];
  return ['run', ...node, '--peers', `a=${await address(scheme)}`, '--', 'true'];
}

async function status(scheme) {
  return ['status', '--cluster', 'x', '--peers', `a=${await address(scheme)}`];
}

/** Resolves with the output and the exit code, also of a command that fails. */
function graft(user, args, env = {}) {
  return user.run('graft', args, { env }).catch((error) => error);
}

import { check, expectEqual } from './check.mjs';
import { COMPILERS, compile, TYPESCRIPTS, versionOf } from './typescript.mjs';
import { pinned, UserProject } from './user-project.mjs';

/** Settings of a user's tsconfig.json, and the programs that are compiled with them. */
const MODES = {
  'ES modules, nodenext': { module: 'nodenext', include: ['*.ts'] },
  'ES modules, bundler': { module: 'esnext', moduleResolution: 'bundler', skipLibCheck: true, include: ['*.ts'] },
  // TypeScript 7 includes no @types package by itself, and a user may have set no `lib`. Our declarations must be valid
  // even so.
  'neither lib nor types': { module: 'nodenext', lib: undefined, types: [], include: ['bare/*.ts'] },
  // These are the same declarations. Here it matters that they are found.
  'module commonjs': { module: 'commonjs', skipLibCheck: true, include: ['commonjs/*.ts'] },
  'CommonJS, node16': { module: 'node16', skipLibCheck: true, include: ['commonjs/*.ts'] },
  'CommonJS, nodenext': { module: 'nodenext', skipLibCheck: true, include: ['commonjs/*.ts'] },
};

/** Installs no client of any transport. */
export async function prepareTypes(folder, tarball) {
  const user = await UserProject.create(folder, [tarball, ...TYPESCRIPTS, pinned('@types/node')]);
  user.take('without-clients');
  return user;
}

/** Checks all of our declarations. */
export async function checkTypes(user) {
  await Promise.all(COMPILERS.map((compiler, number) => checkWith(user, compiler, `out-${number}`)));
  await check('three nodes elect over a network in memory', async () => {
    expectEqual(await user.node('out-0-0/elect-in-memory.js'), 'elected true in a term from 1: true\n');
  });
}

async function checkWith(user, compiler, out) {
  for (const [number, [mode, options]] of Object.entries(MODES).entries()) {
    await check(`its types hold under TypeScript ${versionOf(user, compiler)}: ${mode}`, async () => {
      const outDir = `${out}-${number}`;
      await compile(user, compiler, { ...options, outDir });
      if (!options.include.includes('commonjs/*.ts')) return;
      user.write(`${outDir}/package.json`, '{ "type": "commonjs" }');
      const output = await user.node(`${outDir}/commonjs/service.js`);
      expectEqual(output, 'a led; ClusterClient GrpcRpcDriver HttpRpcDriver NodeMetrics ThreadedNode\n');
    });
  }
}

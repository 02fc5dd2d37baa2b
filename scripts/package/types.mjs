import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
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

/** Installs no client of any transport, and checks all of our declarations. */
export async function prepareTypes(folder, tarball) {
  const user = await UserProject.create(folder, [tarball, ...TYPESCRIPTS, pinned('@types/node')]);
  user.take('without-clients');
  await Promise.all(
    COMPILERS.map((compiler) =>
      check(`its types hold under TypeScript ${versionOf(user, compiler)}: ${Object.keys(MODES).join('; ')}`, () =>
        compile(user, compiler, ...projectsOf(compiler)),
      ),
    ),
  );
  return user;
}

/** Runs the compiled programs. */
export async function checkTypes(user) {
  const projects = COMPILERS.flatMap(projectsOf);
  await check('three nodes elect over a network in memory', async () => {
    expectEqual(await user.node(`${projects[0].outDir}/elect-in-memory.js`), 'elected true in a term from 1: true\n');
  });
  const folders = projects.filter(({ include }) => include.includes('commonjs/*.ts')).map(({ outDir }) => outDir);
  await check('the CommonJS service runs, as emitted by each compiler in each mode', async () => {
    // Most of them emit the same code, which needs to run only once.
    const byCode = new Map(folders.map((each) => [readFileSync(user.path(each, 'commonjs/service.js'), 'utf8'), each]));
    for (const folder of byCode.values()) {
      user.write(`${folder}/package.json`, '{ "type": "commonjs" }');
      const output = await user.node(`${folder}/commonjs/service.js`);
      expectEqual(output, 'a led; ClusterClient GrpcRpcDriver HttpRpcDriver NodeMetrics ThreadedNode\n');
    }
  });
}

function projectsOf(compiler) {
  return Object.entries(MODES).map(([mode, options]) => ({
    ...options,
    outDir: `${basename(compiler)}-${mode.replace(/\W+/g, '-')}`,
  }));
}

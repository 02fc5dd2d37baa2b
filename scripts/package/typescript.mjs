import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { project } from './user-project.mjs';

/**
 * The oldest version that can read the types of Node.js 26, and the newest one before 7. Version 7 compiles this project
 * itself.
 */
const ALIASES = { 'typescript5.6': '5.6', 'typescript5.9': '5.9' };
/** The packages that {@link COMPILERS} needs. */
export const TYPESCRIPTS = Object.entries(ALIASES).map(([alias, version]) => `${alias}@npm:typescript@${version}`);
export const NEWEST = join(project, 'node_modules/typescript');
/** The folders of TypeScript packages, seen from a project in which {@link TYPESCRIPTS} are installed. */
export const COMPILERS = [...Object.keys(ALIASES).map((alias) => `node_modules/${alias}`), NEWEST];

/** The strictest settings that a user may have. */
const STRICT = {
  target: 'es2022',
  lib: ['es2022', 'esnext.disposable'],
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: false,
  // This skips only the compiler's own lib.*.d.ts.
  skipDefaultLibCheck: true,
};

/** A compiler that runs for seconds saves processor time with fewer garbage collections and less optimization. */
const V8_FLAGS = [
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
  '--no-turbo-inlining',
];

export function versionOf(user, compiler) {
  return JSON.parse(readFileSync(resolve(user.folder, compiler, 'package.json'), 'utf8')).version;
}

/**
 * For each of `projects`, compiles `include` in the folder of `user` into the folder `outDir`. They share one process,
 * which parses each declaration file once. Its output names each project before that project's errors.
 */
export async function compile(user, compiler, ...projects) {
  const configs = projects.map(({ include, outDir, ...options }) => {
    const config = `tsconfig.${outDir}.json`;
    user.write(config, JSON.stringify({ compilerOptions: { ...STRICT, rootDir: '.', outDir, ...options }, include }));
    return config;
  });
  const args = [...V8_FLAGS, join(compiler, 'bin/tsc'), '--build', '--verbose', ...configs];
  await user.run(process.execPath, args, { limitMs: 900_000 });
}

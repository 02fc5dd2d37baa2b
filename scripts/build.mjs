// `npm run build`: makes dist/ as it is published, with ES modules, and with CommonJS in dist/cjs. The source maps name
// files in src/, which the package contains too. So a debugger and "go to definition" show the original code with its
// comments.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensureDependencies } from './ensure-dependencies.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));
const compiler = join(project, 'node_modules/typescript/bin/tsc');

// `npm pack` and installing from a git URL both build in a clone where nothing may be installed yet.
ensureDependencies();
// A file that was deleted from src/ must not stay in the package.
rmSync(join(project, 'dist'), { recursive: true, force: true });
try {
  // Some files belong to the page and to the command line. The second build gives them source maps and declarations.
  compile('tsconfig.page.json');
  compile('tsconfig.build.json');
  // The same declarations again, to be read as those of CommonJS modules.
  compile('tsconfig.build.json', '--emitDeclarationOnly', '--outDir', 'dist/cjs');
} catch {
  process.exit(1);
}
// The compiler copies only code, so the other files of the page are copied here.
for (const name of ['index.html', 'style.css', 'icon.svg', 'pool/index.html', 'pool/style.css']) {
  const page = 'cli/dashboard/page';
  cpSync(join(project, 'src', page, name), join(project, 'dist', page, name));
}
await writeCommonJs();

function compile(config, ...options) {
  execFileSync(process.execPath, [compiler, '-p', config, ...options], { cwd: project, stdio: 'inherit' });
}

/**
 * Writes the CommonJS modules, for `require` in tools that cannot load ES modules (Jest), and for TypeScript projects
 * that compile to it.
 */
async function writeCommonJs() {
  const { rolldown } = await import('rolldown');
  const { exports } = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
  const entries = Object.values(exports).flatMap((entry) => entry.default ?? []);
  const bundle = await rolldown({
    cwd: project,
    input: entries.map((path) => path.replace('./dist/', './src/').replace(/\.js$/, '.ts')),
    platform: 'node',
    resolve: { extensionAlias: { '.js': ['.ts'] } },
    external: (name) => !/^[./]/.test(name),
  });
  await bundle.write({
    dir: join(project, 'dist/cjs'),
    format: 'cjs',
    exports: 'named',
    strict: true,
    preserveModules: true,
    preserveModulesRoot: 'src',
    dynamicImportInCjs: false,
    sourcemap: true,
    // As in the ES modules, the maps name the files in src/.
    sourcemapExcludeSources: true,
  });
  writeFileSync(join(project, 'dist/cjs/package.json'), '{ "type": "commonjs" }\n');
  // The command and the worker thread are programs of their own, and always run as ES modules.
  for (const program of ['cli', 'thread/worker']) rmSync(join(project, 'dist/cjs', program), { recursive: true });
  mkdirSync(join(project, 'dist/cjs/thread/worker'));
  writeFileSync(join(project, 'dist/cjs/thread/worker/main.js'), "import('../../../thread/worker/main.js');\n");
}

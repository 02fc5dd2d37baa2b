// `npm run build`: makes dist/ as it is published. Each entry point is bundled, with shared chunks, as ES modules and,
// in dist/cjs, as CommonJS. The code keeps its names and indentation, and a comment names the source file of each part,
// so it can be debugged without source maps.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensureDependencies } from './install/ensure-dependencies.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));
const source = join(project, 'src');
const dist = join(project, 'dist');

const manifest = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
const PACKAGES = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });

/** The entry points of package.json, as paths below src/ and dist/ without an extension. */
const ENTRIES = Object.values(manifest.exports)
  .flatMap((entry) => entry.default ?? [])
  .map((path) => path.replace(/^\.\/dist\/|\.js$/g, ''));
/** These are started as a process or a thread, and always run as ES modules. */
const PROGRAMS = ['cli/main', 'thread/worker/main'];
/** The guard of `graft run` and SQLite's thread are bundled alone, so that they load nothing but what they use. */
const ALONE = ['cli/run/guard/guard', 'sqlite/pragma-worker'];
/**
 * The shared chunks, each with the folders or files of src/ that it takes. A file goes with the deepest of them that it is in.
 * The chunks follow the layers, lowest first, so a service loads only the products and transports that it imports.
 */
const CHUNKS = {
  'chunks/election': ['version.ts', 'base', 'wire', 'runtime', 'storage', 'schedule', 'election', 'transport'],
  'chunks/nats': ['transport/nats'],
  'chunks/peers': ['transport/peers'],
  'chunks/http': ['transport/http'],
  'chunks/grpc': ['transport/grpc'],
  'chunks/map-calls': ['map/calls'],
  'chunks/monitoring': ['client', 'kv/protocol', 'kv/client', 'metrics'],
  'chunks/wal': ['storage/wal'],
  'chunks/pool': ['pool'],
  'chunks/replica': ['replica', 'map', 'host'],
  // From here the worker is `../worker/main.js`, which users of bundlers rely on.
  'thread/user/threaded-node': ['thread/index.ts', 'thread/user', 'thread/between'],
  // Only the command uses the listener.
  'chunks/cli': ['cli', 'kv/server', 'transport/http/listener.ts'],
};

// `npm pack` and installing from a git URL both build in a clone where nothing may be installed yet.
ensureDependencies();
// A file that was deleted from src/ must not stay in the package.
rmSync(dist, { recursive: true, force: true });
await writePage();
await writeDeclarations();
await bundle([...ENTRIES, ...PROGRAMS], {
  dir: dist,
  format: 'esm',
  codeSplitting: sharedChunks(['thread/user/threaded-node', 'chunks/cli']),
});
for (const program of ALONE) await bundle([program], { dir: dist, format: 'esm' });
// For `require` in tools that cannot load ES modules (Jest), and for TypeScript projects that compile to CommonJS.
await bundle(ENTRIES, {
  dir: join(dist, 'cjs'),
  format: 'cjs',
  exports: 'named',
  strict: true,
  dynamicImportInCjs: false,
  codeSplitting: sharedChunks([]),
});
write('cjs/package.json', '{ "type": "commonjs" }\n');

/** The server of the dashboard serves the files of this folder. */
async function writePage() {
  const page = 'cli/dashboard/page';
  const entries = [`${page}/main`, `${page}/pool/main`];
  await bundle(entries, { dir: dist, format: 'esm', chunkFileNames: `${page}/[name].js` });
  cpSync(join(source, page), join(dist, page), { recursive: true, filter: (path) => !path.endsWith('.ts') });
}

/**
 * Rolls all declarations up into one file, from which each entry point re-exports its own. A class or a branded id is
 * then the same type through every entry point and in both module formats.
 */
async function writeDeclarations() {
  const scratch = join(dist, 'declarations');
  // Checking the types would take most of the build's time. `npm run typecheck` does that.
  compile('tsconfig.build.json', '--noCheck', '--outDir', scratch);
  const everything = join(scratch, 'everything.d.ts');
  writeFileSync(everything, ENTRIES.map((entry) => `export * from './${entry}.js';\n`).join(''));
  const rolledUp = join(scratch, 'rolled-up.d.ts');
  await rollUp(everything, rolledUp);
  // Only the types of the HTTP and gRPC drivers need @types/node. Projects that use another entry point must compile without it.
  const optional = '// @ts-ignore: optional, for the HTTP and gRPC drivers\n$&';
  const declarations = readFileSync(rolledUp, 'utf8');
  write('cjs/declarations.d.ts', declarations.replace(/^import .* from 'node:/gm, optional) + eventOverloads());
  for (const entry of ENTRIES) {
    const text = readFileSync(join(scratch, `${entry}.d.ts`), 'utf8');
    if (/^export (?!(?:type )?\{)/m.test(text)) throw new Error(`src/${entry}.ts may only re-export names`);
    for (const file of [`${entry}.d.ts`, `cjs/${entry}.d.ts`]) {
      const from = `from '${pathFrom(file, 'cjs/declarations.js')}'`;
      write(file, text.replace(/from '[^']+'/g, from).replace(/\w+ as (?=\w+(?:,| \}))/g, ''));
    }
  }
  rmSync(scratch, { recursive: true });
}

/**
 * `once()` and `on()` of `node:events` work with our classes, but their types ask for a whole `EventEmitter`. API Extractor
 * drops module augmentations, so these overloads are added afterwards. They must compile without @types/node.
 */
function eventOverloads() {
  const emitters = {
    PoolEvents: 'Pool',
    VoterEvents: 'Voter',
    // A node, replica, map or host. `emit` excludes a real EventEmitter, which has other payloads.
    NodeEvents: `{ on<Each extends keyof NodeEvents>(name: Each, listener: Listener<Each>): unknown; status(): unknown; emit?: never }`,
  };
  const onOptions = '{ close?: readonly string[] }';
  const overloads = Object.entries(emitters).flatMap(([events, emitter]) => {
    const start = `<Name extends keyof ${events}>(emitter: ${emitter}, name: Name, options?: Waiting`;
    return [
      `function once${start}): Promise<[${events}[Name]]>;`,
      `function on${start} & ${onOptions}): AsyncIterableIterator<[${events}[Name]]>;`,
    ];
  });
  return `\ndeclare module 'node:events' {\n    ${overloads.join('\n    ')}\n}\n`;
}

async function rollUp(input, output) {
  const { Extractor, ExtractorConfig } = await import('@microsoft/api-extractor');
  const compilerOptions = {
    module: 'nodenext',
    lib: ['es2023', 'esnext.disposable'],
    types: ['node'],
    skipLibCheck: true,
  };
  const ignored = { default: { logLevel: 'none' } };
  const config = ExtractorConfig.prepare({
    packageJsonFullPath: join(project, 'package.json'),
    configObject: {
      projectFolder: project,
      mainEntryPointFilePath: input,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { compilerOptions, files: [input] } },
      dtsRollup: { enabled: true, untrimmedFilePath: output },
      messages: {
        compilerMessageReporting: { default: { logLevel: 'error' } },
        extractorMessageReporting: ignored,
        tsdocMessageReporting: ignored,
      },
    },
  });
  const messageCallback = (message) => {
    message.handled = message.logLevel !== 'error';
  };
  if (!Extractor.invoke(config, { localBuild: true, messageCallback }).succeeded) process.exit(1);
}

async function bundle(entries, output) {
  const { rolldown } = await import('rolldown');
  const build = await rolldown({
    cwd: project,
    input: Object.fromEntries(entries.map((entry) => [entry, `./src/${entry}.ts`])),
    platform: 'node',
    transform: { target: 'node26' },
    preserveEntrySignatures: 'strict',
    external: (name) => name.startsWith('node:') || PACKAGES.some((each) => `${name}/`.startsWith(`${each}/`)),
    plugins: [inlineCroner(), relocateUrls(output.dir)],
  });
  await build.write({
    chunkFileNames: ({ name }) => (name in CHUNKS ? '[name].js' : 'chunks/[name].js'),
    ...output,
    minifyInternalExports: false,
    comments: { jsdoc: false },
  });
}

/** A layer that only one entry point uses stays in the file of that entry point, unless it is among `always`. */
function sharedChunks(always) {
  const groups = Object.keys(CHUNKS).map((name, index) => ({
    name,
    priority: Object.keys(CHUNKS).length - index,
    minShareCount: always.includes(name) ? 1 : 2,
    test: (id) => chunkOf(withSlashes(relative(source, id))) === name,
  }));
  return { groups };
}

function chunkOf(path) {
  if (path === '.' || PROGRAMS.some((program) => path === `${program}.ts`)) return undefined;
  return Object.keys(CHUNKS).find((name) => CHUNKS[name].includes(path)) ?? chunkOf(posix.dirname(path));
}

/** Inlines croner, with its licence. */
function inlineCroner() {
  // A path in src/ selects the chunk, and keeps the location of node_modules out of the output.
  const id = join(source, 'schedule/inlined-croner.js');
  const read = (file) => readFileSync(join(project, 'node_modules/croner', file), 'utf8');
  return {
    name: 'inline-croner',
    resolveId: (name) => (name === 'croner' ? id : null),
    load(wanted) {
      if (wanted !== id) return null;
      return `/*! croner ${JSON.parse(read('package.json')).version}\n\n${read('LICENSE')}*/\n${read('dist/croner.js')}`;
    },
  };
}

/**
 * Keeps `new URL('./file.ts', import.meta.url)` pointing at that file's build in dist/, in whichever chunk the code ends up.
 * The worker thread, the guard and the page are found that way.
 */
function relocateUrls(outputFolder) {
  const MARK = 'dist:';
  return {
    name: 'relocate-urls',
    transform: (code, id) =>
      code.replace(/(?<=new URL\(['"])\.[^'"]*(?=['"], import\.meta\.url\))/g, (path) => {
        const target = resolve(dirname(id), path);
        // Messages and comments quote such code too, with files that do not exist.
        if (!existsSync(target)) return path;
        return `${MARK}${withSlashes(relative(source, target)).replace(/\.ts$/, '.js')}${path.endsWith('/') ? '/' : ''}`;
      }),
    renderChunk: (code, { fileName }) =>
      code.replace(new RegExp(`(?<=new URL\\(")${MARK}([^"]*)`, 'g'), (_, target) => {
        const chunk = withSlashes(relative(dist, join(outputFolder, fileName)));
        return pathFrom(chunk, target) + (target.endsWith('/') ? '/' : '');
      }),
  };
}

/** The relative specifier by which one file of dist/ names another. */
function pathFrom(file, target) {
  const path = posix.relative(posix.dirname(file), target) || '.';
  return path.startsWith('.') ? path : `./${path}`;
}

function withSlashes(path) {
  return path.replaceAll(sep, '/');
}

function write(file, text) {
  mkdirSync(dirname(join(dist, file)), { recursive: true });
  writeFileSync(join(dist, file), text);
}

function compile(config, ...options) {
  const compiler = join(project, 'node_modules/typescript/bin/tsc');
  try {
    execFileSync(process.execPath, [compiler, '-p', config, ...options], { cwd: project, stdio: 'inherit' });
  } catch {
    process.exit(1);
  }
}

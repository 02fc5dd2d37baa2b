// `npm run build`: makes dist/ as it is published. Each entry point is bundled, with shared chunks, as ES modules and,
// in dist/cjs, as CommonJS. Functions keep their names and line breaks, and a comment names the source file of each part,
// so stack traces can be read without source maps.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensureDependencies } from './ensure-dependencies.mjs';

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
/** The guard of `graft run` is bundled alone, so that it loads nothing but what it uses. */
const GUARD = 'cli/run/guard/guard';
/**
 * The shared chunks, each with the paths below src/ that it takes. They follow the layers, lowest first, so a service
 * loads only the products and transports that it imports.
 */
const CHUNKS = {
  'chunks/election':
    /^(?!\w+\/(?:pool|journal|raft|replication|replica|covers|segments|shared|nats|http|grpc|peer)\b|(?:core|wire)\/host\b)(?:base|core|wire|runtime|storage|transport|node|version)\b/,
  'chunks/nats': /^transport\/nats\//,
  'chunks/http': /^transport\/http\//,
  'chunks/grpc': /^(?:transport\/grpc|wire\/peer)\//,
  'chunks/monitoring': /^(?:client|metrics)\//,
  'chunks/pool': /^(?:pool|core\/pool|wire\/pool|storage\/journal)\b/,
  'chunks/replica':
    /^(?:replica|host|core\/(?:raft|replication|covers|host)|wire\/(?:replica|host)|storage\/(?:segments|shared))\b/,
  // From here the worker is `../worker/main.js`, which users of bundlers rely on.
  'thread/user/threaded-node': /^thread\/(?!worker\/)/,
  'chunks/cli': /^cli\/(?!main)/,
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
  plugins: [shortenPrivateFields(), dropBlanks()],
  codeSplitting: sharedChunks(['thread/user/threaded-node', 'chunks/cli']),
});
await bundle([GUARD], { dir: dist, format: 'esm' });
// For `require` in tools that cannot load ES modules (Jest), and for TypeScript projects that compile to CommonJS.
await bundle(ENTRIES, {
  dir: join(dist, 'cjs'),
  format: 'cjs',
  exports: 'named',
  strict: true,
  dynamicImportInCjs: false,
  plugins: [inlineRuntime(), shortenPrivateFields(), dropBlanks()],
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
  compile('tsconfig.build.json', '--outDir', scratch);
  const everything = join(scratch, 'everything.d.ts');
  writeFileSync(everything, ENTRIES.map((entry) => `export * from './${entry}.js';\n`).join(''));
  const rolledUp = join(scratch, 'rolled-up.d.ts');
  await rollUp(everything, rolledUp);
  // Only the types of the HTTP and gRPC drivers need @types/node. Projects that use another entry point must compile without it.
  const optional = '// @ts-ignore: optional, for the HTTP and gRPC drivers\n$&';
  const declarations = readFileSync(rolledUp, 'utf8').replace(/^(?: {4})+/gm, (indent) =>
    '\t'.repeat(indent.length / 4),
  );
  write('cjs/declarations.d.ts', declarations.replace(/^import .* from 'node:/gm, optional));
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
    // Node.js 20 cannot parse `using`.
    transform: { target: 'es2023' },
    preserveEntrySignatures: 'strict',
    resolve: { extensionAlias: { '.js': ['.ts'] } },
    external: (name) =>
      name.startsWith('node:') || (name !== 'croner' && PACKAGES.some((each) => `${name}/`.startsWith(`${each}/`))),
    plugins: [
      inlineCroner(),
      serveBundledPage(),
      relocateUrls(output.dir),
      dropCommandFacades(),
      compactChunkExports(),
    ],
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
  const groups = Object.entries(CHUNKS).map(([name, paths], index) => ({
    name,
    priority: Object.keys(CHUNKS).length - index,
    minShareCount: always.includes(name) ? 1 : 2,
    test: (id) => paths.test(withSlashes(relative(source, id))),
  }));
  return { groups };
}

/** Inlines the static import of croner, with its licence. The dynamic import remains, and finds the user's own croner. */
function inlineCroner() {
  // A path in src/ selects the chunk, and keeps the location of node_modules out of the output.
  const id = join(source, 'runtime/schedule/inlined-croner.js');
  const read = (file) => readFileSync(join(project, 'node_modules/croner', file), 'utf8');
  return {
    name: 'inline-croner',
    resolveId(name, _, { kind }) {
      if (name !== 'croner') return null;
      return kind === 'dynamic-import' ? { id: name, external: true } : id;
    },
    load(wanted) {
      if (wanted !== id) return null;
      return `/*! croner ${JSON.parse(read('package.json')).version}\n\n${read('LICENSE')}*/\n${read('dist/croner.js')}`;
    },
  };
}

/** A shared CommonJS chunk exports hundreds of names to the other files, and each would take six lines. */
function compactChunkExports() {
  const GETTER =
    /^Object\.defineProperty\(exports, ("[\w$]+"), \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);$/gm;
  return {
    name: 'compact-chunk-exports',
    generateBundle(_, chunks) {
      for (const chunk of Object.values(chunks).filter(({ isEntry }) => !isEntry)) {
        const code = chunk.code.replace(GETTER, '__share($1, () => $2);');
        if (code === chunk.code) continue;
        chunk.code = `${code}function __share(name, get) {\n\tObject.defineProperty(exports, name, { enumerable: true, get });\n}\n`;
      }
    },
  };
}

/** The page's bundle contains the modules that it shares with the command, so the server has no such files to read. */
function serveBundledPage() {
  const SHARED = /(?<=^const SHARED\b[^=]*= )\[[^\]]*\]/m;
  return {
    name: 'serve-bundled-page',
    transform(code, id) {
      if (id !== join(source, 'cli/dashboard/assets.ts')) return null;
      if (!SHARED.test(code)) throw new Error(`${id} has no list SHARED: update serveBundledPage()`);
      return code.replace(SHARED, '[]');
    },
  };
}

/** The bundler's CommonJS helpers would get a file of their own. They go into the chunk that every entry point loads. */
function inlineRuntime() {
  const [RUNTIME, HOME] = ['chunks/rolldown-runtime.js', 'chunks/election.js'];
  return {
    name: 'inline-runtime',
    generateBundle(_, chunks) {
      const helpers = `((exports) => {\n${chunks[RUNTIME].code}return exports;\n})(exports)`;
      delete chunks[RUNTIME];
      for (const [file, chunk] of Object.entries(chunks)) {
        const load = (target) => `require("${pathFrom(file, target)}")`;
        chunk.code = chunk.code.replace(load(RUNTIME), () => (file === HOME ? helpers : load(HOME)));
      }
    },
  };
}

/** Numbers the private fields that hold data. Methods and functions keep their names, since stack traces show those. */
function shortenPrivateFields() {
  return {
    name: 'shorten-private-fields',
    async generateBundle(_, chunks) {
      const { parseSync, Visitor } = await import('rolldown/utils');
      for (const chunk of Object.values(chunks)) {
        const [uses, functions, shortNames] = [[], new Set(), new Map()];
        const noteFunction = ({ key, value }) => {
          if (key.type === 'PrivateIdentifier' && value?.type.endsWith('FunctionExpression')) functions.add(key.name);
        };
        new Visitor({
          PrivateIdentifier: (node) => uses.push(node),
          MethodDefinition: noteFunction,
          PropertyDefinition: noteFunction,
        }).visit(parseSync(chunk.fileName, chunk.code).program);
        const fields = uses.filter(({ name }) => !functions.has(name)).sort((one, other) => one.start - other.start);
        const parts = fields.map(({ name, start }, at) => {
          if (!shortNames.has(name)) shortNames.set(name, `#$${shortNames.size.toString(36)}`);
          return chunk.code.slice(fields[at - 1]?.end ?? 0, start) + shortNames.get(name);
        });
        chunk.code = parts.join('') + chunk.code.slice(fields.at(-1)?.end ?? 0);
      }
    },
  };
}

/** Drops indentation and the spaces around operators, and shortens the bundler's own names for chunks. */
function dropBlanks() {
  const squeeze = (code) =>
    code
      .replace(/\t/g, '')
      .replace(/ ?([=,:;{}()[\]?|&<>*%]|[!+-]=) ?/g, '$1')
      // `a - -b` needs its space.
      .replace(/(?<![+-]) ?([+-]) (?![+-])/g, '$1')
      .replace(/\brequire_chunks_election\b/g, '$$e')
      .replace(/\brequire_chunks_/g, '$$');
  return {
    name: 'drop-blanks',
    async generateBundle({ format }, chunks) {
      const { parseSync, Visitor } = await import('rolldown/utils');
      for (const chunk of Object.values(chunks)) {
        // Bundlers take the ES modules, and need the annotations for tree shaking.
        const code = chunk.code.replaceAll('/* @__PURE__ */ ', format === 'cjs' ? '' : '/*@__PURE__*/');
        const { program, comments } = parseSync(chunk.fileName, code);
        const verbatim = [...comments];
        const keep = (node) => verbatim.push(node);
        new Visitor({ Literal: keep, TemplateElement: keep }).visit(program);
        verbatim.sort((one, other) => one.start - other.start).push({ start: code.length, end: code.length });
        chunk.code = verbatim
          .map(({ start, end }, at) => squeeze(code.slice(verbatim[at - 1]?.end ?? 0, start)) + code.slice(start, end))
          .join('');
      }
    },
  };
}

/** Each command that is imported on demand would get a file that only re-exports it from the CLI's chunk. */
function dropCommandFacades() {
  return {
    name: 'drop-command-facades',
    generateBundle(_, chunks) {
      const cli = chunks['chunks/cli.js'];
      for (const [file, { code }] of Object.entries(chunks)) {
        if (!/^export \{ \w+(?:, \w+)* \} from "\.\/cli\.js";\s*$/.test(code)) continue;
        cli.code = cli.code.replaceAll(`import("./${posix.basename(file)}")`, 'import("./cli.js")');
        delete chunks[file];
      }
    },
  };
}

/**
 * Keeps `new URL('./file.js', import.meta.url)` pointing at the same file of dist/, in whichever chunk the code ends up.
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
        if (!existsSync(target.replace(/\.js$/, '.ts'))) return path;
        return `${MARK}${withSlashes(relative(source, target))}${path.endsWith('/') ? '/' : ''}`;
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

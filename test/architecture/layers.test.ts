// The layers of src/ (docs/internals/architecture.md): no import runs upward or sideways, and there are no cycles.
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { readSource, readSources, type SourceFile } from './source-file.js';

const CORES = [
  'core/membership',
  'core/election',
  'core/replication',
  'core/raft',
  'core/covers',
  'core/pool',
  'core/tuning',
];
const SHARED = [...CORES, 'wire', 'runtime', 'storage', 'transport'];
const PRODUCTS = ['node', 'pool', 'replica', 'host', 'thread', 'client', 'metrics'];

/** Each layer, with the layers that it may import besides itself and base/. */
const LAYERS: Readonly<Record<string, readonly string[]>> = {
  base: [],
  'core/membership': [],
  'core/election': ['core/membership'],
  'core/replication': ['core/membership'],
  'core/raft': ['core/membership', 'core/election', 'core/replication'],
  'core/covers': ['core/membership', 'core/election'],
  'core/host': ['core/membership'],
  'core/pool': [],
  'core/tuning': ['core/election'],
  wire: CORES,
  runtime: [],
  storage: [...CORES, 'wire'],
  transport: [...CORES, 'wire', 'runtime'],
  node: SHARED,
  pool: SHARED,
  replica: [...SHARED, 'node'],
  host: [...SHARED, 'core/host', 'node', 'replica'],
  sqlite: ['runtime', 'storage', 'replica'],
  thread: [...CORES, 'runtime', 'transport', 'node'],
  'kv/protocol': ['runtime'],
  'kv/client': ['kv/protocol', 'runtime', 'transport'],
  'kv/server': [...SHARED, 'kv/protocol', 'node', 'replica'],
  client: [...CORES, 'runtime', 'transport', 'kv/client'],
  metrics: ['core/pool', 'node', 'pool'],
  testing: [...SHARED, ...PRODUCTS],
  cli: [...SHARED, ...PRODUCTS, 'kv/protocol', 'kv/client', 'kv/server', 'testing'],
  'index.ts': [...SHARED, 'node'],
};

/** The layers inside the two largest folders, from the lowest. Each may import only those before it. */
const INNER_LAYERS: Readonly<Record<string, readonly string[]>> = {
  replica: [
    ...['state-machine.ts', 'limits', 'log', 'machine', 'options.ts', 'policy.ts', 'peers', 'snapshots', 'capacity'],
    ...[
      'requests',
      'backup',
      'admin.ts',
      'replica-control.ts',
      'environment.ts',
      'replica-parts.ts',
      'replica-shell.ts',
      'replica.ts',
      'map',
    ],
  ],
  host: [
    ...['capacity', 'catalogue', 'options.ts', 'links', 'local', 'host-parts.ts', 'operations', 'calls', 'backup'],
    ...['host-shell.ts', 'replica-host.ts', 'index.ts'],
  ],
};

/** The position of a file among the inner layers of its folder: -1 if it is in none, and 0 if the folder has none. */
function rankOf(path: string): number {
  const [, folder = '', inner = ''] = path.split('/');
  return INNER_LAYERS[folder]?.indexOf(inner) ?? 0;
}

function layerOf(path: string): string | undefined {
  if (path === 'src/version.ts') return 'base';
  return Object.keys(LAYERS).find((layer) => path === `src/${layer}` || path.startsWith(`src/${layer}/`));
}

function importsOf({ imports }: SourceFile): readonly string[] {
  return imports.filter(({ target }) => target.startsWith('src/')).map(({ target }) => target.replace(/\.js$/, '.ts'));
}

function forbiddenImports(file: SourceFile): readonly string[] {
  const layer = layerOf(file.path);
  if (layer === undefined || rankOf(file.path) < 0) return [`${file.path} is in no layer`];
  const allowed = ['base', ...(LAYERS[layer] ?? [])];
  return importsOf(file)
    .filter((target) =>
      layerOf(target) === layer ? rankOf(target) > rankOf(file.path) : !allowed.includes(layerOf(target) ?? ''),
    )
    .map((target) => `${file.path} imports ${target}`);
}

/** Returns one cycle for each import that closes one. Imports of types count. */
function cycles(files: readonly SourceFile[]): readonly string[] {
  const imports = new Map(files.map((file) => [file.path, importsOf(file)]));
  const visited = new Set<string>();
  const visit = (path: string, trail: readonly string[]): readonly string[] => {
    if (trail.includes(path)) return [[...trail.slice(trail.indexOf(path)), path].join(' -> ')];
    if (visited.has(path)) return [];
    visited.add(path);
    return (imports.get(path) ?? []).flatMap((target) => visit(target, [...trail, path]));
  };
  return files.flatMap(({ path }) => visit(path, []));
}

const files = readSources();

test('every file is in a layer, and imports only what its layer may', () => {
  expect(files.flatMap(forbiddenImports)).toEqual([]);
});

test('the host reaches the inside of a replica only through its control', () => {
  const inside =
    /^src\/(?:replica\/replica-(?:shell|parts)|core\/(?:election\/elector|raft\/raft-group|replication\/replicator))\.ts$/;
  const reaching = files
    .filter(({ path }) => layerOf(path) === 'host')
    .filter(
      (file) =>
        importsOf(file).some((target) => inside.test(target)) ||
        /\.(?:shell|loop|elector|replicator)\b/.test(readFileSync(file.path, 'utf8')),
    );
  expect(reaching.map(({ path }) => path)).toEqual([]);
});

test('graft-election/client loads neither the key-value server nor a replica, even indirectly', () => {
  const imports = new Map(files.map((file) => [file.path, importsOf(file)]));
  const reached = new Set(['src/client/index.ts']);
  for (const path of reached) for (const target of imports.get(path) ?? []) reached.add(target);
  expect(reached).toContain('src/kv/protocol/kv-protocol.ts');
  const serverSide = /^src\/(?:kv\/server|cli|replica|host|storage|core\/raft|transport\/http)\//;
  expect([...reached].filter((path) => serverSide.test(path))).toEqual([]);
});

test('every layer exists', () => {
  expect(new Set(files.map(({ path }) => layerOf(path)))).toEqual(new Set(Object.keys(LAYERS)));
  for (const [folder, layers] of Object.entries(INNER_LAYERS)) {
    expect(new Set(readdirSync(`src/${folder}`))).toEqual(new Set(layers));
  }
});

test('there are no import cycles', () => {
  expect(cycles(files)).toEqual([]);
});

describe('the check finds', () => {
  test.each([
    ['src/base/a.ts', '../core/election/elector.js'],
    ['src/core/pool/a.ts', '../election/elector.js'],
    ['src/core/replication/a.ts', '../election/elector.js'],
    ['src/core/election/a.ts', '../../storage/a.js'],
    ['src/runtime/a.ts', '../node/node.js'],
    ['src/storage/a.ts', '../transport/a.js'],
    ['src/transport/a.ts', '../storage/a.js'],
    ['src/pool/a.ts', '../node/node.js'],
    ['src/node/a.ts', '../replica/replica.js'],
    ['src/replica/replica.ts', '../host/replica-host.js'],
    ['src/replica/replica.ts', '../core/host/host-core.js'],
    ['src/replica/log/a.ts', '../machine/apply-queue.js'],
    ['src/replica/requests/a.ts', '../replica-shell.js'],
    ['src/replica/a.ts', '../base/errors.js'],
    ['src/host/links/a.ts', '../local/group-run.js'],
    ['src/client/a.ts', '../cli/main.js'],
    ['src/client/a.ts', '../kv/server/kv-server.js'],
    ['src/kv/protocol/a.ts', '../client/kv-client.js'],
    ['src/kv/client/a.ts', '../server/kv-error.js'],
    ['src/kv/client/a.ts', '../../replica/map/commands.js'],
    ['src/kv/server/a.ts', '../client/kv-tls.js'],
    ['src/kv/server/a.ts', '../../cli/exit.js'],
    ['src/node/a.ts', '../testing/index.js'],
    ['src/index.ts', './thread/index.js'],
    ['src/helpers/a.ts', '../base/errors.js'],
  ])('%s importing %s', (path, target) => {
    expect(forbiddenImports(readSource(path, `import type { A } from '${target}';`))).toHaveLength(1);
  });

  test('a cycle through a type, and none in a diamond', () => {
    const file = (name: string, ...targets: string[]) =>
      readSource(`src/${name}.ts`, targets.map((target) => `import type { A } from './${target}.js';`).join('\n'));
    expect(cycles([file('a', 'b'), file('b', 'c'), file('c', 'b')])).toEqual(['src/b.ts -> src/c.ts -> src/b.ts']);
    expect(cycles([file('a', 'b', 'c'), file('b', 'd'), file('c', 'd'), file('d')])).toEqual([]);
  });
});

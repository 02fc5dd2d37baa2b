// The layers of src/ (docs/internals/architecture.md): no import runs upward or sideways, and there are no cycles.
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { readSource, readSources, type SourceFile } from './source-file.ts';

const CONTROL = ['runtime', 'schedule', 'transport'];
const SHARED = [...CONTROL, 'wire', 'storage'];
const PRODUCTS = ['election', 'pool', 'replica', 'map', 'host', 'thread', 'client', 'metrics'];

/**
 * The folders, from the lowest, each with those that it may import besides itself and base/. A file belongs to the
 * deepest one that it is in.
 */
const LAYERS: Readonly<Record<string, readonly string[]>> = {
  base: [],
  wire: [],
  runtime: [],
  storage: [],
  schedule: ['runtime'],
  election: ['wire', 'runtime', 'storage', 'schedule'],
  transport: ['wire', 'runtime', 'schedule', 'election/core', 'election/wire', 'election/rpc-driver.ts'],
  pool: SHARED,
  replica: [...SHARED, 'election'],
  'map/calls': ['runtime'],
  map: ['runtime', 'schedule', 'election', 'replica', 'map/calls'],
  host: [...SHARED, 'election', 'replica', 'map'],
  sqlite: ['runtime', 'storage', 'replica'],
  thread: [...CONTROL, 'election'],
  'kv/protocol': ['runtime', 'map/calls'],
  'kv/client': ['runtime', 'transport', 'map/calls', 'kv/protocol'],
  'kv/server': [...SHARED, 'replica', 'map', 'kv/protocol'],
  client: [...CONTROL, 'election/core', 'kv/client'],
  metrics: ['schedule', 'election', 'pool'],
  'index.ts': ['runtime', 'schedule', 'election'],
  // The entry point `graft-election/replica` also exports what is built on replicas.
  'replica/index.ts': [...SHARED, 'election', 'replica', 'map', 'host'],
  testing: [...SHARED, ...PRODUCTS],
  cli: [...SHARED, ...PRODUCTS, 'kv', 'testing'],
};

/** The layers inside a product, from the lowest. Each may import only those before it. */
const INNER_LAYERS: Readonly<Record<string, readonly string[]>> = {
  election: ['core', 'rpc-driver.ts', 'wire', 'storage', 'node'],
  pool: [
    ...['core', 'wire', 'storage', 'buckets', 'channel.ts', 'trigger-sender.ts', 'schedule-router.ts'],
    ...['voter', 'member', 'client', 'index.ts'],
  ],
  replica: [
    ...['core/membership', 'core/replication', 'core/raft', 'wire', 'storage'],
    ...['state-machine.ts', 'limits', 'log', 'machine', 'options.ts', 'policy.ts', 'peers', 'snapshots', 'capacity'],
    ...['requests', 'backup', 'admin.ts', 'replica-control.ts', 'environment.ts', 'replica-parts.ts'],
    ...['replica-shell.ts', 'replica.ts', 'index.ts'],
  ],
  host: [
    ...[
      'core/preference-order.ts',
      'core/covers',
      'core',
      'wire',
      'storage',
      'capacity',
      'catalogue',
      'options.ts',
      'links',
      'local',
      'host-parts.ts',
    ],
    ...['operations', 'calls', 'backup', 'host-shell.ts', 'replica-host.ts'],
  ],
};

const isIn = (path: string, folder: string): boolean => `${path}/`.startsWith(`src/${folder}/`);

/** The position of a file among the inner layers of its folder: -1 if it is in none, and 0 if the folder has none. */
function rankOf(path: string): number {
  const folder = path.split('/')[1] ?? '';
  return INNER_LAYERS[folder]?.findIndex((inner) => isIn(path, `${folder}/${inner}`)) ?? 0;
}

function layerOf(path: string): string | undefined {
  if (path === 'src/version.ts') return 'base';
  const layers = Object.keys(LAYERS).filter((layer) => isIn(path, layer));
  return layers.sort((one, other) => other.length - one.length)[0];
}

function importsOf({ imports }: SourceFile): readonly string[] {
  return imports.map(({ target }) => target).filter((target) => target.startsWith('src/'));
}

function isAbove(path: string, layer: string): boolean {
  const order = Object.keys(LAYERS);
  return order.indexOf(layerOf(path) ?? '') > order.indexOf(layer);
}

function forbiddenImports(file: SourceFile): readonly string[] {
  const layer = layerOf(file.path);
  if (layer === undefined || rankOf(file.path) < 0) return [`${file.path} is in no layer`];
  const allowed = ['base', ...(LAYERS[layer] ?? [])];
  return importsOf(file)
    .filter((target) =>
      layerOf(target) === layer
        ? rankOf(target) > rankOf(file.path)
        : isAbove(target, layer) || !allowed.some((folder) => layerOf(target) === folder || isIn(target, folder)),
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
    /^src\/(?:election\/core\/elector|replica\/(?:replica-(?:shell|parts)|core\/(?:raft\/raft-group|replication\/replicator)))\.ts$/;
  const reaching = files
    .filter(({ path }) => isIn(path, 'host') && !isIn(path, 'host/core'))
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
  const serverSide = ['kv/server', 'cli', 'replica', 'map', 'host', 'pool', 'storage'];
  const isServerSide = (path: string) => serverSide.includes(layerOf(path) ?? '') || isIn(path, 'transport/http');
  expect([...reached].filter(isServerSide)).toEqual([]);
});

test('every layer exists', () => {
  expect(new Set(files.map(({ path }) => layerOf(path)))).toEqual(new Set(Object.keys(LAYERS)));
  for (const [folder, layers] of Object.entries(INNER_LAYERS)) {
    const used = files.filter(({ path }) => isIn(path, folder)).map(({ path }) => layers[rankOf(path)]);
    expect(new Set(used)).toEqual(new Set(layers));
  }
});

test('there are no import cycles', () => {
  expect(cycles(files)).toEqual([]);
});

describe('the check finds', () => {
  test.each([
    ['src/base/a.ts', '../schedule/core/schedule.ts'],
    ['src/runtime/a.ts', '../election/node/node.ts'],
    ['src/storage/a.ts', '../transport/a.ts'],
    ['src/schedule/a.ts', '../election/node/node.ts'],
    ['src/election/core/a.ts', '../storage/a.ts'],
    ['src/election/core/a.ts', '../../replica/core/membership/seats.ts'],
    ['src/election/node/a.ts', '../../transport/nats/nats-link.ts'],
    ['src/election/node/a.ts', '../../pool/member/pool.ts'],
    ['src/election/node/a.ts', '../../map/calls/map-calls.ts'],
    ['src/election/node/a.ts', '../../host/replica-host.ts'],
    ['src/election/node/a.ts', '../../testing/index.ts'],
    ['src/transport/a.ts', '../storage/a.ts'],
    ['src/transport/a.ts', '../election/node/node.ts'],
    ['src/transport/nats/a.ts', '../../pool/wire/codec.ts'],
    ['src/pool/core/a.ts', '../../election/core/elector.ts'],
    ['src/pool/member/a.ts', '../../replica/storage/segmented-log.ts'],
    ['src/replica/wire/a.ts', '../../pool/wire/codec.ts'],
    ['src/replica/core/replication/a.ts', '../raft/raft-group.ts'],
    ['src/replica/replica.ts', '../map/replicated-map.ts'],
    ['src/replica/replica.ts', '../host/core/host-core.ts'],
    ['src/map/a.ts', '../replica/index.ts'],
    ['src/map/calls/a.ts', '../commands.ts'],
    ['src/index.ts', './replica/storage/segmented-log.ts'],
    ['src/replica/log/a.ts', '../machine/apply-queue.ts'],
    ['src/replica/requests/a.ts', '../replica-shell.ts'],
    ['src/replica/a.ts', '../base/errors.ts'],
    ['src/host/core/covers/a.ts', '../host-core.ts'],
    ['src/host/links/a.ts', '../local/group-run.ts'],
    ['src/client/a.ts', '../cli/main.ts'],
    ['src/client/a.ts', '../kv/server/kv-server.ts'],
    ['src/kv/protocol/a.ts', '../client/kv-client.ts'],
    ['src/kv/client/a.ts', '../server/kv-error.ts'],
    ['src/kv/client/a.ts', '../../map/commands.ts'],
    ['src/kv/server/a.ts', '../client/kv-tls.ts'],
    ['src/kv/server/a.ts', '../../cli/exit.ts'],
    ['src/index.ts', './thread/index.ts'],
    ['src/helpers/a.ts', '../base/errors.ts'],
  ])('%s importing %s', (path, target) => {
    expect(forbiddenImports(readSource(path, `import type { A } from '${target}';`))).toHaveLength(1);
  });

  test('a cycle through a type, and none in a diamond', () => {
    const file = (name: string, ...targets: string[]) =>
      readSource(`src/${name}.ts`, targets.map((target) => `import type { A } from './${target}.ts';`).join('\n'));
    expect(cycles([file('a', 'b'), file('b', 'c'), file('c', 'b')])).toEqual(['src/b.ts -> src/c.ts -> src/b.ts']);
    expect(cycles([file('a', 'b', 'c'), file('b', 'd'), file('c', 'd'), file('d')])).toEqual([]);
  });
});

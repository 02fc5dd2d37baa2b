// What an installation brings along, and where from.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { VERSION } from '../../src/version.ts';

function readJson(name: string) {
  return JSON.parse(readFileSync(new URL(`../../${name}`, import.meta.url), 'utf8'));
}

const manifest = readJson('package.json');

test('the library depends on protobufjs and eventemitter3 alone', () => {
  expect(Object.keys(manifest.dependencies).sort()).toEqual(['eventemitter3', 'protobufjs']);
  expect(manifest.optionalDependencies).toBeUndefined();
});

test('the clients of NATS, HTTP, gRPC and Prometheus, PostgreSQL and SQLite are optional peers, so installing the library installs none', () => {
  const clients = [
    '@grpc/grpc-js',
    '@nats-io/transport-node',
    '@prometheus-io/client',
    'better-sqlite3',
    'nats',
    'pg',
    'prom-client',
    'undici',
  ];
  expect(Object.keys(manifest.peerDependencies).sort()).toEqual(clients);
  for (const name of Object.keys(manifest.peerDependencies)) {
    expect(manifest.peerDependenciesMeta[name]).toEqual({ optional: true });
  }
});

test('a package that is checked when it is loaded has no range, which would fail the install of a service that does not use it', () => {
  for (const name of ['@grpc/grpc-js', 'better-sqlite3', 'pg', 'undici'])
    expect(manifest.peerDependencies[name]).toBe('*');
});

test('package-lock.json names no download address, so that any registry serves', () => {
  const packages: readonly { readonly resolved?: string; readonly integrity?: string }[] = Object.values(
    readJson('package-lock.json').packages,
  );
  expect(packages.length).toBeGreaterThan(1);
  expect(packages.filter(({ resolved }) => resolved !== undefined)).toEqual([]);
});

test('package.json and package-lock.json agree, so that `npm ci` takes them', () => {
  const root = readJson('package-lock.json').packages[''];
  for (const part of ['dependencies', 'devDependencies', 'peerDependencies', 'engines']) {
    expect(root[part]).toEqual(manifest[part]);
  }
});

test('the version that nodes tell is the one in package.json', () => {
  expect(VERSION).toBe(manifest.version);
});

test('what help texts and deploy/ point at is in the package: docs and examples', () => {
  const sources = ['src/cli', 'src/kv/server', 'deploy'].flatMap((folder) =>
    readdirSync(new URL(`../../${folder}`, import.meta.url), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'utf8')),
  );
  const pages = new Set(sources.flatMap((text) => text.match(/\b(?:docs|examples)\/[\w/-]+\.\w+/g) ?? []));
  expect(pages).toContain('docs/reference/cli.md');
  for (const page of pages) {
    expect(manifest.files).toContain(page.split('/')[0]);
    expect([page, existsSync(new URL(`../../${page}`, import.meta.url))]).toEqual([page, true]);
  }
});

test('every entry is there for bundlers, for require, and for TypeScript that looks at typesVersions', () => {
  const entries = Object.entries<{ readonly default: string }>(manifest.exports).filter(
    ([, { default: path }]) => path,
  );
  expect(entries.length).toBeGreaterThan(5);
  for (const [name, entry] of entries) {
    const path = entry.default;
    const types = path.replace(/\.js$/, '.d.ts');
    const asCommonJs = (file: string) => file.replace('./dist/', './dist/cjs/');
    // The first condition that holds is taken, so their order counts.
    const expected = {
      module: path,
      require: { types: asCommonJs(types), default: asCommonJs(path) },
      types,
      default: path,
    };
    expect(JSON.stringify(entry), name).toBe(JSON.stringify(expected));
    if (name === '.') expect([manifest.main, manifest.types]).toEqual([asCommonJs(path), asCommonJs(types)]);
    else expect(manifest.typesVersions['*'][name.slice(2)]).toEqual([asCommonJs(types)]);
  }
});

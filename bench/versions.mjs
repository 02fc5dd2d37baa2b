// The versions of the software behind a result. A peer may be left out of a run, for example without Go, so the code
// that builds or installs a peer records its version, and no benchmark declares a list.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ensureNatsServer } from '../scripts/install/ensure-nats-server.mjs';

/** @typedef {Record<string, string>} Versions by the name of the software. */

/** The Go modules that are measured as peers. */
const GO_PEERS = new Map([
  ['go.etcd.io/etcd/server/v3', 'etcd'],
  ['github.com/lni/dragonboat/v4', 'dragonboat'],
  ['github.com/hashicorp/raft', 'hashicorp/raft'],
  ['github.com/nats-io/nats-server/v2', 'nats-server of JetStream KV'],
]);

/**
 * Those of the running benchmark. Benchmarks run one at a time.
 * @type {Versions}
 */
let recorded = {};

/** @param {Versions} versions of software that the running benchmark uses. */
export function recordVersions(versions) {
  Object.assign(recorded, versions);
}

/**
 * Runs a benchmark, and adds the versions that it records to `common`.
 * @template Result
 * @param {Versions} common
 * @param {() => Promise<Result>} run
 * @returns {Promise<{ result: Result, versions: Versions }>}
 */
export async function withVersions(common, run) {
  recorded = {};
  const result = await run();
  return { result, versions: { ...common, ...recorded } };
}

/**
 * The versions that every result of a run has.
 * @param {string} [beside] the dist/ of another build.
 * @returns {Promise<Versions>}
 */
export async function commonVersions(beside) {
  // Some benchmarks need no nats-server. The others fail with the reason why there is none.
  const nats = await ensureNatsServer().catch(() => undefined);
  return {
    'Node.js': process.versions.node,
    ...(nats && { 'nats-server': nats.version }),
    ...(beside && { 'the other build': packageVersion(join(beside, '..')) }),
  };
}

/**
 * @param {string} buildInfo what `go version -m` prints for a binary. Its toolchain can be newer than the `go` on the PATH.
 * @returns {Versions} of Go, and of the peers in that binary.
 */
export function goVersions(buildInfo) {
  const peers = [...buildInfo.matchAll(/^\t(?:mod|dep)\t(\S+)\tv(\S+)/gm)]
    .filter(([, module]) => GO_PEERS.has(module))
    .map(([, module, version]) => [GO_PEERS.get(module), version]);
  return { Go: /: go(\S+)/.exec(buildInfo)?.[1] ?? 'unknown', ...Object.fromEntries(peers) };
}

/**
 * @param {string} folder the package better-sqlite3.
 * @returns {Versions}
 */
export function sqliteVersions(folder) {
  const Database = createRequire(import.meta.url)(folder);
  const database = new Database(':memory:');
  const version = database.prepare('SELECT sqlite_version()').pluck().get();
  database.close();
  return { SQLite: version, 'better-sqlite3': packageVersion(folder) };
}

/**
 * @param {readonly import('./report.mjs').Row[]} rows
 * @returns {Versions} of the npm client etcd3, if it is the reference of a figure.
 */
export function etcd3Version(rows) {
  const version = rows.map(({ beside }) => /\betcd3 (\d\S*)/.exec(beside?.name ?? '')?.[1]).find(Boolean);
  return version === undefined ? {} : { etcd3: version };
}

function packageVersion(folder) {
  const file = join(folder, 'package.json');
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')).version : 'unknown';
}

import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { goVersions, recordVersions } from '../versions.mjs';

const ETCD_PACKAGES = {
  etcd: 'go.etcd.io/etcd/server/v3',
  etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
  etcdutl: 'go.etcd.io/etcd/etcdutl/v3',
};

const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url));

/**
 * Builds a program of the Go module in the folder `module` beside this file. The binary stays in .cache/bench/go until it
 * is removed, and Go links it again only if its sources have changed. Its versions are recorded with the benchmark's result.
 * @returns `{ program: { binary, versions, remove } }`, or `{ why }` if it cannot be built.
 */
export function buildGoProgram(module, { name = module, mainPackage = '.' } = {}) {
  if (spawnSync('go', ['version']).status !== 0) return { why: 'there is no Go toolchain' };
  const binary = pathOf(`../../.cache/bench/go/${name}`);
  // A version control stamp would outdate the binary with every commit.
  const args = ['build', '-buildvcs=false', '-o', binary, mainPackage];
  const { status, stderr } = spawnSync('go', args, { cwd: pathOf(module) });
  if (status !== 0) return { why: `go build failed: ${stderr.toString().trim().split('\n').at(-1)}` };
  const versions = goVersions(execFileSync('go', ['version', '-m', binary], { encoding: 'utf8' }));
  recordVersions(versions);
  return { program: { binary, versions, remove: () => rmSync(binary, { force: true }) } };
}

let etcd;

/**
 * Builds the release of etcd that etcd/go.mod names, once in a run.
 * @returns `{ binaries: { etcd, etcdctl, etcdutl }, versions, title }`, where the title has the version, or `{ why }`.
 */
export function builtEtcd() {
  etcd ??= buildEtcd();
  // Later benchmarks of the run use these binaries without building them.
  recordVersions(etcd.versions ?? {});
  return etcd;
}

function buildEtcd() {
  const [binaries, versions] = [{}, {}];
  for (const [name, mainPackage] of Object.entries(ETCD_PACKAGES)) {
    const { program, why } = buildGoProgram('etcd', { name, mainPackage });
    if (program === undefined) return { why };
    binaries[name] = program.binary;
    Object.assign(versions, program.versions);
  }
  const [, version] = /etcd Version: (\S+)/.exec(execFileSync(binaries.etcd, ['--version'], { encoding: 'utf8' }));
  return { binaries, versions, title: `etcd ${version}` };
}

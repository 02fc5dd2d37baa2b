// What is recorded with a result, and where it is kept. command-line.live.full.test.ts shows that a real run does so.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { machine } from '../../bench/machine.mjs';
import { setUp } from '../../bench/report.mjs';
import { defaultFiles, saveRun } from '../../bench/results.mjs';
import { etcd3Version, goVersions, recordVersions, withVersions } from '../../bench/versions.mjs';
import { scratchDirectory } from '../support/temporary-files.ts';

test('the source is described by its release, its commit, and whether it differs from that commit', () => {
  const cwd = scratchDirectory();
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'].flatMap((each) => [
    '-c',
    each,
  ]);
  const git = (...args: string[]) => execFileSync('git', [...settings, ...args], { cwd, encoding: 'utf8' }).trim();
  writeFileSync(join(cwd, 'package.json'), '{ "version": "3.4.5" }');
  git('init', '--quiet');
  expect(machine(cwd)).toMatchObject({ release: '3.4.5', commit: 'unknown' });

  git('add', '.');
  git('commit', '--quiet', '--message', 'first');
  const commit = git('rev-parse', '--short', 'HEAD');
  expect(machine(cwd)).toMatchObject({ commit, modified: false });
  expect(setUp(machine(cwd), {})).toContain(`release 3.4.5, commit ${commit}\n`);

  writeFileSync(join(cwd, 'package.json'), '{ "version": "3.4.6" }');
  expect(machine(cwd)).toMatchObject({ commit, modified: true });
  expect(setUp(machine(cwd), {})).toContain(`release 3.4.6, commit ${commit} (modified)\n`);
});

test('a result has the versions that its own benchmark has recorded, and not those of an earlier one', async () => {
  const common = { 'Node.js': '20.20.0' };
  const first = await withVersions(common, async () => recordVersions({ etcd: '3.7.4' }));
  const second = await withVersions(common, async () => recordVersions({ SQLite: '3.53.0' }));
  expect([first.versions, second.versions]).toEqual([
    { 'Node.js': '20.20.0', etcd: '3.7.4' },
    { 'Node.js': '20.20.0', SQLite: '3.53.0' },
  ]);
});

test('the versions of a Go program are those of its toolchain and of the peers in it', () => {
  const buildInfo = [
    'etcd: go1.26.1',
    '\tpath\tgo.etcd.io/etcd/server/v3',
    '\tmod\tgo.etcd.io/etcd/server/v3\tv3.7.4\th1:abc=',
    '\tdep\tgithub.com/hashicorp/raft\tv1.7.2\th1:abc=',
    '\tdep\tgithub.com/hashicorp/raft-wal\tv0.4.0\th1:abc=',
  ].join('\n');
  expect(goVersions(buildInfo)).toEqual({ Go: '1.26.1', etcd: '3.7.4', 'hashicorp/raft': '1.7.2' });
});

test('etcd3 has a version only if a figure was measured beside it', () => {
  const row = { figure: 'writes', value: 1, unit: '' };
  const beside = (name: string) => ({ ...row, beside: { name, value: 1 } });
  expect(etcd3Version([row, beside('etcd 3.7.4')])).toEqual({});
  expect(etcd3Version([row, beside('etcd 3.7.4 with etcd3 1.1.2')])).toEqual({ etcd3: '1.1.2' });
});

test('a later run replaces latest.json, and keeps the file of an earlier run of the same benchmark', () => {
  const folder = scratchDirectory();
  const [first, latest] = defaultFiles(folder, ['kv', 'node'], new Date('2026-01-02T03:04:05Z'));
  const later = defaultFiles(folder, ['kv', 'node'], new Date('2026-01-02T03:04:06Z'));
  saveRun([first, latest], { seed: 1 });
  saveRun(later, { seed: 2 });
  expect([first, latest].map((file) => basename(file))).toEqual(['20260102T030405000Z-kv_node.json', 'latest.json']);
  expect([first, later[0], latest].map((file) => JSON.parse(readFileSync(file, 'utf8')).seed)).toEqual([1, 2, 2]);
});

// Runs the library on Debian's Node.js for arm64, under qemu-user. The kernel is this machine's, and so is nats-server.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compiledLibrary } from '../build/compiled-library.mjs';
import { ensureSqlite } from '../ensure-sqlite.mjs';
import { check } from '../package/check.mjs';
import { bash, debianRoot, project } from './guest-image.mjs';

/**
 * The kernel cannot start an ARM program by itself, so child processes need the wrapper. vitest stays on this processor,
 * since it has native dependencies, and starts its workers through the wrapper too.
 */
const PRELOAD = `
  if (process.arch === 'arm64') require('node:fs').appendFileSync(__dirname + '/started', process.argv[1] + '\\n');
  if (process.arch === 'arm64' || process.argv[1].endsWith('vitest.mjs')) process.execPath = __dirname + '/node';`;

/**
 * @param {string} folder
 * @param {string} tarball
 */
export async function checkArm(folder, tarball) {
  const root = await debianRoot('trixie', [
    '--variant=extract',
    '--arch=arm64',
    '--include=base-files,nodejs,libnode-dev',
  ]);
  const home = join(folder, 'arm');
  mkdirSync(home);
  writeFileSync(join(home, 'node'), `#!/bin/sh\nexec qemu-aarch64 -L '${root}' '${root}/usr/bin/node' "$@"\n`, {
    mode: 0o755,
  });
  writeFileSync(join(home, 'preload.cjs'), PRELOAD);
  const variables = { FOLDER: home, PROJECT: project, TARBALL: tarball, PRELOAD: `--require=${home}/preload.cjs` };
  const about = await bash(
    `"$FOLDER/node" -p '[process.arch, process.version, process.versions.modules].join(" ")'`,
    variables,
  );
  const [arch, version, abi] = about.split(' ');

  await check(`arm: the README's test passes on Node.js ${version} for ${arch}`, async () => {
    const readme = readFileSync(join(project, 'README.md'), 'utf8');
    writeFileSync(join(home, 'split.test.mjs'), /<!-- runs: with node --test -->\n```js\n(.*?)```/s.exec(readme)[1]);
    const script =
      'cd "$FOLDER"; echo {} >package.json; npm install "$TARBALL"; ./node --test-reporter=tap split.test.mjs';
    assert.match(await bash(script, variables), /^# pass 1$/m);
  });

  // The workers cannot run compilers for themselves.
  const env = {
    CC: 'aarch64-linux-gnu-gcc',
    CXX: 'aarch64-linux-gnu-g++',
    npm_config_arch: arch,
    npm_config_nodedir: `${root}/usr`,
  };
  await ensureSqlite({ target: { arch, abi, env } });
  await bash('node "$PROJECT/scripts/build/built-release.mjs"', variables);
  compiledLibrary();
  await check('arm: the stored samples of every release open', async () => {
    const tests = 'test/compatibility/stored-data --no-file-parallelism --testTimeout=600000';
    const output = await bash(
      `cd "$PROJECT"; NO_COLOR=1 GRAFT_CONCURRENT_TESTS=1 NODE_OPTIONS=$PRELOAD npm test -- --all ${tests}`,
      variables,
    );
    assert.match(readFileSync(join(home, 'started'), 'utf8'), /vitest/, 'no worker ran on ARM');
    console.log(`arm: ${/\d+ passed \(\d+\)(?=\s+Start)/.exec(output)}`);
  });
}

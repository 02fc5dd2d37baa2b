import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_OUTPUT, Subprocess } from '../harness/subprocess.mjs';
import { check } from './check.mjs';
import { ADDRESS, firstProgram, oneLeads, only } from './documented-programs.mjs';
import { project, UserProject } from './user-project.mjs';

const PROJECTS = readFileSync(join(project, 'docs/reference/compatibility.md'), 'utf8');
const POOLS = readFileSync(join(project, 'docs/guide/pools.md'), 'utf8');

/** The file in `dist/` that each command of docs/reference/compatibility.md writes. ncc writes others beside it. */
const BUNDLES = { esbuild: 'esbuild.mjs', rolldown: 'rolldown.mjs', ncc: 'ncc/index.mjs', webpack: 'webpack.cjs' };

/** Makes a folder with `npm init`, as a reader of the README does, installs common tools, and runs the bundlers. */
export async function prepareNewcomer(folder, tarball, server) {
  const user = new UserProject(folder);
  await user.run('npm', ['init', '-y']);
  await user.install([tarball, 'nats', 'esbuild', 'rolldown', '@vercel/ncc', 'webpack', 'webpack-cli', 'jest']);
  await makeBundles(user, server);
  return user;
}

export async function checkAsNewcomer(user, server) {
  user.write('service.cjs', asCommonJs(firstProgram(server).program));
  await check('the first program runs as CommonJS, as in docs/reference/compatibility.md', () =>
    oneLeads(user.path('service.cjs'), ['a', 'b', 'c'], user.folder),
  );
  await check('so does the pool of docs/guide/pools.md: three voters, and a service in any number of copies', () =>
    copyLeads(user, server),
  );
  await checkBundlers(user);
  await checkJest(user, server);
}

/** Converts a program as docs/reference/compatibility.md says: `require`, and an async function around `await`. */
function asCommonJs(program) {
  const body = program.replace(/^import (.*) from (.*);$/gm, 'const $1 = require($2);');
  return `async function main() {\n${body}}\n\nmain();\n`;
}

async function makeBundles(user, server) {
  const { file, program } = firstProgram(server);
  // The bundles run one by one, so each is the only voter.
  user.write(file, program.replace("['a', 'b', 'c']", "['a']"));
  cpSync(user.path('node_modules/graft-election/examples/webpack.config.cjs'), user.path('webpack.config.cjs'));
  for (const bundler of Object.keys(BUNDLES)) {
    await check(`${bundler} bundles the first program`, () =>
      user.run('sh', ['-c', only(new RegExp(`^(npx ${bundler} .*)$`, 'm'), PROJECTS)], { limitMs: 900_000 }),
    );
  }
}

async function checkBundlers(user) {
  for (const [bundler, bundle] of Object.entries(BUNDLES)) {
    await check(`${bundler} makes a program that runs where nothing is installed`, async () => {
      const elsewhere = mkdtempSync(join(tmpdir(), 'graft-bundle-'));
      const [file] = bundle.split('/');
      cpSync(user.path('dist', file), join(elsewhere, file), { recursive: true });
      await oneLeads(join(elsewhere, bundle), ['a'], elsewhere);
      rmSync(elsewhere, { recursive: true });
    });
  }
}

async function checkJest(user, { url }) {
  await check('Jest, without a setting, runs tests that elect in memory, over NATS and in a thread', async () => {
    user.take('jest');
    await user.run('jest', ['--ci'], { env: { NATS_URL: url }, limitMs: 120_000 });
  });
}

async function copyLeads(user, { url }) {
  const line = only(/^<!-- runs: each voter -->\n```sh\n(.*?)\n```$/ms, POOLS);
  const file = 'on-voters.mjs';
  user.write(file, readFileSync(join(project, 'examples/pool', file), 'utf8').replace(ADDRESS, url));
  const env = { ...process.env, NATS_URL: url, PATH: `${user.path('node_modules/.bin')}:${process.env.PATH}` };
  await user.run('graft', only(/`graft (init [^`]+)`/, POOLS).split(' '));
  const voters = ['v1', 'v2', 'v3'].map(
    (id) =>
      new Subprocess('sh', ['-c', `exec ${line.replace('--id v1', `--id ${id}`).replace('./v1', `./${id}`)}`], {
        cwd: user.folder,
        env,
        ...NO_OUTPUT,
      }),
  );
  try {
    await oneLeads(user.path(file), ['', ''], user.folder);
  } finally {
    await Promise.all(voters.map((voter) => voter.end('SIGINT')));
  }
}

// `npm run check -- [BASE]`: types, lint, dead code, `npm test`, and the `.long` and `.full` tests of the folders that
// differ from BASE. It needs neither Go nor Kubernetes, and also works in an empty clone.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repetitions, uses } from './check/repetitions.mjs';
import { selectTests } from './check/selection.mjs';
import { runVitest } from './harness/run-vitest.mjs';
import { Subprocess } from './harness/subprocess.mjs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { ensureNatsServer, FOR_JETSTREAM_CLUSTERS } from './install/ensure-nats-server.mjs';

const project = join(import.meta.dirname, '..');
const USAGE = 'Usage: npm run check -- [BASE], where BASE is a commit such as main or HEAD~3';

/** @type {(...args: string[]) => string} */
const git = (...args) => execFileSync('git', args, { cwd: project, encoding: 'utf8', stdio: 'pipe' });
/** @type {(command: string, ...args: string[]) => string[]} */
const gitPaths = (command, ...args) =>
  git(command, '-z', ...args)
    .split('\0')
    .filter(Boolean);

/**
 * Finds the last commit that HEAD shares with the base, since later commits of the base are not our changes.
 * @param {string | undefined} given
 * @returns {{ name: string, commit: string }}
 */
function findBase(given) {
  for (const name of given === undefined ? ['origin/main', 'main'] : [given]) {
    try {
      return { name, commit: git('merge-base', 'HEAD', name).trim() };
    } catch {
      // A clone may have no remote, or no branch of that name.
    }
  }
  const problem = `git finds no commit ${given ?? 'main'} that shares history with this checkout.`;
  throw new Error(`${problem} Name another base, or in a shallow clone run git fetch --unshallow.\n${USAGE}`);
}

/** @type {Subprocess | undefined} */
let child;
let isInterrupted = false;
/** @type {string[]} */
const summary = [];

/** @type {(command: string, ...args: string[]) => Promise<number | string>} */
function run(command, ...args) {
  child = new Subprocess(command, args, { cwd: project, stdout: 'inherit', stderr: 'inherit', stopSignal: 'SIGTERM' });
  return child.ended;
}

/** @type {(name: string, start: () => Promise<number | string>) => Promise<void>} */
async function step(name, start) {
  if (isInterrupted) throw new Error('The check was interrupted.');
  console.log(`\n=== ${name}`);
  const startMs = performance.now();
  const hasPassed = (await start()) === 0;
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
  summary.push(`${hasPassed ? 'ok    ' : 'FAILED'} ${seconds.padStart(5)} s  ${name}`);
  if (!hasPassed) process.exitCode = 1;
}

/**
 * `npm test -- --all` stops without a recent nats-server, whose installation may need Go. Only a JetStream
 * cluster of several servers and `startRecent()` use one (test/support/jetstream-cluster.ts).
 * @param {readonly string[]} files
 * @returns {Promise<string[]>} those that cannot run here.
 */
async function lackingServer(files) {
  const needing = files.filter((file) => uses(file, /JetstreamCluster\.(?:startRecent|start\((?!\s*1\b))/));
  if (needing.length === 0) return [];
  return ensureNatsServer({ atLeast: FOR_JETSTREAM_CLUSTERS }).then(
    () => [],
    () => needing,
  );
}

/** @type {(args: readonly string[], report: string) => Promise<void>} */
async function check(args, report) {
  if (args.length > 1 || args[0]?.startsWith('-')) throw new Error(USAGE);
  const base = findBase(args[0]);
  const untracked = gitPaths('ls-files', '--others', '--exclude-standard');
  // A moved file changes both its old and its new folder.
  const changed = [...gitPaths('diff', '--name-only', '--no-renames', base.commit, '--'), ...untracked];
  const tests = [...gitPaths('ls-files', 'test'), ...untracked].filter(
    (path) => /^test\/(?!verification\/interop\/).*\.test\.ts$/.test(path) && existsSync(join(project, path)),
  );
  const { selected, unmatched } = selectTests(changed, tests);
  summary.push(`Files that differ from ${base.name} (${base.commit.slice(0, 8)}): ${changed.length}`);
  console.log(summary[0]);

  ensureDependencies();
  const server = await ensureNatsServer();

  // A step must end before we do, since it stops the servers that its tests have started. Ctrl-C reaches it as well.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (isInterrupted = true));
  process.on('SIGTERM', () => child?.signal('SIGTERM'));
  for (const script of ['typecheck', 'lint', 'dead-code']) await step(script, () => run('npm', 'run', '-s', script));
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  await step('npm test', () => run(process.execPath, 'scripts/test.mjs', ...reporters));

  const repeated = repetitions({ GRAFT_QUICK_REPORT: report });
  const remaining = selected.filter((file) => !repeated.includes(file));
  const lacking = isInterrupted ? [] : await lackingServer(remaining);
  const files = remaining.filter((file) => !lacking.includes(file));
  if (files.length > 0) {
    // As `--all --ci` does, so vitest.config.ts leaves out the `releaseOnly` files, which may be all of these.
    const env = { GRAFT_TESTS: 'all', GRAFT_RELEASE_CHECKS: '0', GRAFT_NATS_SERVER: server.path };
    await step('long tests of the changed folders', () => runVitest(['--passWithNoTests', ...files], env));
  }

  const outside = new Set(unmatched.map((path) => path.split('/', 2).join('/')));
  const left = [
    `the .long and .full tests of ${files.length > 0 ? 'other' : 'all'} folders`,
    ...(outside.size > 0 ? [`those that cover changes outside the mirror: ${[...outside].join(', ')}`] : []),
    ...lacking.map((file) => `${file}, for lack of nats-server ${FOR_JETSTREAM_CLUSTERS}`),
    'tests whose tool is not installed, such as those of Kubernetes',
    'interop with Go, simulations, the documentation site and the package',
    'with --release, the models and the files that vitest.config.ts lists as releaseOnly: see CONTRIBUTING.md',
  ];
  console.log(['', ...summary, '', 'Left to .ci/run:', ...left.map((line) => `- ${line}`)].join('\n'));
}

const scratch = mkdtempSync(join(tmpdir(), 'graft-check-'));
try {
  await check(process.argv.slice(2), join(scratch, 'quick.json'));
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
} finally {
  rmSync(scratch, { recursive: true });
}

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync } from 'node:fs';
import { basename, join } from 'node:path';
import { withExtraCertificates } from '../extra-certificates.mjs';
import { check, expectEqual } from './check.mjs';
import { demoElects, firstProgram, oneLeads, only, README } from './documented-programs.mjs';
import { project, UserProject } from './user-project.mjs';

/** The README's placeholder for the folder of a clone. */
const CLONE = '/path/to/clone';

/** Installs the package with each of the README's commands, in an empty folder each. Installing from git builds it. */
export function prepareInstalls(folder, tarball) {
  const clone = commitWorkingTree(join(folder, 'clone'));
  const [fromGit, fromGitGlobally] = installCommands('from git').map((line) => line.replace(CLONE, clone));
  const [fromTarball] = installCommands('from a tarball');
  const ways = [
    { name: 'a git URL', command: fromGit },
    { name: 'a git URL with -g', command: fromGitGlobally },
    { name: 'the tarball', command: fromTarball },
    { name: 'the tarball with -g', command: `${fromTarball} -g` },
  ];
  return Promise.all(ways.map((way, index) => install(way, join(folder, String(index)), tarball)));
}

export async function checkInstalls(installs, server) {
  const { file, program } = firstProgram(server);
  // These mostly wait for election timeouts, so they run side by side, each in a cluster of its own.
  const checks = installs.map(({ name, user, graft, failure }, index) =>
    check(`installed from ${name}, the README's first program elects a leader, and so does graft demo`, async () => {
      if (failure !== undefined) throw failure;
      expectEqual(lstatSync(user.path('node_modules/graft-election')).isDirectory(), true);
      user.write(file, program.replace("'reports'", `'installed-${index}'`));
      await oneLeads(user.path(file), ['a', 'b', 'c'], user.folder);
      await demoElects(user, graft);
    }),
  );
  await Promise.all(checks);
}

/** Returns the `npm install` lines of the README's block with this mark, without their comments. */
function installCommands(mark) {
  const block = only(new RegExp(`^<!-- installs: ${mark} -->\\n\`\`\`sh\\n(.*?)^\`\`\`$`, 'ms'), README);
  return block.match(/^npm install [^#\n]*/gm).map((line) => line.trim());
}

async function install({ name, command }, folder, tarball) {
  const user = new UserProject(join(folder, 'project'));
  const prefix = join(folder, 'global');
  const isGlobal = command.split(' ').includes('-g');
  // Without a package.json, npm would install into any parent folder that has one.
  user.write('package.json', '{}');
  cpSync(tarball, user.path(basename(tarball)));
  const env = {
    ...withExtraCertificates(process.env),
    // As on a server, where npm leaves out development dependencies by default. The build needs them all the same.
    NODE_ENV: 'production',
    npm_config_prefix: prefix,
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
  };
  const failure = await user.run('sh', ['-c', command], { env, limitMs: 900_000 }).then(
    () => undefined,
    (error) => error,
  );
  // A program can import a global package only from beside the global node_modules/.
  return isGlobal
    ? { name, failure, user: new UserProject(join(prefix, 'lib')), graft: join(prefix, 'bin/graft') }
    : { name, failure, user, graft: user.path('node_modules/.bin/graft') };
}

/** Commits the working tree to a new repository in `folder`, since a git URL of the checkout would install HEAD. */
function commitWorkingTree(folder) {
  // In a git hook, variables such as GIT_DIR would point the commands below at the checkout.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')));
  const git = (cwd, ...args) => execFileSync('git', args, { cwd, env, encoding: 'utf8' });
  const paths = git(project, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0');
  for (const path of paths.filter((path) => path !== '' && existsSync(join(project, path)))) {
    cpSync(join(project, path), join(folder, path), { recursive: true });
  }
  git(folder, 'init', '--quiet');
  git(folder, 'add', '--all');
  const author = ['-c', 'user.name=check', '-c', 'user.email=check@example.com'];
  git(folder, ...author, 'commit', '--quiet', '--no-verify', '--no-gpg-sign', '--message', 'Working tree');
  return folder;
}

// Installs the package with each documented command and each package manager, using the settings that the docs give.
import { cpSync, readFileSync, realpathSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { ATTEMPT_TIMEOUTS_MS } from '../install/ensure-dependencies.mjs';
import { ensureNpmPackage } from '../install/install-npm-package.mjs';
import { check, expectEqual } from './check.mjs';
import { demoElects, firstProgram, oneLeads, only, README } from './documented-programs.mjs';
import { completeRepository, prebuiltRepository } from './repositories.mjs';
import { manifest, project, UserProject } from './user-project.mjs';

const COMPATIBILITY = readFileSync(join(project, 'docs/reference/compatibility.md'), 'utf8');

/** The README's placeholder for the folder of a clone. */
const CLONE = '/path/to/clone';

const MANAGERS = [
  {
    program: 'npm',
    version: '12.2.3',
    gitFlag: only(/npm 12 needs `(\S+)`/, COMPATIBILITY),
    compiles: true,
  },
  { program: 'npm', version: '11.21.3' },
  { program: 'pnpm', version: '10.34.11', gitSetting: only(/Add `(.*?)` to `pnpm-workspace.yaml`/, COMPATIBILITY) },
];

/**
 * Installing the development dependencies and compiling takes a minute. So by default, only the manager that `compiles`
 * does so, and only into a project. The other installs from git use {@link prebuiltRepository}.
 */
const alwaysCompiles = process.env.GRAFT_COMPILE_INSTALLS === '1';

/**
 * Resolves with a list of installations for each package manager. Without `triesEveryWay`, only the manager that
 * `compiles` installs, into a project: once from git, and once from the tarball.
 */
export function prepareInstalls(folder, tarball, { triesEveryWay }) {
  const complete = completeRepository(join(folder, 'complete'));
  const prebuilt = prebuiltRepository(join(folder, 'prebuilt'));
  const managers = MANAGERS.filter(({ compiles }) => triesEveryWay || compiles);
  const lists = managers.map(async (manager) => {
    const path = await pathWith(manager);
    const installations = [];
    const ways = waysOf(manager, { complete, prebuilt }).filter(({ isGlobal }) => triesEveryWay || !isGlobal);
    for (const [index, way] of ways.entries()) {
      const home = join(folder, `${manager.program}-${manager.version}-${index}`);
      const name = `${manager.program} ${manager.version} from ${way.source}${way.isGlobal ? ' with -g' : ''}`;
      await check(`install by ${name}`, async () => {
        installations.push({ name, ...(await install(way, { home, path, tarball })) });
      });
    }
    return installations;
  });
  return Promise.all(lists);
}

export async function checkInstalls(lists, server) {
  const { file, program } = firstProgram(server);
  for (const installations of lists) {
    // These mostly wait for election timeouts, so they run side by side, each in a cluster of its own.
    const checks = installations.map(({ name, user, graft }, index) =>
      check(`installed by ${name}, dist/ is the same, and the README's program and the command work`, async () => {
        const installed = realpathSync(user.path('node_modules/graft-election'));
        // It must not be a link to a temporary clone.
        expectEqual(installed.startsWith(realpathSync(user.folder)), true);
        await user.run('diff', ['-rq', join(project, 'dist'), join(installed, 'dist')]);
        // With the same code in each, only the first needs three voters and the demo.
        const voters = index === 0 ? ['a', 'b', 'c'] : ['a'];
        const renamed = program.replace("'reports'", `'installed-${index}'`);
        user.write(file, renamed.replace("['a', 'b', 'c']", JSON.stringify(voters)));
        await oneLeads(user.path(file), voters, user.folder);
        if (index === 0) await demoElects(user, graft);
        else expectEqual((await user.run(graft, ['--version'])).stdout, `${manifest.version}\n`);
      }),
    );
    await Promise.all(checks);
  }
}

/** Installs a package manager, and returns a PATH on which it comes first, also for the nested install of a git URL. */
async function pathWith({ program, version }) {
  const programs = join(await ensureNpmPackage(program, version), '../.bin');
  return `${programs}${delimiter}${process.env.PATH}`;
}

function waysOf({ program, gitFlag = '', gitSetting, compiles }, { complete, prebuilt }) {
  const [fromTarball] = installCommands(README, 'from a tarball');
  const commands = [...installCommands(COMPATIBILITY, 'from git'), fromTarball, `${fromTarball} -g`];
  const ways = commands.map((line) => {
    const isGlobal = line.split(' ').includes('-g');
    const command = line.replace(/^npm/, program);
    if (!line.includes(CLONE)) return { source: 'the tarball', isGlobal, command };
    const isCompiled = alwaysCompiles || (compiles && !isGlobal);
    const { folder, commit } = isCompiled ? complete : prebuilt;
    return {
      source: `a git URL (${isCompiled ? 'compiled' : 'prebuilt'})`,
      isGlobal,
      command: `${command.replace(CLONE, folder)} ${gitFlag}`,
      workspace: gitSetting?.replace('URL#COMMIT', `git+file://${folder}#${commit}`),
      // On a busy machine, compiling can outlast the first timeout.
      timeoutsMs: ATTEMPT_TIMEOUTS_MS.slice(isCompiled ? 1 : 0),
    };
  });
  // The docs describe global installs for npm only.
  return ways.filter(({ isGlobal }) => program === 'npm' || !isGlobal);
}

/** Returns the `npm install` lines of the page's block with this mark, without their comments. */
function installCommands(page, mark) {
  const block = only(new RegExp(`^<!-- installs: ${mark} -->\\n\`\`\`sh\\n(.*?)^\`\`\`$`, 'ms'), page);
  return block.match(/^npm install [^#\n]*/gm).map((line) => line.trim());
}

async function install({ command, isGlobal, workspace, timeoutsMs }, { home, path, tarball }) {
  const user = new UserProject(join(home, 'project'));
  const prefix = join(home, 'global');
  // Without a package.json, npm would install into any parent folder that has one.
  user.write('package.json', '{}');
  if (workspace !== undefined) user.write('pnpm-workspace.yaml', workspace);
  cpSync(tarball, user.path(basename(tarball)));
  const env = {
    PATH: path,
    // As on a server, where npm leaves out development dependencies by default. The build needs them all the same.
    NODE_ENV: 'production',
    npm_config_prefix: prefix,
    // Keeps pnpm's store out of the home folder.
    XDG_DATA_HOME: home,
  };
  await user.runInstaller(command, { env, timeoutsMs, destination: isGlobal ? '../global' : 'node_modules' });
  // A program can import a global package only from beside the global node_modules/.
  return isGlobal
    ? { user: new UserProject(join(prefix, 'lib')), graft: join(prefix, 'bin/graft') }
    : { user, graft: user.path('node_modules/.bin/graft') };
}

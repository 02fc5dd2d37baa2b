import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { withExtraCertificates } from '../harness/extra-certificates.mjs';
import { Subprocess } from '../harness/subprocess.mjs';
import { ATTEMPT_TIMEOUTS_MS } from '../install/ensure-dependencies.mjs';

const execute = promisify(execFile);
const shell = process.platform === 'win32';

/** These avoid requests to the registry. Packages in the cache are not downloaded again. */
const INSTALLER_SETTINGS = {
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_update_notifier: 'false',
};

export const project = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
export const manifest = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));

/** `name@version`, as in the development dependencies of this project. */
export function pinned(name) {
  return `${name}@${manifest.devDependencies[name]}`;
}

/** The folder of a user, with a package.json. Packages are installed and programs run in it. */
export class UserProject {
  constructor(folder) {
    this.folder = folder;
    mkdirSync(folder, { recursive: true });
  }

  /** Makes a project of ES modules, and installs `packages`. */
  static async create(folder, packages) {
    const user = new UserProject(folder);
    user.write('package.json', JSON.stringify({ name: 'user', private: true, type: 'module' }));
    await user.install(packages);
    return user;
  }

  get installed() {
    return readdirSync(join(this.folder, 'node_modules')).filter((name) => !name.startsWith('.'));
  }

  versionOf(name) {
    return JSON.parse(readFileSync(this.path('node_modules', name, 'package.json'), 'utf8')).version;
  }

  path(...names) {
    return join(this.folder, ...names);
  }

  write(name, text) {
    writeFileSync(this.path(name), text);
  }

  /** Copies the programs of `test/package/consumer/NAME` into the folder. */
  take(name) {
    cpSync(join(project, 'test/package/consumer', name), this.folder, { recursive: true });
  }

  install(packages) {
    return this.runInstaller(`npm install --loglevel=error ${packages.map((name) => `"${name}"`).join(' ')}`);
  }

  /**
   * Runs the command line of a package manager, and rejects with its output if it fails. As in `installWithNpm`, an
   * attempt that hangs is killed and repeated, but several of these can run at once.
   * @param destination the folder that the command fills, which is deleted before another attempt.
   */
  async runInstaller(line, { env = {}, destination = 'node_modules', timeoutsMs = ATTEMPT_TIMEOUTS_MS } = {}) {
    const settings = { ...withExtraCertificates(process.env), ...INSTALLER_SETTINGS, ...env };
    for (const timeoutMs of timeoutsMs) {
      // The process group includes the nested npm of an install from git.
      const child = new Subprocess('sh', ['-c', line], { cwd: this.folder, env: settings, group: true });
      const timer = setTimeout(() => child.signal('SIGKILL'), timeoutMs);
      const status = await child.ended.finally(() => clearTimeout(timer));
      if (status === 0) return;
      if (status !== 'SIGKILL') throw new Error(`\`${line}\` ended with ${status}:\n${child.output}`);
      console.error(`\`${line}\` did not finish within ${timeoutMs / 1_000} s, and was killed.`);
      rmSync(this.path(destination), { recursive: true, force: true });
    }
    throw new Error(`\`${line}\` did not finish in ${timeoutsMs.length} attempts`);
  }

  /**
   * Runs a program of an installed package or of the machine.
   * @returns its output.
   */
  async run(command, args, { limitMs = 60_000, env = {} } = {}) {
    const own = this.path('node_modules/.bin');
    const path = `${own}${shell ? ';' : ':'}${process.env.PATH}`;
    const options = { cwd: this.folder, timeout: limitMs, env: { ...process.env, PATH: path, ...env }, shell };
    return await execute(command, args, options);
  }

  /**
   * Runs a program of the folder with `node`.
   * @returns its standard output.
   */
  async node(program, ...args) {
    const { stdout } = await this.run(process.execPath, [this.path(program), ...args]);
    return stdout;
  }
}

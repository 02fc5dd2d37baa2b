import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { withExtraCertificates } from '../extra-certificates.mjs';

const execute = promisify(execFile);
const shell = process.platform === 'win32';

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

  async install(packages) {
    // Packages in npm's cache are not downloaded again.
    const options = ['--no-audit', '--no-fund', '--loglevel=error', '--prefer-offline'];
    const env = withExtraCertificates(process.env);
    const limit = { timeout: 600_000, killSignal: 'SIGKILL' };
    await execute('npm', ['install', ...options, ...packages], { cwd: this.folder, env, shell, ...limit });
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

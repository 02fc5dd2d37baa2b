import { chmod, mkdir, mkdtemp, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { SHORT_LIVED } from '../support/short-lived.ts';

/** The packages that a user installs beside ours. Each build gets the versions of its own lock file. */
const PEERS = ['nats', '@nats-io/transport-node', 'prom-client', 'undici', 'croner', '@grpc/grpc-js', '@types/node'];

interface Manifest {
  readonly exports: Readonly<Record<string, unknown>>;
  readonly bin: { readonly graft: string };
}

export interface Outcome {
  /** The exit code, or the signal that ended the process. */
  readonly exit: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Running {
  /** Everything that the process has printed so far. */
  readonly output: () => string;
  readonly ended: Promise<Outcome>;
  readonly hasEnded: () => boolean;
  readonly kill: () => Promise<void>;
}

export interface StartOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** The process is killed after this time, so that a test can show the output of one that hangs. */
  readonly limitMs?: number;
}

/**
 * A temporary project in which one build of the library is installed, with `graft` on the PATH. It knows the build only
 * through `exports` and `bin` of its package.json.
 */
export class ConsumerProject implements AsyncDisposable {
  readonly directory: string;
  readonly packageDirectory: string;
  readonly #manifest: Manifest;
  readonly #running = new Set<Subprocess>();

  private constructor(directory: string, packageDirectory: string, manifest: Manifest) {
    this.directory = directory;
    this.packageDirectory = packageDirectory;
    this.#manifest = manifest;
  }

  /** @param packageDirectory the result of `builtPackage`. */
  static async create(packageDirectory: string): Promise<ConsumerProject> {
    const directory = await realpath(await mkdtemp(join(tmpdir(), 'graft-')));
    const manifest: Manifest = JSON.parse(await readFile(join(packageDirectory, 'package.json'), 'utf8'));
    const modules = join(directory, 'node_modules');
    await writeFile(join(directory, 'package.json'), JSON.stringify({ name: 'graft-election-api', type: 'module' }));
    for (const name of PEERS) {
      await mkdir(dirname(join(modules, name)), { recursive: true });
      await symlink(join(packageDirectory, 'node_modules', name), join(modules, name));
    }
    await symlink(packageDirectory, join(modules, 'graft-election'));

    // As npm does when it installs a package.
    const command = join(packageDirectory, manifest.bin.graft);
    await chmod(command, 0o755);
    await mkdir(join(modules, '.bin'));
    await symlink(command, join(modules, '.bin/graft'));
    return new ConsumerProject(directory, packageDirectory, manifest);
  }

  /** The specifiers that a program can import, such as `graft-election/nats`. */
  get entryPoints(): readonly string[] {
    return Object.keys(this.#manifest.exports).map((subpath) => `graft-election${subpath.slice(1)}`);
  }

  /** Starts a process in a process group of its own, so that its children end with it. */
  start(command: 'node' | 'graft', args: readonly string[], options: StartOptions = {}): Running {
    const { cwd = this.directory, limitMs = 120_000 } = options;
    const path = [join(this.directory, 'node_modules/.bin'), dirname(process.execPath), process.env['PATH']];
    // Nothing else is inherited: a developer's NATS_URL or NATS context must not reach the product.
    const env = {
      PATH: path.join(delimiter),
      HOME: this.directory,
      NO_COLOR: '1',
      NODE_OPTIONS: SHORT_LIVED,
      ...options.env,
    };
    const child = new Subprocess(command, args, { cwd, env, group: true });
    this.#running.add(child);
    const limit = setTimeout(() => child.signal('SIGKILL'), limitMs);
    const ended = child.ended.finally(() => {
      clearTimeout(limit);
      this.#running.delete(child);
    });
    return {
      output: () => child.output,
      ended: ended.then((exit) => ({ exit, stdout: child.stdout, stderr: child.stderr })),
      hasEnded: () => child.hasEnded,
      kill: async () => void (await child.end('SIGKILL')),
    };
  }

  /** Runs a process that has to succeed, and returns its standard output. */
  async outputOf(command: 'node' | 'graft', args: readonly string[]): Promise<string> {
    const { exit, stdout, stderr } = await this.start(command, args).ended;
    if (exit !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${exit}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Kills the processes that still run, and removes the project. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([...this.#running].map((child) => child.end('SIGKILL')));
    await rm(this.directory, { recursive: true, force: true });
  }
}

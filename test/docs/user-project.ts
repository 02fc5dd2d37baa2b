import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { DIST } from '../support/built.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const execute = promisify(execFile);

/** As strict as a user may be. */
const STRICT = {
  target: 'es2025',
  lib: ['es2025', 'esnext.disposable'],
  module: 'nodenext',
  moduleResolution: 'nodenext',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  noUnusedLocals: true,
  // The NATS clients' declarations do not stand options this strict.
  skipLibCheck: true,
};

/**
 * A user's project, with the built package installed.
 * It is below node_modules, so that it finds what this project has installed.
 */
export class UserProject implements AsyncDisposable {
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
  }

  static async create(): Promise<UserProject> {
    const cache = join(root, 'node_modules/.cache');
    await mkdir(cache, { recursive: true });
    const folder = await mkdtemp(join(cache, 'graft-docs-'));
    await writeFile(join(folder, 'package.json'), JSON.stringify({ name: 'user', type: 'module' }));
    const installed = join(folder, 'node_modules/graft-election');
    await mkdir(installed, { recursive: true });
    await symlink(join(root, 'package.json'), join(installed, 'package.json'));
    await symlink(DIST, join(installed, 'dist'));
    return new UserProject(folder);
  }

  /** What the compiler has to say about `programs`, by file name; nothing when they are right. */
  async complaints(programs: ReadonlyMap<string, string>): Promise<string> {
    const home = await this.#write('checked', programs);
    const compilerOptions = { ...STRICT, noEmit: true };
    return await this.#compile(home, { compilerOptions, files: [...programs.keys()] });
  }

  /** The path of `code` as a program that Node can run. */
  async program(name: string, code: string): Promise<string> {
    const home = await this.#write(name, new Map([[`${name}.ts`, code]]));
    // Types are checked by `complaints`; here they are only taken off, which needs few declarations.
    const compilerOptions = {
      ...STRICT,
      noCheck: true,
      noResolve: true,
      lib: ['es5'],
      types: [],
      rootDir: '.',
      outDir: '.',
    };
    const complaints = await this.#compile(home, { compilerOptions, files: [`${name}.ts`] });
    if (complaints !== '') throw new Error(complaints);
    return join(home, `${name}.js`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true });
  }

  async #write(name: string, programs: ReadonlyMap<string, string>): Promise<string> {
    const home = join(this.folder, name);
    await mkdir(home);
    for (const [file, code] of programs) await writeFile(join(home, file), code);
    return home;
  }

  async #compile(home: string, config: object): Promise<string> {
    const tsc = join(dirname(createRequire(import.meta.url).resolve('typescript/package.json')), 'bin/tsc');
    await writeFile(join(home, 'tsconfig.json'), JSON.stringify(config));
    try {
      await execute(process.execPath, [tsc, '-p', home, '--pretty', 'false'], { cwd: home });
      return '';
    } catch (error) {
      if (error instanceof Error && 'stdout' in error && error.stdout !== '') return String(error.stdout);
      throw error;
    }
  }
}

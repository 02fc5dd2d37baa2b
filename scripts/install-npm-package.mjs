// Installs npm packages that only long tests or benchmarks need, outside the project's own dependencies.
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run, toolFolder } from './install-package.mjs';

/** Resolves with the folder of a package that needs no build, in .cache/tools. */
export async function ensureNpmPackage(name, version) {
  const home = toolFolder(`${name}-${version}`);
  if (!existsSync(home)) await installWithNpm(home, { [name]: version });
  return join(home, 'node_modules', name);
}

/** `home` appears only once `build` has succeeded. */
export async function installWithNpm(home, dependencies, build) {
  mkdirSync(dirname(home), { recursive: true });
  const draft = mkdtempSync(`${home}-`);
  try {
    writeFileSync(join(draft, 'package.json'), JSON.stringify({ dependencies }));
    const { ok, output } = await run('npm', [
      'install',
      '--prefix',
      draft,
      '--ignore-scripts',
      '--no-audit',
      '--no-fund',
    ]);
    if (!ok) throw new Error(`npm could not install ${Object.keys(dependencies)}.\n${output}`);
    await build?.(draft);
    renameSync(draft, home);
  } catch (error) {
    // Another process may have finished first.
    if (!existsSync(home)) throw error;
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

// Installs npm packages that only long tests or benchmarks need, outside the project's own dependencies.
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { withExtraCertificates } from '../harness/extra-certificates.mjs';
import { installWithNpm } from './ensure-dependencies.mjs';
import { toolFolder } from './install-package.mjs';

/** Resolves with the folder of a package that needs no build, in .cache/tools. */
export async function ensureNpmPackage(name, version) {
  const home = toolFolder(`${name}-${version}`);
  if (!existsSync(home)) await installNpmPackages(home, { [name]: version });
  return join(home, 'node_modules', name);
}

/** `home` appears only once `build` has succeeded. */
export async function installNpmPackages(home, dependencies, build) {
  mkdirSync(dirname(home), { recursive: true });
  const draft = mkdtempSync(`${home}-`);
  const env = withExtraCertificates(process.env);
  try {
    writeFileSync(join(draft, 'package.json'), JSON.stringify({ dependencies }));
    if (!installWithNpm(['install', '--prefix', draft, '--ignore-scripts'], { cwd: draft, env })) {
      throw new Error(`${Object.keys(dependencies)} could not be installed: see npm above.`);
    }
    await build?.(draft);
    renameSync(draft, home);
  } catch (error) {
    // Another process may have finished first.
    if (!existsSync(home)) throw error;
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

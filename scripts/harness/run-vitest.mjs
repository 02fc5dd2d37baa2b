import { join } from 'node:path';
import { cacheModules } from './compile-cache.mjs';
import { withoutExtraCertificates } from './extra-certificates.mjs';
import { Subprocess } from './subprocess.mjs';

const project = join(import.meta.dirname, '../..');

/**
 * Runs vitest on this terminal.
 * @param {readonly string[]} args
 * @param {NodeJS.ProcessEnv} env is added to our own environment.
 * @returns {Promise<number>} its exit code.
 */
export async function runVitest(args, env) {
  cacheModules();
  const vitest = new Subprocess(process.execPath, [join(project, 'node_modules/vitest/vitest.mjs'), 'run', ...args], {
    cwd: project,
    env: withoutExtraCertificates({ ...process.env, ...env }),
    stdin: 'inherit',
    stdout: 'inherit',
    stderr: 'inherit',
    stopSignal: 'SIGTERM',
  });
  // Ctrl-C reaches vitest as well. It must end first, since it stops the servers and nodes that its tests have started.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => vitest.signal('SIGTERM'));
  const status = await vitest.ended;
  return typeof status === 'number' ? status : 1;
}

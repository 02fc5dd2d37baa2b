import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { cpus, loadavg, release, totalmem } from 'node:os';
import { join } from 'node:path';

/**
 * @typedef {object} Machine
 * @property {string} release the version in package.json.
 * @property {string} commit `unknown` outside a git checkout.
 * @property {boolean} [modified] whether a file is untracked, or differs from that commit.
 * @property {string} cpu the number of processors, and their model.
 * @property {number} memoryGb
 * @property {string} system the platform, and the release of its kernel.
 * @property {string} node
 * @property {number} load the load average of the last minute.
 * @property {string} date
 */

/**
 * Describes the machine, and the source in the folder `project`. Figures mean nothing without it.
 * @returns {Machine}
 */
export function machine(project = join(import.meta.dirname, '..')) {
  return {
    release: JSON.parse(readFileSync(join(project, 'package.json'), 'utf8')).version,
    ...checkout(project),
    cpu: `${cpus().length} x ${cpus()[0]?.model.trim() ?? 'unknown'}`,
    memoryGb: Math.round(totalmem() / 2 ** 30),
    system: `${process.platform} ${release()}`,
    node: process.version,
    load: Number(loadavg()[0].toFixed(1)),
    date: new Date().toISOString().slice(0, 10),
  };
}

function checkout(cwd) {
  const git = (...args) => execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
  try {
    return { commit: git('rev-parse', '--short', 'HEAD'), modified: git('status', '--porcelain') !== '' };
  } catch {
    return { commit: 'unknown' };
  }
}

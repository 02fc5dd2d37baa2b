// `npm run check:machine -- [PART...] [--cuts N]`: tries the packed library on a real kernel, under qemu's software
// emulation; see docs/internals/verification.md. It exits with 1 if a check fails, and with 2 if it cannot run.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
import { checkArm } from './machine/arm.mjs';
import { buildImagesDisk, checkContainers } from './machine/containers.mjs';
import { checkDiskErrors } from './machine/disk-errors.mjs';
import { Guest } from './machine/guest.mjs';
import { buildGuest, pack } from './machine/guest-image.mjs';
import { checkPower } from './machine/power.mjs';
import { checkSystemd } from './machine/systemd.mjs';
import { countFailures } from './package/check.mjs';

const IN_GUEST = {
  power: checkPower,
  'disk-errors': checkDiskErrors,
  systemd: checkSystemd,
  containers: checkContainers,
};
const PARTS = [...Object.keys(IN_GUEST), 'arm'];
const USAGE = `Usage: npm run check:machine -- [${PARTS.join(' ')}] [--cuts N]`;
const CANNOT_RUN = 2;
const INTERRUPTED = 130;

/** @returns {{ parts: string[], cuts: number }} */
function parseCommandLine() {
  const { values, positionals } = parseArgs({
    options: { cuts: { type: 'string', default: '3' } },
    allowPositionals: true,
  });
  const unknown = positionals.find((part) => !PARTS.includes(part));
  if (unknown !== undefined) throw new Error(`There is no part ${unknown}.\n${USAGE}`);
  if (!/^[1-9]\d*$/.test(values.cuts)) throw new Error(`--cuts is ${values.cuts}: give a positive integer.\n${USAGE}`);
  const parts = PARTS.filter((part) => positionals.length === 0 || positionals.includes(part));
  return { parts, cuts: Number(values.cuts) };
}

/** @param {readonly string[]} tools */
function useTools(tools) {
  const script = join(import.meta.dirname, 'install/ensure-tools.mjs');
  process.env.PATH = execFileSync(process.execPath, [script, ...tools], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  }).trim();
}

/**
 * @param {string} folder
 * @param {{ parts: string[], cuts: number }} options
 */
async function checkParts(folder, { parts, cuts }) {
  const inGuest = parts.filter((part) => part !== 'arm');
  useTools([
    'mmdebstrap',
    ...(inGuest.length > 0 ? ['qemu-system', 'e2fsprogs'] : []),
    ...(parts.includes('arm') ? ['qemu-user'] : []),
  ]);
  ensureDependencies();
  const tarball = await pack(folder);
  if (inGuest.length > 0) {
    await buildGuest(folder, tarball);
    if (parts.includes('containers')) await buildImagesDisk(folder);
    const guest = new Guest(folder);
    await guest.boot();
    for (const part of inGuest) await IN_GUEST[part](guest, { cuts });
    await guest.cutPower();
  }
  if (parts.includes('arm')) await checkArm(folder, tarball);
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(INTERRUPTED));
try {
  const options = parseCommandLine();
  if (process.platform !== 'linux' || process.arch !== 'x64' || process.getuid() !== 0) {
    throw new Error(
      'Run this as root, on Debian or Ubuntu for x86-64. Only root can unpack the guest with its owners.',
    );
  }
  const folder = mkdtempSync(join(tmpdir(), 'graft-machine-'));
  process.on('exit', (code) => {
    if (code === 0 || code === INTERRUPTED) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    else console.error(`The guest's disks and its console are kept in ${folder}.`);
  });
  await checkParts(folder, options);
  console.log(`${countFailures()} failed, after ${Math.round(process.uptime() / 60)} minutes`);
  process.exit(countFailures() === 0 ? 0 : 1);
} catch (error) {
  console.error(error.message);
  process.exit(CANNOT_RUN);
}

// Builds the guest's root file system from Debian's packages, this machine's Node.js and the packed library. It mounts nothing.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ensureSqlite } from '../ensure-sqlite.mjs';
import { Subprocess } from '../harness/subprocess.mjs';
import { run, toolFolder } from '../install/install-package.mjs';

export const project = join(import.meta.dirname, '../..');

const PACKAGES = [
  'linux-image-cloud-amd64,systemd-sysv,udev,dbus,kmod,procps,iproute2,curl,libstdc++6,libatomic1',
  'e2fsprogs,xfsprogs,eatmydata,nats-server,docker.io,apparmor',
].join(',');

/**
 * Runs a bash script on this machine, and resolves with its output. Rejects as soon as a command fails.
 * @param {string} script
 * @param {Record<string, string>} variables
 * @returns {Promise<string>}
 */
export async function bash(script, variables = {}) {
  // With a process group, an interruption also ends the programs that the script has started.
  const options = { env: { ...process.env, ...variables }, group: true };
  const child = new Subprocess('bash', ['-euo', 'pipefail', '-c', script], options);
  if ((await child.ended) !== 0) throw new Error(`${script.trim()}\nfailed:\n${child.output.slice(-8_000)}`);
  return child.output.trim();
}

/**
 * Resolves with a Debian root folder, which is kept in .cache/tools. Callers must not modify it.
 * @param {string} suite
 * @param {readonly string[]} flags of mmdebstrap.
 * @returns {Promise<string>}
 */
export async function debianRoot(suite, flags) {
  const home = toolFolder(`debian-${suite}-${createHash('sha256').update(flags.join()).digest('hex').slice(0, 8)}`);
  if (existsSync(home)) return home;
  console.log(`Installing: mmdebstrap ${flags.join(' ')} ${suite} ...`);
  mkdirSync(dirname(home), { recursive: true });
  const draft = mkdtempSync(`${home}-`);
  try {
    // The download uses this machine's proxy, which the result must not name.
    const script = `cd "$DRAFT"
      apt-config dump | grep -E '^Acquire::(http|Check-)' >apt.conf || true
      mmdebstrap --skip=chroot/mount,check/qemu --aptopt="$PWD/apt.conf" $FLAGS "$SUITE" root
      rm -f root/etc/apt/{apt.conf.d/99mmdebstrap,sources.list} root/etc/resolv.conf`;
    await bash(script, { DRAFT: draft, FLAGS: flags.join(' '), SUITE: suite });
    renameSync(join(draft, 'root'), home);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return home;
}

/**
 * Packs the working tree into `folder`.
 * @param {string} folder
 * @returns {Promise<string>} the tarball.
 */
export async function pack(folder) {
  const script = 'cd "$PROJECT"; npm pack --pack-destination "$FOLDER"; mv "$FOLDER"/{graft-election-*,package}.tgz';
  await bash(script, { PROJECT: project, FOLDER: folder });
  return join(folder, 'package.tgz');
}

const BUILD_SCRIPT = `
  cd "$FOLDER"
  cp -a "$DEBIAN" root
  units=root/etc/systemd/system
  for unit in systemd-timesyncd.service {apt-daily,apt-daily-upgrade,fstrim,e2scrub_all}.timer e2scrub_reap.service getty.target; do
    ln -sf /dev/null $units/$unit
  done
  rm -f $units/*.wants/{docker.*,containerd.service,nats-server.service}
  # It fails until udev has named its serial port.
  printf '[Service]\\nExecStart=/usr/bin/node /opt/check/shell.mjs\\nRestart=always\\nOOMPolicy=continue\\n' >$units/shell.service
  ln -s ../shell.service $units/multi-user.target.wants/
  echo guest >root/etc/hostname
  echo '127.0.0.1 localhost guest' >root/etc/hosts
  mkdir root/data

  cp "$NODE" root/usr/bin/node
  npm install --global --prefix "$PWD/root/usr" "$TARBALL" nats undici@8
  cp -rL "$SQLITE" root/usr/lib/node_modules/
  cp -r "$PROGRAMS" root/opt/check
  chmod -R a+rX root/opt/check root/usr/lib/node_modules
  ln -s /usr/lib/node_modules root/opt/check/node_modules

  cp root/boot/vmlinuz-* kernel
  cp root/boot/initrd.img-* initrd
  mkfs.ext4 -q -E lazy_itable_init=0 -d root root.img 12G
  rm -rf root`;

/**
 * Writes `root.img`, `kernel` and `initrd` into `folder`.
 * @param {string} folder
 * @param {string} tarball
 */
export async function buildGuest(folder, tarball) {
  if ((await run('ldd', [process.execPath])).output.includes('libnode')) {
    throw new Error(`${process.execPath} needs libnode, which the guest lacks: use a build from nodejs.org.`);
  }
  await bash(BUILD_SCRIPT, {
    FOLDER: folder,
    DEBIAN: await debianRoot('bookworm', ['--variant=apt', `--include=${PACKAGES}`]),
    NODE: process.execPath,
    TARBALL: tarball,
    SQLITE: await ensureSqlite(),
    PROGRAMS: join(import.meta.dirname, 'guest'),
  });
}

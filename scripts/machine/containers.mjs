// Builds every Dockerfile that we ship with Debian's Docker, in the guest, and runs the manual's `docker run` command.
//
// The guest has no network, so `node:26-slim` is a stand-in: Debian's essential packages, Node.js 26 from conda-forge, the
// user `node`, and an npm cache. The build stage's `npm ci` and `npm pack` are too slow under emulation. They run outside
// the guest, on the files that .dockerignore admits, and the stand-in replays them. Containers share the guest's loopback.
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { installWithConda, toolFolder } from '../install/install-package.mjs';
import { check } from '../package/check.mjs';
import { bash, debianRoot, project } from './guest-image.mjs';

/** @typedef {import('./guest.mjs').Guest} Guest */

const BUILD_TIMEOUT_MS = 1_200_000;
const manual = readFileSync(join(project, 'docs/operations/deploying.md'), 'utf8');

const IMAGES_SCRIPT = `
  mkdir -p "$FOLDER"/{images/{source,own},scratch}
  cd "$PROJECT"
  sed -n 's/^!//p' .dockerignore | xargs cp -r --parents -t "$FOLDER/images/source" .dockerignore
  cd "$FOLDER"
  base=$PWD/scratch/base
  cp -a "$DEBIAN" "$base"
  mkdir -p "$base"/{opt,usr/local/sbin}
  cp -a "$NODE_26"/{bin,lib} "$base/usr/local/"
  rm -rf "$base"/etc/apt "$base"/usr/share/{doc,man,locale,info} "$base"/usr/local/lib/*.a
  sed -i '1s,.*,#!/usr/bin/env node,' "$base/usr/local/lib/node_modules/npm/bin/npm-cli.js"
  echo 'node:x:1000:1000::/home/node:/bin/bash' >>"$base/etc/passwd"
  echo 'node:x:1000:' >>"$base/etc/group"
  install -d -o 1000 -g 1000 "$base/home/node"
  printf '%s\\n' '#!/bin/sh' \\
    'case $PWD:$1 in /source:ci) ;; /source:pack) cp /opt/*.tgz . ;; *) exec /usr/local/bin/npm "$@" ;; esac' >"$base/usr/local/sbin/npm"
  chmod +x "$base/usr/local/sbin/npm"

  export PATH=$NODE_26/bin:$PATH
  cp -r images/source scratch/source
  (cd scratch/source && npm ci --ignore-scripts && npm pack --pack-destination "$base/opt")
  export npm_config_cache=$base/root/.npm
  npm install --global --prefix "$PWD/scratch/global" "$base"/opt/*.tgz $(grep -ohE '[@a-z/-]+@[0-9.]+' images/source/deploy/docker/*)
  (cd images/own && cp "$base"/opt/*.tgz "$PROJECT"/examples/kubernetes/*.mjs . && printf %s "$OWN_DOCKERFILE" >Dockerfile &&
    echo {} >package.json && npm install ./*.tgz $OWN_PACKAGES && npm ci --omit=dev --ignore-scripts && rm -r node_modules)
  # The emulator stalls a process for longer than the default lease.
  sed -i "s/^  logger: console,$/& timings: 'relaxed',/" images/own/map-service.mjs
  grep -q "timings: 'relaxed'" images/own/map-service.mjs
  printf 'offline=true\\naudit=false\\nupdate-notifier=false\\nregistry=%s\\n' "$(npm config get registry)" >"$base/root/.npmrc"
  tar -c -C "$base" --exclude './dev/*' -f images/base.tar .
  mkfs.ext4 -q -d images images.img 2G
  rm -rf images scratch`;

/**
 * Writes `images.img` into `folder`, with the stand-in and the build contexts.
 * @param {string} folder
 */
export async function buildImagesDisk(folder) {
  const node26 = toolFolder('node26');
  if (!existsSync(join(node26, 'bin/node'))) {
    const { name, failure } = await installWithConda(['nodejs=26'], node26, console.log);
    if (failure !== undefined) throw new Error(`${name}: ${failure}`);
  }
  await bash(IMAGES_SCRIPT, {
    FOLDER: folder,
    PROJECT: project,
    DEBIAN: await debianRoot('bookworm', ['--variant=essential']),
    NODE_26: node26,
    OWN_DOCKERFILE: /```dockerfile\n(.*?)```/s.exec(manual)[1],
    OWN_PACKAGES: /^npm install (@nats-io.*)$/m.exec(manual)[1],
  });
}

const OVER_NATS = '--detach --network host --volume data:/var/lib/graft -e NATS_URL=nats://127.0.0.1:4222';

/**
 * For each image: how to build it, the arguments of `docker run`, a command that succeeds once it serves, and commands
 * that store something and find it again.
 * @type {Record<string, { context: string, run: string, directory?: string, ready: string, write?: string, read?: string }>}
 */
const IMAGES = {
  kv: {
    context: '--file deploy/docker/kv.Dockerfile /images/source',
    run: /<!-- runs: in Docker -->\n```sh\ndocker run (.*?)\n```/s.exec(manual)[1],
    ready: 'curl -fsS -m 9 -X PUT -d 1 127.0.0.1:7500/kv/ready',
    write: 'curl -fsS -X PUT -d blue 127.0.0.1:7500/kv/colour',
    read: 'test "$(curl -fsS 127.0.0.1:7500/kv/colour)" = blue',
  },
  voters: {
    context: '--file deploy/docker/voters.Dockerfile /images/source',
    run: `${OVER_NATS} registry.example/graft-voters:1 --id a --voters a --dir /var/lib/graft/votes --http 127.0.0.1:8080`,
    directory: '/var/lib/graft/votes',
    ready: 'curl -fsS -m 9 127.0.0.1:8080/ready',
  },
  own: {
    context: '/images/own',
    run: `${OVER_NATS} -e CLUSTER=c -e NODE_ID=a -e VOTERS=a -e DATA_DIR=/var/lib/graft -e PORT=8080 registry.example/graft-own:1 node map-service.mjs`,
    ready: 'curl -fsS -m 9 127.0.0.1:8080/ready',
    write: 'curl -fsS -X POST 127.0.0.1:8080/visits',
    read: 'test $(curl -fsS -X POST 127.0.0.1:8080/visits) -gt 1',
  },
};

/** @param {Guest} guest */
export async function checkContainers(guest) {
  const shipped = readdirSync(join(project, 'deploy/docker')).map((file) => file.replace('.Dockerfile', ''));
  assert.deepEqual([...shipped, 'own'], Object.keys(IMAGES), 'list every Dockerfile in IMAGES');
  await guest.sh(
    `mkdir -p /images /etc/docker; mount -o ro /dev/vdc /images
    echo '{ "bridge": "none", "iptables": false }' >/etc/docker/daemon.json
    systemctl start docker nats-server
    docker import -c 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin' /images/base.tar node:26-slim`,
    BUILD_TIMEOUT_MS,
  );
  for (const [
    image,
    { context, run, directory = '/var/lib/graft/log', ready, write = 'true', read = 'true' },
  ] of Object.entries(IMAGES)) {
    // Each container has its own host name, as by default, and the restrictions of the Kubernetes manifests.
    const start = async (hostname, { isFirst }) => {
      const id = await guest.sh(
        `docker run --hostname ${hostname} --read-only --cap-drop ALL --memory 256m ${run} | tail -1`,
      );
      if (isFirst) await guest.sh(`docker exec ${id} graft init ${directory}`);
      await guest.until(`${ready} || test $(docker inspect -f {{.State.Running}} ${id}) = false`);
      await guest.sh(`${ready} || { docker logs ${id}; false; }`);
      return id;
    };
    let container;
    await check(`containers: ${image}: the image builds`, () =>
      guest.sh(
        `cd /images/source; docker build --network none --tag registry.example/graft-${image}:1 ${context}`,
        BUILD_TIMEOUT_MS,
      ),
    );
    await check(`containers: ${image}: it starts on a new volume`, async () => {
      container = await start('first', { isFirst: true });
      await guest.sh(write);
    });
    await check(`containers: ${image}: a new container takes over from a killed one`, async () => {
      await guest.sh(`docker rm --force ${container}`);
      // A member that had lost its data would not become ready.
      container = await start('second', { isFirst: false });
      await guest.sh(read);
    });
    await check(`containers: ${image}: as PID 1, it exits with 0 on SIGTERM`, () =>
      guest.sh(`docker stop --time 120 ${container}; test $(docker wait ${container}) = 0`),
    );
    await guest.sh('docker ps -aq | xargs -r docker rm --force; docker volume prune --force');
  }
  await guest.sh('systemctl stop docker.socket docker containerd nats-server');
}

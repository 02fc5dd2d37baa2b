#!/usr/bin/env bash
# One would guess: of two updates of a NATS key that name the same last revision, one is refused.
#
# What happens: a cluster of nats-server 2.9 confirms both, if they arrive within the same millisecond or so. A lock that is built on
# such updates has two holders. Newer servers refuse one: 2.15 does each time.
#
# Seen with nats 2.29.3, on nats-server 2.9.10 and 2.15.3, and Node.js 20.20.2.
# Needs Node.js and Go.
set -eu
folder=$(mktemp -d)
servers=
trap 'kill $servers 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund nats@2.29.3

cat >show.mjs <<'JS'
import { setTimeout } from 'node:timers/promises';
import { connect } from 'nats';

const [, , port, expected] = process.argv;
const openBucket = async (offset) => {
  const connection = await connect({ servers: `127.0.0.1:${Number(port) + offset}` });
  for (;;) {
    try {
      return await connection.jetstream().views.kv('locks', { replicas: 3 });
    } catch {
      await setTimeout(500); // the cluster is still choosing its leader
    }
  }
};
const [one, other] = [await openBucket(0), await openBucket(1)];
let both = 0;
for (let round = 0; round < 200; round++) {
  const revision = await one.put('key', 'free');
  const updates = await Promise.allSettled([one.update('key', 'one', revision), other.update('key', 'other', revision)]);
  if (updates.every(({ status }) => status === 'fulfilled')) both += 1;
}
console.log(`both updates of one revision were confirmed in ${both} of 200 rounds`);
process.exit(both > 0 === (expected === 'both') ? 0 : 1);
JS

try() { # version, first port, what is expected
  GOBIN=$folder/$1 go install "github.com/nats-io/nats-server/v2@v$1" 2>/dev/null
  for n in 0 1 2; do
    routes=$(for m in 0 1 2; do printf '"nats://127.0.0.1:%s",' $(($2 + 10 + m)); done)
    cat >"$1-$n.conf" <<CONF
server_name: n$n
jetstream { store_dir: "$folder/$1-$n" }
cluster { name: c, listen: "127.0.0.1:$(($2 + 10 + n))", routes: [${routes%,}] }
CONF
    "./$1/nats-server" -a 127.0.0.1 -p $(($2 + n)) -c "$1-$n.conf" >/dev/null 2>&1 &
    servers="$servers $!"
  done
  "./$1/nats-server" --version
  node show.mjs "$2" "$3"
}
port=$((20000 + $$ % 10000))
node --version
try 2.9.10 "$port" both
try 2.15.3 $((port + 20)) one

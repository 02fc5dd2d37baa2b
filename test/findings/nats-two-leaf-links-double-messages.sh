#!/usr/bin/env bash
# One would guess: a NATS leaf node with two remotes, one to each server of a cluster, has a spare link.
#
# What happens: both links carry, and every message arrives twice, in both directions. A spare link is one remote with both
# addresses in its urls.
#
# Seen with nats-server 2.15.3 (2.9.10 drops one link as a loop), nats 2.29.3 and Node.js 20.20.2.
# Needs Node.js and Go.
set -eu
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
GOBIN=$folder go install github.com/nats-io/nats-server/v2@v2.15.3 2>/dev/null
npm init -y >/dev/null
npm install --silent --no-audit --no-fund nats@2.29.3 2>/dev/null
base=$((20000 + $$ % 10000))
run() { # name, port, configuration
  echo "server_name: $1
$3" >"$1.conf"
  ./nats-server -a 127.0.0.1 -p "$2" -c "$1.conf" >"$1.log" 2>&1 &
  until grep -q 'Server is ready' "$1.log"; do sleep 0.1; done
}
hub() { echo "cluster { name: hub, listen: \"127.0.0.1:$1\", routes: [\"nats-route://127.0.0.1:$((base + 2))\", \"nats-route://127.0.0.1:$((base + 3))\"] }
leafnodes { listen: \"127.0.0.1:$2\" }"; }
run hub1 "$base" "$(hub $((base + 2)) $((base + 4)))"
run hub2 $((base + 1)) "$(hub $((base + 3)) $((base + 5)))"
one="nats-leaf://127.0.0.1:$((base + 4))" two="nats-leaf://127.0.0.1:$((base + 5))"
run twolinks $((base + 6)) "leafnodes { remotes: [{ urls: [\"$one\"] }, { urls: [\"$two\"] }] }"
run onelink $((base + 7)) "leafnodes { remotes: [{ urls: [\"$one\", \"$two\"] }] }"
sleep 2

cat >show.mjs <<'JS'
import { setTimeout } from 'node:timers/promises';
import { connect } from 'nats';

const base = Number(process.argv[2]);
const [hub, twoLinks, oneLink] = await Promise.all(
  [base, base + 6, base + 7].map((port) => connect({ servers: `127.0.0.1:${port}` })),
);
const heard = { twoLinks: 0, oneLink: 0 };
twoLinks.subscribe('news', { callback: () => (heard.twoLinks += 1) });
oneLink.subscribe('news', { callback: () => (heard.oneLink += 1) });
await Promise.all([twoLinks.flush(), oneLink.flush()]);
await setTimeout(500);
for (let count = 0; count < 100; count += 1) hub.publish('news');
await setTimeout(500);
console.log(`of 100 messages, a leaf node with two remotes heard ${heard.twoLinks}, one with two urls ${heard.oneLink}`);
process.exit(heard.twoLinks === 200 && heard.oneLink === 100 ? 0 : 1);
JS
node --version
./nats-server --version
node show.mjs "$base"

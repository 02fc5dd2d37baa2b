#!/usr/bin/env bash
# One would guess: when a NATS server takes a permission to subscribe away by a reload, and gives it back by another, subscribers
# hear again.
#
# What happens: the server drops the subscription, and the client forgets it. After the second reload nobody subscribes anew: the
# subscriber stays connected and hears nothing, for as long as it lives.
#
# Seen with nats 2.29.3 and @nats-io/transport-node 3.5.0, on nats-server 2.15.3 and Node.js 20.20.2.
# Needs Node.js and Go.
set -eu
folder=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
GOBIN=$folder go install github.com/nats-io/nats-server/v2@v2.15.3 2>/dev/null
npm init -y >/dev/null
npm install --silent --no-audit --no-fund v2@npm:nats@2.29.3 v35@npm:@nats-io/transport-node@3.5.0 2>/dev/null
permit() { echo "authorization { users = [{ user: u, password: p, permissions: { subscribe: [$1] } }] }" >server.conf; }
permit '"news", "other"'
port=$((20000 + $$ % 10000))
./nats-server -a 127.0.0.1 -p "$port" -c server.conf >server.log 2>&1 &
server=$!
until grep -q 'Server is ready' server.log; do sleep 0.1; done

cat >show.mjs <<'JS'
import { writeFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';

const [, , port, server] = process.argv;
const permit = async (subjects) => {
  await writeFile('server.conf', `authorization { users = [{ user: u, password: p, permissions: { subscribe: [${subjects}] } }] }`);
  process.kill(Number(server), 'SIGHUP');
  await setTimeout(1_000);
};
let isAsSeen = true;
for (const name of ['v2', 'v35']) {
  const { connect } = await import(name);
  const connection = await connect({ servers: `127.0.0.1:${port}`, user: 'u', pass: 'p' });
  let heard = 0;
  connection.subscribe('news', { callback: (error) => error || (heard += 1) });
  const say = async () => {
    connection.publish('news');
    await connection.flush();
    await setTimeout(100);
  };
  await say();
  await permit('"other"');
  await permit('"news", "other"');
  await say();
  console.log(`${name}: heard ${heard} of 2, the second after the permission was given back; closed: ${connection.isClosed()}`);
  isAsSeen &&= heard === 1 && !connection.isClosed();
  await connection.close();
}
process.exit(isAsSeen ? 0 : 1);
JS
node --version
./nats-server --version
node show.mjs "$port" "$server"

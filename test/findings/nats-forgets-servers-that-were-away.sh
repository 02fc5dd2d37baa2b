#!/usr/bin/env bash
# One would guess: a NATS client that was given two servers, and maxReconnectAttempts: -1, is connected whenever one of them is up.
#
# What happens: a server that was away when the client first connected is struck from its list for good. When the other one goes
# and the first is back, the client dials the dead one for ever. (A cluster that tells its clients of its members hides it.)
#
# Seen with nats 2.29.3, @nats-io/transport-node 3.3.1 and 3.5.0, on nats-server 2.15.3 and Node.js 20.20.2.
# Needs Node.js and Go.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
GOBIN=$folder go install github.com/nats-io/nats-server/v2@v2.15.3 2>/dev/null
npm init -y >/dev/null
npm install --silent --no-audit --no-fund v2@npm:nats@2.29.3 v33@npm:@nats-io/transport-node@3.3.1 v35@npm:@nats-io/transport-node@3.5.0 2>/dev/null

cat >show.mjs <<'JS'
import { spawn } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';

async function start(port) {
  const server = spawn('./nats-server', ['-a', '127.0.0.1', '-p', String(port)], { stdio: ['ignore', 'ignore', 'pipe'] });
  for await (const text of server.stderr.setEncoding('utf8').iterator({ destroyOnReturn: false })) {
    if (text.includes('Server is ready')) break;
  }
  server.stderr.resume();
  return server;
}

const first = 20_000 + (process.pid % 10_000);
const second = first + 1;
let isAsSeen = true;
for (const name of ['v2', 'v33', 'v35']) {
  const { connect } = await import(name);
  const two = await start(second);
  const connection = await connect({
    servers: [`127.0.0.1:${first}`, `127.0.0.1:${second}`],
    noRandomize: true,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 100,
  });
  const one = await start(first);
  two.kill('SIGKILL');
  const isBack = await Promise.race([
    (async () => {
      for await (const { type } of connection.status()) if (type === 'reconnect') return true;
    })(),
    setTimeout(5_000, false),
  ]);
  console.log(`${name}: the first server is up, the second is gone; after 5 s the client is ${isBack ? 'back' : 'away'}`);
  isAsSeen &&= !isBack;
  await connection.close();
  one.kill('SIGKILL');
  await setTimeout(100);
}
process.exit(isAsSeen ? 0 : 1);
JS
node --version
./nats-server --version
node show.mjs

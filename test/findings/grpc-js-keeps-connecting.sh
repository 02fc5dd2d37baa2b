#!/usr/bin/env bash
# One would guess: `client.close()` of @grpc/grpc-js ends the client's connections, so that the process can exit.
#
# What happens: a connection that is still being made stays open, and keeps the process alive. That is the case for a peer that is
# stopped during the TLS handshake, and for one whose machine does not answer.
#
# Seen with @grpc/grpc-js 1.14.7 and Node.js 20.20.2 on Linux.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @grpc/grpc-js@1.14.7 >/dev/null 2>&1

cat >show.mjs <<'JS'
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, credentials } from '@grpc/grpc-js';

const LISTEN = `const server = require('node:net').createServer();
server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => console.log(server.address().port));`;
const peer = spawn(process.execPath, ['-e', LISTEN], { stdio: ['ignore', 'pipe', 'inherit'] });
const port = Number(await once(peer.stdout, 'data'));
peer.kill('SIGSTOP');

const held = () => process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap').length;

async function attempt(what, channelCredentials) {
  const before = held();
  const options = { 'grpc.enable_http_proxy': 0, 'grpc.ssl_target_name_override': 'peer' };
  const client = new Client(`127.0.0.1:${port}`, channelCredentials, options);
  await new Promise((resolve) => client.waitForReady(Date.now() + 500, resolve));
  client.close();
  await sleep(5_000);
  console.log(`${what}: ${held() - before} socket keeps the process alive 5 s after close()`);
}

await attempt('the TLS handshake is not answered', credentials.createSsl());
// With a full backlog the kernel drops the SYN, as a network does for a host that is gone.
for (let count = 0; count < 4; count++) connect(port, '127.0.0.1').unref();
await sleep(100);
await attempt('the TCP handshake is not answered', credentials.createInsecure());
peer.kill('SIGKILL');
process.exit();
JS
seen=$(node show.mjs)
echo "$seen"
[ "$seen" = 'the TLS handshake is not answered: 1 socket keeps the process alive 5 s after close()
the TCP handshake is not answered: 1 socket keeps the process alive 5 s after close()' ]

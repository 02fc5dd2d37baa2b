#!/usr/bin/env bash
# One would guess: a NATS subscriber that keeps none of its messages needs only young garbage collections. So a small script
# shows what the same subscriber costs in a service.
#
# What happens: it depends on objects that the process never touches. Without any, there is no full collection. Beside
# 100,000 small ones, the same messages cause dozens. Beside a million, there is next to none again.
#
# Seen with nats 2.29.3, nats-server 2.12.15 and Node.js 20.20.2.
# Needs Node.js and Go.
set -eu
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
GOBIN=$folder go install github.com/nats-io/nats-server/v2@v2.12.15 2>/dev/null
npm init -y >/dev/null
npm install --silent --no-audit --no-fund nats@2.29.3 2>/dev/null
port=$((20000 + $$ % 10000))
./nats-server -a 127.0.0.1 -p "$port" >server.log 2>&1 &
until grep -qs 'Server is ready' server.log; do sleep 0.1; done

cat >subscriber.mjs <<'JS'
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { connect } from 'nats';

globalThis.untouched = Array.from({ length: Number(process.argv[3]) }, (_, id) => ({ id }));
let full = 0;
new PerformanceObserver((list) => {
  full += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
}).observe({ entryTypes: ['gc'] });
const connection = await connect({ servers: `127.0.0.1:${process.argv[2]}` });
connection.subscribe('work', { callback: (_, message) => message.respond() });
await connection.flush();
process.on('message', () => process.send(full, () => process.exit()));
process.send('ready');
JS
cat >show.mjs <<'JS'
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'nats';

const port = process.argv[2];
const connection = await connect({ servers: `127.0.0.1:${port}` });
async function fullCollections(objects) {
  const subscriber = fork('subscriber.mjs', [port, String(objects)]);
  await once(subscriber, 'message');
  const payload = new Uint8Array(65_536);
  for (let count = 0; count < 4_000; count += 1) await connection.request('work', payload, { timeout: 30_000 });
  subscriber.send('count');
  const [[full]] = await Promise.all([once(subscriber, 'message'), once(subscriber, 'exit')]);
  console.log(`4,000 messages of 64 KiB, beside ${objects} untouched objects: ${full} full collections`);
  return full;
}
const [tiny, small, large] = [await fullCollections(0), await fullCollections(100_000), await fullCollections(1_000_000)];
process.exit(tiny <= 3 && small >= 15 && large <= 3 ? 0 : 1);
JS
node --version
./nats-server --version
node show.mjs "$port"

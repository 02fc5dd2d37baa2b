#!/usr/bin/env bash
# One would guess: a NATS client that connects to 127.0.0.1 takes a certificate that is issued for the IP address 127.0.0.1.
#
# What happens: the client wants the certificate to be for "localhost", whichever IP address it has dialled, and refuses. With
# tls: { host: '127.0.0.1' } it looks for the address. Fixed in @nats-io/transport-node 3.5.0.
#
# Seen with nats 2.29.3 and @nats-io/transport-node 3.3.1, on nats-server 2.15.3 and Node.js 20.20.2.
# Needs Node.js, Go and openssl.
set -eu
folder=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
GOBIN=$folder go install github.com/nats-io/nats-server/v2@v2.15.3 2>/dev/null
npm init -y >/dev/null
npm install --silent --no-audit --no-fund v2@npm:nats@2.29.3 v33@npm:@nats-io/transport-node@3.3.1 v35@npm:@nats-io/transport-node@3.5.0 2>/dev/null
openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -days 2 -subj /CN=nats \
  -addext 'subjectAltName=IP:127.0.0.1' 2>/dev/null
port=$((20000 + $$ % 10000))
./nats-server -a 127.0.0.1 -p "$port" --tls --tlscert cert.pem --tlskey key.pem >server.log 2>&1 &
server=$!
until grep -q 'Server is ready' server.log; do sleep 0.1; done

cat >show.mjs <<'JS'
let seen = '';
for (const name of ['v2', 'v33', 'v35']) {
  const { connect } = await import(name);
  for (const more of [{}, { host: '127.0.0.1' }]) {
    const tls = { caFile: 'cert.pem', ...more };
    const outcome = await connect({ servers: `127.0.0.1:${process.argv[2]}`, tls }).then(
      async (connection) => (await connection.close(), 'connected'),
      ({ message }) => message,
    );
    console.log(`${name} with tls ${JSON.stringify(tls)}: ${outcome}`);
    seen += outcome === 'connected' ? '+' : outcome.includes('Host: localhost') ? '-' : '?';
  }
}
process.exit(seen === '-+-+++' ? 0 : 1);
JS
node --version
./nats-server --version
node show.mjs "$port"

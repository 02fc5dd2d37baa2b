// Uses `graft kv` over HTTPS, with a client certificate, a read-only token and a conditional write.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { KvClient } from 'graft-election/client';
import { eventually, graft } from './support.mjs';

for (const name of ['node', 'client']) {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout ${name}.key`;
  const subject = `-subj /CN=${name} -addext subjectAltName=IP:127.0.0.1`;
  execFileSync('openssl', `req -x509 ${key} ${subject} -out ${name}.pem`.split(' '), { stdio: 'pipe' });
}
const [writeToken, readToken] = ['token-of-the-deployment', 'token-of-the-dashboard'];
writeFileSync('tokens', `${writeToken}\nread-only ${readToken}\n`);

const cluster = '--cluster flags --voters a --id a --dir ./a --initial-cluster-state new';
const https = '--serve-cert node.pem --serve-key node.key --client-ca client.pem --token-file tokens';
const node = graft(`kv ${cluster} --serve 127.0.0.1:0 ${https}`.split(' '));
const origin = await eventually(() => /https:\/\/127\.0\.0\.1:\d+/.exec(node.stderr)?.[0]);
const tls = { caFile: 'node.pem', certFile: 'client.pem', keyFile: 'client.key' };
const [writer, reader] = [writeToken, readToken].map(
  (token) => new KvClient({ endpoints: [origin], timeoutMs: 90_000, tls, token }),
);

const version = await eventually(() => writer.set('colour', 'blue'));
await assert.rejects(reader.set('colour', 'black'), /read-only/);

const access = `--endpoints ${origin} --tlsca node.pem --tlscert client.pem --tlskey client.key --token-file tokens`;
const put = (value) => graft(`kv put colour ${value} --if-version ${version} --timeout 60s ${access}`.split(' '));
const first = put('red');
assert.equal(await first.exitCode, 0, first.stderr);
assert.notEqual(await put('green').exitCode, 0);
assert.equal(await reader.get('colour'), 'red');

await Promise.all([writer.close(), reader.close()]);
node.child.kill('SIGTERM');
await node.exitCode;

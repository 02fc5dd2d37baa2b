import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../scripts/harness/ports.mjs';
import { Cluster } from './cluster.mjs';

/**
 * Starts a cluster over one transport, with the addresses and certificates that it needs. Resolves when it has a leader.
 * @param library the package's dist/.
 */
export async function electOver({ transport, voters, library, natsUrl, isDeaf = false }) {
  const isTls = transport === 'https';
  const address = async (id) => [id, `${transport}://127.0.0.1:${await freePort()}`];
  const peers = Object.fromEntries(await Promise.all(voters.map(address)));
  const pem = (name) => readFileSync(join(cluster.scratch, name), 'utf8');
  const tlsOf = (id) => (isTls ? { cert: pem(`${id}.crt`), key: pem(`${id}.key`), ca: pem('ca.crt') } : undefined);
  const configOf = (id) => ({ transport, library, natsUrl, peers, isDeaf, tls: tlsOf(id) });
  const cluster = new Cluster({ program: 'transport-member.mjs', voters, configOf });
  try {
    if (isTls) for (const name of ['ca', ...voters]) certificate(cluster.scratch, name);
    await cluster.elect();
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

function certificate(scratch, name) {
  const openssl = (...args) => execFileSync('openssl', args, { cwd: scratch, stdio: 'ignore' });
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  if (name === 'ca') {
    openssl('req', '-x509', ...key, '-keyout', 'ca.key', '-out', 'ca.crt', '-days', '2', '-subj', '/CN=bench');
    return;
  }
  writeFileSync(join(scratch, `${name}.ext`), `subjectAltName=DNS:${name}\n`);
  openssl('req', ...key, '-keyout', `${name}.key`, '-out', `${name}.csr`, '-subj', `/CN=${name}`);
  const ca = ['-CA', 'ca.crt', '-CAkey', 'ca.key', '-CAcreateserial', '-extfile', `${name}.ext`, '-days', '2'];
  openssl('x509', '-req', '-in', `${name}.csr`, ...ca, '-out', `${name}.crt`);
}

// Servers whose clients connect over TLS. Their peers use plain HTTP, as in the other cases.
import { execFileSync } from 'node:child_process';
import { freePort } from '../../scripts/harness/ports.mjs';
import { Etcd, KvOverHttp } from './systems.mjs';

const NEW_CERTIFICATE =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=bench -addext subjectAltName=DNS:localhost';

/** Writes a self-signed certificate for all members, beside the directory of the first. */
function newCertificate({ directory }) {
  const [cert, key] = [`${directory}.crt`, `${directory}.key`];
  execFileSync('openssl', [...NEW_CERTIFICATE.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' });
  return { cert, key };
}

export class KvOverHttps extends KvOverHttp {
  certificate;

  commandOf(member) {
    this.certificate ??= newCertificate(member);
    const [program, args] = super.commandOf(member);
    return [program, [...args, '--serve-cert', this.certificate.cert, '--serve-key', this.certificate.key]];
  }

  /** The benchmark's own client speaks no TLS, so the measured one has to wait for its first write. */
  async untilWritable() {
    await this.leadingMember();
  }
}

/** Keeps its plain port, at which the benchmark asks for the status. */
export class EtcdOverTls extends Etcd {
  certificate;

  async newMember(id) {
    return { ...(await super.newMember(id)), tlsPort: await freePort() };
  }

  commandOf(member) {
    this.certificate ??= newCertificate(member);
    const [program, args] = super.commandOf(member);
    args[args.indexOf('--listen-client-urls') + 1] += `,https://127.0.0.1:${member.tlsPort}`;
    return [program, [...args, '--cert-file', this.certificate.cert, '--key-file', this.certificate.key]];
  }
}

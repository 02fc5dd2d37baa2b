import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls';

const PEM_BLOCK = /-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g;
const MAX_CHAIN_LENGTH = 8;

/**
 * Decides which connections may stay after a CA has left `--client-ca`. TLS verifies a client only in the handshake, and
 * against the CAs with which that handshake began.
 */
export class ClientTrust {
  #authorities: readonly X509Certificate[] = [];
  /** The addresses of the open connections whose handshake began after the last removal. */
  readonly #recent = new Set<string>();
  /** Undefined until a CA is removed. Each connection is verified once after each removal. */
  #verdicts: WeakMap<Duplex, boolean> | undefined;

  /** Takes the CAs that new handshakes use, and returns whether one was removed. */
  update(pem = ''): boolean {
    const previous = this.#authorities;
    this.#authorities = certificatesIn(pem);
    const current = new Set(this.#authorities.map(({ fingerprint256 }) => fingerprint256));
    if (previous.every(({ fingerprint256 }) => current.has(fingerprint256))) return false;
    this.#recent.clear();
    this.#verdicts = new WeakMap();
    return true;
  }

  /** @param socket the TCP socket. Only its addresses link it to the TLS socket that will wrap it. */
  onHandshake(socket: Socket): void {
    if (this.#verdicts === undefined || socket.remoteAddress === undefined) return;
    const addresses = addressesOf(socket);
    this.#recent.add(addresses);
    socket.once('close', () => this.#recent.delete(addresses));
  }

  /** May be false for a valid client, since a resumed session lacks its intermediates. A new handshake then admits it. */
  isTrusted(socket: Duplex): boolean {
    if (this.#verdicts === undefined) return true;
    if (!(socket instanceof TLSSocket) || socket.destroyed) return false;
    const verdict = this.#verdicts.get(socket) ?? (this.#recent.has(addressesOf(socket)) || this.#hasRoot(socket));
    this.#verdicts.set(socket, verdict);
    return verdict;
  }

  #hasRoot(socket: TLSSocket): boolean {
    try {
      return this.#leadsToRoot(socket.getPeerCertificate(true));
    } catch {
      // A client can send extra certificates, which the handshake has not needed to decode.
      return false;
    }
  }

  /** Node.js links a chain by names, which the client chooses, so each signature has to be verified. */
  #leadsToRoot(leaf: DetailedPeerCertificate): boolean {
    const roots = this.#authorities.filter((authority) => authority.checkIssued(authority));
    let link: DetailedPeerCertificate | undefined = leaf;
    let subject: X509Certificate | undefined;
    for (let length = 0; link?.raw !== undefined && length < MAX_CHAIN_LENGTH; length++) {
      const certificate = new X509Certificate(link.raw);
      if (subject !== undefined && !isIssuedBy(subject, certificate)) return false;
      if (roots.some((root) => isIssuedBy(certificate, root))) return true;
      subject = certificate;
      link = link.issuerCertificate === link ? undefined : link.issuerCertificate;
    }
    return false;
  }
}

function isIssuedBy(subject: X509Certificate, issuer: X509Certificate): boolean {
  return subject.checkIssued(issuer) && subject.verify(issuer.publicKey);
}

/** A CA file may contain other blocks, such as a key. */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  return (pem.match(PEM_BLOCK) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}

function addressesOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}

import type { PeerCertificate } from 'node:tls';
import { describe } from '../../../base/names.js';

/**
 * Returns the names that `certificate` is for: the DNS names among its alternative names, or its common name if it has
 * none (RFC 6125). They are compared exactly, with upper and lower case and without wildcards, since `a` and `A` are
 * two ids.
 */
export function certificateNames(certificate: PeerCertificate): readonly string[] {
  // Node puts quotation marks around a name that contains a separator. They stay in the name, so it matches no id.
  const names = (certificate.subjectaltname ?? '')
    .split(', ')
    .filter((entry) => entry.startsWith('DNS:'))
    .map((entry) => entry.slice('DNS:'.length));
  if (names.length > 0) return names;
  return [certificate.subject?.CN ?? []].flat();
}

/** Settings for a TLS connection on which the other side's certificate must be for `name`. */
export function toPeerNamed(name: string) {
  return {
    rejectUnauthorized: true,
    // No sessions are resumed: a resumed one would not ask for the certificate again.
    maxCachedSessions: 0,
    // The certificate must have the node's name, not the host's. If a host's address is given away, another node may
    // answer there.
    checkServerIdentity: (_host: string, certificate: PeerCertificate) => {
      const names = certificateNames(certificate);
      if (names.includes(name)) return undefined;
      return new Error(`its certificate is for ${names.map(describe).join(', ')}, not for ${name}`);
    },
  };
}

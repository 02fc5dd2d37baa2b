// Explains failed TLS handshakes. Node.js hangs up on a client whose certificate it rejects, without an alert, so the
// client sees only a closed connection. These are warnings of the process, since a program may treat `asyncError` as
// fatal, and anybody who can reach the port can fail a handshake.
import { X509Certificate } from 'node:crypto';
import type { Server } from 'node:tls';
import { GraftError } from '../../base/errors.ts';
import { warn } from '../../runtime/warnings.ts';
import type { NamedText } from '../credential-files.ts';

const REPEAT_AFTER_MS = 3_600_000;
const KEY_USAGES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };

/** Warns about each cause of a failed handshake, at most once an hour. */
export function warnAboutHandshakes(server: Server, address: string): void {
  // Keyed by OpenSSL's codes, so clients cannot make it grow without limit.
  const warnedAtMs = new Map<string, number>();
  server.on('tlsClientError', ({ code }: NodeJS.ErrnoException, { authorizationError }) => {
    // Port scans and TCP probes end with a reset or a timeout, and nothing was refused.
    if (!authorizationError && !code?.startsWith('ERR_SSL_')) return;
    const cause = String(authorizationError ?? code);
    if (performance.now() - (warnedAtMs.get(cause) ?? -Infinity) < REPEAT_AFTER_MS) return;
    warnedAtMs.set(cause, performance.now());
    const advice = authorizationError
      ? 'its certificate must be from tls.ca, be valid now, and allow clientAuth'
      : 'it must use TLS 1.3, a certificate, and the same transport';
    const message = `the server at ${address} refused a client's TLS handshake (${cause}): ${advice}`;
    warn({ code: 'DRIVER_FAILED', message });
  });
}

/** A certificate without the extension allows every usage. */
function allows(cert: NamedText, usage: keyof typeof KEY_USAGES): boolean {
  return new X509Certificate(cert.text).keyUsage?.includes(KEY_USAGES[usage]) ?? true;
}

/** Warns about a certificate of this process that others will refuse, once for each problem. */
export class OwnCertificate {
  readonly #name: string;
  readonly #expiresAt: Date;
  #hasWarned = false;

  /** @throws GraftError `DRIVER_FAILED` if `cert` does not allow `usage`, where the constructor only warns. */
  static require(cert: NamedText, usage: keyof typeof KEY_USAGES): OwnCertificate {
    if (allows(cert, usage)) return new OwnCertificate(cert, usage);
    throw new GraftError('DRIVER_FAILED', `${cert.name} lacks the extended key usage ${usage}: issue one that has it`);
  }

  /** @param cert must have passed `checkTls`. */
  constructor(cert: NamedText, usage: keyof typeof KEY_USAGES) {
    this.#name = cert.name;
    this.#expiresAt = new Date(new X509Certificate(cert.text).validTo);
    if (!allows(cert, usage)) this.#warn(`lacks the extended key usage ${usage}`, 'issue one that has it');
    this.warnIfExpired();
  }

  /** Open connections outlive a certificate, so its expiry would otherwise show only at the next restart of a peer. */
  warnIfExpired(): void {
    if (this.#hasWarned || !(Date.now() > this.#expiresAt.getTime())) return;
    this.#hasWarned = true;
    this.#warn(`expired at ${this.#expiresAt.toISOString()}`, 'renew it');
  }

  #warn(problem: string, advice: string): void {
    warn({ code: 'INVALID_OPTION', message: `${this.#name} ${problem}, so new connections will fail: ${advice}` });
  }
}

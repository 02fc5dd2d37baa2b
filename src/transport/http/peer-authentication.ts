import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { NodeId } from '../../base/names.js';
import { isLoopback } from '../peers/addresses.js';
import type { Credentials } from '../peers/credentials.js';
import { certificateNameOf, certificateNames, matchesMembers } from '../peers/credentials.js';
import type { HttpSettings } from './options.js';

/** The headers that proxies add. */
const FORWARDED: readonly string[] = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

export type AuthenticationRejection = 'notLoopback' | 'webPage' | 'wrongSecret' | 'noCertificate';

type Settings = Pick<HttpSettings, 'peers' | 'hasSecret' | 'tls'> & Partial<Pick<HttpSettings, 'address'>>;

/** Decides whose requests are accepted, and which node each sender may act as. */
export class PeerAuthentication {
  readonly #settings: Settings;
  /**
   * Digests are compared instead of secrets, so that timing reveals neither the length of the secret nor the position
   * of the first wrong character.
   */
  readonly #digestKey = randomBytes(32);
  readonly #credentials: Credentials;
  /** Cached until the secrets are renewed. */
  #accepted: { readonly secrets: readonly string[]; readonly digests: readonly Buffer[] } | undefined;

  constructor(settings: Settings, credentials: Credentials) {
    this.#settings = settings;
    this.#credentials = credentials;
  }

  /** @returns the reason to reject `request`, if there is one. */
  check(request: IncomingMessage): AuthenticationRejection | undefined {
    const { hasSecret, tls } = this.#settings;
    if (tls !== undefined && clientCertificateNames(request) === undefined) return 'noCertificate';
    if (hasSecret && !this.#hasSecret(request)) return 'wrongSecret';
    return tls === undefined && !hasSecret ? checkWithoutCredentials(request) : undefined;
  }

  /**
   * `id` must be a peer's and, with mutual TLS, match the sender's certificate.
   * @param isOpen whether nodes may join. Then the secret is enough, or a certificate that matches `tls.members`.
   */
  maySpeakAs(id: NodeId, request: IncomingMessage, { isOpen }: { readonly isOpen: boolean }): boolean {
    const { peers, tls } = this.#settings;
    if (tls === undefined) return isOpen || peers.has(id);
    if (!peers.has(id) && !(isOpen && matchesMembers(id, tls))) return false;
    return (clientCertificateNames(request) ?? []).includes(certificateNameOf(id, tls));
  }

  /**
   * Detects cross-site request forgery. A browser presents an operator's certificate for any open page, and a command
   * needs no body or content type that would trigger a preflight request. But browsers always send the page's origin,
   * and other programs do not.
   */
  isFromAnotherSite({ headers: { origin } }: IncomingMessage, id: NodeId): boolean {
    const { address, peers } = this.#settings;
    return origin !== undefined && origin !== (address ?? peers.get(id))?.origin;
  }

  #hasSecret({ headers }: IncomingMessage): boolean {
    // The scheme is case-insensitive (RFC 9110, 11.1).
    const presented = this.#digest((headers.authorization ?? '').replace(/^bearer +/i, 'Bearer '));
    // `filter` compares every digest, so that the last secret takes no longer to find than the first.
    return this.#digests().filter((digest) => timingSafeEqual(presented, digest)).length > 0;
  }

  #digests(): readonly Buffer[] {
    const { secrets } = this.#credentials.current;
    if (this.#accepted?.secrets !== secrets) {
      this.#accepted = { secrets, digests: secrets.map((secret) => this.#digest(`Bearer ${secret}`)) };
    }
    return this.#accepted.digests;
  }

  #digest(text: string): Buffer {
    return createHmac('sha256', this.#digestKey).update(text).digest();
  }
}

/** Returns the names in the client's certificate, or `undefined` without one that the server's `ca` has signed. */
function clientCertificateNames({ socket }: IncomingMessage): readonly string[] | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  return certificateNames(socket.getPeerCertificate());
}

/**
 * Without credentials, accepts only local programs, and no web pages. A page can send a request to any address, but
 * that has an `origin`. If the page's host name resolves to 127.0.0.1 (DNS rebinding) it can even read the response,
 * but then `host` is that name.
 */
function checkWithoutCredentials({ socket, headers }: IncomingMessage): AuthenticationRejection | undefined {
  if (!isLoopback(socket.remoteAddress ?? '')) return 'notLoopback';
  // A proxy on this machine passes on requests from anywhere, often with a host name of this machine.
  if (FORWARDED.some((name) => headers[name] !== undefined)) return 'notLoopback';
  const host = (headers.host ?? '').replace(/:\d*$/, '');
  return headers.origin !== undefined || !isLoopback(host) ? 'webPage' : undefined;
}

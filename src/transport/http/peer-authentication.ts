import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { NodeId } from '../../base/names.js';
import { isLoopback } from '../peers/addresses.js';
import type { Credentials } from '../peers/credentials.js';
import { certificateNameOf, certificateNames } from '../peers/credentials.js';
import type { HttpSettings } from './options.js';

/** The headers that proxies add. */
const FORWARDED: readonly string[] = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

/** The reasons to refuse a sender. */
export type AuthenticationRejection = 'notLoopback' | 'webPage' | 'wrongSecret' | 'noCertificate';

type Settings = Pick<HttpSettings, 'peers' | 'hasSecret' | 'tls'>;

/** Decides whose requests are accepted, and which node each sender may speak for. */
export class PeerAuthentication {
  readonly #settings: Settings;
  /**
   * A random key for digests. Digests are compared in place of secrets: then the time shows neither the length of the
   * secret nor the position of the first wrong character.
   */
  readonly #digestKey = randomBytes(32);
  readonly #credentials: Credentials;
  /** The digests of the accepted secrets, with the secrets that they were made of. These may be renewed. */
  #accepted: { readonly secrets: readonly string[]; readonly digests: readonly Buffer[] } | undefined;

  constructor(settings: Settings, credentials: Credentials) {
    this.#settings = settings;
    this.#credentials = credentials;
  }

  /** @returns the reason to refuse `request`, if there is one. */
  check(request: IncomingMessage): AuthenticationRejection | undefined {
    const { hasSecret, tls } = this.#settings;
    if (tls !== undefined && shownNames(request) === undefined) return 'noCertificate';
    if (hasSecret && !this.#hasSecret(request)) return 'wrongSecret';
    return tls === undefined && !hasSecret ? checkWithoutCredentials(request) : undefined;
  }

  /**
   * Tells whether `request` may be in the name of `id`. It must be a peer's id and, with mutual TLS, the name in the
   * sender's certificate.
   */
  maySpeakAs(id: NodeId, request: IncomingMessage): boolean {
    const { peers, tls } = this.#settings;
    if (!peers.has(id)) return false;
    return tls === undefined || (shownNames(request) ?? []).includes(certificateNameOf(id, tls));
  }

  /**
   * Tells whether a command comes from a web page of another site. A browser shows an operator's certificate for any
   * page that is open. A command needs neither a body nor a content type for which the browser would ask this server
   * first. But the browser always names the page's origin, and programs do not.
   */
  isFromAnotherSite({ headers: { origin } }: IncomingMessage, id: NodeId): boolean {
    return origin !== undefined && origin !== this.#settings.peers.get(id)?.origin;
  }

  #hasSecret({ headers }: IncomingMessage): boolean {
    const shown = this.#digest(headers.authorization ?? '');
    // `filter` compares every digest, so that the last secret takes no longer to find than the first.
    return this.#digests().filter((digest) => timingSafeEqual(shown, digest)).length > 0;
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
function shownNames({ socket }: IncomingMessage): readonly string[] | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  return certificateNames(socket.getPeerCertificate());
}

/**
 * Accepts only programs on this machine, for a node without any credentials. Web pages in a browser on this machine are
 * refused. A page can send a request to any address; it then has an `origin`. If the page's own host name points to
 * 127.0.0.1, it can even read the answer; the `host` is then that name.
 */
function checkWithoutCredentials({ socket, headers }: IncomingMessage): AuthenticationRejection | undefined {
  if (!isLoopback(socket.remoteAddress ?? '')) return 'notLoopback';
  // A proxy on this machine passes on requests from anywhere, often with a host name of this machine.
  if (FORWARDED.some((name) => headers[name] !== undefined)) return 'notLoopback';
  const host = (headers.host ?? '').replace(/:\d*$/, '');
  return headers.origin !== undefined || !isLoopback(host) ? 'webPage' : undefined;
}

// Who may talk to a node: the headers by which a request names both ends, and the checks of credentials and names.
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { describe, isNodeId, type NodeId } from '../../base/names.ts';
import type { DriverContext } from '../../election/rpc-driver.ts';
import { isLoopback } from './addresses.ts';
import {
  type Credentials,
  certificateNameOf,
  certificateNames,
  isNodeName,
  matchesMembers,
  toPeerNamed,
  toPeerWhere,
} from './credentials.ts';
import type { PeerSettings } from './options.ts';
import type { PeerTable } from './peer-table.ts';

/** The target cluster. Nodes of other clusters reject the request, since a vote would count in the wrong one. */
export const CLUSTER_HEADER = 'graft-cluster';
export const FROM_HEADER = 'graft-from';
/** The target node. A different node at that address rejects the request. */
export const TO_HEADER = 'graft-to';
/** The address at which the sender can be reached (rule 41, addresses are hints). */
const ADDRESS_HEADER = 'graft-address';
const CONFIGURED_ADDRESS_HEADER = 'graft-configured-address';

/** The headers that proxies add. */
const FORWARDED: readonly string[] = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

/** The other end of a connection. */
export interface RemoteEnd {
  /** HTTP headers or gRPC metadata, with `host`. */
  readonly headers: Readonly<Record<string, unknown>>;
  readonly remoteAddress: string | undefined;
  /** Returns its certificate, if it has one that the cluster's `ca` has signed. */
  certificate(): PeerCertificate | undefined;
}

type AuthenticationRejection = 'notLoopback' | 'webPage' | 'wrongSecret' | 'noCertificate';

export interface Denial<Name extends string> {
  readonly rejection: Name;
  /** The problem, and how to avoid it. */
  readonly message: string;
}

export const NOT_AUTHENTICATED: Readonly<Record<AuthenticationRejection, string>> = {
  notLoopback: 'without secret or tls only this machine is served: give the nodes a secret, or tls',
  webPage: 'without secret or tls no browser is served, and no host but 127.0.0.1, [::1] and localhost',
  wrongSecret: 'give the header authorization: Bearer <secret>',
  noCertificate: "present a certificate that the cluster's ca has signed",
};

export function forgedId(id: unknown): Denial<'forgedId'> {
  const message = `${describe(id)} is not among the peers or tls.members, or not the name in the certificate`;
  return { rejection: 'forgedId', message };
}

export class RejectionCounts<Rejection extends string> {
  readonly #counts = new Map<Rejection, number>();

  count(rejection: Rejection): void {
    this.#counts.set(rejection, (this.#counts.get(rejection) ?? 0) + 1);
  }

  get all(): Readonly<Partial<Record<Rejection, number>>> {
    return Object.fromEntries(this.#counts) as Partial<Record<Rejection, number>>;
  }
}

type Settings = Pick<PeerSettings, 'peers' | 'hasSecret' | 'tls'>;
type NodeNames = Pick<DriverContext, 'cluster' | 'id'>;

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

  /** @returns the reason to reject `caller`, if there is one. */
  check(caller: RemoteEnd): AuthenticationRejection | undefined {
    const { hasSecret, tls } = this.#settings;
    if (tls !== undefined && caller.certificate() === undefined) return 'noCertificate';
    if (hasSecret && !this.#hasSecret(caller)) return 'wrongSecret';
    return tls === undefined && !hasSecret ? checkWithoutCredentials(caller) : undefined;
  }

  /** Checks the receiver and the sender that the headers name. Nodes always name both. Operators need not. */
  checkNames(
    caller: RemoteEnd,
    { cluster, id }: NodeNames,
    table: PeerTable,
  ): Denial<'misdirected' | 'forgedId'> | undefined {
    const { [CLUSTER_HEADER]: toCluster = cluster, [TO_HEADER]: to = id, [FROM_HEADER]: from } = caller.headers;
    if (toCluster !== cluster || to !== id) {
      const meant = `node ${describe(to)} of cluster ${describe(toCluster)}`;
      return { rejection: 'misdirected', message: `this is node ${id} of cluster ${cluster}, and ${meant} was meant` };
    }
    if (from === undefined) return undefined;
    if (!isNodeId(from) || !this.maySpeakAs(from, caller, table)) return forgedId(from);
    return undefined;
  }

  /**
   * `id` must be a peer's and, with mutual TLS, match the sender's certificate.
   * @param isOpen whether nodes may join. Then the secret is enough, or a certificate that matches `tls.members`.
   */
  maySpeakAs(id: NodeId, caller: RemoteEnd, { isOpen }: { readonly isOpen: boolean }): boolean {
    const { peers, tls } = this.#settings;
    if (tls === undefined) return isOpen || peers.has(id);
    if (!peers.has(id) && !(isOpen && matchesMembers(id, tls))) return false;
    const certificate = caller.certificate();
    return certificate !== undefined && certificateNames(certificate).includes(certificateNameOf(id, tls));
  }

  #hasSecret({ headers }: RemoteEnd): boolean {
    // The scheme is case-insensitive (RFC 9110, 11.1).
    const presented = this.#digest(String(headers['authorization'] ?? '').replace(/^bearer +/i, 'Bearer '));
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

/**
 * Without credentials, accepts only local programs, and no web pages. A page can send a request to any address, but
 * that has an `origin`. If the page's host name resolves to 127.0.0.1 (DNS rebinding) it can even read the response,
 * but then `host` is that name.
 */
function checkWithoutCredentials({ remoteAddress, headers }: RemoteEnd): AuthenticationRejection | undefined {
  if (!isLoopback(remoteAddress ?? '')) return 'notLoopback';
  // A proxy on this machine passes on requests from anywhere, often with a host name of this machine.
  if (FORWARDED.some((name) => headers[name] !== undefined)) return 'notLoopback';
  const host = String(headers['host'] ?? '').replace(/:\d*$/, '');
  return headers['origin'] !== undefined || !isLoopback(host) ? 'webPage' : undefined;
}

/** Tells the table about the sender of a request that has passed all checks. */
export function noteSender({ headers }: RemoteEnd, own: NodeId, table: PeerTable): void {
  const { [FROM_HEADER]: from, [ADDRESS_HEADER]: address, [CONFIGURED_ADDRESS_HEADER]: configured } = headers;
  if (isNodeId(from) && from !== own) table.onRequestFrom(from, singleValue(address), singleValue(configured));
}

function singleValue(header: unknown): string | undefined {
  return typeof header === 'string' ? header : undefined;
}

/** The headers of a node's requests to `to`, or without an id to whichever node is at an address. */
export function headersTo(
  to: NodeId | undefined,
  { cluster, id }: NodeNames,
  { settings, table }: { readonly settings: PeerSettings; readonly table: PeerTable },
): Readonly<Record<string, string>> {
  // Nodes in each other's `peers` keep to those entries, which may lead through a different gateway for each sender.
  const isConfigured = to !== undefined && settings.peers.has(to);
  const own = settings.address ?? (isConfigured ? undefined : settings.peers.get(id));
  // A machine that replaces `to` may have no `peers`, and could not answer without this.
  const configured = own === undefined && table.isOpen ? settings.peers.get(id) : undefined;
  return {
    ...{ [CLUSTER_HEADER]: cluster, [FROM_HEADER]: id },
    ...(to !== undefined && { [TO_HEADER]: to }),
    ...(own !== undefined && { [ADDRESS_HEADER]: own.href }),
    ...(configured !== undefined && { [CONFIGURED_ADDRESS_HEADER]: configured.href }),
  };
}

/** The TLS settings that check the certificate of `to`, or without an id of any node. `undefined` without `tls`. */
export function identityCheck(to: NodeId | undefined, { peers, tls }: PeerSettings): object | undefined {
  if (tls === undefined) return undefined;
  if (to !== undefined) return toPeerNamed(certificateNameOf(to, tls));
  return toPeerWhere((name) => isNodeName(name, [...peers.keys()], tls), 'a node in peers or tls.members');
}

import type { HttpDriverOptions, HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { OVER_HTTP, PeerCluster, type Member as PeerMember } from '../peers/peer-cluster.ts';

export type Member = PeerMember<HttpRpcDriver>;
export type HttpCluster = PeerCluster<HttpRpcDriver, HttpDriverOptions>;

/** For a node that sends a message only once. By default it would drop one that has waited for 160 ms. */
export const PATIENT = OVER_HTTP.patient;

export const HttpCluster = {
  of: (ids: readonly string[], scheme: 'http' | 'https' = 'http'): Promise<HttpCluster> =>
    PeerCluster.of(OVER_HTTP, ids, { isSecure: scheme === 'https' }),
};

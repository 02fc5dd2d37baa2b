import { writeListenRequest } from '../../../src/transport/grpc/peer.pb.js';
import { encodeWith } from '../../../src/transport/grpc/protocol.js';
import { OVER_GRPC, PeerCluster } from '../peers/peer-cluster.js';

export const grpcCluster = (ids: readonly string[], options?: { readonly isSecure: boolean }) =>
  PeerCluster.of(OVER_GRPC, ids, options);

/** The options for a call of `Listen` in the name of `from`. */
export const listening = (from: string, channel = '', metadata = {}) => ({
  metadata: { 'graft-from': from, ...metadata },
  request: encodeWith(writeListenRequest, { channel, instance: 'test' }),
});

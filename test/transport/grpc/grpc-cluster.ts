import { writeListenRequest } from '../../../src/transport/grpc/peer.pb.ts';
import { encodeWith } from '../../../src/transport/grpc/protocol.ts';
import { OVER_GRPC, PeerCluster } from '../peers/peer-cluster.ts';

export const grpcCluster = (ids: readonly string[], options?: { readonly isSecure: boolean }) =>
  PeerCluster.of(OVER_GRPC, ids, options);

/** The options for a call of `Listen` in the name of `from`. */
export const listening = (from: string, channel = '', metadata = {}) => ({
  metadata: { 'graft-from': from, ...metadata },
  request: encodeWith(writeListenRequest, { channel, instance: 'test' }),
});

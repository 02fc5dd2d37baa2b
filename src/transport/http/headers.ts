/**
 * The cluster that a request is for. Nodes of other clusters refuse it, since a vote would count in the wrong cluster.
 */
export const CLUSTER_HEADER = 'graft-cluster';
/** The id of the node that sends the request. */
export const FROM_HEADER = 'graft-from';
/** The id of the node that the request is for. A different node at that address refuses it. */
export const TO_HEADER = 'graft-to';

export const PROTOBUF_TYPE = 'application/x-protobuf';
export const JSON_TYPE = 'application/json';

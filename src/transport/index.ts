/**
 * For authors of drivers (`graft-election/driver`): the interfaces to implement, the messages that they carry, and
 * their codec. The conformance tests are in `graft-election/testing`.
 *
 * @packageDocumentation
 */
export { GraftError, type GraftErrorCode } from '../base/errors.js';
export type {
  Heartbeat,
  HeartbeatResponse,
  Incarnation,
  Message,
  MessageKind,
  PreVoteRequest,
  Term,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from '../base/messages.js';
export { type ClusterName, type NodeId, parseClusterName, parseNodeId } from '../base/names.js';
export type { AdminReply, DriverContext, DriverPeer, NodeControls, RpcDriver } from '../election/rpc-driver.js';
export { decodeFrame, decodeMessage, encodeFrame, encodeMessage, MAX_PAYLOAD_BYTES } from '../election/wire/codec.js';
export type { Channel, ChannelContext, ChannelDriver } from './channel-driver.js';
export { type ControlPermissions, ControlServer } from './control/control-server.js';
export type { AdminRequest, Arrival, AskFailure, Inquirer, Question } from './control/inquirer.js';
export { encodeQuestion, type QuestionBody, type QuestionKind } from './control/protocol.js';
export type { PeerChannel, PeerChannelDriver, PeerReceiver } from './peer-channel-driver.js';

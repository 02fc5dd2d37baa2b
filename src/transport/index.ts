/**
 * For authors of drivers (`graft-election/driver`): the interfaces to implement, the messages that they carry, and
 * their codec. The conformance tests are in `graft-election/testing`.
 *
 * @packageDocumentation
 */
export { GraftError, type GraftErrorCode } from '../base/errors.ts';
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
} from '../base/messages.ts';
export { type ClusterName, type NodeId, parseClusterName, parseNodeId } from '../base/names.ts';
export type { AdminReply, DriverContext, DriverPeer, NodeControls, RpcDriver } from '../election/rpc-driver.ts';
export { decodeFrame, decodeMessage, encodeFrame, encodeMessage, MAX_PAYLOAD_BYTES } from '../election/wire/codec.ts';
export type { Channel, ChannelContext, ChannelDriver } from './channel-driver.ts';
export { type ControlPermissions, ControlServer } from './control/control-server.ts';
export type { AdminRequest, Arrival, AskFailure, Inquirer, Question } from './control/inquirer.ts';
export { encodeQuestion, type QuestionBody, type QuestionKind } from './control/protocol.ts';
export type { PeerChannel, PeerChannelDriver, PeerReceiver } from './peer-channel-driver.ts';

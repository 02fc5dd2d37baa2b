import type { MessageKind } from '../../base/messages.js';

/**
 * The method by which nodes send each kind of message. Questions and heartbeats go to everybody, answers and orders to
 * one node.
 */
const ROUTES = {
  voteRequest: 'broadcast',
  preVoteRequest: 'broadcast',
  heartbeat: 'broadcast',
  voteResponse: 'send',
  presence: 'send',
  heartbeatResponse: 'send',
  timeoutNow: 'send',
} as const satisfies Record<MessageKind, 'broadcast' | 'send'>;

export function route(kind: MessageKind): 'broadcast' | 'send' {
  return ROUTES[kind];
}

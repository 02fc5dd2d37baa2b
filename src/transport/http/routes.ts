import type { Message, MessageKind } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';

/**
 * The route for each kind of message, below the prefix. The first two have the names of RAFT's own calls. A presence
 * travels as a vote response does, and the codec tells the two apart.
 */
const MESSAGE_ROUTES = {
  voteRequest: 'requestvote',
  heartbeat: 'appendentries',
  preVoteRequest: 'requestprevote',
  voteResponse: 'voteresponse',
  heartbeatResponse: 'appendentriesresponse',
  timeoutNow: 'timeoutnow',
  presence: 'voteresponse',
} as const satisfies Record<MessageKind, string>;

/** The questions that people may ask a node. */
export type PublicQuestion = 'id' | 'status' | 'stepdown';

/** The purpose of a route, and its method. */
export type Route =
  | { readonly method: 'POST'; readonly kind: MessageKind }
  | { readonly method: 'POST'; readonly isChannel: true }
  | { readonly method: 'GET' | 'POST'; readonly inquiry: PublicQuestion };

const ROUTES: ReadonlyMap<string, Route> = new Map<string, Route>([
  ...(Object.keys(MESSAGE_ROUTES) as MessageKind[])
    .filter((kind) => kind !== 'presence')
    .map((kind) => [MESSAGE_ROUTES[kind], { method: 'POST', kind }] as const),
  ['replica', { method: 'POST', isChannel: true }],
  ['id', { method: 'GET', inquiry: 'id' }],
  ['status', { method: 'GET', inquiry: 'status' }],
  ['stepdown', { method: 'POST', inquiry: 'stepdown' }],
]);

/** Returns the path for messages of `kind`, below a peer's address and prefix. */
export function pathOf(kind: MessageKind): string {
  return `/${MESSAGE_ROUTES[kind]}`;
}

/** The path that tells which node answers there. */
export const ID_PATH = '/id';

/** The path for the messages between replicas. */
export const CHANNEL_PATH = '/replica';

export function routeOf(name: string): Route | undefined {
  return ROUTES.get(name);
}

/** Returns the node in whose name a message is sent. Only plain graft sends anonymous votes, which have none. */
export function senderOf(message: Message): NodeId | undefined {
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest':
      return message.candidate;
    case 'voteResponse':
    case 'presence':
    case 'heartbeatResponse':
      return message.voter;
    case 'heartbeat':
    case 'timeoutNow':
      return message.leader;
  }
}

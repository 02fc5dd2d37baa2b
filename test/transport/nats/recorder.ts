import type { GraftError } from '../../../src/base/errors.ts';
import type { Heartbeat, Message, MessageKind, VoteResponse } from '../../../src/base/messages.ts';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import type { DriverContext } from '../../../src/election/rpc-driver.ts';

/** The node's side of a driver: records everything that it receives. */
export interface Recorder extends DriverContext {
  readonly received: readonly Message[];
  readonly errors: readonly GraftError[];
}

export interface RecorderOptions {
  readonly cluster?: string;
  readonly id?: string;
  readonly interop?: boolean;
}

export function recorder({ cluster = 'orders', id = 'a', interop = false }: RecorderOptions = {}): Recorder {
  const received: Message[] = [];
  const errors: GraftError[] = [];
  return {
    cluster: parseClusterName(cluster),
    id: parseNodeId(id),
    interop,
    receive: (message) => received.push(message),
    report: (error) => errors.push(error),
    received,
    errors,
  };
}

/** The ids of the sender and the listener in tests with two nodes. */
export const a = parseNodeId('a');
export const b = parseNodeId('b');

export function heartbeat(round: number): Heartbeat {
  return { kind: 'heartbeat', term: 7, leader: a, round, heir: b, incarnation: 11 };
}

/** Returns the rounds of the received heartbeats, which show their identity and order. */
export function heartbeatRounds(messages: readonly Message[]): readonly number[] {
  return messages.flatMap((message) => (message.kind === 'heartbeat' ? [message.round] : []));
}

export const grant: VoteResponse = {
  kind: 'voteResponse',
  preVote: false,
  term: 7,
  granted: true,
  standsBy: false,
  voter: b,
  incarnation: 12,
  round: 3,
  retryAfterMs: 0,
  leastTerm: 0,
};

/** One message of each kind, from `a`. */
export const ONE_OF_EACH: { readonly [Kind in MessageKind]: Extract<Message, { readonly kind: Kind }> } = {
  heartbeat: heartbeat(1),
  voteRequest: {
    kind: 'voteRequest',
    term: 7,
    candidate: a,
    position: new Uint8Array([1, 2, 3]),
    transferTerm: 0,
    standBy: false,
    incarnation: 11,
    round: 2,
  },
  preVoteRequest: { kind: 'preVoteRequest', term: 8, candidate: a, position: undefined, incarnation: 11, round: 3 },
  voteResponse: { ...grant, voter: a },
  presence: { kind: 'presence', term: 7, voter: a, incarnation: 11, heard: 12, host: 'db-1', pid: 4711 },
  heartbeatResponse: {
    kind: 'heartbeatResponse',
    term: 7,
    voter: a,
    round: 4,
    incarnation: 11,
    priority: 1,
    newLog: false,
  },
  timeoutNow: { kind: 'timeoutNow', term: 7, leader: a },
};

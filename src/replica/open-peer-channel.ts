import { causeText, GraftError } from '../base/errors.js';
import type { ClusterName, NodeId } from '../base/names.js';
import type { ReplicaMessage } from '../core/replication/messages.js';
import type { PeerChannel } from '../transport/peer-channel-driver.js';
import { decodeReplicaMessage } from '../wire/replica/messages.js';
import type { ReplicaChannelStart } from './replica-channel.js';

/** An open channel to the other replicas. */
export interface ReplicaPeers extends PeerChannel {
  /** Sends `payload` to all of them as one message. Absent where the transport has no subjects. */
  sendToAll?(payload: Uint8Array): void;
}

/** Opens a channel to the other replicas, over a driver of either kind. Rejects as the driver does. */
export async function openPeerChannel(start: Omit<ReplicaChannelStart, 'clock'>): Promise<ReplicaPeers> {
  const { driver, cluster, id, peers, report, ended, signal } = start;
  let payloadsMayBeKept = false;
  const take = (from: NodeId | undefined, payload: Uint8Array): void => {
    try {
      const message = decodeReplicaMessage(payloadsMayBeKept ? keep(payload) : new Uint8Array(payload));
      if (from !== undefined) checkSender(message, from);
      start.receive(message);
    } catch (cause) {
      const text = 'a message of another replica could not be handled';
      report(cause instanceof GraftError ? cause : new GraftError('INTERNAL', text, { cause }));
    }
  };
  const carry = guardSending(report);
  if ('openPeerChannel' in driver) {
    const direct = await driver.openPeerChannel(take);
    return {
      get longestPayload() {
        return direct.longestPayload;
      },
      send: (to, payload) => carry(() => direct.send(to, payload)),
      close: () => direct.close(),
    };
  }
  const subjects = [inboxOf(cluster, id), ...peers.map((peer) => broadcastOf(cluster, peer))];
  const broadcast = broadcastOf(cluster, id);
  const permissions = 'what replicas need is in docs/reference/nats.md, permissions';
  const receive = (_subject: string, payload: Uint8Array): void => take(undefined, payload);
  const channel = await driver.openChannel({ id, subjects, receive, report, ended, permissions }, signal);
  payloadsMayBeKept = channel.payloadsMayBeKept === true;
  return {
    get longestPayload() {
      return channel.longestPayload;
    },
    send: (to, payload) => carry(() => channel.publish(inboxOf(cluster, to), payload)),
    sendToAll: (payload) => carry(() => channel.publish(broadcast, payload)),
    close: () => channel.close(),
  };
}

/**
 * Drivers must not throw while sending. If one does, the message is lost, which every rule allows for. That is reported
 * once, and again after the driver has worked in between.
 */
function guardSending(report: (error: GraftError) => void): (send: () => void) => void {
  let isFailing = false;
  return (send) => {
    try {
      send();
      isFailing = false;
    } catch (cause) {
      if (isFailing) return;
      isFailing = true;
      report(new GraftError('DRIVER_FAILED', `the driver threw while sending: ${causeText(cause)}`, { cause }));
    }
  };
}

/** The greatest ratio of a buffer to the payload in it that is kept. */
const MOST_BUFFER_RATIO = 4;

/**
 * Returns the bytes of a payload, for entries that stay in memory. A small part of a large buffer is copied. Otherwise it
 * would hold all of that buffer, and the bounds of rule 29 would not know.
 */
function keep(payload: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = payload;
  if (buffer.byteLength > MOST_BUFFER_RATIO * length) return new Uint8Array(payload);
  // A part of a Buffer costs far more than one of a plain array, and each command needs one.
  return new Uint8Array(buffer, byteOffset, length);
}

/** Refuses a message in the name of another replica. Otherwise one certificate could acknowledge for a majority. */
function checkSender(message: ReplicaMessage, from: NodeId): void {
  const named = senderNamedIn(message) ?? from;
  if (named === from) return;
  throw new GraftError(
    'MALFORMED_MESSAGE',
    `replica ${from} has sent a message (${message.kind}) in the name of ${named}`,
  );
}

function senderNamedIn(message: ReplicaMessage): NodeId | undefined {
  if ('leader' in message) return message.leader;
  if ('voter' in message) return message.voter;
  return 'from' in message ? message.from : undefined;
}

/** Returns the subject of messages to one replica. All subjects of a cluster begin alike, so one permission covers them. */
function inboxOf(cluster: ClusterName, to: NodeId): string {
  return `graft.${cluster}.${to}.replica`;
}

/**
 * Returns the subject of messages from one replica to all others. The sender must not get them back. So each replica has a
 * subject of its own, which is too long for the wildcards of its node on a `NatsLink`.
 */
function broadcastOf(cluster: ClusterName, from: NodeId): string {
  return `graft.${cluster}.${from}.to.followers`;
}

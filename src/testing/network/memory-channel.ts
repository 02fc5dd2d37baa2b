import { parseClusterName } from '../../base/names.ts';
import type { Channel, ChannelContext } from '../../transport/channel-driver.ts';
import type { NodeClock } from '../clock/node-clock.ts';
import type { MemoryNetwork } from './memory-network.ts';
import { matches } from './subject-table.ts';

/** The cluster name under which channels appear in the counts and taps of a network. */
const CLUSTER = parseClusterName('graft-channels');

/**
 * Opens a channel on a network in memory. Each message goes to the ids of its listeners, so cuts, losses and delays
 * affect it like the messages of nodes.
 *
 * @param clock the clock of the channel's process. While that is paused, messages wait.
 */
export function openMemoryChannel(network: MemoryNetwork, context: ChannelContext, clock?: NodeClock): Channel {
  const { id, subjects, receive } = context;
  let isOpen = true;
  const deliver = (bytes: Uint8Array): void => {
    const { subject, payload } = publishedIn(bytes);
    // Another process with the same id may listen to more subjects.
    if (isOpen && subjects.some((pattern) => matches(pattern, subject))) receive(subject, payload);
  };
  const endpoint = network.attach({
    cluster: CLUSTER,
    id,
    receive: (bytes) => (clock === undefined ? deliver(bytes) : clock.admit(() => deliver(bytes))),
  });
  for (const subject of subjects) network.subjects.add(subject, id);
  return {
    publish(subject, payload) {
      if (!isOpen) return;
      const bytes = wrap(subject, payload);
      for (const to of network.subjects.listenersOf(subject)) endpoint.send(to, bytes);
    },
    async close() {
      if (!isOpen) return;
      isOpen = false;
      for (const subject of subjects) network.subjects.remove(subject, id);
      endpoint.detach();
    },
  };
}

/** Packs the subject, with its length before it, and the payload. */
function wrap(subject: string, payload: Uint8Array): Uint8Array {
  const length = Buffer.byteLength(subject);
  const bytes = Buffer.allocUnsafe(2 + length + payload.length);
  bytes.writeUInt16BE(length);
  bytes.write(subject, 2);
  bytes.set(payload, 2 + length);
  return bytes;
}

/** Reads the subject and the payload out of the bytes that a channel has sent. */
export function publishedIn(bytes: Uint8Array): { readonly subject: string; readonly payload: Uint8Array } {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const start = 2 + buffer.readUInt16BE(0);
  return { subject: buffer.toString('utf8', 2, start), payload: buffer.subarray(start) };
}

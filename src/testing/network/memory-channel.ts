import { type NodeId, parseClusterName } from '../../base/names.js';
import type { Channel, ChannelContext } from '../../transport/channel-driver.js';
import type { NodeClock } from '../clock/node-clock.js';
import type { MemoryNetwork } from './memory-network.js';

/** The cluster name under which channels appear in the counts and taps of a network. */
const CLUSTER = parseClusterName('graft-channels');

/**
 * Opens a channel on a network in memory. Each message goes to the ids of its listeners, so cuts, losses and delays
 * concern it as they concern the messages of nodes.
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

/**
 * Tells whether a message to `subject` reaches a listener of `pattern`. A token `*` in the pattern stands for any one
 * token.
 */
export function matches(pattern: string, subject: string): boolean {
  if (!pattern.includes('*')) return pattern === subject;
  const tokens = subject.split('.');
  const expected = pattern.split('.');
  return tokens.length === expected.length && expected.every((token, at) => token === '*' || token === tokens[at]);
}

/** The subjects and their listeners. */
export class SubjectTable {
  readonly #listeners = new Map<string, Map<NodeId, number>>();
  readonly #patterns = new Set<string>();

  add(pattern: string, id: NodeId): void {
    const ids = this.#listeners.get(pattern) ?? new Map<NodeId, number>();
    this.#listeners.set(pattern, ids.set(id, (ids.get(id) ?? 0) + 1));
    if (pattern.includes('*')) this.#patterns.add(pattern);
  }

  /** Undoes one {@link add}. */
  remove(pattern: string, id: NodeId): void {
    const ids = this.#listeners.get(pattern);
    const left = (ids?.get(id) ?? 0) - 1;
    if (left > 0) ids?.set(id, left);
    else ids?.delete(id);
    if (ids?.size !== 0) return;
    this.#listeners.delete(pattern);
    this.#patterns.delete(pattern);
  }

  /** All subjects and patterns that have a listener. */
  all(): Iterable<string> {
    return this.#listeners.keys();
  }

  /** The listeners of a subject, each of them once. */
  listenersOf(subject: string): ReadonlySet<NodeId> {
    const ids = new Set(this.#listeners.get(subject)?.keys());
    for (const pattern of this.#patterns) {
      if (!matches(pattern, subject)) continue;
      for (const id of this.#listeners.get(pattern)?.keys() ?? []) ids.add(id);
    }
    return ids;
  }
}

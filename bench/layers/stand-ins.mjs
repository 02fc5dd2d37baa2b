// The floor's parts behind the library's public interfaces. They do only what a cluster without faults needs.
import { createServer } from 'node:net';
import { deserialize, serialize } from 'node:v8';
import { CHECKSUM_BYTES, dial, HEADER_BYTES, HOST, RingFile, readFrames, sendFrame } from '../kv/floor-parts.mjs';

/** The kinds of frames. Their number is the sender's place. */
const [JOIN, ELECTION, REPLICATION] = [0, 1, 2];
const CHECKSUM_ROOM = Buffer.alloc(CHECKSUM_BYTES);

/** An `RpcDriver` and `PeerChannelDriver` with one TCP connection for each pair of nodes, and one write for each message. */
export class FloorDriver {
  format = 2;
  #config;
  #sockets = new Map();
  #receiveMessage;
  #receivePayload;

  constructor({ ids, place, peerPorts }) {
    this.#config = { ids, place, peerPorts };
  }

  async init({ receive }) {
    const { place, peerPorts } = this.#config;
    this.#receiveMessage = receive;
    const onConnect = (socket) => this.#onConnect(socket);
    createServer(onConnect).listen(peerPorts[place], HOST);
    for (const port of peerPorts.slice(0, place)) dial(port, onConnect);
  }

  broadcast(message) {
    for (const id of this.#sockets.keys()) this.send(id, message);
  }

  send(to, message) {
    this.#send(to, ELECTION, serialize(message));
  }

  openPeerChannel(receive) {
    this.#receivePayload = receive;
    return { send: (to, payload) => this.#send(to, REPLICATION, payload), close: () => this.close() };
  }

  async close() {
    for (const socket of this.#sockets.values()) socket.end();
  }

  #send(to, kind, body) {
    const socket = this.#sockets.get(to);
    if (socket !== undefined) sendFrame(socket, kind, this.#config.place, body);
  }

  #onConnect(socket) {
    const { ids, place } = this.#config;
    readFrames(socket, (kind, sender, bytes, end) => {
      const body = bytes.subarray(HEADER_BYTES, end);
      if (kind === REPLICATION) this.#receivePayload?.(ids[sender], body);
      else if (kind === ELECTION) this.#receiveMessage(deserialize(body));
      else this.#sockets.set(ids[sender], socket);
    });
    sendFrame(socket, JOIN, place);
  }
}

/** Returns a `LogStorage` that makes the payloads durable in a `RingFile`, and serves reads and snapshots from memory. */
export function floorStorage({ directory, fileBytes }) {
  const file = new RingFile(directory, fileBytes);
  return { format: 2, open: async (ports) => new FloorLog(file, ports) };
}

class FloorLog {
  storageId;
  hardState = { term: 0, votedFor: undefined };
  voters;
  firstIndex = 1;
  diskBytes = 0;
  snapshot;
  #file;
  #ports;
  #entries = [];
  #unwritten = [];
  #lastWrite = 0;
  #savedSnapshot;

  constructor(file, ports) {
    this.#file = file;
    this.#ports = ports;
    this.storageId = ports.createStorageId();
  }

  get nextIndex() {
    return this.firstIndex + this.#entries.length;
  }

  write(number, records) {
    this.#lastWrite = number;
    this.#unwritten.push(...records);
    if (!this.#file.isWriting) this.#store();
  }

  async read({ from, maxBytes }) {
    const found = [];
    let bytes = 0;
    for (let at = from - this.firstIndex; at in this.#entries; at++) {
      bytes += this.#entries[at].payload.length;
      if (bytes > maxBytes && found.length > 0) break;
      found.push(this.#entries[at]);
    }
    return found;
  }

  async saveSnapshot(snapshot) {
    if (snapshot.index < this.snapshot?.index) return;
    this.#savedSnapshot = snapshot;
    this.snapshot = { term: snapshot.term, index: snapshot.index, bytes: snapshot.state.length };
  }

  async readSnapshot() {
    return this.#savedSnapshot;
  }

  async dropPrefix(upTo) {
    this.firstIndex += this.#remove(0, upTo + 1 - this.firstIndex);
  }

  async close() {}

  #store() {
    const number = this.#lastWrite;
    const records = this.#unwritten;
    this.#unwritten = [];
    const pieces = [CHECKSUM_ROOM];
    for (const record of records) if (record.kind === 'entry') pieces.push(record.payload);
    this.#file.append(Buffer.concat(pieces), () => {
      for (const record of records) this.#apply(record);
      if (this.#lastWrite > number) this.#store();
      this.#ports.written(number);
    });
  }

  #apply(record) {
    if (record.kind === 'entry') {
      this.#entries.push(record);
      this.diskBytes += record.payload.length;
      return;
    }
    const { kind, ...fields } = record;
    if (kind === 'hardState') this.hardState = fields;
    else if (kind === 'voters') this.voters = fields;
    else if (kind === 'truncate') this.#remove(fields.from - this.firstIndex, Infinity);
    else {
      this.#remove(0, Infinity);
      this.firstIndex = fields.next;
    }
  }

  /** Returns how many entries it has removed. */
  #remove(start, count) {
    const removed = this.#entries.splice(start, count);
    for (const { payload } of removed) this.diskBytes -= payload.length;
    return removed.length;
  }
}

/** A `StateMachine` on a `Map`. It takes one write, or a batch of them. */
export class FloorMachine {
  #values = new Map();

  apply(command, { index }) {
    if (Array.isArray(command)) for (const { key, value } of command) this.#values.set(key, value);
    else this.#values.set(command.key, command.value);
    return { outcome: 'changed', version: index };
  }

  snapshot() {
    return [serialize(this.#values)];
  }

  restore([chunk]) {
    this.#values = deserialize(chunk);
  }
}

/** A `CommandCodec` that makes one JSON text of a batch. */
export const FLOOR_CODEC = {
  encode: (batch) => Buffer.from(JSON.stringify(batch)),
  decode: ({ buffer, byteOffset, length }) => JSON.parse(Buffer.from(buffer, byteOffset, length).toString()),
  readsInPlace: true,
};

/** Returns a `CommandCodec` for batches that calls `codec` for each write, and prefixes the result with a 16-bit length. */
export function batchCodec(codec) {
  return {
    encode(batch) {
      const pieces = batch.map((command) => codec.encode(command));
      const bytes = Buffer.allocUnsafe(pieces.reduce((sum, { length }) => sum + 2 + length, 0));
      let at = 0;
      for (const piece of pieces) {
        at = bytes.writeUInt16BE(piece.length, at);
        bytes.set(piece, at);
        at += piece.length;
      }
      return bytes;
    },
    decode(bytes) {
      const batch = [];
      for (let at = 0; at < bytes.length; ) {
        const end = at + 2 + 256 * bytes[at] + bytes[at + 1];
        batch.push(codec.decode(bytes.subarray(at + 2, end)));
        at = end;
      }
      return batch;
    },
    readsInPlace: true,
  };
}

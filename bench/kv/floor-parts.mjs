// The parts of floor-server.mjs: its log file, its connections to peers and its HTTP server.
import { closeSync, constants, fsyncSync, mkdirSync, openSync, write, writeSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';

export const HOST = '127.0.0.1';
export const CHECKSUM_BYTES = 4;
/** A frame begins with its length (4 bytes), its kind (1) and a number whose meaning depends on the kind (4). */
export const HEADER_BYTES = 9;
const RECONNECT_MS = 20;

/** Takes every request for a write of its body to its path, and calls `onWrite(key, value, response)`. */
export function serveWrites(port, onWrite) {
  // Connections must stay open while the other systems have their turns.
  const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
    let value = '';
    request.on('data', (chunk) => {
      value += chunk;
    });
    request.on('end', () => onWrite(request.url, value, response.setHeader('content-type', 'application/json')));
  });
  server.listen(port, HOST);
}

export function acknowledge(response, key, version) {
  response.end(JSON.stringify({ key, version }));
}

/** A preallocated file that is written with O_DSYNC, one write at a time. It wraps around, and is never read. */
export class RingFile {
  isWriting = false;
  #file;
  #fileBytes;
  #offset = 0;

  constructor(directory, fileBytes) {
    mkdirSync(directory, { recursive: true });
    const path = join(directory, 'log');
    const empty = openSync(path, 'w');
    writeSync(empty, Buffer.alloc(fileBytes));
    fsyncSync(empty);
    closeSync(empty);
    this.#file = openSync(path, constants.O_RDWR | constants.O_DSYNC);
    this.#fileBytes = fileBytes;
  }

  /** @param record begins with room for its checksum. */
  append(record, onDurable) {
    record.writeUInt32LE(crc32(record));
    if (this.#offset + record.length > this.#fileBytes) this.#offset = 0;
    this.isWriting = true;
    write(this.#file, record, 0, record.length, this.#offset, (error) => {
      if (error) throw error;
      this.isWriting = false;
      onDurable();
    });
    this.#offset += record.length;
  }
}

/** Calls `onConnect(socket)` once a peer listens at `port`. */
export function dial(port, onConnect) {
  const retry = () => setTimeout(dial, RECONNECT_MS, port, onConnect);
  const socket = connect(port, HOST, () => onConnect(socket.off('error', retry))).once('error', retry);
}

/** @param body a string or bytes. */
export function sendFrame(socket, kind, number, body = '') {
  const frame = Buffer.allocUnsafe(HEADER_BYTES + Buffer.byteLength(body));
  frame.writeUInt32LE(frame.length);
  frame.writeUInt8(kind, 4);
  frame.writeUInt32LE(number, 5);
  if (typeof body === 'string') frame.write(body, HEADER_BYTES);
  else frame.set(body, HEADER_BYTES);
  socket.write(frame);
}

/** Calls `onFrame(kind, number, bytes, end)` for each frame. Its body lies in `bytes` from `HEADER_BYTES` to `end`. */
export function readFrames(socket, onFrame, afterChunk) {
  let unread = Buffer.alloc(0);
  socket.setNoDelay(true);
  // Peers are killed at the end of a run.
  socket.on('error', () => undefined);
  socket.on('data', (chunk) => {
    unread = unread.length > 0 ? Buffer.concat([unread, chunk]) : chunk;
    while (unread.length >= HEADER_BYTES && unread.length >= unread.readUInt32LE()) {
      const end = unread.readUInt32LE();
      onFrame(unread[4], unread.readUInt32LE(5), unread, end);
      unread = unread.subarray(end);
    }
    afterChunk?.();
  });
}

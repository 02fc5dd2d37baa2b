// HTTP over bare sockets, since a real client would refuse to send most cases.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Source } from './source.ts';

/** For the server to end a connection whose other side has said all that it will. */
const ANSWER_LIMIT_MS = 30_000;

/** Says it all, hangs up its own side, and hears the other to its end. */
export async function exchange(port: number, parts: readonly (Uint8Array | string)[]): Promise<string> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true });
  let heard = '';
  socket.setEncoding('latin1').on('data', (chunk: string) => {
    heard += chunk;
  });
  // A server that has heard enough resets the connection.
  socket.on('error', () => undefined);
  const limit = setTimeout(() => socket.destroy(new Error('no end')), ANSWER_LIMIT_MS);
  const closed = new Promise<boolean>((resolve) => socket.once('close', resolve));
  for (const part of parts) {
    if (!socket.write(part)) await Promise.race([once(socket, 'drain').catch(() => undefined), closed]);
  }
  socket.end();
  await closed;
  clearTimeout(limit);
  if (socket.errored?.message === 'no end') throw new Error(`a connection is open ${ANSWER_LIMIT_MS} ms after its end`);
  return heard;
}

/** Makes a request of its first lines and its body. */
export function withBody(head: readonly string[], body: Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from(`${head.join('\r\n')}\r\ncontent-length: ${body.length}\r\n\r\n`), body]);
}

export function chunked(body: Uint8Array, source: Source): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < body.length;) {
    const part = body.subarray(at, at + 1 + source.size(5_000));
    at += part.length;
    const size = source.chance(0.97) ? part.length.toString(16) : source.pick(['-1', 'g', 'ffffffffffffffff', '0']);
    parts.push(Buffer.from(`${size}\r\n`), part, Buffer.from('\r\n'));
  }
  return Buffer.concat([...parts, Buffer.from(source.chance(0.95) ? '0\r\n\r\n' : '0\r\nx: y\r\n')]);
}

export function statusesIn(heard: string): readonly number[] {
  // A body of ours is one line of JSON and holds no status line.
  return Array.from(heard.matchAll(/HTTP\/1\.1 (\d{3}) /g), ([, status]) => Number(status)).filter(
    (code) => code >= 200,
  );
}

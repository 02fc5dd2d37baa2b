import { TimeLimit } from '../../runtime/timeouts.js';
import type { HttpPoolLike, HttpRequestController, HttpRequestLike } from './import-undici.js';

/** The whole answer of a peer. */
export interface PeerReply {
  readonly statusCode: number;
  readonly text: string;
}

/**
 * Sends one request and returns its answer. Rejects with the cause if there is none, or none within `limitMs`. While
 * the connection is still being made it waits for longer, up to the pool's own limit.
 *
 * It uses `dispatch`, undici's lowest layer. The promises, streams and signals above it would cost a sixth of the time
 * of a message on loopback, and a handover needs five messages.
 */
export function exchange(pool: HttpPoolLike, request: HttpRequestLike, limitMs: number): Promise<PeerReply> {
  return new Promise((resolve, reject) => {
    let statusCode = 0;
    const chunks: Uint8Array[] = [];
    let started: HttpRequestController | undefined;
    let overdue: Error | undefined;
    const limit = new TimeLimit(limitMs, () => {
      overdue = new Error(`no answer within ${limitMs} ms`);
      started?.abort(overdue);
    });
    pool.dispatch(request, {
      onRequestStart(controller) {
        // Throwing ends the request alone. To abort it would end the connection too, which was only just made. A peer
        // whose handshakes take longer than the limit would then never get a message.
        if (overdue !== undefined) throw overdue;
        started = controller;
      },
      // The last status counts. Earlier ones (1xx) only announce that an answer will come.
      onResponseStart(_controller, code) {
        statusCode = code;
      },
      // The pool limits the length.
      onResponseData(_controller, chunk) {
        chunks.push(chunk);
      },
      onResponseEnd() {
        limit.end();
        resolve({ statusCode, text: Buffer.concat(chunks).toString('utf8') });
      },
      onResponseError(_controller, error) {
        limit.end();
        reject(error);
      },
    });
  });
}

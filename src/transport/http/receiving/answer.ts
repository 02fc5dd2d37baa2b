import type { ServerResponse } from 'node:http';
import { JSON_TYPE } from '../headers.js';
import { REJECTION_STATUS, type RequestRejection } from './rejections.js';

/** Answers with JSON. It ends with a newline, for people who ask from a shell. */
export function answerJson(response: ServerResponse, value: object, status = 200): void {
  response
    .writeHead(status, { 'content-type': JSON_TYPE, 'cache-control': 'no-store' })
    .end(`${JSON.stringify(value)}\n`);
}

/** Answers that the node has taken the message. Its own reply is a message of its own, to the sender's address. */
export function answerTaken(response: ServerResponse): void {
  response.writeHead(202, { 'content-length': 0 }).end();
}

export interface HttpRefusal {
  readonly rejection: RequestRejection;
  /** The problem, and how to avoid it. */
  readonly message: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Refuses a request and closes its connection, since the rest of the body is not awaited. */
export function refuseRequest(response: ServerResponse, { rejection, message, headers }: HttpRefusal): void {
  response.shouldKeepAlive = false;
  for (const [name, value] of Object.entries(headers ?? {})) response.setHeader(name, value);
  answerJson(response, { error: rejection, message }, REJECTION_STATUS[rejection]);
}

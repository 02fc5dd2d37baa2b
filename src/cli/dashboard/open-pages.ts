import type { ServerResponse } from 'node:http';
import type { Greeting, PoolSnapshot, Snapshot } from './page-protocol.js';

/** The maximum number of pages that are open at once. */
export const MAX_LISTENERS = 32;
/** A page that has read nothing for this many snapshots is disconnected. */
const MAX_SKIPPED = 100;

/** The open pages. Each gets all snapshots as server-sent events. */
export class OpenPages {
  readonly #greeting: Greeting;
  readonly #skipped = new Map<ServerResponse, number>();
  #latest: Snapshot | PoolSnapshot | undefined;

  constructor(greeting: Greeting) {
    this.#greeting = greeting;
  }

  get size(): number {
    return this.#skipped.size;
  }

  get isFull(): boolean {
    return this.size >= MAX_LISTENERS;
  }

  /** Sends all snapshots from now on to `response`. */
  join(response: ServerResponse): void {
    this.#skipped.set(response, 0);
    response.on('close', () => this.#skipped.delete(response)).on('error', () => this.#skipped.delete(response));
    response.writeHead(200, { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' });
    // Tells the browser how many milliseconds to wait before it reconnects.
    response.write(`retry: 1000\n\n${event('greeting', this.#greeting)}`);
    if (this.#latest !== undefined) response.write(event('snapshot', this.#latest));
  }

  publish(snapshot: Snapshot | PoolSnapshot): void {
    this.#latest = snapshot;
    this.#send(event('snapshot', snapshot));
  }

  close(): void {
    for (const response of this.#skipped.keys()) response.end();
    this.#skipped.clear();
  }

  /** Sends `text` to all pages. A page that reads too slowly misses some snapshots. They are not queued. */
  #send(text: string): void {
    for (const [response, skipped] of this.#skipped) {
      if (!response.writableNeedDrain) {
        response.write(text);
        this.#skipped.set(response, 0);
      } else if (skipped >= MAX_SKIPPED) {
        response.destroy();
      } else {
        this.#skipped.set(response, skipped + 1);
      }
    }
  }
}

function event(name: string, value: object): string {
  return `event: ${name}\ndata: ${JSON.stringify(value)}\n\n`;
}

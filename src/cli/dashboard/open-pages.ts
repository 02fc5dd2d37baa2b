import { randomUUID } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { pause } from '../../runtime/timeouts.ts';
import { answerJson } from '../../transport/http/server.ts';
import type { Greeting, PageUpdate, PoolSnapshot, Snapshot } from './page-protocol.ts';

/**
 * How long a request waits for the next snapshot. A browser has six connections to a server for all its tabs, so if each
 * page kept one, the sixth would block every other request.
 */
const MAX_WAIT_MS = 1_000;

/** The open pages, which fetch snapshots by long polling. A slow page misses some: they are not queued. */
export class OpenPages {
  readonly #greeting: Greeting;
  #latest: PageUpdate<Snapshot | PoolSnapshot> | undefined;
  #published = new AbortController();

  constructor(greeting: Greeting) {
    this.#greeting = greeting;
  }

  publish(snapshot: Snapshot | PoolSnapshot): void {
    this.#latest = { id: randomUUID(), greeting: this.#greeting, snapshot };
    this.#published.abort();
    this.#published = new AbortController();
  }

  /** Responds with a snapshot other than the one that the page has, or with 204 if none comes in time. */
  async answer(response: ServerResponse, knownId: string | null): Promise<void> {
    const unknown = () => (this.#latest?.id === knownId ? undefined : this.#latest);
    if (unknown() === undefined) await pause(MAX_WAIT_MS, this.#published.signal);
    const update = unknown();
    if (update === undefined) response.writeHead(204).end();
    else answerJson(response, update);
  }
}

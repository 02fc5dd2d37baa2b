// A NestJS provider that takes part in an election. nest-service.ts starts it.
import { Injectable, Logger, type OnModuleDestroy } from '@nestjs/common';
import { Node } from 'graft-election';
import { NatsRpcDriver } from 'graft-election/nats';
import { polling } from './polling.js';

@Injectable()
export class Reports implements OnModuleDestroy {
  readonly #closing = new AbortController();
  #node: Node | undefined;

  get leader(): string | undefined {
    return this.#node?.leader;
  }

  /** Call it when the server listens. */
  async start(id: string): Promise<void> {
    const node = await Node.start({
      cluster: { name: 'reports', voters: ['a', 'b', 'c'] },
      id,
      rpc: new NatsRpcDriver({ servers: process.env['NATS_URL'] ?? 'nats://127.0.0.1:4222' }),
      log: `./graft-${id}.vote`,
      logger: new Logger(Reports.name),
      signal: this.#closing.signal,
    }).catch((error) => {
      if (!this.#closing.signal.aborted) throw error;
      return undefined;
    });
    this.#node = node;
    void node?.lead(
      polling(60_000, ({ token }) => this.#send(token)),
      { retry: true },
    );
  }

  /** The first shutdown hook, so the dependencies of the work are still open. */
  async onModuleDestroy(): Promise<void> {
    this.#closing.abort(); // a node that is still starting would otherwise lead afterwards
    await this.#node?.close();
  }

  async #send(token: number): Promise<void> {
    Logger.log(`reports are sent with token ${token}`); // your work here
  }
}

// A NestJS provider that joins a pool on PostgreSQL. nest-service.ts starts it. Install `pg`, set DATABASE_URL, and run any
// number of copies. With Prisma or Drizzle, add `postgresSchema: 'graft'`, since they offer to drop unknown tables in `public`.
import { Injectable, Logger, type OnModuleDestroy } from '@nestjs/common';
import { Pool } from 'graft-election/pool';
import { polling } from './polling.js';

@Injectable()
export class Reports implements OnModuleDestroy {
  readonly #closing = new AbortController();
  #pool: Pool | undefined;

  get isLeader(): boolean {
    return this.#pool?.isLeader('reports') ?? false;
  }

  /** Call it when the server listens. */
  async start(): Promise<void> {
    const { DATABASE_URL } = process.env;
    if (!DATABASE_URL) throw new Error('set DATABASE_URL');
    this.#pool = await Pool.join({
      name: 'orders',
      postgres: DATABASE_URL,
      logger: new Logger(Reports.name),
      signal: this.#closing.signal,
    }).catch((error) => {
      if (!this.#closing.signal.aborted) throw error;
      return undefined;
    });
    void this.#pool?.lead(
      'reports',
      polling(60_000, ({ token }) => this.#send(token)),
      { retry: true },
    );
  }

  /** The first shutdown hook, so the dependencies of the work are still open. */
  async onModuleDestroy(): Promise<void> {
    this.#closing.abort(); // a member that is still joining would otherwise lead afterwards
    await this.#pool?.close();
  }

  async #send(token: number): Promise<void> {
    Logger.log(`reports are sent with token ${token}`); // your work here
  }
}

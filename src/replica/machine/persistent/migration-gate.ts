import { GraftError } from '../../../base/errors.ts';
import { bindContext } from '../../../runtime/async-context.ts';
import { untilAborted } from '../../../runtime/timeouts.ts';
import { encodeMigration, type Migration } from './managed-database.ts';

interface MigrationGateDeps {
  /** A linearizable read. */
  readMissing(): Promise<readonly Migration[]>;
  propose(command: Uint8Array): Promise<unknown>;
  report(error: GraftError): void;
}

/** The limit for the calls that wait, and what each counts besides its command. */
const WAITING = { maxBytes: 32 * 1_048_576, callBytes: 256 } as const;

/**
 * Holds back a replica's first calls until the cluster has applied this instance's migrations. Doing that in `start()` would
 * need a quorum there, and would make a host migrate all its groups at once.
 */
export class MigrationGate {
  isOpen = false;
  readonly #deps: MigrationGateDeps;
  readonly #waiting: { run(): void; reject(error: unknown): void }[] = [];
  #waitingBytes = 0;
  #reportedMessage: string | undefined;

  constructor(deps: MigrationGateDeps) {
    this.#deps = deps;
  }

  /** Makes the calls in their order once the gate opens. `call` must not throw, and must check `signal` itself. */
  async pass<Result>(call: () => Promise<Result>, bytes: number, signal: AbortSignal | undefined): Promise<Result> {
    signal?.throwIfAborted();
    if (this.#waitingBytes >= WAITING.maxBytes) throw stillMigrating();
    this.#waitingBytes += bytes + WAITING.callBytes;
    // The gate opens in the first caller's async context, where the callback of a read would see another request's user.
    const run = bindContext(call);
    const result = new Promise<Result>((resolve, reject) => this.#waiting.push({ run: () => resolve(run()), reject }));
    if (this.#waiting.length === 1) void this.#migrate();
    return await untilAborted(result, signal);
  }

  async #migrate(): Promise<void> {
    try {
      for (const migration of await this.#deps.readMissing()) await this.#propose(migration);
      this.isOpen = true;
      for (const { run } of this.#waiting.splice(0)) run();
    } catch (cause) {
      const code = cause instanceof GraftError ? cause.code : undefined;
      // Whatever has become of the migration, the commands that wait for it were not sent.
      const error = code === 'OUTCOME_UNKNOWN' || code === 'NO_ANSWER' ? stillMigrating(cause) : cause;
      for (const { reject } of this.#waiting.splice(0)) reject(error);
      if (code === 'INVALID_OPTION' || code === 'COMMAND_TOO_LARGE') this.#report(cause as GraftError);
    }
    this.#waitingBytes = 0;
  }

  async #propose(migration: Migration): Promise<void> {
    try {
      await this.#deps.propose(encodeMigration(migration));
    } catch (cause) {
      if (!(cause instanceof GraftError) || cause.code !== 'COMMAND_TOO_LARGE') throw cause;
      const advice = 'For a dump, see docs/operations/sqlite.md#importing-an-existing-database';
      throw new GraftError(cause.code, `migrations[${migration.position}]: ${cause.message}. ${advice}`, { cause });
    }
  }

  /** Only an operator can correct a migration, and on a host the caller may be a single tenant. The host adds the group's name. */
  #report(error: GraftError): void {
    if (error.message === this.#reportedMessage) return;
    this.#reportedMessage = error.message;
    this.#deps.report(error);
  }
}

function stillMigrating(cause?: unknown): GraftError {
  const text = 'the call was not made, because this replica has not seen its migrations applied yet: try again';
  return new GraftError('BUSY', text, { cause });
}

import { constants } from 'node:os';
import { inspect } from 'node:util';
import { causeText, GraftError } from '../base/errors.js';
import { warn } from '../runtime/warnings.js';
import { errnoOf } from '../storage/files/file-system.js';
import type { DurableState, TermLog } from '../storage/vote-file/term-log.js';

/**
 * Saves to a `TermLog`, which may be the user's code. One that passes the whole state to a database fails if there is no
 * column for the optional `grantMs`. Such a log gets the state without it, and then needs equal timings (rule 7).
 */
export class TermSaver {
  readonly #log: TermLog;
  /** Undefined until the log has shown it. False may be a mistake, so every save offers the field again. */
  #acceptsGrant: boolean | undefined;

  constructor(log: TermLog, recovered: DurableState) {
    this.#log = log;
    if (recovered.grantMs !== undefined) this.#acceptsGrant = true;
  }

  async save({ grantMs, ...required }: DurableState): Promise<void> {
    if (!grantMs) return await this.#log.save(required);
    try {
      await this.#log.save({ ...required, grantMs });
      this.#acceptsGrant = true;
    } catch (cause) {
      if (this.#acceptsGrant || isStorageFailure(cause)) throw cause;
      await this.#log.save(required);
      this.#acceptsGrant ??= await this.#retry({ ...required, grantMs });
    }
  }

  /** Tells a rejected field from a temporary failure. Term and vote are durable whichever state the log keeps. */
  async #retry(state: DurableState): Promise<boolean> {
    try {
      await this.#log.save(state);
      return true;
    } catch (cause) {
      const text =
        `save() of the log fails with grantMs (${causeText(cause)}), so that is left out, and a restart with shorter ` +
        'timings can break a lease: store it with term and vote';
      warn(new GraftError('INVALID_OPTION', text));
      return false;
    }
  }
}

/** The built-in logs accept the field, and fail with a `GraftError`. A user's log may wrap its database's rejection in one. */
function isStorageFailure(error: unknown): boolean {
  if (error instanceof GraftError) return !/grant_?ms/i.test(inspect(error, { depth: 5 }));
  return Object.hasOwn(constants.errno, errnoOf(error) ?? '');
}

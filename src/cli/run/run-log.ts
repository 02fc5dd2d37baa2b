import { GraftError } from '../../base/errors.ts';
import { advise } from '../../base/remedies.ts';
import type { LoggerLike } from '../../runtime/logger.ts';
import type { Terminal } from '../output/terminal.ts';
import { COMMAND_ADVICE } from '../output/terminal-logger.ts';
import { clockTime } from '../text/time-text.ts';

/** The log entries of `graft run`. They go to the standard error, since the program owns the standard output. */
type RunLogEntry =
  | { readonly what: 'leader'; readonly leader: string | undefined; readonly term: number }
  | { readonly what: 'lost'; readonly reason: string }
  | { readonly what: 'due'; readonly scheduledAt: string; readonly attempt: number }
  | { readonly what: 'started'; readonly term: number; readonly pid: number }
  | { readonly what: 'terminated' | 'killed' }
  | { readonly what: 'ended'; readonly how: string; readonly ranMs: number }
  | { readonly what: 'waiting'; readonly ms: number; readonly before: 'restart' | 'step-down' }
  | { readonly what: 'done' | 'closing' | 'closed' | 'joined' }
  | { readonly what: 'advice'; readonly message: string }
  | { readonly what: 'error'; readonly code: string; readonly message: string };

export class RunLog {
  readonly #terminal: Terminal;
  readonly #id: string;
  readonly #shard: number | undefined;

  /** @param shard the shard that all entries are about, if any. */
  constructor(terminal: Terminal, id: string, shard?: number) {
    this.#terminal = terminal;
    this.#id = id;
    this.#shard = shard;
  }

  /** Returns a log for the entries about one shard. */
  of(shard: number | undefined): RunLog {
    return shard === undefined ? this : new RunLog(this.#terminal, this.#id, shard);
  }

  /**
   * A logger for the node or pool. It forwards errors, which can occur before listeners can be added, the voters that a
   * node is waiting for, and what a schedule says about itself. The supervisor logs the single runs.
   */
  get logger(): LoggerLike {
    const note = (text: unknown, fields: unknown): void => {
      const { err, schedule, attempt, waitingFor } = Object(fields);
      if (err instanceof GraftError) this.noteError(err);
      else if (waitingFor !== undefined || (schedule !== undefined && attempt === undefined)) {
        // Drops the name of the node, which each entry has anyway.
        this.note({ what: 'advice', message: String(text).replace(/^graft [^:]*: /, '') });
      }
    };
    return { debug: note, info: note, warn: note, error: note };
  }

  noteError(error: GraftError): void {
    const { code, message } = advise(error, COMMAND_ADVICE);
    this.note({ what: 'error', code, message });
  }

  note(original: RunLogEntry): void {
    const entry =
      original.what === 'error' ? { ...original, message: this.#terminal.explain(original.message) } : original;
    const nowMs = Date.now();
    if (this.#terminal.json) {
      const at = new Date(nowMs).toISOString();
      this.#terminal.note(JSON.stringify({ at, node: this.#id, shard: this.#shard, ...entry }));
    } else {
      const about = this.#shard === undefined ? '' : `shard ${this.#shard}: `;
      this.#terminal.note(`graft ${this.#id} ${clockTime(nowMs)}  ${about}${entryText(entry)}`);
    }
  }
}

function entryText(entry: RunLogEntry): string {
  switch (entry.what) {
    case 'joined':
      return 'has joined';
    case 'leader':
      return entry.leader === undefined ? 'nobody leads' : `${entry.leader} leads term ${entry.term}`;
    case 'lost':
      return `lost leadership: ${entry.reason}`;
    case 'due':
      return `the run for ${entry.scheduledAt} is due${entry.attempt > 1 ? `, attempt ${entry.attempt}` : ''}`;
    case 'started':
      return `this node leads term ${entry.term}: the program is started, pid ${entry.pid}`;
    case 'terminated':
      return 'stopping the program (SIGTERM)';
    case 'killed':
      return 'killing the program (SIGKILL)';
    case 'ended':
      return `the program has ended: ${entry.how}, after ${Math.round(entry.ranMs)} ms`;
    case 'waiting':
      return `${entry.before} in ${entry.ms} ms`;
    case 'done':
      return 'the program is done for this term: this node stays leader';
    case 'closing':
      return 'shutting down: stopping the program, then handing over';
    case 'closed':
      return 'has left';
    case 'advice':
      return entry.message;
    case 'error':
      return `${entry.code}: ${entry.message}`;
  }
}

import { Worker } from 'node:worker_threads';
import { causeText, GraftError, isError } from '../../base/errors.js';
import type { NodeId } from '../../base/names.js';
import type { FromWorker, NodeCall, ToWorker, WorkerStart } from '../between/messages.js';
import { unpackError } from '../between/messages.js';

/** Receives the worker's messages, and its end. */
export interface WorkerLinkPorts {
  readonly take: (message: Exclude<FromWorker, { kind: 'answer' | 'failure' }>) => void;
  /** The thread has ended. `failure` is set if it ended by itself. */
  readonly ended: (failure: GraftError | undefined) => void;
  /** A message was read. */
  readonly read: () => void;
}

interface Pending {
  readonly resolve: (result: NodeId | undefined) => void;
  readonly reject: (error: Error) => void;
}

/** Flags by which a program is given on the command line. A worker that runs a file refuses them. */
const FLAG_OF_EVAL = /^(?:--input-type|--eval|-e|--print|-p|-pe)(?:=|$)/;

/** Starts the worker, sends messages and orders to it, and notices its end. */
export class WorkerLink {
  /** Resolves when the thread has ended. */
  readonly gone: Promise<void>;
  readonly #worker: Worker;
  readonly #calls = new Map<number, Pending>();
  #called = 0;
  #isWanted = true;
  #isGone = false;

  /**
   * @throws GraftError `CANNOT_CROSS_THREADS` when an option cannot be copied; `THREAD_FAILED` when the thread cannot
   *   be started.
   */
  constructor(start: WorkerStart, { take, ended, read }: WorkerLinkPorts) {
    this.#worker = open(start);
    this.#worker.on('message', (message: FromWorker) => {
      read();
      if (message.kind === 'answer') this.#settle(message.number)?.resolve(message.result);
      else if (message.kind === 'failure') this.#settle(message.number)?.reject(unpackError(message.error));
      else take(message);
    });
    let cause: unknown;
    this.#worker.on('error', (error) => {
      cause = error;
    });
    this.gone = new Promise((resolve) => {
      this.#worker.once('exit', (code) => {
        this.#isGone = true;
        const failure = this.#isWanted ? threadFailed(code, cause) : undefined;
        for (const number of [...this.#calls.keys()])
          this.#settle(number)?.reject(failure ?? threadFailed(code, cause));
        ended(failure);
        resolve();
      });
    });
  }

  post(message: ToWorker): void {
    this.#worker.postMessage(message);
  }

  /**
   * Gives the node an order. Rejects with the node's error, or with `THREAD_FAILED` when the thread ends before it has
   * answered.
   */
  call(call: NodeCall): Promise<NodeId | undefined> {
    if (this.#isGone) return Promise.reject(threadFailed(undefined, undefined));
    this.#called += 1;
    const number = this.#called;
    const answered = new Promise<NodeId | undefined>((resolve, reject) => this.#calls.set(number, { resolve, reject }));
    this.post({ kind: 'call', number, call });
    return answered;
  }

  /** Allows the thread to end. From now on its end is no failure. */
  allowEnd(): void {
    this.#isWanted = false;
  }

  /** Ends the thread by force, even if a driver of the user's has left something running in it. */
  async terminate(): Promise<void> {
    this.allowEnd();
    await this.#worker.terminate();
  }

  #settle(number: number): Pending | undefined {
    const pending = this.#calls.get(number);
    this.#calls.delete(number);
    return pending;
  }
}

function open(start: WorkerStart): Worker {
  try {
    return new Worker(new URL('../worker/main.js', import.meta.url), {
      name: 'graft-election',
      workerData: start,
      // Without this, a worker inherits all flags, and would refuse these. Passing on the others by name is no way out:
      // a worker refuses flags that hold for the whole process.
      ...(process.execArgv.some((flag) => FLAG_OF_EVAL.test(flag)) && { execArgv: [] }),
    });
  } catch (cause) {
    const text = causeText(cause);
    if (isError(cause) && cause.name === 'DataCloneError') {
      throw new GraftError('CANNOT_CROSS_THREADS', `an option cannot go into a worker thread: ${text}`, { cause });
    }
    throw new GraftError('THREAD_FAILED', `the worker thread could not be started: ${text}`, { cause });
  }
}

function threadFailed(code: number | undefined, cause: unknown): GraftError {
  const text = isError(cause) ? `: ${cause.message}` : '';
  return new GraftError(
    'THREAD_FAILED',
    `the worker thread of the node ended by itself, with code ${code ?? 'unknown'}${text}; start the node anew`,
    { cause },
  );
}

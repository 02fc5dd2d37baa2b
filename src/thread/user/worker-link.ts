import { Worker } from 'node:worker_threads';
import { causeText, GraftError, isError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import type { FromWorker, NodeCall, ToWorker, WorkerEvent, WorkerStart } from '../between/messages.ts';
import { unpackError } from '../between/messages.ts';
import type { SharedStatus } from '../between/shared-status.ts';

export interface WorkerListener {
  onWorkerEvent(event: WorkerEvent): void;
  /** @param failure set if the thread exited by itself. */
  onWorkerExit(failure: GraftError | undefined): void;
}

interface Pending {
  readonly resolve: (result: NodeId | undefined) => void;
  readonly reject: (error: Error) => void;
}

/** Flags that pass a program on the command line. A worker that runs a file rejects them. */
const EVAL_FLAG = /^(?:--input-type|--eval|-e|--print|-p|-pe)(?:=|$)/;

/** Starts the worker, sends messages and calls to it, and detects its exit. */
export class WorkerLink {
  readonly exited: Promise<void>;
  readonly #worker: Worker;
  readonly #calls = new Map<number, Pending>();
  #called = 0;
  #isExitExpected = false;
  #hasExited = false;

  /**
   * @throws GraftError `CANNOT_CROSS_THREADS` when an option cannot be copied; `THREAD_FAILED` when the thread cannot
   *   be started.
   */
  constructor(listener: WorkerListener, sharedStatus: SharedStatus, start: WorkerStart) {
    this.#worker = open(start);
    this.#worker.on('message', (message: FromWorker) => {
      sharedStatus.countMessage();
      if (message.kind === 'answer') this.#settle(message.number)?.resolve(message.result);
      else if (message.kind === 'failure') this.#settle(message.number)?.reject(unpackError(message.error));
      else listener.onWorkerEvent(message);
    });
    let cause: unknown;
    this.#worker.on('error', (error) => {
      cause = error;
    });
    this.exited = new Promise((resolve) => {
      this.#worker.once('exit', (code) => {
        this.#hasExited = true;
        const failure = this.#isExitExpected ? undefined : threadFailed(code, cause);
        for (const number of [...this.#calls.keys()])
          this.#settle(number)?.reject(failure ?? threadFailed(code, cause));
        listener.onWorkerExit(failure);
        resolve();
      });
    });
  }

  post(message: ToWorker): void {
    this.#worker.postMessage(message);
  }

  /** Rejects with the node's error, or with `THREAD_FAILED` if the thread exits before it has responded. */
  call(call: NodeCall): Promise<NodeId | undefined> {
    if (this.#hasExited) return Promise.reject(threadFailed(undefined, undefined));
    this.#called += 1;
    const number = this.#called;
    const answered = new Promise<NodeId | undefined>((resolve, reject) => this.#calls.set(number, { resolve, reject }));
    this.post({ kind: 'call', number, call });
    return answered;
  }

  /** From now on, the thread's exit is not a failure. */
  expectExit(): void {
    this.#isExitExpected = true;
  }

  async terminate(): Promise<void> {
    this.expectExit();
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
    return new Worker(new URL('../worker/main.ts', import.meta.url), {
      name: 'graft-election',
      workerData: start,
      // By default a worker inherits all flags, and would reject these. Passing on the others explicitly does not work
      // either: a worker rejects flags that apply to the whole process.
      ...(process.execArgv.some((flag) => EVAL_FLAG.test(flag)) && { execArgv: [] }),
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
  const text = isError(cause) ? `: ${causeText(cause)}` : '';
  return new GraftError(
    'THREAD_FAILED',
    `the worker thread of the node ended by itself, with code ${code ?? 'unknown'}${text}; start the node again`,
    { cause },
  );
}

// The one place where tests, benchmarks, package checks and the demo start a process that they interact with. A command
// that only runs to its end needs no more than `execFile`.
//
// The harness runs in an empty clone, so it imports no package.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

const POLL_MS = 20;
/** Beyond these limits the process is killed. Dropping output instead could hide what a test expects not to see. */
const MAX_OUTPUT_LENGTH = 64 * 2 ** 20;
const MAX_UNREAD_MESSAGES = 100_000;

/**
 * The processes that run, with the signal for each when this process exits.
 * @type {Map<Subprocess, NodeJS.Signals>}
 */
const running = new Map();
// Before other listeners, which may remove the directories that these processes write to.
process.prependListener('exit', stopAllSubprocesses);

/** Sends each running process its stop signal, without waiting for its end. */
export function stopAllSubprocesses() {
  for (const [child, signal] of running) child.signal(signal);
}

/**
 * Where an output stream goes: into the text fields, nowhere, to our own stream, to a file descriptor, or line by line
 * to a function. Only `collect` retains anything.
 * @typedef {'collect' | 'ignore' | 'inherit' | number | ((line: string) => void)} Destination
 */

/** @typedef {number | NodeJS.Signals} ExitStatus the exit code, or the signal that ended the process. */

/**
 * @typedef {object} SubprocessOptions
 * @property {string} [cwd]
 * @property {NodeJS.ProcessEnv} [env] the whole environment. Default: ours.
 * @property {number} [uid]
 * @property {number} [gid]
 * @property {'ignore' | 'inherit' | 'pipe'} [stdin] default: `pipe` if messages are JSON lines, otherwise `ignore`.
 * @property {Destination} [stdout] default: `collect`, unless it carries messages.
 * @property {Destination} [stderr] default: `collect`.
 * @property {'json-lines' | 'ipc'} [messages] how messages travel: on stdin and stdout, or on Node's IPC channel.
 * @property {(message: never) => void} [onMessage] gets every message. Without it, they queue for `nextMessage()`.
 * @property {boolean} [group] gives it a process group, which gets its signals and is killed when it exits.
 * @property {NodeJS.Signals} [stopSignal] for `stop()` and for our own exit. Default: SIGKILL. A program that has to
 *   clean up after itself needs SIGTERM.
 * @property {number} [timeoutMs] of each `prints()`, `until()` and `waitFor()`. Default: 30 s.
 */

/** Options for a process whose output is of no interest. */
export const NO_OUTPUT = /** @type {const} */ ({ stdout: 'ignore', stderr: 'ignore' });

/** A child process. It is stopped at the end of an `await using` block, and at the latest when this process exits. */
export class Subprocess {
  stdout = '';
  stderr = '';
  /** Both streams, in the order of arrival. */
  output = '';
  /**
   * Resolves when the process is gone. Its last output may still be in the pipe.
   * @type {Promise<ExitStatus>}
   */
  exited;
  /**
   * Resolves when its output has been read too, which includes that of descendants that share its streams. Rejects if it
   * could not start, or exceeded a limit.
   * @type {Promise<ExitStatus>}
   */
  ended;
  #child;
  #options;
  /** @type {Error | undefined} */
  #failure;
  #isClosed = false;
  /** @type {unknown[]} */
  #unread = [];
  /** @type {((message: unknown) => void)[]} */
  #readers = [];

  /**
   * @param {string} command
   * @param {readonly string[]} args
   * @param {SubprocessOptions} options
   */
  constructor(command, args = [], options = {}) {
    const { cwd, env, uid, gid, messages, group = false, stopSignal = 'SIGKILL', timeoutMs = 30_000 } = options;
    const { stdin = messages === 'json-lines' ? 'pipe' : 'ignore', stderr = 'collect' } = options;
    const receive = this.#receive.bind(this);
    const stdout = messages === 'json-lines' ? receive : (options.stdout ?? 'collect');
    const outputs = [stdout, stderr].map((to) => (to === 'collect' || typeof to === 'function' ? 'pipe' : to));
    const stdio = [stdin, ...outputs, ...(messages === 'ipc' ? ['ipc'] : [])];
    const child = spawn(command, args, { cwd, env, uid, gid, stdio, detached: group });
    this.#child = child;
    this.#options = { ...options, stopSignal, timeoutMs };
    running.set(this, stopSignal);

    // Writing to a process that has just ended is no error of its own: the caller sees the end.
    child.stdin?.on('error', () => undefined);
    this.#read('stdout', stdout);
    this.#read('stderr', stderr);
    child.on('message', receive).on('error', (error) => {
      this.#failure ??= error;
    });
    this.exited = new Promise((resolve) => {
      const onExit = () => {
        if (group) this.signal('SIGKILL');
        running.delete(this);
        resolve(this.status);
      };
      // A process that could not start emits only 'close'.
      child.once('exit', onExit).once('close', onExit);
    });
    this.ended = new Promise((resolve, reject) => {
      child.once('close', () => {
        this.#isClosed = true;
        for (const reader of this.#readers.splice(0)) reader(undefined);
        if (this.#failure === undefined) resolve(this.status);
        else reject(this.#failure);
      });
    });
  }

  /**
   * Starts Node.js with an IPC channel, and with our own stdout and stderr.
   * @param {readonly string[]} args the options of Node.js, the program, and its arguments.
   * @param {SubprocessOptions} [options]
   */
  static fork(args, options) {
    return new Subprocess(process.execPath, args, {
      messages: 'ipc',
      stdout: 'inherit',
      stderr: 'inherit',
      ...options,
    });
  }

  /** @returns {number} */
  get pid() {
    if (this.#child.pid === undefined) throw new Error(`${this.#child.spawnfile} did not start`);
    return this.#child.pid;
  }

  /** @returns {ExitStatus | undefined} */
  get status() {
    return this.#child.exitCode ?? this.#child.signalCode ?? undefined;
  }

  get hasEnded() {
    return this.status !== undefined;
  }

  /** @param {string} line */
  writeLine(line) {
    this.#child.stdin.write(`${line}\n`);
  }

  /** @param {string} [text] is written first. */
  closeInput(text) {
    this.#child.stdin.end(text);
  }

  /** @param {unknown} message is lost if the process has ended. */
  send(message) {
    if (this.#options.messages === 'ipc') this.#child.send(message, () => undefined);
    else this.writeLine(JSON.stringify(message));
  }

  /**
   * Resolves with the oldest unread message, or with `undefined` if the process ends without another one. It has no
   * timeout, since a benchmark's request may take minutes.
   */
  async nextMessage() {
    const isReady = this.#unread.length > 0 || this.#isClosed;
    const message = isReady ? this.#unread.shift() : await new Promise((resolve) => this.#readers.push(resolve));
    if (message !== undefined) return this.#decode(message);
    await this.ended;
    return undefined;
  }

  /**
   * Sends a request, and resolves with the next message. Rejects if the process ends first.
   * @param {unknown} request
   */
  async ask(request) {
    this.send(request);
    const response = await this.nextMessage();
    if (response === undefined) throw this.#endedBefore(`the response to ${JSON.stringify(request)}`);
    return response;
  }

  /**
   * Waits until the output of either stream matches.
   * @param {RegExp} pattern
   */
  prints(pattern) {
    return this.until(String(pattern), () => pattern.exec(this.output));
  }

  /**
   * Polls `condition` until it returns something truthy. Rejects like {@link waitFor}.
   * @template T
   * @param {string} what
   * @param {() => T} condition
   * @returns {Promise<NonNullable<T>>}
   */
  async until(what, condition) {
    const { promise, cancel } = poll(condition);
    try {
      return await this.waitFor(what, promise);
    } catch (error) {
      // The last output and the end may both have come since the last poll.
      const result = this.#failure === undefined && condition();
      if (!result) throw error;
      return result;
    } finally {
      cancel();
    }
  }

  /**
   * Waits for something that the process has to bring about. Rejects, with the collected output, at the timeout or as
   * soon as the process has ended.
   * @template T
   * @param {string} what
   * @param {Promise<T>} promise
   * @returns {Promise<T>}
   */
  waitFor(what, promise) {
    const { timeoutMs } = this.#options;
    let timer;
    return new Promise((resolve, reject) => {
      timer = setTimeout(() => reject(this.#error(`timed out after ${timeoutMs} ms waiting for ${what}`)), timeoutMs);
      promise.then(resolve, reject);
      this.ended.then(() => reject(this.#endedBefore(what)), reject);
    }).finally(() => clearTimeout(timer));
  }

  /** Closes the reading end of both output streams, like `head` or a log collector that dies. */
  hangUp() {
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
  }

  /**
   * Stops reading its stdout, so that the pipe fills.
   * @returns {() => void} a function that resumes reading.
   */
  stopReading() {
    this.#child.stdout.pause();
    return () => void this.#child.stdout.resume();
  }

  /**
   * Does nothing once the process has exited, since its id may be another's by then.
   * @param {NodeJS.Signals} signal
   */
  signal(signal) {
    if (this.#child.pid === undefined || !running.has(this)) return;
    if (!this.#options.group) return void this.#child.kill(signal);
    try {
      process.kill(-this.pid, signal);
    } catch {
      // Every process of the group has ended already.
    }
  }

  /**
   * Sends `signal`, if there is one, and returns {@link ended}.
   * @param {NodeJS.Signals} [signal]
   */
  end(signal) {
    if (signal !== undefined) this.signal(signal);
    return this.ended;
  }

  /**
   * Ends the process if it still runs, even if it is paused.
   * @param {NodeJS.Signals} signal
   */
  async stop(signal = this.#options.stopSignal) {
    if (this.hasEnded) return;
    this.signal(signal);
    await this.end('SIGCONT');
  }

  [Symbol.asyncDispose]() {
    return this.stop();
  }

  /**
   * @param {'stdout' | 'stderr'} name
   * @param {Destination} destination
   */
  #read(name, destination) {
    const input = this.#child[name];
    if (!input) return;
    if (typeof destination === 'function') return void createInterface({ input }).on('line', destination);
    input.setEncoding('utf8').on('data', (text) => {
      if (this.output.length + text.length > MAX_OUTPUT_LENGTH) {
        this.#abort(`printed more than ${MAX_OUTPUT_LENGTH} characters: pass a function as its ${name}`);
        return;
      }
      this[name] += text;
      this.output += text;
    });
  }

  /** @param {unknown} message */
  #receive(message) {
    const { onMessage } = this.#options;
    if (onMessage !== undefined) onMessage(this.#decode(message));
    else if (this.#readers.length > 0) this.#readers.shift()(message);
    else if (this.#unread.length < MAX_UNREAD_MESSAGES) this.#unread.push(message);
    else this.#abort(`sent more than ${MAX_UNREAD_MESSAGES} messages that nobody read: pass onMessage`);
  }

  /** @param {unknown} message */
  #decode(message) {
    return this.#options.messages === 'ipc' ? message : JSON.parse(String(message));
  }

  /** @param {string} reason */
  #abort(reason) {
    if (this.#failure !== undefined) return;
    this.#failure = new Error(`${this.#child.spawnfile} ${reason}`);
    this.signal('SIGKILL');
  }

  /** @param {string} what */
  #endedBefore(what) {
    return this.#error(`ended with ${this.status} before ${what}`);
  }

  /**
   * Leaves out the arguments, which may hold keys and passwords.
   * @param {string} reason
   */
  #error(reason) {
    const printed = this.output === '' ? '' : `. It printed:\n${this.output}`;
    return new Error(`${this.#child.spawnfile} (pid ${this.#child.pid}): ${reason}${printed}`);
  }
}

/**
 * @template T
 * @param {() => T} condition
 * @returns {{ promise: Promise<T>, cancel: () => void }}
 */
function poll(condition) {
  let timer;
  const loop = async () => {
    for (;;) {
      const result = condition();
      if (result) return result;
      await new Promise((resolve) => {
        timer = setTimeout(resolve, POLL_MS);
      });
    }
  };
  return { promise: loop(), cancel: () => clearTimeout(timer) };
}

/**
 * Tells whether no process has this id. For processes that a child has started.
 * @param {number} pid
 */
export function isGone(pid) {
  try {
    process.kill(pid, 0);
    return false;
  } catch {
    return true;
  }
}

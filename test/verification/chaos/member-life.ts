import { closeSync, openSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { nowUs } from '../processes/clock.ts';
import type { ChaosEntry } from './entries.ts';
import { readHistory } from './history-file.ts';
import type { HostRequest } from './hosts/requests.ts';
import type { ProcessPlan } from './member-settings.ts';

/** More than a handover, the draining of work and the closing of a connection may take together. */
const CLOSE_LIMIT_MS = 20_000;

export interface LifeOptions {
  readonly plan: ProcessPlan;
  readonly env: NodeJS.ProcessEnv;
  /** Where its stderr goes. */
  readonly stderr: string;
}

/** What an operator asks of the process of a replica. */
export type MemberRequest =
  | { readonly action: 'role' | 'list' }
  | { readonly action: 'add' | 'remove' | 'promote' | 'demote'; readonly id: string };

export interface MemberAnswer {
  readonly result?: string;
  /** The code of the error, if the request failed. */
  readonly code?: string;
}

/** What a process sends to its parent: an answer, or its state. */
interface MemberMessage {
  readonly answer?: MemberAnswer;
  readonly leads?: number;
  readonly isInStep?: boolean;
  readonly votes?: boolean;
}

/** One process of a member, from its start to its end. Ends with our own process at the latest. */
export class MemberLife {
  readonly name: string;
  readonly id: string;
  /** Absent for a member of a pool, which has none. */
  readonly log: string | undefined;
  readonly startedUs = nowUs();
  /** Resolves when it is gone. */
  readonly ended: Promise<void>;
  /** True once this process, a voter of a pool, has said that it votes. */
  hadSeat = false;
  readonly #historyPath: string;
  readonly #child: Subprocess;
  #endedUs: number | undefined;
  #leads: number | undefined;
  #isInStep = false;
  #onAnswer: ((answer: MemberAnswer | undefined) => void) | undefined;
  #pauses = 0;
  #wish: 'live' | 'close' | 'die' = 'live';
  #fault: string | undefined;

  constructor(name: string, { plan, env, stderr }: LifeOptions) {
    const { program, settings } = plan;
    this.name = name;
    this.id = settings.id;
    this.log = 'log' in settings ? settings.log : undefined;
    this.#historyPath = settings.history;
    // A process that is killed at once leaves a history without a line, which is no missing one.
    closeSync(openSync(settings.history, 'a'));
    const said = openSync(stderr, 'a');
    this.#child = Subprocess.fork(
      [fileURLToPath(new URL(`${program}.ts`, import.meta.url)), JSON.stringify(settings)],
      {
        env,
        stdout: 'ignore',
        stderr: said,
        onMessage: (message) => this.#receive(message),
      },
    );
    closeSync(said);
    this.ended = this.#follow();
  }

  /** Until when it lived; undefined while it does. */
  get endedUs(): number | undefined {
    return this.#endedUs;
  }

  /** The term that it leads, by what it last told. */
  get leads(): number | undefined {
    return this.#endedUs === undefined ? this.#leads : undefined;
  }

  /** Of a voter of a pool: whether it stands by all leaders, and has done so for long enough. */
  get isInStep(): boolean {
    return this.#endedUs === undefined && this.#isInStep;
  }

  /** What it did that no process may do: it ended by itself, or not when asked to. */
  get fault(): string | undefined {
    return this.#fault;
  }

  /** All that it has told of itself. */
  readHistory(): readonly ChaosEntry[] {
    return readHistory(this.#historyPath);
  }

  /**
   * Sends a request, one at a time. It has no timeout, since a paused process would still carry it out later.
   * @returns undefined if the process ends first.
   */
  ask(request: MemberRequest | HostRequest): Promise<MemberAnswer | undefined> {
    return new Promise((resolve) => {
      this.#onAnswer = resolve;
      if (this.#child.hasEnded) resolve(undefined);
      else this.#child.send(request);
    });
  }

  /** SIGSTOP. @returns what ends this pause; the process runs on when the last has ended. */
  pause(): () => void {
    this.#pauses += 1;
    this.#child.signal('SIGSTOP');
    return () => {
      this.#pauses -= 1;
      if (this.#pauses === 0) this.#child.signal('SIGCONT');
    };
  }

  kill(): void {
    this.#wish = 'die';
    this.#child.signal('SIGKILL');
  }

  /** SIGTERM. A process that then does not end has a {@link fault}, and is killed. */
  terminate(): void {
    if (this.#wish !== 'live') return;
    this.#wish = 'close';
    this.#child.signal('SIGTERM');
    const limit = setTimeout(() => {
      this.#fault = `${this.name} did not end within ${CLOSE_LIMIT_MS} ms of SIGTERM`;
      this.kill();
    }, CLOSE_LIMIT_MS);
    void this.ended.then(() => clearTimeout(limit));
  }

  #receive(message: MemberMessage): void {
    if (message.answer !== undefined) {
      this.#onAnswer?.(message.answer);
      return;
    }
    this.#leads = message.leads;
    this.#isInStep = message.isInStep ?? false;
    this.hadSeat ||= message.votes === true;
  }

  async #follow(): Promise<void> {
    const status = await this.#child.exited;
    this.#endedUs = nowUs();
    this.#onAnswer?.(undefined);
    this.#fault ??= this.#judge(status);
  }

  #judge(status: number | NodeJS.Signals): string | undefined {
    if (this.#wish === 'die') return undefined;
    const isRefused = status === 1 && this.readHistory().at(-1)?.kind === 'refused';
    if (isRefused) return undefined;
    const how = typeof status === 'number' ? `code ${status}` : status;
    if (this.#wish === 'live') return `${this.name} ended by itself, with ${how}`;
    // One that had not come far enough to hear SIGTERM dies of it.
    return status === 0 || status === 'SIGTERM'
      ? undefined
      : `${this.name} ended with ${how} when it was asked to close`;
  }
}

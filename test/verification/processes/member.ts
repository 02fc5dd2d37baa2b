import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import type { NodeOptions } from '../../../src/index.ts';
import type { ThreadOptions } from '../../../src/thread/index.ts';
import { DIST } from '../../support/built.ts';
import type { Commands, Entry, ErrorEntry, ReplyError, StateEntry } from './entries.ts';
import type { Life } from './history.ts';

const program = fileURLToPath(new URL('member.mjs', import.meta.url));

/** Which client the member uses: the name of its package. */
export type ClientPackage = 'nats' | '@nats-io/transport-node';

/** All JSON: it goes to the process on its command line. */
export interface MemberOptions {
  readonly client: ClientPackage;
  /** Options of the client's `connect`. */
  readonly connection: object;
  /** The node is a `ThreadedNode` then, whose driver opens the connection. */
  readonly thread?: ThreadOptions;
  readonly node: Pick<NodeOptions, 'cluster' | 'timings'> & { readonly id: string; readonly log: string };
}

type Ending = { readonly by: 'exit'; readonly code: number } | { readonly by: 'signal'; readonly signal: string };
type Reply = Extract<Entry, { kind: 'reply' }>;

/** A member in a real process. Ends with the test process at the latest. */
export class Member implements Life {
  readonly name: string;
  readonly id: string;
  readonly log: string;
  readonly entries: Entry[] = [];
  readonly eventsLag: boolean;
  /** Resolves when the process is gone and all that it said is read. */
  readonly ended: Promise<Ending>;
  readonly #child: Subprocess;
  readonly #waiting = new Map<number, (reply: Reply | undefined) => void>();
  #ending: Ending | undefined;
  #isFrozen = false;
  #isAskedToEnd = false;
  #commands = 0;
  #leads: number | undefined;
  #leader: { readonly leader: string | undefined; readonly term: number } | undefined;

  private constructor(name: string, options: MemberOptions & { readonly dist: string }, env: NodeJS.ProcessEnv) {
    this.name = name;
    this.id = options.node.id;
    this.log = options.node.log;
    this.eventsLag = options.thread !== undefined;
    this.#child = new Subprocess(process.execPath, [program, JSON.stringify(options)], {
      env: { ...process.env, ...env },
      messages: 'json-lines',
      stderr: 'inherit',
      onMessage: (entry) => this.#take(entry),
    });
    this.ended = this.#follow();
  }

  /** Starts the process, with `env` beside this one's environment; what becomes of it, `entries` tell. */
  static async spawn(name: string, options: MemberOptions, env: NodeJS.ProcessEnv = {}): Promise<Member> {
    return new Member(name, { dist: DIST, ...options }, env);
  }

  get pid(): number {
    return this.#child.pid;
  }

  // ---------------------------------------------------------------- what is known of it

  /** When it had joined; infinite before. */
  get startedUs(): number {
    return this.entries.find(({ kind }) => kind === 'started')?.atUs ?? Number.POSITIVE_INFINITY;
  }

  /** It runs, and is able to act: neither ended, nor asked to end, nor frozen. */
  get isRunning(): boolean {
    return this.has('started') && !this.hasEnded && !this.#isFrozen && !this.#isAskedToEnd;
  }

  get hasEnded(): boolean {
    return this.#ending !== undefined;
  }

  /** It ended by itself: with an error, or for no reason. */
  get isCrashed(): boolean {
    return this.hasEnded && !this.#isAskedToEnd && !this.has('refused');
  }

  /** The term that it leads, by its newest answer. */
  get leads(): number | undefined {
    return this.#leads;
  }

  /** Whom it knows to lead, by its newest event. */
  get leader(): { readonly leader: string | undefined; readonly term: number } | undefined {
    return this.#leader;
  }

  /**
   * Its answers that it leads `term`, asked for since `sinceUs`; not by when they were written: one that was stopped
   * between its answer and the writing of it writes it when it goes on.
   */
  claims(term: number | undefined, sinceUs: number): readonly Entry[] {
    return this.entries.filter((entry) => entry.kind === 'answer' && entry.term === term && entry.atUs >= sinceUs);
  }

  get changes(): readonly (StateEntry & { readonly atUs: number })[] {
    return this.entries.filter((entry) => entry.kind === 'state');
  }

  get errors(): readonly ErrorEntry[] {
    return this.entries.filter((entry) => entry.kind === 'error');
  }

  /** The codes of all errors that it reported, each once. */
  get errorCodes(): ReadonlySet<string> {
    return new Set(this.errors.map(({ code }) => code));
  }

  has(kind: Entry['kind']): boolean {
    return this.entries.some((entry) => entry.kind === kind);
  }

  // ---------------------------------------------------------------- what is done to it

  /** Rejects with the member's own error, its `code` kept. */
  async ask<Name extends keyof Commands>(
    command: Name,
    takes: Commands[Name]['takes'],
  ): Promise<Commands[Name]['gives']> {
    this.#commands += 1;
    const number = this.#commands;
    const replied = new Promise<Reply | undefined>((resolve) => this.#waiting.set(number, resolve));
    this.#child.send({ number, command, ...takes });
    const reply = await replied;
    if (reply === undefined) throw new Error(`${this.name} ended at '${command}'`);
    if (reply.error !== undefined) throw failure(reply.error);
    return reply.result as Commands[Name]['gives'];
  }

  /** kill -9. */
  async kill(): Promise<void> {
    this.#isAskedToEnd = true;
    this.#child.signal('SIGKILL');
    await this.ended;
  }

  /** SIGTERM, which the program takes for `close()`. */
  async terminate(): Promise<Ending> {
    this.#isAskedToEnd = true;
    this.#child.signal('SIGTERM');
    return await this.ended;
  }

  /** SIGSTOP. */
  freeze(): void {
    this.#isFrozen = true;
    this.#child.signal('SIGSTOP');
  }

  /** SIGCONT. */
  thaw(): void {
    this.#isFrozen = false;
    this.#child.signal('SIGCONT');
  }

  // ---------------------------------------------------------------- what it says

  async #follow(): Promise<Ending> {
    const status = await this.#child.ended;
    this.#ending = typeof status === 'number' ? { by: 'exit', code: status } : { by: 'signal', signal: status };
    for (const resolve of this.#waiting.values()) resolve(undefined);
    return this.#ending;
  }

  #take(entry: Entry): void {
    this.entries.push(entry);
    if (entry.kind === 'answer') this.#leads = entry.term;
    if (entry.kind === 'leader') this.#leader = { leader: entry.leader, term: entry.term };
    if (entry.kind !== 'reply') return;
    this.#waiting.get(entry.to)?.(entry);
    this.#waiting.delete(entry.to);
  }
}

function failure({ code, message }: ReplyError): Error {
  return Object.assign(new Error(message), { code });
}

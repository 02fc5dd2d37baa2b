import { fileURLToPath } from 'node:url';
import type { NatsConnection } from 'nats';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import type { Entry } from '../processes/entries.ts';
import type { Life } from '../processes/history.ts';

const program = fileURLToPath(new URL('plain-graft.mjs', import.meta.url));

/** All JSON: it goes to the process on its command line. */
export interface PlainGraftOptions {
  readonly cluster: string;
  readonly size: number;
  readonly servers: string;
  readonly log: string;
  /** What travels as `CurrentState`; candidates with less are refused. Default: none, and everybody passes. */
  readonly position?: number;
  /** It stands for election only when a test says so, by {@link PlainPeer.ask}. Default: by itself, as plain graft does. */
  readonly isPatient?: boolean;
}

/** What a plain peer knows at one moment. */
export interface PlainState {
  readonly state: string;
  readonly term: number;
  /** Empty where it knows none. */
  readonly leader: string;
}

interface Started {
  readonly id: string;
  readonly term: number;
  readonly vote: string;
}

interface AcceptedHeartbeat {
  readonly kind: 'heartbeat';
  readonly term: number;
  readonly leader: string;
}

/** The model of a plain graft peer in a real process (plain-graft.mjs). Ends with the test process at the latest. */
export class PlainPeer implements Life {
  readonly name: string;
  readonly log: string;
  readonly entries: Entry[] = [];
  readonly #child: Subprocess;
  #started: Started | undefined;
  #leader: PlainPeer['leader'];
  #isAskedToEnd = false;

  constructor(name: string, options: PlainGraftOptions) {
    this.name = name;
    this.log = options.log;
    this.#child = new Subprocess(process.execPath, [program, JSON.stringify(options)], {
      messages: 'json-lines',
      stderr: 'inherit',
      onMessage: (entry: (Entry & Started) | AcceptedHeartbeat) => {
        if (entry.kind === 'started') this.#started = entry;
        if (entry.kind === 'leader' || entry.kind === 'heartbeat') this.#leader = entry;
        if (entry.kind !== 'heartbeat') this.entries.push(entry);
      },
    });
  }

  /** Drawn anew at every start; known once it has started. */
  get id(): string {
    return this.#started?.id ?? '';
  }

  get hasStarted(): boolean {
    return this.#started !== undefined;
  }

  /** What its log held when it started. */
  get recovered(): { readonly term: number; readonly vote: string } | undefined {
    return this.#started && { term: this.#started.term, vote: this.#started.vote };
  }

  get isRunning(): boolean {
    return this.hasStarted && !this.#child.hasEnded && !this.#isAskedToEnd;
  }

  /** The term that it leads, by its newest answer. */
  get leads(): number | undefined {
    return this.entries.findLast((entry) => entry.kind === 'answer')?.term;
  }

  /**
   * The leader whose heartbeats it accepts. {@link ask} can name another: after a late heartbeat, Go graft names the
   * previous leader for the whole term.
   */
  get leader(): { readonly leader?: string; readonly term: number } | undefined {
    return this.#leader;
  }

  /** It ended by itself. */
  get isCrashed(): boolean {
    return this.#child.hasEnded && !this.#isAskedToEnd;
  }

  /**
   * What it is after all that was published on `connection` before; with `electionTimeout`, also after its election
   * timeout has passed. All that it says meanwhile arrives on `connection` before the answer.
   */
  async ask(connection: NatsConnection, what: 'state' | 'electionTimeout' = 'state'): Promise<PlainState> {
    return (await connection.request(`test.${this.id}`, what, { timeout: 20_000 })).json();
  }

  /** kill -9. */
  async kill(): Promise<void> {
    this.#isAskedToEnd = true;
    await this.#child.end('SIGKILL');
  }

  /** SIGTERM: it closes, and its log is gone. */
  async terminate(): Promise<void> {
    this.#isAskedToEnd = true;
    await this.#child.end('SIGTERM');
  }
}

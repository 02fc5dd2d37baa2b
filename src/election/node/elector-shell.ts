import { causeText, GraftError } from '../../base/errors.ts';
import type { Message } from '../../base/messages.ts';
import { describe } from '../../base/names.ts';
import { drawIncarnation, ownLocation } from '../../runtime/process-identity.ts';
import type { StepResult } from '../../runtime/step-loop.ts';
import type { Effect } from '../core/effects.ts';
import { Elector } from '../core/elector.ts';
import type { Input, InputContext } from '../core/inputs.ts';
import { settle } from '../core/options.ts';
import type { DurableState } from '../storage/term-log.ts';
import { LogWriter, type WriteEnd } from './log-writer.ts';
import { firstTermOf, type NodeOptions, type NodeSettings, ownId, parseNodeOptions } from './options.ts';
import { closeSafely, type ElectionInput, Shell, type StatusPublisher } from './shell.ts';

/** The shell of a `Node`: runs an {@link Elector}, keeps term and vote in a `TermLog`, and asks the user's hooks. */
export class ElectorShell extends Shell<Effect, WriteEnd> {
  readonly #options: NodeSettings;
  readonly #writer: LogWriter;

  /** See `Node.start`. */
  static async start(options: NodeOptions, publisher?: StatusPublisher): Promise<ElectorShell> {
    const settings = parseNodeOptions(options);
    const { log, signal } = settings;
    signal?.throwIfAborted();
    // A log that could not be opened is not closed: it may belong to another node.
    const opened = await log.open();
    try {
      const recovered = checkRecovered(opened);
      signal?.throwIfAborted();
      const shell = new ElectorShell(settings, recovered, publisher);
      // A new id, or the takeover of a log, is made durable before any message is sent (rule 4, identity). Otherwise a
      // crash could let one process vote under two ids.
      if (recovered.nodeId === undefined) await shell.#save(recovered);
      await shell.join();
      return shell;
    } catch (error) {
      await closeSafely(() => log.close());
      throw error;
    }
  }

  private constructor(options: NodeSettings, recovered: DurableState, publisher: StatusPublisher | undefined) {
    const { runtime, clock, rng, election } = options;
    const firstTerm = firstTermOf(election, clock);
    const settings = settle(ownId(options, recovered), { ...election, firstTerm }, { sharesTimer: runtime.isShared });
    const identity = { incarnation: drawIncarnation(rng), location: ownLocation(clock) };
    super(
      options,
      new Elector({ settings, rng, recovered, ...identity }),
      { blocked: publisher === undefined ? 'unblockNode' : 'unblockThread' },
      publisher,
    );
    this.#options = options;
    this.#writer = new LogWriter({
      persist: (state) => this.#persist(state),
      send: (sending) => this.send(sending),
      held: (message) => this.tracer.held(message),
      ended: (end) => this.loop.post(end),
      timers: this.loop.timer,
      report: this.reporter.report,
    });
  }

  protected step(posted: ElectionInput | WriteEnd): StepResult<Effect> {
    const input = this.#withContext(posted);
    this.observe(input);
    if (input.kind === 'message' && !input.grantVote) this.leaderWatch.noteVeto(input.message, input);
    return this.elector.handle(input);
  }

  protected perform(effect: Effect): void {
    if (effect.kind === 'send' || effect.kind === 'broadcast') this.#writer.sendWhenDurable(effect);
    else if (effect.kind === 'persist') this.#writer.write(effect);
    else this.announce(effect);
  }

  protected flushStorage(): Promise<void> {
    return this.#writer.flushed();
  }

  protected closeStorage(): Promise<unknown> {
    return this.#options.log.close();
  }

  protected override stop(): void {
    this.#writer.stop();
    super.stop();
  }

  /** Adds the time, and the answers of the application's hooks (rule 13, application position). */
  #withContext(posted: ElectionInput | WriteEnd): Input {
    const { nowMs, wallMs } = this.now();
    if (posted.kind !== 'message') {
      // The spread comes last, since V8 is slow to add properties after one.
      return { nowMs, wallMs, position: this.#position(posted.kind, undefined, nowMs), ...posted };
    }
    // Nearly all inputs are messages, and naming each property is much faster than a spread.
    const { message } = posted;
    const position = this.#position('message', message, nowMs);
    return { kind: 'message', message, grantVote: this.reporter.hooks.grantVote(message), nowMs, wallMs, position };
  }

  #position(kind: Input['kind'], message: Message | undefined, nowMs: number): InputContext['position'] {
    return this.elector.needsPosition(kind, message, nowMs) ? this.reporter.hooks.position() : undefined;
  }

  async #persist(state: HardState): Promise<void> {
    try {
      await this.#save(state);
    } catch (error) {
      if (error instanceof GraftError) this.reporter.report(error);
      throw error;
    }
  }

  async #save({ term, votedFor, isNew, grantMs }: HardState): Promise<void> {
    const ended = this.observeWrite({ term, votedFor });
    try {
      await this.#options.log.save({ term, votedFor, isNew, nodeId: this.settings.id, ...(grantMs && { grantMs }) });
      ended(undefined);
    } catch (cause) {
      ended(cause);
      if (cause instanceof GraftError) throw cause;
      throw new GraftError('LOG_WRITE_FAILED', `the log could not be saved: ${causeText(cause)}`, { cause });
    }
  }
}

type HardState = Pick<DurableState, 'term' | 'votedFor' | 'isNew' | 'grantMs'>;

/**
 * Validates the result of a log's `open()`, which may be the user's code. Without a comparable term, a voter could vote
 * twice in one term (rule 1, term and vote).
 * @throws GraftError `LOG_READ_FAILED`.
 */
function checkRecovered(state: DurableState): DurableState {
  if (typeof state !== 'object' || state === null) {
    const advice = 'return { term: 0, votedFor: undefined, nodeId: undefined, isNew: true } for a new log';
    throw new GraftError('LOG_READ_FAILED', `open() of the log returned ${describe(state)}: ${advice}`);
  }
  const { term } = state;
  if (Number.isSafeInteger(term) && term >= 0) return state;
  // Database clients return 64-bit columns as strings or bigints.
  const advice = 'return a whole number from 0, and convert a string or bigint with Number()';
  throw new GraftError(
    'LOG_READ_FAILED',
    `open() of the log returned the term ${describe(term)} (${typeof term}): ${advice}`,
  );
}

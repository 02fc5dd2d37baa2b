import { setMaxListeners } from 'node:events';
import { GraftError, type GraftErrorCode } from '../base/errors.js';
import { MAX_TIMER_MS } from '../base/instants.js';
import { type ClusterName, describe, type NodeId, parseClusterName, parseNodeId, parseVoters } from '../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../base/options.js';
import { pause, TimeLimit } from '../runtime/timeouts.js';
import { warnIgnored } from '../runtime/warnings.js';
import type { Arrival, AskFailure, Inquirer } from '../transport/control/inquirer.js';
import { isRefusal, type NodeRefusal, type NodeReport, readArrival } from '../transport/control/node-report.js';
import type { RefusalReason } from '../transport/control/protocol.js';
import { type ClusterStatus, Round } from './cluster-status.js';
import { StallWatch } from './problems.js';

export interface ClusterClientOptions {
  /** The cluster's name. */
  readonly cluster: string;
  /** The transport: a `NatsInquirer` or an `HttpInquirer`. */
  readonly inquirer: Inquirer;
  /** The voters. Those that do not answer are missing. Default: the list that the nodes tell. */
  readonly voters?: readonly string[] | undefined;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: { cluster: true, inquirer: true, voters: true } satisfies OptionNames<ClusterClientOptions>,
};

/** A limit for the time of a call. */
export interface CallLimit {
  /** Milliseconds, 1 to 2^31 - 1. */
  readonly limitMs?: number | undefined;
  /** Ends the call: it rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface StepDownRequest extends CallLimit {
  /** The node that should lead next. Default: the heir. */
  readonly to?: string | undefined;
}

/** The result of a step-down. */
export interface StepDownResult {
  readonly from: NodeId;
  /** The new leader, if the former one has heard of it. */
  readonly to: NodeId | undefined;
  readonly term: number;
}

/** @deprecated Use {@link CallLimit}. */
export type Patience = CallLimit;

/** @deprecated Use {@link StepDownResult}. */
export type SteppedDown = StepDownResult;

export const STATUS_LIMIT_MS = 1_000;
/**
 * The time for a step-down. First the leader's work ends, for which deploy/systemd allows 20 s. Then another leader has
 * to be heard.
 */
export const STEP_DOWN_LIMIT_MS = 60_000;
const WATCH_INTERVAL_MS = 250;

/**
 * The least time to wait for observers once every voter has answered. They get at least twice the time of the slowest
 * voter.
 */
const OBSERVERS_MS = 25;

/** Asks a cluster for its status and sends it commands, from outside. It is no node, and counts toward no quorum. */
export class ClusterClient {
  readonly #cluster: ClusterName;
  readonly #voters: readonly NodeId[] | undefined;
  readonly #inquirer: Inquirer;
  readonly #stalls = new StallWatch();

  /** @throws GraftError `INVALID_OPTION`, `INVALID_CLUSTER`, `INVALID_ID`. */
  constructor(options: ClusterClientOptions) {
    checkOptions(options, GROUP, [], warnIgnored);
    const { cluster, inquirer, voters } = options;
    this.#cluster = parseClusterName(cluster, 'cluster');
    if (typeof inquirer?.ask !== 'function') {
      const what = describe(inquirer);
      throw new GraftError('INVALID_OPTION', `inquirer is ${what}: give a NatsInquirer or an HttpInquirer`);
    }
    this.#inquirer = inquirer;
    this.#voters = voters === undefined ? undefined : parseVoters(voters, 'voters');
  }

  /**
   * Asks every node for its status. Resolves as soon as every voter has answered and observers have had some time too.
   * Over HTTP it also resolves when nobody is left who could answer. If voters are missing, or are not known, it
   * resolves after `limitMs`, by default 1000. A node that does not hear the leader, or a replica that applies nothing,
   * is a trouble once two calls, 2 s or more apart, have seen it so.
   * @throws GraftError `DRIVER_FAILED` or `DRIVER_DISCONNECTED` when nobody can be asked; `INVALID_OPTION`.
   */
  async status({ limitMs = STATUS_LIMIT_MS, signal }: CallLimit = {}): Promise<ClusterStatus> {
    const round = new Round(this.#cluster, this.#voters);
    let observers: TimeLimit | undefined;
    const expected = new Set(this.#inquirer.audience);
    /** Ends the round when all expected nodes have answered or failed. */
    const settle = (id: NodeId, end: () => void): void => {
      if (expected.delete(id) && expected.size === 0) end();
    };
    const hear = (answer: NodeReport | NodeRefusal, end: () => void): void => {
      if (!isRefusal(answer)) {
        round.add(answer);
        if (observers === undefined && round.hasAllVoters) {
          observers = new TimeLimit(Math.max(OBSERVERS_MS, 2 * round.slowestMs), end);
        }
      }
      settle(answer.id, end);
    };
    const asking = { inquiry: 'status', of: undefined, to: undefined } as const;
    await this.#ask(asking, { limitMs, signal }, hear, ({ of }, end) => settle(of, end)).finally(() =>
      observers?.end(),
    );
    const status = this.#stalls.take(round.end(Date.now()), performance.now());
    const { obstacle } = this.#inquirer;
    if (status.nodes.length > 0 || obstacle === undefined) return status;
    throw new GraftError('DRIVER_FAILED', `nobody answered, and ${obstacle}`);
  }

  /**
   * Asks again every `intervalMs`, by default 250, until `signal` aborts, which ends the iteration. Changes between two
   * rounds are not seen.
   * @throws as {@link ClusterClient.status} does; the iteration can be begun anew then.
   */
  async *watch({
    intervalMs = WATCH_INTERVAL_MS,
    limitMs,
    signal,
  }: CallLimit & { readonly intervalMs?: number | undefined } = {}): AsyncGenerator<ClusterStatus, void> {
    const isOver = (): boolean => signal?.aborted === true;
    while (!isOver()) {
      const begunMs = performance.now();
      const status = await this.status({ limitMs, signal }).catch((error: unknown) => {
        if (isOver()) return undefined;
        throw error;
      });
      if (status === undefined) return;
      yield status;
      await pause(Math.max(0, begunMs + intervalMs - performance.now()), signal);
    }
  }

  /**
   * Asks the leader to step down, for `to` or for its heir. Resolves when it has, and another leader was heard, or none
   * for an election timeout. The leader's work ends first, which takes its time: its answer is awaited for `limitMs`,
   * by default 60000.
   * @throws GraftError `NO_LEADER` when nobody leads; `STEP_DOWN_OFF` when the leader does not allow it; `NOT_LEADER` when
   *   it has just stopped leading; `NO_HEIR` when nobody can take over, or not `to`; `NO_SUCCESSOR` when nobody did;
   *   `NO_ANSWER` when the leader does not answer in time: whether it steps down is unknown then; `INVALID_ID`;
   *   `INVALID_OPTION`; and as {@link ClusterClient.status} does.
   */
  async stepDown({ to, limitMs = STEP_DOWN_LIMIT_MS, signal }: StepDownRequest = {}): Promise<StepDownResult> {
    const heir = to === undefined ? undefined : parseNodeId(to, 'to');
    checkLimit(limitMs);
    const { leader, missing } = await this.status({ limitMs: Math.min(limitMs, STATUS_LIMIT_MS), signal });
    if (leader === undefined) {
      const silent = missing.length === 0 ? '' : `; no answer from ${missing.join(', ')}`;
      throw new GraftError('NO_LEADER', `nobody leads cluster ${this.#cluster}, as far as its nodes tell${silent}`);
    }
    if (leader === heir) throw new GraftError('INVALID_OPTION', `to is ${describe(to)}, which leads already`);
    return await this.#stepDown(leader, heir, { limitMs, signal });
  }

  /** Closes the connections that the inquirer opened. */
  close(): Promise<void> {
    return this.#inquirer.close();
  }

  /** Does the same as {@link ClusterClient.close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #stepDown(leader: NodeId, to: NodeId | undefined, patience: CallLimit): Promise<StepDownResult> {
    let answer: NodeReport | NodeRefusal | undefined;
    let failure: AskFailure | undefined;
    const hear = (arrived: NodeReport | NodeRefusal, end: () => void): void => {
      if (arrived.id !== leader || answer !== undefined) return;
      answer = arrived;
      end();
    };
    await this.#ask({ inquiry: 'stepDown', of: leader, to }, patience, hear, (failed, end) => {
      if (failed.of !== leader) return;
      failure = failed;
      end();
    });
    if (answer === undefined) {
      if (failure?.mayBeTaken === false) {
        throw new GraftError('DRIVER_FAILED', `${leader} cannot be asked to step down: ${failure.reason}`);
      }
      const why = failure?.reason ?? `no answer came within ${patience.limitMs} ms: it may be ending its work still`;
      throw new GraftError('NO_ANSWER', `${leader} was asked to step down, and ${why}; see status()`);
    }
    if (isRefusal(answer)) throw new GraftError(CODES[answer.error], answer.message);
    return { from: leader, to: answer.leader, term: answer.term };
  }

  /** Resolves when `hear` has called `end`, or when the time is over. */
  async #ask(
    { inquiry, of, to }: Asking,
    { limitMs, signal }: CallLimit,
    hear: (answer: NodeReport | NodeRefusal, end: () => void) => void,
    fail?: (failure: AskFailure, end: () => void) => void,
  ): Promise<void> {
    const cluster = this.#cluster;
    checkLimit(limitMs);
    await this.#inquirer.open(signal);
    signal?.throwIfAborted();
    const over = new AbortController();
    // One listener for each question. That is no leak, however many there are.
    setMaxListeners(0, over.signal);
    await new Promise<void>((resolve, reject) => {
      const end = (): void => {
        over.abort();
        resolve();
      };
      const limit = new TimeLimit(limitMs, end);
      over.signal.addEventListener('abort', () => limit.end(), { once: true });
      signal?.addEventListener('abort', end, { once: true, signal: over.signal });
      const arrive = (arrival: Arrival): void => {
        const answer = readArrival(arrival, cluster);
        if (answer !== undefined) hear(answer, end);
      };
      try {
        this.#inquirer.ask({ cluster, inquiry, of, body: { to } }, arrive, over.signal, (failure) =>
          fail?.(failure, end),
        );
      } catch (error) {
        over.abort();
        reject(error);
      }
    });
    signal?.throwIfAborted();
  }
}

interface Asking {
  readonly inquiry: 'status' | 'stepDown';
  readonly of: NodeId | undefined;
  readonly to: NodeId | undefined;
}

const CODES = {
  malformed: 'DRIVER_FAILED',
  stepDownOff: 'STEP_DOWN_OFF',
  notLeader: 'NOT_LEADER',
  noHeir: 'NO_HEIR',
  noSuccessor: 'NO_SUCCESSOR',
  failed: 'DRIVER_FAILED',
} as const satisfies Record<RefusalReason, GraftErrorCode>;

function checkLimit(limitMs: unknown): asserts limitMs is number {
  // Timers take no longer delay. A longer one would end at once.
  if (typeof limitMs === 'number' && limitMs >= 1 && limitMs <= MAX_TIMER_MS) return;
  throw new GraftError('INVALID_OPTION', `limitMs is ${describe(limitMs)}: give milliseconds from 1 to 2^31 - 1`);
}

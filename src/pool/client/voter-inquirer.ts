import { randomInt } from 'node:crypto';
import { GraftError } from '../../base/errors.js';
import { parseNodeId } from '../../base/names.js';
import type { CommandCall } from '../../cli/command.js';
import { natsSource } from '../../cli/flags/nats-flags.js';
import type { ElectionName, PoolName, Session } from '../../core/pool/ids.js';
import { pause } from '../../runtime/timeouts.js';
import { NatsRpcDriver } from '../../transport/nats/nats-rpc-driver.js';
import type { Report } from '../../wire/pool/control.js';
import { PoolChannel } from '../transport/pool-channel.js';
import { AMONG_VOTERS, toMember, toVoters } from '../transport/subjects.js';
import type { AskingLimits, PoolInquirer } from './pool-inquirer.js';
import { overviewOf, type PoolOverview } from './pool-overview.js';
import { VoterReports } from './voter-reports.js';

const GREATEST_ASKER = 2 ** 48 - 1;

/** Asks the voters about one pool or about themselves, and asks members to step down. It is no member and no voter. */
export class VoterInquirer implements PoolInquirer {
  readonly #pool: PoolName | undefined;
  #asker: Session = 1;
  #channel: PoolChannel | undefined;
  #hear: (report: Report) => void = () => undefined;
  /** The last error of the driver. */
  #obstacle: GraftError | undefined;

  private constructor(pool: PoolName | undefined) {
    this.#pool = pool;
  }

  /**
   * Opens the connection. Rejects with `DRIVER_*` when nobody can be asked.
   * @param pool the pool to ask about; `undefined` to ask the voters about themselves.
   */
  static async open({ given, env, signal }: CommandCall, pool: PoolName | undefined): Promise<VoterInquirer> {
    const inquirer = new VoterInquirer(pool);
    // Each inquirer draws a number. Answers to other people have other numbers.
    inquirer.#asker = randomInt(1, GREATEST_ASKER);
    const note = (error: GraftError): void => {
      inquirer.#obstacle = error;
    };
    inquirer.#channel = await PoolChannel.open({
      driver: new NatsRpcDriver(await natsSource(given, env, 'graft')),
      id: parseNodeId('graft'),
      subjects: [pool === undefined ? AMONG_VOTERS : toMember(pool, inquirer.#asker)],
      receive: (message) => {
        if (message.kind === 'report' && message.asker === inquirer.#asker) inquirer.#hear(message);
        return true;
      },
      report: note,
      ended: note,
      signal,
    });
    return inquirer;
  }

  /**
   * Asks the voters. Resolves as soon as all have answered, and after `limitMs` at the latest.
   * @throws GraftError `DRIVER_FAILED` when none has answered.
   */
  async ask({ limitMs, signal }: AskingLimits, election?: ElectionName): Promise<readonly Report[]> {
    const reports = new VoterReports();
    const all = new AbortController();
    this.#hear = (report) => {
      reports.take(report);
      if (reports.isComplete) all.abort();
    };
    this.#channel?.say(this.#pool === undefined ? AMONG_VOTERS : toVoters(this.#pool), {
      kind: 'question',
      asker: this.#asker,
      election,
    });
    await pause(limitMs, AbortSignal.any([all.signal, signal]));
    signal.throwIfAborted();
    if (reports.all.length > 0) return reports.all;
    throw new GraftError(
      'DRIVER_FAILED',
      this.#obstacle?.message ??
        `no voter has answered within ${limitMs} ms: see whether they run, and on these NATS servers. If JetStream keeps the votes, add --jetstream`,
    );
  }

  /** {@inheritDoc PoolInquirer.look} */
  async look(pool: PoolName, limits: AskingLimits, election?: ElectionName): Promise<PoolOverview> {
    return overviewOf(pool, await this.ask(limits, election));
  }

  /** The refusal of the server, if this user lacks a permission, such as the one to ask a member to step down. */
  get refusal(): GraftError | undefined {
    return this.#obstacle?.code === 'DRIVER_FAILED' ? this.#obstacle : undefined;
  }

  /** Asks a member to let another one lead. There is no answer: the voters know when it has happened. */
  askToStepDown(pool: PoolName, session: Session, election: ElectionName): void {
    this.#channel?.say(toMember(pool, session), { kind: 'stepDown', election });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#channel?.close();
  }
}

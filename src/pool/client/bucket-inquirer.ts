import { randomUUID } from 'node:crypto';
import type { GraftError } from '../../base/errors.js';
import { parseNodeId } from '../../base/names.js';
import type { CommandCall } from '../../cli/command.js';
import { jetstreamApiPrefix, natsSource } from '../../cli/flags/nats-flags.js';
import type { ElectionName, PoolName, Session } from '../../core/pool/ids.js';
import { pause } from '../../runtime/timeouts.js';
import { JetstreamBucketDriver, type ObservedBucket } from '../../transport/nats/jetstream/jetstream-bucket-driver.js';
import { decodeMemberReport, encodeRecord, MEMBERS_EAR, type MemberReport } from '../../wire/pool/bucket-json.js';
import { DEFAULT_BUCKET } from '../member/keeper.js';
import type { AskingLimits, PoolInquirer } from './pool-inquirer.js';
import { isAllLed, overviewOfMembers, type PoolOverview } from './pool-overview.js';

const LIMITS = { openTimeoutMs: 5_000, closeTimeoutMs: 1_000 };
/** The pause without an answer after which all members have answered, if every election has a leader. */
const QUIET_MS = 50;

/** Asks the members of a pool on JetStream, and the servers that keep its bucket. */
export class BucketInquirer implements PoolInquirer {
  readonly #ear = randomUUID();
  readonly #reports = new Map<Session, MemberReport>();
  #bucket: ObservedBucket | undefined;
  #refusal: GraftError | undefined;

  /** Opens the connection. Rejects with `DRIVER_*` when nobody can be asked. */
  static async open({ given, env, signal }: CommandCall, pool: PoolName): Promise<BucketInquirer> {
    const inquirer = new BucketInquirer();
    const apiPrefix = await jetstreamApiPrefix(given, env);
    const driver = new JetstreamBucketDriver(await natsSource(given, env, 'graft'), LIMITS, apiPrefix);
    const note = (error: GraftError): void => {
      if (error.code === 'DRIVER_FAILED') inquirer.#refusal = error;
    };
    inquirer.#bucket = await driver.observeBucket(
      {
        id: parseNodeId('graft'),
        bucket: parseNodeId(given.text('bucket') ?? DEFAULT_BUCKET, 'bucket'),
        scope: pool,
        subject: `graft-pool.${pool}`,
        ear: inquirer.#ear,
        answered: () => undefined,
        heard: () => undefined,
        told: (payload) => {
          const report = decodeMemberReport(payload);
          if (report !== undefined) inquirer.#reports.set(report.session, report);
        },
        report: note,
        ended: note,
      },
      signal,
    );
    return inquirer;
  }

  async look(pool: PoolName, { limitMs, signal }: AskingLimits): Promise<PoolOverview> {
    this.#reports.clear();
    const endMs = performance.now() + limitMs;
    const describing = this.#bucket?.describe();
    this.#bucket?.tell(MEMBERS_EAR, encodeRecord({ kind: 'rollCall', asker: this.#ear }));
    const bucket = (await describing) ?? { servers: [], trouble: undefined };
    for (;;) {
      const answered = this.#reports.size;
      await pause(QUIET_MS, signal);
      signal.throwIfAborted();
      if (this.#refusal !== undefined) throw this.#refusal;
      const overview = overviewOfMembers(pool, [...this.#reports.values()], bucket);
      const isLed = overview.elections.length > 0 && isAllLed(overview);
      if (performance.now() >= endMs || (isLed && answered === this.#reports.size)) return overview;
    }
  }

  get refusal(): GraftError | undefined {
    return this.#refusal;
  }

  askToStepDown(_pool: PoolName, session: Session, election: ElectionName): void {
    this.#bucket?.tell(MEMBERS_EAR, encodeRecord({ kind: 'stepDown', session, election }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#bucket?.close();
  }
}

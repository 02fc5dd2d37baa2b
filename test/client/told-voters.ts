import { connect, type NatsConnection } from 'nats';
import { parseNodeId } from '../../src/base/names.ts';
import { parseTimings, type Timings } from '../../src/base/timings.ts';
import { type Measured, NOTHING_MEASURED, type Spread } from '../../src/election/core/tuning/measured.ts';
import type { NodeReport } from '../../src/transport/control/node-report.ts';
import { VERSION } from '../../src/version.ts';

export const steady = (ms: number, count = 1000): Spread => ({
  ...{ count, p50Ms: ms, p99Ms: ms, recurringMs: ms, longestMs: ms },
});
/** The measurements of a leader in one data centre. */
export const FAST: Measured = { roundTrip: steady(1), eventLoopDelay: steady(5), persist: steady(2, 1) };

export interface Told {
  readonly leads?: boolean;
  readonly observer?: boolean;
  readonly timings?: Partial<Timings>;
  readonly measured?: Partial<Measured>;
}

/** The status that the voter `id` of the voters a, b and c tells. */
export function toldReport(
  id: string,
  { leads = false, observer = false, timings = {}, measured = {} }: Told = {},
): NodeReport {
  return {
    ...{
      id: parseNodeId(id),
      version: VERSION,
      voters: ['a', 'b', 'c'].map((voter) => parseNodeId(voter)),
      size: 3,
      term: 4,
    },
    ...{
      state: leads ? 'LEADER' : 'FOLLOWER',
      leader: parseNodeId(leads ? id : 'a'),
      isLeader: leads,
      leaseLeftMs: 0,
      heir: undefined,
    },
    ...{ priority: 1, observer, interop: false, incarnation: 1, host: undefined, pid: undefined, uptimeMs: 1 },
    ...{ errors: {}, roundTripMs: 1, work: 'none' },
    timings: parseTimings(timings),
    measured: { ...NOTHING_MEASURED, ...measured },
  };
}

/**
 * Answers the question for the status, over a real server, as the nodes of a cluster do, with reports that are given. So a
 * busy machine has no part in what is told.
 */
export class ToldVoters implements AsyncDisposable {
  readonly #connection: NatsConnection;

  private constructor(connection: NatsConnection) {
    this.#connection = connection;
  }

  static async start(url: string, cluster: string, reports: readonly NodeReport[]): Promise<ToldVoters> {
    const connection = await connect({ servers: url });
    for (const report of reports) {
      const answer = JSON.stringify({ v: 1, cluster, ...report });
      connection.subscribe(`graft.${cluster}.status`, { callback: (_error, message) => message.respond(answer) });
    }
    await connection.flush();
    return new ToldVoters(connection);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#connection.close();
  }
}

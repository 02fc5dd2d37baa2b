// A member of a pool, in a process of its own.

import { Pool } from '../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { nowUs } from '../processes/clock.ts';
import type { HistoryFile } from './history-file.ts';
import { LeaderDuties } from './leader-duties.ts';
import type { PoolMemberSettings } from './member-settings.ts';
import { type ProcessTools, runProcess } from './run-process.ts';

/** The election that is judged. */
const ELECTION = 'chaos';
/** Further elections, so that the voters have something to do. */
const OTHERS = Array.from({ length: 20 }, (_, index) => `other-${index + 1}`);
/** The number of shards in a pool on voters or PostgreSQL, and the time between two looks at their leases. */
const SHARDS = 200;
const LOOK_EVERY_MS = 50;

/** Without voters: as long as the promises of voters, so that the same faults are as hard. */
const PROMISE_MS = 500;

await runProcess(async (settings: PoolMemberSettings, tools) => {
  const backend = backendOf(settings, tools);
  const { history } = tools;
  /** The term of the newest event. The twin believes it. */
  let toldTerm: number | undefined;
  let pool: Pool | undefined;
  const leads = () => (settings.trustsEvents ? toldTerm : pool?.fencingToken(ELECTION));
  const duties = await LeaderDuties.begin(settings, { history, leads });
  const joined = await Pool.join({ name: 'chaos', member: settings.id, ...backend });
  pool = joined;
  joined.on('elected', ({ election, term }) => {
    if (election === ELECTION) toldTerm = term;
  });
  joined.on('deposed', ({ election }) => {
    if (election === ELECTION) toldTerm = undefined;
  });
  joined.on('asyncError', ({ code, message }) => history.say({ kind: 'error', code, message }));
  history.say({ kind: 'started' });
  const working = [
    joined.lead(ELECTION, duties.work),
    ...OTHERS.map((election) => joined.lead(election, untilAborted)),
    ...(settings.isOnJetstream ? [] : [leadShards(joined, history)]),
  ];
  return async () => {
    await joined.close();
    await Promise.all(working);
    await duties.end();
  };
});

function backendOf({ driver, isOnJetstream }: PoolMemberSettings, { rpc, connection }: ProcessTools) {
  if (driver.transport === 'postgres') return { postgres: driver.url, promiseMs: PROMISE_MS };
  if (!(rpc instanceof NatsRpcDriver)) throw new Error('pools go over NATS or PostgreSQL');
  return isOnJetstream ? { jetstream: connection, promiseMs: PROMISE_MS } : { rpc };
}

/** Leads a share of the shards until the pool closes, and writes down which. */
async function leadShards(pool: Pool, history: HistoryFile): Promise<void> {
  const working = new Set<{ readonly shard: number; readonly term: number; isLeader(): boolean }>();
  const looking = setInterval(() => {
    const atUs = nowUs();
    const led = [...working].filter((work) => work.isLeader()).map(({ shard, term }) => [shard, term] as const);
    if (led.length > 0) history.say({ kind: 'shards', atUs, untilUs: nowUs(), led });
  }, LOOK_EVERY_MS);
  await pool.lead({ shards: SHARDS }, async (work) => {
    working.add(work);
    await untilAborted(work);
    working.delete(work);
  });
  clearInterval(looking);
}

function untilAborted({ signal }: { readonly signal: AbortSignal }): Promise<void> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}

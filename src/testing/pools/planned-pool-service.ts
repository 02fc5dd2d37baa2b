import type { Pool } from '../../pool/member/pool.js';
import type { Clock } from '../../runtime/clock.js';
import { timePassed } from '../clock/time-passed.js';
import { drainingWork } from '../simulation/machine/draining-work.js';
import type { MemberPlan, PoolPlan } from './plan/pool-plan.js';
import type { PoolServiceFactory } from './pool-service.js';

/**
 * Makes the service of a drawn world. Each member wants to lead the elections of its plan, and its work needs some time
 * to end (rule P8, handover). Some members take part for a while only, and come back later.
 *
 * @param faultsLeftMs returns the time until the faults end, in milliseconds. All members are back by then, and stay.
 */
export function plannedPoolService({ members, shards }: PoolPlan, faultsLeftMs: () => number): PoolServiceFactory {
  return ({ id, clock }) => ({
    async run(pool) {
      const plan = members.find((member) => member.id === id);
      if (plan === undefined) return;
      const sharing = shards === undefined ? [] : [pool.lead({ shards }, drainingWork(clock, plan.drainMs))];
      const leading = plan.elections.map((election) => takePart({ pool, plan, clock, faultsLeftMs }, election));
      await Promise.all([...sharing, ...leading]);
    },
  });
}

interface Participant {
  readonly pool: Pool;
  readonly plan: MemberPlan;
  readonly clock: Clock;
  readonly faultsLeftMs: () => number;
}

async function takePart({ pool, plan, clock, faultsLeftMs }: Participant, election: string): Promise<void> {
  const { comesAndGoesMs, drainMs } = plan;
  const work = drainingWork(clock, drainMs);
  while (comesAndGoesMs !== undefined && faultsLeftMs() > 0) {
    const leaving = new AbortController();
    clock.setTimer(comesAndGoesMs, () => {
      if (faultsLeftMs() > 0) leaving.abort(leaving);
    });
    const reason = await pool.lead(election, work, { signal: leaving.signal }).catch((cause: unknown) => cause);
    // Otherwise the pool has closed.
    if (reason !== leaving) return;
    await timePassed(clock, Math.min(comesAndGoesMs, Math.max(0, faultsLeftMs())));
  }
  await pool.lead(election, work);
}

import { isPoolName, type PoolName, type Session } from '../../core/pool/ids.js';

/**
 * The subjects for members and voters. All subjects of a service begin with `graft-pool.` and the name of its pool. So
 * one permission is enough for it to take part in elections, and gives it no access to other pools. Voters have a
 * separate subject for messages to each other.
 *
 * | subject | who publishes | who listens |
 * |---|---|---|
 * | `graft-pool.<pool>.voters` | a member | every voter |
 * | `graft-pool.<pool>.member.<session>` | a voter | the member |
 * | `graft-voters` | a voter | every voter |
 */
const POOL_PREFIX = 'graft-pool';

/** The subject for messages between voters. */
export const AMONG_VOTERS = 'graft-voters';

/** The subjects on which voters listen to the members of all pools. */
export const OF_ALL_POOLS = `${POOL_PREFIX}.*.voters`;

/** Returns the subject for messages of a pool's members to all voters. */
export function toVoters(pool: PoolName): string {
  return `${POOL_PREFIX}.${pool}.voters`;
}

/** Returns the subject for messages of voters to one member. */
export function toMember(pool: PoolName, session: Session): string {
  return `${POOL_PREFIX}.${pool}.member.${session}`;
}

/** Returns the pool of a {@link toVoters} subject; `undefined` for any other subject. */
export function poolOf(subject: string): PoolName | undefined {
  const [prefix, pool, audience, ...rest] = subject.split('.');
  return prefix === POOL_PREFIX && audience === 'voters' && rest.length === 0 && isPoolName(pool) ? pool : undefined;
}

import type { PoolConfiguration } from './configuration.ts';

/** One candidacy after the beginning, and no fault but those of the network. */
const CALM = { terms: 1, voterCrashes: 0, memberCrashes: 0, stepDowns: 0 } as const;
/** Two members, and promises of two heartbeats. A timer fires in time. */
const BASE = { members: 2, promiseTicks: 2, lateTimers: false } as const;

/** Configurations that CI explores to the end. */
export const POOL_CONFIGURATIONS: readonly PoolConfiguration[] = [
  {
    ...BASE,
    name: 'pool-first-leader',
    purpose: 'two members want an election that nobody has led yet',
    voters: 2,
    begins: 'free',
    recovers: true,
    bounds: { ...CALM, frames: [3, 3] },
  },
  {
    ...BASE,
    name: 'pool-one-voter',
    purpose: 'a single voter crashes and restarts, with any part of its write on disk',
    voters: 1,
    begins: 'led',
    bounds: { ...CALM, frames: [2, 3], terms: 2, voterCrashes: 1 },
  },
  {
    ...BASE,
    name: 'pool-lost-votes',
    purpose: 'a single voter and a single member, and both may crash',
    voters: 1,
    members: 1,
    begins: 'free',
    bounds: { ...CALM, frames: [5], terms: 2, voterCrashes: 1, memberCrashes: 1 },
  },
  {
    ...BASE,
    name: 'pool-long-lease',
    purpose: 'a single voter, and a longer promise, so that answers may come late',
    voters: 1,
    promiseTicks: 3,
    begins: 'led',
    recovers: true,
    bounds: { ...CALM, frames: [2, 2] },
  },
  {
    ...BASE,
    name: 'pool-next-leader',
    purpose: 'one member leads, and another one may follow it',
    voters: 3,
    begins: 'led',
    recovers: true,
    bounds: { ...CALM, frames: [1, 2] },
  },
  {
    ...BASE,
    name: 'pool-voter-crash',
    purpose: 'a voter crashes and restarts, and all becomes well again',
    voters: 2,
    begins: 'led',
    recovers: true,
    bounds: { ...CALM, frames: [1, 2], voterCrashes: 1 },
  },
  {
    ...BASE,
    name: 'pool-member-crash',
    purpose: 'a member crashes, and comes back as a new session',
    voters: 2,
    begins: 'led',
    recovers: true,
    bounds: { ...CALM, frames: [1, 2], memberCrashes: 1 },
  },
  {
    ...BASE,
    name: 'pool-epochs',
    purpose: 'one of three voters has forgotten the leader, since its promise has ended',
    voters: 3,
    begins: 'led',
    lastVoter: 'forgetful',
    recovers: true,
    bounds: { ...CALM, frames: [1, 1] },
  },
  {
    ...BASE,
    name: 'pool-mending',
    purpose: 'one of three voters has voted in a newer term, for a member that lost',
    voters: 3,
    begins: 'led',
    lastVoter: 'ahead',
    recovers: true,
    bounds: { ...CALM, frames: [1, 1] },
  },
  {
    ...BASE,
    name: 'pool-handover',
    purpose: 'the leader steps down at any moment',
    voters: 2,
    begins: 'led',
    recovers: true,
    bounds: { ...CALM, frames: [2, 2], stepDowns: 1 },
  },
];

/** Configurations that are too large for CI. */
export const LARGE_POOL_CONFIGURATIONS: readonly PoolConfiguration[] = [
  {
    ...BASE,
    name: 'pool-late-timers',
    purpose: 'as pool-next-leader, with two voters and timers that fire at any later time',
    voters: 2,
    begins: 'led',
    lateTimers: true,
    recovers: true,
    bounds: { ...CALM, frames: [1, 2] },
  },
  {
    ...BASE,
    name: 'pool-one-of-three-crashes',
    purpose: 'one of three voters crashes and restarts at any moment',
    voters: 3,
    begins: 'led',
    bounds: { ...CALM, frames: [1, 1], voterCrashes: 1 },
  },
];

/** Tells whether a configuration is one of a pool, and not of a cluster of nodes. */
export function isPoolConfiguration(name: string): boolean {
  return name.startsWith('pool-');
}

/** Finds a configuration by its name. */
export function poolConfigurationNamed(name: string): PoolConfiguration {
  const all = [...POOL_CONFIGURATIONS, ...LARGE_POOL_CONFIGURATIONS];
  const found = all.find((configuration) => configuration.name === name);
  if (found !== undefined) return found;
  throw new Error(`there is no configuration ${name}: choose from ${all.map((one) => one.name).join(', ')}`);
}

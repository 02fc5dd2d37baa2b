import type { VoterDurableState } from '../../../../src/pool/core/voter/journal.ts';
import type { CoverageCondition } from '../../../../src/testing/engine/coverage.ts';
import type { PoolWorldEvent, PoolWorldView } from '../../../../src/testing/pools/events.ts';

/** The situations that a long run of worlds of pools must reach. */
export const POOL_COVERAGE: readonly CoverageCondition<PoolWorldEvent, PoolWorldView>[] = [
  {
    name: 'a lease runs out',
    source: 'rule P5',
    hears: ['deposed'],
    matches: (event) => event.kind === 'deposed' && event.reason === 'leaseExpired',
  },
  {
    // Another member leads an election soon after it was given up, so that it did not wait for a promise to end.
    name: 'an election is handed over',
    source: 'rule P8',
    hears: ['deposed', 'elected'],
    track() {
      const givenUpMs = new Map<string, number>();
      return (event, { nowMs, plan }) => {
        if (event.kind === 'deposed' && event.reason === 'gaveUp') givenUpMs.set(event.election, nowMs);
        if (event.kind !== 'elected') return false;
        return nowMs - (givenUpMs.get(event.election) ?? Number.NEGATIVE_INFINITY) < plan.promiseMs / 2;
      };
    },
  },
  {
    name: 'voters meet for the first time',
    source: 'rule P9',
    hears: ['durable'],
    track() {
      const unstarted = new Set<string>();
      return (event) => {
        if (event.kind !== 'durable') return false;
        if (!event.state.hasBegun) unstarted.add(event.by);
        return event.state.hasBegun && unstarted.delete(event.by) && !event.state.isNewcomer;
      };
    },
  },
  {
    name: 'a voter starts with votes on its disk',
    source: 'rules P1, P2',
    hears: ['durable', 'started'],
    track() {
      const voted = new Set<string>();
      return (event) => {
        if (event.kind === 'durable' && votesIn(event.state) > 0) voted.add(event.by);
        return event.kind === 'started' && voted.has(event.by);
      };
    },
  },
  {
    name: 'an election is forgotten',
    source: 'rule P2',
    hears: ['durable'],
    track() {
      const counts = new Map<string, number>();
      return (event) => {
        if (event.kind !== 'durable') return false;
        const votes = votesIn(event.state);
        const before = counts.get(event.by) ?? 0;
        counts.set(event.by, votes);
        return votes < before;
      };
    },
  },
  {
    name: 'a vote cannot be written',
    source: 'rule P1',
    hears: ['error'],
    matches: (event) => event.kind === 'error' && event.code === 'LOG_WRITE_FAILED',
  },
  {
    // A voter has voted in a newer term, for a member that lost, and stands by the leader nevertheless.
    name: 'a voter follows a leader of an older term than its vote',
    source: 'rule P6',
    hears: ['end'],
    matches: (_event, { voters, members }) => {
      const leaders = [...members.values()].flatMap((member) => member.status()?.elections ?? []);
      return [...voters.values()].some((voter) =>
        voter.status()?.pools[0]?.elections.some(({ election, term, standsBy }) => {
          const token = leaders.find((each) => each.election === election && each.role === 'leading')?.term;
          return standsBy?.leads === true && token !== undefined && token < term;
        }),
      );
    },
  },
  {
    name: 'a voter takes its seat with an empty disk',
    source: 'rule P9',
    hears: ['diskLost', 'durable'],
    track() {
      const lost = new Set<string>();
      return (event) => {
        if (event.kind === 'diskLost') lost.add(event.by);
        return event.kind === 'durable' && event.state.hasBegun && lost.delete(event.by);
      };
    },
  },
  {
    name: 'the voter of a lost machine is back, and still votes, after another one has its seat',
    source: 'rules P9, P10',
    hears: ['changeOver', 'end'],
    track() {
      let isReplaced = false;
      return (event, { voters }) => {
        if (event.kind === 'changeOver' && event.change.kind === 'loseMachine') isReplaced = true;
        if (event.kind !== 'end' || !isReplaced) return false;
        return [...voters.values()].some((voter) => voter.isRetired && voter.status()?.votes === true);
      };
    },
  },
  {
    name: 'a voter learns that it was replaced or removed',
    source: 'rule P9',
    hears: ['error'],
    matches: (event) => event.kind === 'error' && event.code === 'VOTER_REPLACED',
  },
  {
    name: 'three voters become five, and three again',
    source: 'rule P10',
    hears: ['changeOver'],
    track() {
      let wereFive = false;
      return (event, { plan }) => {
        if (event.kind !== 'changeOver' || plan.voters.length !== 3) return false;
        wereFive ||= event.voters === 5;
        return wereFive && event.voters === 3;
      };
    },
  },
  {
    name: 'a shard gets a leader while the voters change',
    source: 'rules P10, P12',
    hears: ['elected'],
    matches: (event, { pendingChange }) =>
      event.kind === 'elected' && pendingChange !== undefined && event.election.startsWith('shard.'),
  },
];

function votesIn(state: VoterDurableState): number {
  let votes = 0;
  for (const pool of state.pools()) votes += [...state.electionsOf(pool)].length;
  return votes;
}

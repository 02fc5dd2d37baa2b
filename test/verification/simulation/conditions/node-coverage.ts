import type { VoteResponse } from '../../../../src/base/messages.ts';
import type { State } from '../../../../src/base/states.ts';
import type { CoverageCondition } from '../../../../src/testing/engine/coverage.ts';
import type { WorldEvent, WorldView } from '../../../../src/testing/nodes/events.ts';

type Condition = CoverageCondition<WorldEvent, WorldView>;

/** Matches a node that leaves `from` for this reason. */
function leaves(from: State, reason: string) {
  const matches = (event: WorldEvent) => event.kind === 'stateChange' && event.from === from && event.reason === reason;
  return { hears: ['stateChange'], matches } as const;
}

const leaseExpires = leaves('LEADER', 'leaseExpired');

/** The vote response that an event sends, if it does. */
function sentVote(event: WorldEvent): VoteResponse | undefined {
  return event.kind === 'sent' && event.message.kind === 'voteResponse' ? event.message : undefined;
}

/** The number of messages at one instant that count as a burst. Only a frozen network causes one. */
const BURST = 12;

/** The situations that a long run of worlds of nodes must reach. */
export const NODE_COVERAGE: readonly Condition[] = [
  {
    // The designated successor takes over without a transfer.
    name: 'the heir is elected',
    source: 'rule 10',
    hears: ['sent', 'stateChange'],
    messages: ['voteRequest', 'heartbeat'],
    track() {
      const transfers = new Set<string>();
      let heir: string | undefined;
      let heirTerm = 0;
      return (event) => {
        if (event.kind === 'stateChange') {
          const { to, by, term } = event;
          return to === 'LEADER' && by === heir && term > heirTerm && !transfers.has(`${by} ${term}`);
        }
        if (event.kind !== 'sent') return false;
        const { message, from } = event;
        if (message.kind === 'voteRequest' && message.transferTerm > 0) transfers.add(`${from} ${message.term}`);
        if (message.kind === 'heartbeat' && message.heir !== undefined && message.term >= heirTerm) {
          heir = message.heir;
          heirTerm = message.term;
        }
        return false;
      };
    },
  },
  {
    name: 'leadership is handed over',
    source: 'rule 9',
    hears: ['sent', 'stateChange'],
    messages: ['voteRequest'],
    track() {
      const transfers = new Set<string>();
      return (event) => {
        if (event.kind === 'sent' && event.message.kind === 'voteRequest' && event.message.transferTerm > 0) {
          transfers.add(`${event.from} ${event.message.term}`);
        }
        return event.kind === 'stateChange' && event.to === 'LEADER' && transfers.has(`${event.by} ${event.term}`);
      };
    },
  },
  {
    name: 'TimeoutNow is lost',
    source: 'rule 9',
    hears: ['lost'],
    messages: ['timeoutNow'],
    matches: (event) => event.kind === 'lost' && event.message.kind === 'timeoutNow',
  },
  {
    name: 'a hand-over turns to another heir',
    source: 'rule 9',
    hears: ['sent'],
    messages: ['timeoutNow'],
    track() {
      const firstTargets = new Map<string, string>();
      return (event) => {
        if (event.kind !== 'sent' || event.message.kind !== 'timeoutNow') return false;
        const transfer = `${event.from} ${event.message.term}`;
        if (!firstTargets.has(transfer)) firstTargets.set(transfer, event.to);
        return firstTargets.get(transfer) !== event.to;
      };
    },
  },
  {
    name: 'leadership is given up and nobody takes it',
    source: 'rule 9',
    hears: ['callEnded'],
    matches: (event) => event.kind === 'callEnded' && event.outcome === 'NO_SUCCESSOR',
  },
  {
    name: 'two campaign in one term',
    source: 'rules 5, 6',
    hears: ['sent'],
    messages: ['voteRequest'],
    track() {
      const candidates = new Map<number, Set<string>>();
      return (event) => {
        if (event.kind !== 'sent' || event.message.kind !== 'voteRequest') return false;
        const ofTerm = candidates.get(event.message.term) ?? new Set<string>();
        if (ofTerm.has(event.from)) return false;
        candidates.set(event.message.term, ofTerm.add(event.from));
        return ofTerm.size === 2;
      };
    },
  },
  { name: 'a candidacy runs out', source: 'rule 5', ...leaves('CANDIDATE', 'electionTimeout') },
  { name: 'a candidate follows the winner', source: 'diss. 3.4', ...leaves('CANDIDATE', 'heardLeader') },
  {
    name: 'a pre-vote is refused',
    source: 'rule 6',
    hears: ['sent'],
    messages: ['voteResponse'],
    matches(event) {
      const vote = sentVote(event);
      return vote?.preVote === true && !vote.granted;
    },
  },
  {
    name: 'a vote is refused for a leader that was heard',
    source: 'rule 7',
    hears: ['sent'],
    messages: ['voteResponse'],
    matches(event) {
      const vote = sentVote(event);
      return vote?.preVote === false && !vote.granted && vote.retryAfterMs > 0;
    },
  },
  {
    name: 'a candidate is refused for its position',
    source: 'rule 13',
    hears: ['positionRefused'],
    matches: (event) => event.kind === 'positionRefused',
  },
  {
    name: 'a voter with a replaced disk waits',
    source: 'rule 7',
    hears: ['diskReplaced', 'sent'],
    messages: ['voteResponse'],
    track() {
      const replaced = new Set<string>();
      return (event, { plan }) => {
        if (event.kind === 'diskReplaced') replaced.add(event.by);
        if (event.kind !== 'sent' || event.message.kind !== 'voteResponse' || !replaced.has(event.from)) return false;
        // The first vote that it grants ends the wait.
        if (event.message.granted) replaced.delete(event.from);
        return event.message.retryAfterMs > plan.timings.electionTimeoutMinMs;
      };
    },
  },
  { name: 'a lease runs out', source: 'rule 8', ...leaseExpires },
  {
    name: 'a lease runs out while its leader stands still',
    source: 'rule 8',
    hears: ['resumed', 'stateChange'],
    track() {
      const resumedAtMs = new Map<string, number>();
      return (event, { nowMs }) => {
        if (event.kind === 'resumed') resumedAtMs.set(event.by, nowMs);
        return event.kind === 'stateChange' && leaseExpires.matches(event) && resumedAtMs.get(event.by) === nowMs;
      };
    },
  },
  {
    name: 'a lease is ended by wall time',
    source: 'rule 8',
    hears: ['wallClockSet', 'stateChange'],
    track() {
      const jumpedAtMs = new Map<string, number>();
      return (event, { nowMs, plan: { timings } }) => {
        if (event.kind === 'wallClockSet' && event.ms > timings.electionTimeoutMinMs) jumpedAtMs.set(event.by, nowMs);
        if (event.kind !== 'stateChange' || !leaseExpires.matches(event)) return false;
        return nowMs - (jumpedAtMs.get(event.by) ?? Number.NEGATIVE_INFINITY) <= timings.heartbeatIntervalMs;
      };
    },
  },
  { name: 'a newer term deposes a leader', source: 'rules 8, 11', ...leaves('LEADER', 'newerTerm') },
  {
    name: 'a stale leader is told of a newer term',
    source: 'rule 11',
    hears: ['sent'],
    messages: ['heartbeatResponse'],
    matches(event, { plan }) {
      if (event.kind !== 'sent' || event.message.kind !== 'heartbeatResponse') return false;
      return event.message.round === 0 && plan.harm !== 'surplusVoters';
    },
  },
  {
    // A node sends heartbeats, but never becomes LEADER.
    name: 'a vote is won and no lease comes of it',
    source: 'rule 8',
    hears: ['sent', 'stateChange'],
    messages: ['heartbeat'],
    track() {
      const winners = new Set<string>();
      return (event) => {
        if (event.kind === 'sent' && event.message.kind === 'heartbeat') winners.add(event.from);
        if (event.kind !== 'stateChange' || !winners.delete(event.by)) return false;
        return event.from === 'CANDIDATE' && event.to !== 'LEADER';
      };
    },
  },
  {
    name: 'a node outlives a write that fails',
    source: 'rule 1',
    hears: ['saveFailed', 'started', 'durable'],
    track() {
      const failed = new Set<string>();
      return (event) => {
        if (event.kind === 'saveFailed') failed.add(event.by);
        if (event.kind === 'started') failed.delete(event.by);
        return event.kind === 'durable' && failed.delete(event.by);
      };
    },
  },
  { name: 'a failed write ends a candidacy', source: 'rule 1', ...leaves('CANDIDATE', 'persistFailed') },
  {
    name: 'a vote is written and its process dies before it is sent',
    source: 'rule 1',
    hears: ['durable', 'sent', 'crashed'],
    messages: ['voteRequest', 'voteResponse'],
    track() {
      const unsentTerms = new Map<string, number>();
      return (event) => {
        if (event.kind === 'durable') {
          if (event.state.votedFor === undefined) unsentTerms.delete(event.by);
          else unsentTerms.set(event.by, event.state.term);
        } else if (event.kind === 'sent' && unsentTerms.get(event.from) === event.message.term) {
          if (event.message.kind === 'voteRequest' || sentVote(event)?.granted) unsentTerms.delete(event.from);
        }
        return event.kind === 'crashed' && unsentTerms.delete(event.by);
      };
    },
  },
  {
    name: 'a vote is given again after a restart',
    source: 'rule 1',
    hears: ['started', 'sent'],
    messages: ['voteResponse'],
    track() {
      // The candidate and term of each voter's last vote, in its current process and in an earlier one.
      const current = new Map<string, string>();
      const earlier = new Map<string, string>();
      return (event) => {
        if (event.kind === 'started') {
          const vote = current.get(event.by);
          if (vote !== undefined) earlier.set(event.by, vote);
          current.delete(event.by);
        }
        const response = sentVote(event);
        if (event.kind !== 'sent' || !response?.granted || response.preVote) return false;
        const vote = `${event.to} ${response.term}`;
        current.set(event.from, vote);
        return earlier.get(event.from) === vote && earlier.delete(event.from);
      };
    },
  },
  {
    name: 'what was held arrives in one burst',
    source: 'rule 8; docs/internals/election.md, section 2',
    hears: ['delivered'],
    track() {
      const lastAtMs = new Map<string, number>();
      const counts = new Map<string, number>();
      return (event, { nowMs }) => {
        if (event.kind !== 'delivered') return false;
        const count = lastAtMs.get(event.to) === nowMs ? (counts.get(event.to) ?? 0) + 1 : 1;
        lastAtMs.set(event.to, nowMs);
        counts.set(event.to, count);
        return count === BURST;
      };
    },
  },
  {
    name: 'a message arrives from a term long gone',
    source: 'rules 6, 8, 11',
    hears: ['delivered'],
    matches: (event, { members }) =>
      event.kind === 'delivered' && event.message.term + 2 <= (members.get(event.to)?.term ?? 0),
  },
  {
    name: 'surplus voters are seen',
    source: 'rule 3',
    hears: ['error'],
    matches: (event) => event.kind === 'error' && event.code === 'TOO_MANY_VOTERS',
  },
];

import type { HearerOf, MessageKindOf, Occurrence } from '../engine/monitor.js';
import type { WorldEvent, WorldView } from './events.js';
import { expectsSurplusVoters } from './plan.js';

/** Makes all events that must happen in some worlds, for one world. */
export function allSometimes(): readonly Sometimes[] {
  return [
    new ElectionByHeir(),
    new ElectionByTransfer(),
    new LostTransfer(),
    new HeirPassedOver(),
    new NobodyTakesOver(),
    new SplitVote(),
    new CandidacyRunsOut(),
    new CandidateFollows(),
    new RefusedPreVote(),
    new RefusalForALeader(),
    new RefusalByPosition(),
    new RefusalOfANewLog(),
    new LeaseExpired(),
    new LeaseEndedWhileStopped(),
    new LeaseEndedByWallTime(),
    new LeaderDeposed(),
    new StaleLeaderTold(),
    new VoteWithoutLease(),
    new WriteFailed(),
    new WriteFailureEndsACandidacy(),
    new CrashBeforeTheVoteWasSeen(),
    new VoteKeptOverARestart(),
    new Burst(),
    new LateWord(),
    new SurplusVotersSeen(),
  ];
}

/**
 * An event that must happen in some of the worlds of a run. Otherwise the run has tested nothing of the rules that the
 * event is about. Each world has its own counter. A run adds them up, and fails if a sum is 0.
 */
export abstract class SometimesOf<Event extends Occurrence, World> implements HearerOf<Event, World> {
  /** Its name in reports and in the documentation. */
  abstract readonly name: string;
  /** The rules that it is about. */
  abstract readonly source: string;
  abstract readonly hears: readonly Event['kind'][];
  /** The kinds of messages that are wanted, of all that are sent, delivered or lost. Default: all. */
  readonly messages?: readonly MessageKindOf<Event>[];
  #count = 0;

  /** The number of times that it has happened. */
  get count(): number {
    return this.#count;
  }

  /** Counts the event if it is the one that must happen. */
  hear(event: Event, world: World): void {
    if (this.happensIn(event, world)) this.#count += 1;
  }

  protected abstract happensIn(event: Event, world: World): boolean;
}

/** An event that must happen in some of the worlds of nodes. */
export abstract class Sometimes extends SometimesOf<WorldEvent, WorldView> {}

/** The number of messages at one instant that make a burst. */
const BURST = 12;

/** A node receives many messages at one instant. Only a network that was frozen causes that. */
export class Burst extends Sometimes {
  readonly name = 'what was held arrives in one burst';
  readonly source = 'rule 8; docs/internals/election.md, section 2';
  readonly hears = ['delivered'] as const;
  readonly #atMs = new Map<string, number>();
  readonly #arrived = new Map<string, number>();

  protected happensIn(event: WorldEvent, world: WorldView): boolean {
    if (event.kind !== 'delivered') return false;
    const { to } = event;
    const arrived = this.#atMs.get(to) === world.nowMs ? (this.#arrived.get(to) ?? 0) + 1 : 1;
    this.#atMs.set(to, world.nowMs);
    this.#arrived.set(to, arrived);
    return arrived === BURST;
  }
}

/** A candidate gets neither enough votes nor enough refusals in time. */
export class CandidacyRunsOut extends Sometimes {
  readonly name = 'a candidacy runs out';
  readonly source = 'rule 5';
  readonly hears = ['stateChange'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'stateChange' && event.from === 'CANDIDATE' && event.reason === 'electionTimeout';
  }
}

/** A candidate hears a leader of its term, or of a newer one. */
export class CandidateFollows extends Sometimes {
  readonly name = 'a candidate follows the winner';
  readonly source = 'diss. 3.4';
  readonly hears = ['stateChange'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'stateChange' && event.from === 'CANDIDATE' && event.reason === 'heardLeader';
  }
}

/** A process dies after its vote has reached the disk, and before anybody was told of it. */
export class CrashBeforeTheVoteWasSeen extends Sometimes {
  readonly name = 'a vote is written and its process dies before it is sent';
  readonly source = 'rule 1';
  readonly hears = ['durable', 'sent', 'crashed'] as const;
  override readonly messages = ['voteRequest', 'voteResponse'] as const;
  /** By voter, the term of the vote on its disk that nobody was told of. */
  readonly #unseen = new Map<string, number>();

  protected happensIn(event: WorldEvent): boolean {
    switch (event.kind) {
      case 'durable':
        if (event.state.votedFor === undefined) this.#unseen.delete(event.by);
        else this.#unseen.set(event.by, event.state.term);
        return false;
      case 'sent': {
        const { message, from } = event;
        const shows = message.kind === 'voteRequest' || (message.kind === 'voteResponse' && message.granted);
        if (shows && this.#unseen.get(from) === message.term) this.#unseen.delete(from);
        return false;
      }
      default:
        return event.kind === 'crashed' && this.#unseen.delete(event.by);
    }
  }
}

/** The voter that the last leader has named takes over, without being asked to. */
export class ElectionByHeir extends Sometimes {
  readonly name = 'the heir is elected';
  readonly source = 'rule 10';
  readonly hears = ['sent', 'stateChange'] as const;
  override readonly messages = ['voteRequest', 'heartbeat'] as const;
  /** The heir that the newest leader has named. */
  #heir: string | undefined;
  #term = 0;
  /** Campaigns that an outgoing leader asked for. */
  readonly #asked = new Set<string>();

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind === 'stateChange') {
      const { to, by, term } = event;
      return to === 'LEADER' && by === this.#heir && term > this.#term && !this.#asked.has(`${by} ${term}`);
    }
    if (event.kind !== 'sent') return false;
    const { message, from } = event;
    if (message.kind === 'voteRequest' && message.transferTerm > 0) this.#asked.add(`${from} ${message.term}`);
    if (message.kind === 'heartbeat' && message.heir !== undefined && message.term >= this.#term) {
      this.#heir = message.heir;
      this.#term = message.term;
    }
    return false;
  }
}

/** A voter that the outgoing leader asked to take over leads the very next term. */
export class ElectionByTransfer extends Sometimes {
  readonly name = 'leadership is handed over';
  readonly source = 'rule 9';
  readonly hears = ['sent', 'stateChange'] as const;
  override readonly messages = ['voteRequest'] as const;
  readonly #asked = new Set<string>();

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind === 'stateChange') return event.to === 'LEADER' && this.#asked.has(`${event.by} ${event.term}`);
    if (event.kind !== 'sent' || event.message.kind !== 'voteRequest') return false;
    if (event.message.transferTerm > 0) this.#asked.add(`${event.from} ${event.message.term}`);
    return false;
  }
}

/** The first heir does not take over, so TimeoutNow goes to another voter. */
export class HeirPassedOver extends Sometimes {
  readonly name = 'a hand-over turns to another heir';
  readonly source = 'rule 9';
  readonly hears = ['sent'] as const;
  override readonly messages = ['timeoutNow'] as const;
  readonly #firstHeir = new Map<string, string>();

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind !== 'sent' || event.message.kind !== 'timeoutNow') return false;
    const { from, to, message } = event;
    const handover = `${from} ${message.term}`;
    const first = this.#firstHeir.get(handover);
    if (first === undefined) this.#firstHeir.set(handover, to);
    return first !== undefined && first !== to;
  }
}

/** A message arrives that is two or more terms older than its receiver's. */
export class LateWord extends Sometimes {
  readonly name = 'a message arrives from a term long gone';
  readonly source = 'rules 6, 8, 11';
  readonly hears = ['delivered'] as const;

  protected happensIn(event: WorldEvent, world: WorldView): boolean {
    if (event.kind !== 'delivered') return false;
    return event.message.term + 2 <= (world.members.get(event.to)?.term ?? 0);
  }
}

/** A leader that still holds its lease hears of a newer term, and becomes a follower. */
export class LeaderDeposed extends Sometimes {
  readonly name = 'a newer term deposes a leader';
  readonly source = 'rules 8, 11';
  readonly hears = ['stateChange'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'stateChange' && event.from === 'LEADER' && event.reason === 'newerTerm';
  }
}

/** A leader stops leading because its wall clock was set forward by more than a lease. */
export class LeaseEndedByWallTime extends Sometimes {
  readonly name = 'a lease is ended by wall time';
  readonly source = 'rule 8';
  readonly hears = ['wallClockSet', 'stateChange'] as const;
  readonly #setAtMs = new Map<string, number>();

  protected happensIn(event: WorldEvent, world: WorldView): boolean {
    const { electionTimeoutMinMs, heartbeatIntervalMs } = world.plan.timings;
    if (event.kind === 'wallClockSet' && event.ms > electionTimeoutMinMs) this.#setAtMs.set(event.by, world.nowMs);
    if (event.kind !== 'stateChange' || event.from !== 'LEADER' || event.reason !== 'leaseExpired') return false;
    const setAtMs = this.#setAtMs.get(event.by);
    return setAtMs !== undefined && world.nowMs - setAtMs <= heartbeatIntervalMs;
  }
}

/** A leader is stopped for longer than its lease, and notices when it goes on. */
export class LeaseEndedWhileStopped extends Sometimes {
  readonly name = 'a lease runs out while its leader stands still';
  readonly source = 'rule 8';
  readonly hears = ['resumed', 'stateChange'] as const;
  readonly #resumedAtMs = new Map<string, number>();

  protected happensIn(event: WorldEvent, world: WorldView): boolean {
    if (event.kind === 'resumed') this.#resumedAtMs.set(event.by, world.nowMs);
    if (event.kind !== 'stateChange' || event.from !== 'LEADER' || event.reason !== 'leaseExpired') return false;
    return this.#resumedAtMs.get(event.by) === world.nowMs;
  }
}

/** A leader stops leading because no quorum answers it in time. */
export class LeaseExpired extends Sometimes {
  readonly name = 'a lease runs out';
  readonly source = 'rule 8';
  readonly hears = ['stateChange'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'stateChange' && event.from === 'LEADER' && event.reason === 'leaseExpired';
  }
}

/** TimeoutNow is lost on its way to the heir, and has to be repeated. */
export class LostTransfer extends Sometimes {
  readonly name = 'TimeoutNow is lost';
  readonly source = 'rule 9';
  readonly hears = ['lost'] as const;
  override readonly messages = ['timeoutNow'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'lost' && event.message.kind === 'timeoutNow';
  }
}

/** A handover ends without a successor, and the caller is told so. */
export class NobodyTakesOver extends Sometimes {
  readonly name = 'leadership is given up and nobody takes it';
  readonly source = 'rule 9';
  readonly hears = ['callEnded'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'callEnded' && event.outcome === 'NO_SUCCESSOR';
  }
}

/** A voter's application refuses a candidate whose position is lower than its own. */
export class RefusalByPosition extends Sometimes {
  readonly name = 'a candidate is refused for its position';
  readonly source = 'rule 13';
  readonly hears = ['positionRefused'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'positionRefused';
  }
}

/** A voter refuses a vote because of a promise, and says how long the promise lasts. */
export class RefusalForALeader extends Sometimes {
  readonly name = 'a vote is refused for a leader that was heard';
  readonly source = 'rule 7';
  readonly hears = ['sent'] as const;
  override readonly messages = ['voteResponse'] as const;

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind !== 'sent' || event.message.kind !== 'voteResponse') return false;
    const { preVote, granted, retryAfterMs } = event.message;
    return !preVote && !granted && retryAfterMs > 0;
  }
}

/** A voter with a new disk refuses a vote, since the lost disk may have held one. */
export class RefusalOfANewLog extends Sometimes {
  readonly name = 'a voter with a replaced disk waits';
  readonly source = 'rule 7';
  readonly hears = ['diskReplaced', 'sent'] as const;
  override readonly messages = ['voteResponse'] as const;
  readonly #replaced = new Set<string>();

  protected happensIn(event: WorldEvent, world: WorldView): boolean {
    if (event.kind === 'diskReplaced') this.#replaced.add(event.by);
    if (event.kind !== 'sent' || event.message.kind !== 'voteResponse' || !this.#replaced.has(event.from)) return false;
    const { granted, retryAfterMs } = event.message;
    // The first vote that it gives ends the wait.
    if (granted) this.#replaced.delete(event.from);
    return retryAfterMs > world.plan.timings.electionTimeoutMinMs;
  }
}

/** A voter refuses a pre-vote, because the asker is behind or because of a promise. */
export class RefusedPreVote extends Sometimes {
  readonly name = 'a pre-vote is refused';
  readonly source = 'rule 6';
  readonly hears = ['sent'] as const;
  override readonly messages = ['voteResponse'] as const;

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind !== 'sent' || event.message.kind !== 'voteResponse') return false;
    return event.message.preVote && !event.message.granted;
  }
}

/** Two voters campaign in the same term, so that the votes may split. */
export class SplitVote extends Sometimes {
  readonly name = 'two campaign in one term';
  readonly source = 'rules 5, 6';
  readonly hears = ['sent'] as const;
  override readonly messages = ['voteRequest'] as const;
  readonly #candidates = new Map<number, string>();

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind !== 'sent' || event.message.kind !== 'voteRequest') return false;
    const { from, message } = event;
    const first = this.#candidates.get(message.term);
    if (first === undefined) this.#candidates.set(message.term, from);
    if (first === undefined || first === from || first === '') return false;
    // Each term counts once.
    this.#candidates.set(message.term, '');
    return true;
  }
}

/** A node answers a heartbeat of an old term with the newer term, and promises nothing. */
export class StaleLeaderTold extends Sometimes {
  readonly name = 'a stale leader is told of a newer term';
  readonly source = 'rule 11';
  readonly hears = ['sent'] as const;
  override readonly messages = ['heartbeatResponse'] as const;

  protected happensIn(event: WorldEvent, { plan }: WorldView): boolean {
    return (
      event.kind === 'sent' &&
      event.message.kind === 'heartbeatResponse' &&
      event.message.round === 0 &&
      !expectsSurplusVoters(plan)
    );
  }
}

/** A node reports that more voters are alive than the cluster's size. */
export class SurplusVotersSeen extends Sometimes {
  readonly name = 'surplus voters are seen';
  readonly source = 'rule 3';
  readonly hears = ['error'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'error' && event.code === 'TOO_MANY_VOTERS';
  }
}

/** A voter dies, starts again in the same term, and gives the same candidate its vote again. */
export class VoteKeptOverARestart extends Sometimes {
  readonly name = 'a vote is given again after a restart';
  readonly source = 'rule 1';
  readonly hears = ['started', 'sent'] as const;
  override readonly messages = ['voteResponse'] as const;
  /** By voter, the candidate and the term of the last vote of its former process. */
  readonly #before = new Map<string, string>();
  readonly #now = new Map<string, string>();

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind === 'started') {
      const vote = this.#now.get(event.by);
      if (vote !== undefined) this.#before.set(event.by, vote);
      this.#now.delete(event.by);
      return false;
    }
    if (event.kind !== 'sent' || event.message.kind !== 'voteResponse') return false;
    const { message, from, to } = event;
    if (!message.granted || message.preVote) return false;
    const vote = `${to} ${message.term}`;
    this.#now.set(from, vote);
    if (this.#before.get(from) !== vote) return false;
    this.#before.delete(from);
    return true;
  }
}

/** A node has the votes of a quorum and sends heartbeats, but never shows LEADER. */
export class VoteWithoutLease extends Sometimes {
  readonly name = 'a vote is won and no lease comes of it';
  readonly source = 'rule 8';
  readonly hears = ['sent', 'stateChange'] as const;
  override readonly messages = ['heartbeat'] as const;
  /** By node, the term in which it acts as a leader. */
  readonly #acts = new Map<string, number>();

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind === 'sent') {
      if (event.message.kind === 'heartbeat') this.#acts.set(event.from, event.message.term);
      return false;
    }
    if (event.kind !== 'stateChange' || !this.#acts.has(event.by)) return false;
    const won = event.from === 'CANDIDATE' && event.to !== 'LEADER';
    this.#acts.delete(event.by);
    return won;
  }
}

/** A write fails, and a later one of the same process succeeds. */
export class WriteFailed extends Sometimes {
  readonly name = 'a node outlives a write that fails';
  readonly source = 'rule 1';
  readonly hears = ['saveFailed', 'started', 'durable'] as const;
  readonly #failed = new Set<string>();

  protected happensIn(event: WorldEvent): boolean {
    if (event.kind === 'saveFailed') this.#failed.add(event.by);
    if (event.kind === 'started') this.#failed.delete(event.by);
    return event.kind === 'durable' && this.#failed.delete(event.by);
  }
}

/** A candidate gives up because it cannot make its own vote durable. */
export class WriteFailureEndsACandidacy extends Sometimes {
  readonly name = 'a failed write ends a candidacy';
  readonly source = 'rule 1';
  readonly hears = ['stateChange'] as const;

  protected happensIn(event: WorldEvent): boolean {
    return event.kind === 'stateChange' && event.from === 'CANDIDATE' && event.reason === 'persistFailed';
  }
}

import type { VoterDurableState } from '../../../../src/core/pool/voter/journal.js';
import { SometimesOf } from '../../../../src/testing/nodes/coverage.js';
import type { PoolWorldEvent, PoolWorldView } from '../../../../src/testing/pools/events.js';

/** An event that must happen in some of the worlds of pools. */
export abstract class PoolSometimes extends SometimesOf<PoolWorldEvent, PoolWorldView> {}

class LeaseRunsOut extends PoolSometimes {
  readonly name = 'a lease runs out';
  readonly source = 'rule P5';
  readonly hears = ['deposed'] as const;

  protected happensIn(event: PoolWorldEvent): boolean {
    return event.kind === 'deposed' && event.reason === 'leaseExpired';
  }
}

/** Another member leads an election soon after it was given up, so that it did not wait for a promise to end. */
class HandedOver extends PoolSometimes {
  readonly name = 'an election is handed over';
  readonly source = 'rule P8';
  readonly hears = ['deposed', 'elected'] as const;
  /** By election: when it was given up last. */
  readonly #givenUpMs = new Map<string, number>();

  protected happensIn(event: PoolWorldEvent, { nowMs, plan }: PoolWorldView): boolean {
    if (event.kind === 'deposed' && event.reason === 'gaveUp') this.#givenUpMs.set(event.election, nowMs);
    if (event.kind !== 'elected') return false;
    return nowMs - (this.#givenUpMs.get(event.election) ?? Number.NEGATIVE_INFINITY) < plan.promiseMs / 2;
  }
}

class VotersMeet extends PoolSometimes {
  readonly name = 'voters meet for the first time';
  readonly source = 'rule P9';
  readonly hears = ['durable'] as const;
  readonly #new = new Set<string>();

  protected happensIn(event: PoolWorldEvent): boolean {
    if (event.kind !== 'durable') return false;
    if (!event.state.hasBegun) this.#new.add(event.by);
    return event.state.hasBegun && this.#new.delete(event.by) && !event.state.isNewcomer;
  }
}

class VoterKeepsItsVotes extends PoolSometimes {
  readonly name = 'a voter starts with votes on its disk';
  readonly source = 'rules P1, P2';
  readonly hears = ['durable', 'started'] as const;
  readonly #voted = new Set<string>();

  protected happensIn(event: PoolWorldEvent): boolean {
    if (event.kind === 'durable' && votesIn(event.state) > 0) this.#voted.add(event.by);
    return event.kind === 'started' && this.#voted.has(event.by);
  }
}

class ElectionIsForgotten extends PoolSometimes {
  readonly name = 'an election is forgotten';
  readonly source = 'rule P2';
  readonly hears = ['durable'] as const;
  readonly #votes = new Map<string, number>();

  protected happensIn(event: PoolWorldEvent): boolean {
    if (event.kind !== 'durable') return false;
    const votes = votesIn(event.state);
    const before = this.#votes.get(event.by) ?? 0;
    this.#votes.set(event.by, votes);
    return votes < before;
  }
}

class WriteFails extends PoolSometimes {
  readonly name = 'a vote cannot be written';
  readonly source = 'rule P1';
  readonly hears = ['error'] as const;

  protected happensIn(event: PoolWorldEvent): boolean {
    return event.kind === 'error' && event.code === 'LOG_WRITE_FAILED';
  }
}

/** A voter has voted in a newer term, for a member that lost, and stands by the leader nevertheless. */
class VoterIsMended extends PoolSometimes {
  readonly name = 'a voter follows a leader of an older term than its vote';
  readonly source = 'rule P6';
  readonly hears = ['end'] as const;

  protected happensIn(_event: PoolWorldEvent, { voters, members }: PoolWorldView): boolean {
    const leaders = [...members.values()].flatMap((member) => member.status()?.elections ?? []);
    return [...voters.values()].some((voter) =>
      voter.status()?.pools[0]?.elections.some(({ election, term, standsBy }) => {
        const token = leaders.find((each) => each.election === election && each.role === 'leading')?.term;
        return standsBy?.leads === true && token !== undefined && token < term;
      }),
    );
  }
}

class VoterIsReplaced extends PoolSometimes {
  readonly name = 'a voter takes its seat with an empty disk';
  readonly source = 'rule P9';
  readonly hears = ['diskLost', 'durable'] as const;
  readonly #lost = new Set<string>();

  protected happensIn(event: PoolWorldEvent): boolean {
    if (event.kind === 'diskLost') this.#lost.add(event.by);
    return event.kind === 'durable' && event.state.hasBegun && this.#lost.delete(event.by);
  }
}

class OldVoterComesBack extends PoolSometimes {
  readonly name = 'the voter of a lost machine is back, and still votes, after another one has its seat';
  readonly source = 'rules P9, P10';
  readonly hears = ['changeOver', 'end'] as const;
  #isReplaced = false;

  protected happensIn(event: PoolWorldEvent, { voters }: PoolWorldView): boolean {
    if (event.kind === 'changeOver' && event.change.kind === 'loseMachine') this.#isReplaced = true;
    if (event.kind !== 'end' || !this.#isReplaced) return false;
    return [...voters.values()].some((voter) => voter.isRetired && voter.status()?.votes === true);
  }
}

class OldVoterEnds extends PoolSometimes {
  readonly name = 'a voter learns that it was replaced or removed';
  readonly source = 'rule P9';
  readonly hears = ['error'] as const;

  protected happensIn(event: PoolWorldEvent): boolean {
    return event.kind === 'error' && event.code === 'VOTER_REPLACED';
  }
}

class ToFiveAndBack extends PoolSometimes {
  readonly name = 'three voters become five, and three again';
  readonly source = 'rule P10';
  readonly hears = ['changeOver'] as const;
  #wereFive = false;

  protected happensIn(event: PoolWorldEvent, { plan }: PoolWorldView): boolean {
    if (event.kind !== 'changeOver' || plan.voters.length !== 3) return false;
    this.#wereFive ||= event.voters === 5;
    return this.#wereFive && event.voters === 3;
  }
}

class ShardIsLedDuringChange extends PoolSometimes {
  readonly name = 'a shard gets a leader while the voters change';
  readonly source = 'rules P10, P12';
  readonly hears = ['elected'] as const;

  protected happensIn(event: PoolWorldEvent, { pendingChange }: PoolWorldView): boolean {
    return event.kind === 'elected' && pendingChange !== undefined && event.election.startsWith('shard.');
  }
}

function votesIn(state: VoterDurableState): number {
  let votes = 0;
  for (const pool of state.pools()) votes += [...state.electionsOf(pool)].length;
  return votes;
}

/** Makes all counters for one world. */
export function allPoolSometimes(): readonly PoolSometimes[] {
  return [
    new LeaseRunsOut(),
    new HandedOver(),
    new VotersMeet(),
    new VoterKeepsItsVotes(),
    new ElectionIsForgotten(),
    new WriteFails(),
    new VoterIsMended(),
    new VoterIsReplaced(),
    new OldVoterComesBack(),
    new OldVoterEnds(),
    new ToFiveAndBack(),
    new ShardIsLedDuringChange(),
  ];
}

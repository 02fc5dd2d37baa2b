import { quorumSize } from '../../../base/quorum.js';
import type { Invariant, WorldEvent, WorldView } from '../invariant.js';
import { type Plan, WRITE_STEPS } from '../plan/plan.js';
import { clocksKeepTime, type GroundRules, instant, quorumsOverlap } from './ground-rules.js';

/** The most elections that a healed world may need to agree on a leader. */
export const HEALING_ELECTIONS = 5;
/** The messages of an election: pre-vote, vote and first heartbeat, each there and back. */
const MESSAGES = 6;
/** The writes of an election, the candidate's and the voter's. Each has {@link WRITE_STEPS} steps at most. */
const WRITES = 2;

/** The longest time that a healed world with this plan may need to agree on a leader, in milliseconds. */
export function healingMs({ timings, network, disk }: Plan): number {
  const electionMs = MESSAGES * network.delayMs[1] + WRITES * WRITE_STEPS * disk.stepMs;
  return HEALING_ELECTIONS * (timings.electionTimeoutMaxMs + electionMs);
}

/**
 * Once no fault is left, a leader appears in time, and all running nodes know it. It may take {@link HEALING_ELECTIONS}
 * of the slowest elections, each with the longest election timeout. This holds if a quorum of voters runs and one of
 * them may lead. The leader must also be there at the end of the world.
 *
 * Clocks beyond the allowed drift promise nothing. By a very fast one, an election timeout may end before a round trip
 * does.
 *
 * Source: diss. 3.9, availability; rules 5 to 7.
 */
export class ALeaderAfterHealing implements Invariant {
  readonly name = 'a leader after healing';
  readonly source = 'diss. 3.9; rules 5 to 7';
  readonly kind = 'liveness';
  readonly hears = ['step', 'end'] as const;
  readonly #quorum: number;
  readonly #withinMs: number;
  readonly #witnesses: ReadonlySet<string>;
  #agreed = false;

  constructor({ size, voters }: GroundRules, plan: Plan) {
    this.#quorum = quorumSize(size);
    this.#withinMs = healingMs(plan);
    this.#witnesses = new Set(voters.filter(({ priority }) => priority === 0).map(({ id }) => id));
  }

  holdsIn(plan: Plan): boolean {
    return quorumsOverlap(plan) && clocksKeepTime(plan);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    const { nowMs, quietSinceMs } = world;
    if (nowMs < quietSinceMs) return undefined;
    const isEnd = event.kind === 'end';
    if (this.#agreed && !isEnd) return undefined;
    const tookMs = nowMs - quietSinceMs;
    // A world that has agreed before ends now. No time is left in which a lost leader could be replaced.
    const isDue = this.#agreed || tookMs > this.#withinMs;
    this.#agreed = this.#agree(world);
    if (this.#agreed || !isDue || !this.#canElect(world)) return undefined;
    return `nobody is known to all as the leader at ${instant(nowMs)}, ${instant(tookMs)} after the last fault`;
  }

  #canElect({ members }: WorldView): boolean {
    let voters = 0;
    let mayLead = false;
    for (const { id, observer, condition } of members.values()) {
      if (observer || condition !== 'running') continue;
      voters += 1;
      if (!this.#witnesses.has(id)) mayLead = true;
    }
    return mayLead && voters >= this.#quorum;
  }

  #agree({ members }: WorldView): boolean {
    let leader: string | undefined;
    for (const member of members.values()) if (member.isLeader()) leader = member.id;
    if (leader === undefined) return false;
    for (const member of members.values()) {
      if (member.condition === 'running' && member.leader !== leader) return false;
    }
    return true;
  }
}

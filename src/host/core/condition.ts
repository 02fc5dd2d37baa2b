import { HOST_FAULT, MAX_STUCK_GROUPS } from '../../base/host-vitals.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { HostProblem } from '../../base/states.ts';
import type { HostFacts } from './host-io.ts';

// The one notion of a host's condition, for routing, placement, repair, readiness and status (docs/internals/groups.md, rule
// G33, condition). A host diagnoses itself with `faultOf`, and every host combines that with its own view in `conditionOf`.

/** An `untried` host has yet to show that it can start a copy. */
export type HostCondition = 'working' | 'untried' | HostProblem;

/** What a host observes about itself. */
export interface Symptoms {
  /** How long its log took for the last write, or has been trying the current one. */
  readonly writeMs: number;
  /** Whether its disk is so full that it has stopped storing the entries of its groups. */
  readonly isDiskExhausted: boolean;
  /** `failed` if none is running and at least one has failed, or `excused` if replacing the host would cure none of those. */
  readonly copies: 'running' | 'failed' | 'excused' | 'none';
  /** How many different groups have failed to start since the last one succeeded. */
  readonly failedStarts: number;
  /** Whether the process has found groups in the cluster, and not started one yet. */
  readonly isNewcomer: boolean;
}

/** A disk that completes no write for this long has failed. A shorter delay only moves leaderships (rule 25, transfer). */
export const DISK_TIMEOUT_MS = 5_000;
const SLOW_DISK = { minWriteMs: 150, ratio: 4 } as const;
/** One failed start may be the fault of its group. */
export const SUSPICIOUS_STARTS = 2;

/** Returns one of {@link HOST_FAULT}. */
export function faultOf({ writeMs, isDiskExhausted, copies, failedStarts, isNewcomer }: Symptoms): number {
  if (writeMs >= DISK_TIMEOUT_MS) return HOST_FAULT.diskFailed;
  if (copies === 'failed') return HOST_FAULT.copiesFailed;
  if (isDiskExhausted) return HOST_FAULT.diskExhausted;
  const isSuspicious = copies === 'excused' || failedStarts >= (copies === 'running' ? SUSPICIOUS_STARTS : 1);
  return isNewcomer || isSuspicious ? HOST_FAULT.untried : HOST_FAULT.none;
}

export function conditionOf(facts: HostFacts, id: NodeId): HostCondition {
  if (facts.silentSinceMs(id) !== undefined) return 'silent';
  const fault = facts.vitalsOf(id)?.fault;
  if (fault === HOST_FAULT.diskFailed) return 'diskFailed';
  if (fault === HOST_FAULT.copiesFailed) return 'copiesFailed';
  if (fault === HOST_FAULT.diskExhausted) return 'diskExhausted';
  if (!facts.hasRoom(id)) return 'full';
  return fault === HOST_FAULT.untried ? 'untried' : 'working';
}

/** Whether existing groups may move to this host. A move risks nothing, so it is how an untried host proves itself. */
export function acceptsMoves(facts: HostFacts, id: NodeId): boolean {
  const condition = conditionOf(facts, id);
  return condition === 'working' || condition === 'untried';
}

/** Whether the copies on this host have stopped following their groups. If that lasts, they are replaced. */
export function isDown(facts: HostFacts, id: NodeId): boolean {
  return conditionOf(facts, id) !== 'full' && !acceptsMoves(facts, id);
}

/**
 * Whether balancing may offer a leadership to this host. An attempt holds the group's writes until the successor has stored
 * them all. Disks are compared, so that a cluster of equally slow ones is still balanced.
 */
export function mayTakeLeadership(facts: HostFacts, id: NodeId): boolean {
  const [own = 0, other = 0] = [facts.id, id].map((each) => facts.vitalsOf(each)?.writeMs);
  return !isDown(facts, id) && !isMuchSlower(other, own);
}

/**
 * Whether commits would have to wait for a much slower disk if this host voted too. During a repair, the lost voter still
 * counts, so the quorum needs all others until it is removed.
 */
export function slowsQuorum(facts: HostFacts, voters: readonly NodeId[], id: NodeId): boolean {
  const writeMs = (host: NodeId): number => facts.vitalsOf(host)?.writeMs ?? 0;
  const times = voters.filter((voter) => canVote(facts, voter)).map(writeMs);
  const faster = times.filter((ms) => isMuchSlower(writeMs(id), ms)).length;
  return faster >= quorumSize(voters.length) && faster < quorumSize(voters.length + 1);
}

function isMuchSlower(writeMs: number, otherMs: number): boolean {
  return writeMs > Math.max(SLOW_DISK.minWriteMs, SLOW_DISK.ratio * otherMs);
}

/** Whether this host can be part of a quorum. One with an exhausted disk still stores entries if its group depends on it. */
export function canVote(facts: HostFacts, id: NodeId): boolean {
  return facts.silentSinceMs(id) === undefined && !preventsVoting(facts.vitalsOf(id)?.fault);
}

/** The rules for a single group depend on a host's fault only through this. */
export function preventsVoting(fault: number | undefined): boolean {
  return fault === HOST_FAULT.diskFailed || fault === HOST_FAULT.copiesFailed;
}

/** Whether that host has last reported that its copy of this group makes no progress toward voting. */
export function isStuck(facts: HostFacts, id: NodeId, number: GroupNumber): boolean {
  const stuck = facts.vitalsOf(id)?.stuck ?? [];
  return (stuck[MAX_STUCK_GROUPS - 1]?.group ?? number) < number || stuck.some(({ group }) => group === number);
}

/** Whether so many copies are stuck that the fault lies with the group. A silent host is assumed to return as it was. */
export function isBrokenGroup(facts: HostFacts, number: GroupNumber, voters: readonly NodeId[]): boolean {
  return voters.length > 0 && voters.filter((id) => !isStuck(facts, id, number)).length < quorumSize(voters.length);
}

export function hasWorkingQuorum(facts: HostFacts, voters: readonly NodeId[]): boolean {
  return voters.length > 0 && voters.filter((id) => canVote(facts, id)).length >= quorumSize(voters.length);
}

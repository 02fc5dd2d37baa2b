import { setTimeout as sleep } from 'node:timers/promises';
import { nowUs } from '../processes/clock.ts';
import type { MemberLife } from './member-life.ts';
import type { PlayedFault } from './record.ts';
import type { Stage } from './stage.ts';

const LIMIT_MS = 90_000;
const POLL_MS = 100;

/**
 * Pauses the leader until a successor has written to the register, and resumes it until it has written too. Whether a
 * pause of a fixed length outlasts an election depends on the machine's load, and the mutant must fail on any machine.
 */
export async function outlastTheLeader(stage: Stage, beganUs: number, signal: AbortSignal): Promise<PlayedFault[]> {
  const endMs = performance.now() + LIMIT_MS;
  const until = async (isDone: () => boolean): Promise<void> => {
    while (!isDone() && performance.now() < endMs) await sleep(POLL_MS, undefined, { signal });
  };
  const pauses: PlayedFault[] = [];
  while (performance.now() < endMs) {
    await until(() => stage.leader !== undefined);
    const leader = stage.leader?.current;
    const term = leader?.leads;
    if (leader === undefined || term === undefined) continue;
    const fromUs = nowUs();
    const resume = leader.pause();
    await until(() => hasWritten(stage.leader?.current, fromUs, (token) => token > term));
    const untilUs = nowUs();
    resume();
    const action = { kind: 'pause', member: leader.id } as const;
    const fault = { startMs: (fromUs - beganUs) / 1000, durationMs: (untilUs - fromUs) / 1000, action };
    pauses.push({ fault, on: leader.id, to: undefined, fromUs, untilUs, skipped: undefined });
    await until(() => leader.leads !== term);
    // It may have stepped down just before the pause, and never have believed to lead beside its successor.
    const end = leader.readHistory().findLast((entry) => entry.kind === 'state' && entry.from === 'LEADER');
    if ((end?.atUs ?? 0) < untilUs) continue;
    await until(() => hasWritten(leader, untilUs, (token) => token === term));
    break;
  }
  return pauses;
}

function hasWritten(life: MemberLife | undefined, sinceUs: number, fits: (token: number) => boolean): boolean {
  return (life?.readHistory() ?? []).some(
    (entry) => entry.kind === 'write' && entry.outcome === 'taken' && entry.atUs >= sinceUs && fits(entry.token),
  );
}

import { expect } from 'vitest';
import { nowUs } from './clock.ts';
import type { Cluster } from './cluster.ts';
import { spansOfAnswers } from './history.ts';
import type { Member } from './member.ts';
import { PATIENT } from './scenario.ts';

/**
 * Returns the times without a leader, in milliseconds, since `former` last led. Earlier ones do not count, since a split vote
 * at the start can give another member a brief leadership.
 */
export function gapsMs({ members }: Cluster, former: Member): readonly number[] {
  const all = members.flatMap(spansOfAnswers).sort((a, b) => a.term - b.term);
  const spans = all.slice(all.findLastIndex(({ name }) => name === former.name));
  return spans.slice(1).map(({ sinceUs }, index) => (sinceUs - (spans[index]?.untilUs ?? 0)) / 1000);
}

/** Waits until the leader of a cluster with {@link PATIENT} timings can hand over without delay, and resolves with it. */
export async function untilReadyToHandOver(cluster: Cluster): Promise<Member> {
  await cluster.until('new logs have waited (rule 7), as even an heir has to', () =>
    cluster.members.every(({ startedUs }) => nowUs() > startedUs + PATIENT.electionTimeoutMaxMs * 1000),
  );
  return await cluster.untilLedWith('the leader knows an heir', ({ heir }) => heir !== undefined);
}

/** Checks that another member leads at once if the leader's process exits when `lead()` has resolved. */
export async function exitsAfterLead(cluster: Cluster): Promise<void> {
  const leader = await untilReadyToHandOver(cluster);
  await leader.ask('exitAfterLead', {});
  expect(await leader.terminate()).toEqual({ by: 'exit', code: 0 });
  await cluster.untilLed();
  expect(gapsMs(cluster, leader)).toEqual([expect.toSatisfy((gap) => gap < PATIENT.electionTimeoutMinMs / 2)]);
}

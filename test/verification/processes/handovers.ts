import { expect } from 'vitest';
import type { Cluster } from './cluster.js';
import { spansOfAnswers } from './history.js';
import { PATIENT } from './scenario.js';

/** Returns the times without a leader, in milliseconds: between each leadership and the next. */
export function gapsMs({ members }: Cluster): readonly number[] {
  const spans = members.flatMap(spansOfAnswers).sort((a, b) => a.term - b.term);
  return spans.slice(1).map(({ sinceUs }, index) => (sinceUs - (spans[index]?.untilUs ?? 0)) / 1000);
}

/** Checks that another member leads at once if the leader's process exits when `lead()` has resolved. */
export async function exitsAfterLead(cluster: Cluster): Promise<void> {
  const leader = await cluster.untilLed();
  await leader.ask('exitAfterLead', {});
  expect(await leader.terminate()).toEqual({ by: 'exit', code: 0 });
  await cluster.untilLed();
  expect(gapsMs(cluster)).toEqual([expect.toSatisfy((gap) => gap < PATIENT.electionTimeoutMinMs / 2)]);
}

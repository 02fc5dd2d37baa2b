import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';
import type { Member } from './member.ts';

export interface Block {
  readonly leader: Member;
  readonly term: number | undefined;
  /** The first answer after it, before any event. */
  readonly firstAnswer: number | undefined;
  /** Whether nobody else ever led, or asked to, up to that answer. */
  readonly survived: boolean;
}

/** `block` computes all the time, `churn` leaves garbage that has to be collected. */
export type BlockKind = 'block' | 'churn';

/** Blocks the event loop of whoever leads. */
export async function block(cluster: Cluster, ms: number, how: BlockKind = 'block'): Promise<Block> {
  const leader = await cluster.untilLed();
  const { leads: term } = leader;
  const told = leader.entries.length;
  await leader.ask(how, { ms });
  const answer = leader.entries.slice(told).find((_, index, entries) => entries[index - 1]?.kind === 'blocked');
  const firstAnswer = answer?.kind === 'answer' ? answer.term : undefined;
  return { leader, term, firstAnswer, survived: term !== undefined && firstAnswer === term };
}

/** Blocks the leader, whose node is on the blocked thread, for longer than its lease. */
export async function expectLost(cluster: Cluster, ms: number): Promise<void> {
  const { leader, term, firstAnswer } = await block(cluster, ms);
  expect(firstAnswer).toBeUndefined();
  await cluster.until('a later term is led', () => cluster.leaders.some(({ leads = 0 }) => leads > (term ?? 0)));
  await cluster.until('the block is reported', () => leader.errorCodes.has('EVENT_LOOP_BLOCKED'));
}

/**
 * Of several blocks. A machine that is busy with other tests may once hold a process up for a lease of 452 ms, or for what a
 * block on the same thread leaves of it. To lose two is no accident.
 */
const EXCUSED = 1;
/** At the default timings, what is left of the lease shortly before the next heartbeat. */
const FRESH_LEASE_MS = 350;

/** Blocks the leader for each length in turn. Its leadership has to survive all of them, but for {@link EXCUSED}. */
export async function expectNearlyAllSurvived(
  cluster: Cluster,
  blocksMs: readonly number[],
  how: BlockKind = 'block',
): Promise<void> {
  const lostMs: number[] = [];
  for (const ms of blocksMs) {
    // Otherwise two blocks in a row would fall into one lease.
    await cluster.untilLedWith('the lease is renewed', ({ leaseLeftMs }) => leaseLeftMs > FRESH_LEASE_MS);
    if (!(await block(cluster, ms, how)).survived) lostMs.push(ms);
  }
  expect(lostMs.length, `of ${blocksMs} were lost: ${lostMs}`).toBeLessThanOrEqual(EXCUSED);
}

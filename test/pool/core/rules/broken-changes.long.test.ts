// Rule P10: each kind of change survives a crash of any voter in any write. A lost disk is in replacing.test.ts.
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { Stage } from '../stage.ts';

interface Story {
  readonly change: string;
  /** The voter that the machine `new` is for. */
  readonly newVoter?: string;
  readonly begin: (stage: Stage) => Stage;
  /** The machines that vote in the end. */
  readonly staying: readonly string[];
  /** The machine that runs on, and has to learn that it no longer counts. */
  readonly leaving?: string;
}

const [V2, V3] = [parseNodeId('v2'), parseNodeId('v3')];
const startNew = (stage: Stage) => stage.startVoters('new');
const STORIES: readonly Story[] = [
  { change: 'a move', newVoter: 'v3', begin: startNew, staying: ['v1', 'v2', 'new'], leaving: 'v3' },
  { change: 'a further voter', newVoter: 'v4', begin: startNew, staying: ['v1', 'v2', 'v3', 'new'] },
  {
    change: 'a removal',
    begin: (stage) => stage.change({ kind: 'remove', voter: V3 }),
    staying: ['v1', 'v2'],
    leaving: 'v3',
  },
  {
    change: 'a new beginning',
    begin: (stage) =>
      stage
        .kill('v2')
        .kill('v3')
        .change({ kind: 'forceRemove', voters: [V2, V3] }),
    staying: ['v1'],
  },
];
/** The most records in one write of a change. */
const MOST_RECORDS = 3;

/** @returns false if the victim has fewer writes, so that it did not die. */
function crashIn(
  { newVoter, begin, staying, leaving }: Story,
  victim: string,
  at: { write: number; records: number },
): boolean {
  const stage = new Stage({ settings: { replace: true, add: true } }).startVoters().startMembers('m1', 'm2').run(700);
  if (newVoter !== undefined) stage.addMachine('new', newVoter);
  begin(stage.killAtWrite(victim, at.write, at.records)).run(1_200);
  if (stage.isRunning(victim)) return false;
  const [leader = 'nobody'] = stage.startVoters(victim).run(2_500).leaders();
  const statusOf = (id: string) => stage.voter(id)?.status(stage.nowMs);
  const what = `${victim} dies in write ${at.write} after ${at.records} records`;
  for (const id of staying)
    expect([stage.standsBy(id), statusOf(id)?.list?.seats.length], what).toEqual([leader, staying.length]);
  if (leaving !== undefined) expect(statusOf(leaving)?.membership, what).toBe('replaced');
  const tokens = stage.events.flatMap((event) => /leads (\d+)/.exec(event)?.[1] ?? []).map(Number);
  expect([stage.overlaps, tokens], what).toEqual([[], [...new Set(tokens)].sort((one, other) => one - other)]);
  return true;
}

test.each(STORIES)('$change is completed after a crash in any write, with any part of it on the disk', (story) => {
  for (const victim of story.staying.concat(story.leaving ?? [])) {
    let write = 1;
    for (; crashIn(story, victim, { write, records: 0 }); write++) {
      for (let records = 1; records <= MOST_RECORDS; records++) crashIn(story, victim, { write, records });
    }
    expect(write - 1, `the writes of ${victim}`).toBeGreaterThanOrEqual(2);
  }
});

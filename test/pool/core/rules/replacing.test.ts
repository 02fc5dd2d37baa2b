// Rules P9 (list of voters) and P10 (replacing voters), as stories.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { WithoutContradiction, WithoutListeningAlone } from '../mutants/without.ts';
import { Stage, type StageOptions } from '../stage.ts';

/** A wall time long after the first start. */
const LONG_AFTER = 1_800_000_000_000;
/** Voters that may take a seat with an empty directory. */
const JOINING = { settings: { replace: true, add: true } };

describe('a voter that has lost its disk', () => {
  test('rejoins, without a loss for the leader, and is soon as good as any other', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1', 'm2').run(2_000);
    const [leader] = stage.leaders();
    stage.kill('v3').loseDisk('v3').run(2_000).startVoters('v3').run(3_000);
    expect(stage.leaders()).toEqual([leader]);
    expect(stage.events).toHaveLength(1);
    expect(['v1', 'v2', 'v3'].map((id) => stage.standsBy(id))).toEqual([leader, leader, leader]);
    expect(stage.reports).toEqual([]);
    // With v1 gone, the new directory is needed for every quorum.
    stage
      .kill('v1')
      .kill(leader ?? '')
      .run(3_000);
    expect(stage.leaders()).toHaveLength(1);
    expect(stage.leaders()).not.toEqual([leader]);
    expect(stage.overlaps).toEqual([]);
  });

  test('is refused if nobody has said that the old directory is lost for good', () => {
    const stage = new Stage().startVoters().run(1_000).kill('v3').loseDisk('v3').startVoters('v3').run(3_000);
    expect(stage.reports).toEqual(['v3: VOTER_DISK_LOST']);
    expect(stage.voter('v3')?.status(stage.nowMs)).toMatchObject({ membership: 'meeting', votes: false });
  });

  test('waits while there is no majority of the others', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1').run(2_000);
    stage.kill('v2').kill('v3').loseDisk('v3').startVoters('v3').run(5_000);
    expect(stage.leaders()).toEqual([]);
    expect(stage.voter('v3')?.status(stage.nowMs)).toMatchObject({ membership: 'joining', waitsFor: ['v2'] });
    expect(stage.startVoters('v2').run(3_000).leaders()).toEqual(['m1']);
    expect(stage.voter('v3')?.status(stage.nowMs)).toMatchObject({ membership: 'listed', waitsFor: [] });
  });
});

describe('a voter that moves to another machine', () => {
  test('counts there, and the old directory never again, even if it comes back', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1', 'm2').run(2_000);
    stage.addMachine('new', 'v3').startVoters('new').run(3_000);
    expect(stage.reports).toEqual(['v3: VOTER_REPLACED']);
    stage.kill('v3').run(500).startVoters('v3').run(1_000);
    expect(stage.reports).toEqual(['v3: VOTER_REPLACED', 'v3: VOTER_REPLACED']);
    expect(stage.voter('v3')?.status(stage.nowMs)).toMatchObject({ membership: 'replaced', votes: false });
    expect(stage.events).toHaveLength(1);
    stage.kill('v1').kill('v2').run(2_000);
    expect(stage.leaders()).toEqual([]);
  });
});

describe('the number of voters', () => {
  test('grows from three to five, and shrinks again, while the leader goes on', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1', 'm2').run(2_000);
    const [leader] = stage.leaders();
    for (const voter of ['v4', 'v5']) stage.addMachine(voter).startVoters(voter).run(3_000);
    expect(['v1', 'v2', 'v3', 'v4', 'v5'].map((id) => stage.standsBy(id))).toEqual(Array(5).fill(leader));
    stage.kill('v1').kill('v2').run(3_000);
    expect(stage.leaders()).toEqual([leader]);
    stage.startVoters('v1', 'v2').run(2_000);
    stage.change({ kind: 'remove', voter: parseNodeId('v5') }).run(3_000);
    expect(stage.changedTo()).toEqual(['v1', 'v2', 'v3', 'v4']);
    stage.change({ kind: 'remove', voter: parseNodeId('v1') }).run(3_000);
    expect(stage.changedTo()).toEqual(['v2', 'v3', 'v4']);
    stage.kill('v5').kill('v1').kill('v2').run(3_000);
    expect(stage.leaders()).toEqual([leader]);
    expect(stage.events).toHaveLength(1);
    expect(stage.reports).toEqual(['v5: VOTER_REPLACED', 'v1: VOTER_REPLACED']);
  });

  test('grows by two voters that start at the same time, one after the other', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1').run(2_000);
    stage.addMachine('v4').addMachine('v5').startVoters('v4', 'v5').run(6_000);
    expect(['v1', 'v2', 'v3', 'v4', 'v5'].map((id) => stage.standsBy(id))).toEqual(Array(5).fill('m1'));
    expect(stage.events).toHaveLength(1);
  });

  test('grows from one to two without a moment in which nobody leads', () => {
    const stage = new Stage({ ...JOINING, voters: ['v1'] }).startVoters().startMembers('m1').run(2_000);
    stage.addMachine('v2').startVoters('v2').run(3_000);
    expect(stage.events).toHaveLength(1);
    expect(stage.kill('v1').run(1_000).leaders()).toEqual([]);
  });
});

describe('a single voter that comes back with an empty directory, and with options from when it was alone', () => {
  const grown = (options: StageOptions = {}) => {
    const stage = new Stage({ ...JOINING, ...options, voters: ['v1'] })
      .startVoters()
      .startMembers('m1', 'm2')
      .run(2_000);
    for (const voter of ['v2', 'v3']) stage.addMachine(voter).startVoters(voter).run(3_000);
    return stage
      .kill('v1')
      .loseDisk('v1', LONG_AFTER)
      .run(1_000)
      .configure({ voters: ['v1'], replace: false, add: false });
  };

  test('learns of the others, and does not bootstrap without them', () => {
    const stage = grown().startVoters('v1').run(5_000);
    expect(stage.reports).toEqual(['v1: VOTER_DISK_LOST']);
    expect(stage.voter('v1')?.status(stage.nowMs)).toMatchObject({ membership: 'meeting', votes: false });
    expect(stage.configure({ replace: true }).kill('v1').startVoters('v1').run(3_000).overlaps).toEqual([]);
    expect(stage.voter('v1')?.status(stage.nowMs)).toMatchObject({ membership: 'listed' });
    expect(stage.events).toHaveLength(1);
  });

  test('mutant: if it does not listen first, there are two groups of voters', () => {
    const stage = grown({ makeVoter: (start) => new WithoutListeningAlone(start) })
      .startVoters('v1')
      .run(5_000);
    expect(stage.voter('v1')?.status(stage.nowMs)).toMatchObject({ membership: 'listed' });
    expect(stage.reports.toSorted()).toEqual(['m1', 'm2', 'v2', 'v3'].map((id) => `${id}: FOREIGN_VOTER`));
  });
});

describe('when two of three voters are lost for good', () => {
  test('the one that is left goes on alone, and new ones join it', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1').run(2_000);
    stage.kill('v2').kill('v3').loseDisk('v2').loseDisk('v3').startVoters('v2', 'v3').run(3_000);
    expect(stage.leaders()).toEqual([]);
    stage.change({ kind: 'forceRemove', voters: [parseNodeId('v2'), parseNodeId('v3')] }).run(6_000);
    expect(stage.leaders()).toEqual(['m1']);
    expect(['v1', 'v2', 'v3'].map((id) => stage.voter(id)?.status(stage.nowMs).membership)).toEqual(
      Array(3).fill('listed'),
    );
    const [first = 0, second = 0] = stage.events.flatMap((event) => /leads (\d+)/.exec(event)?.[1] ?? []).map(Number);
    expect(second).toBeGreaterThan(first);
  });
});

describe('a change that is broken off at any moment', () => {
  test('by a crash of the new voter or of another one is completed after the restart', () => {
    for (const victim of ['v1', 'v2', 'v3']) {
      for (let atMs = 0.5; atMs < 530; atMs += atMs > 6 && atMs < 495 ? 61 : 1) {
        const stage = new Stage(JOINING).startVoters().startMembers('m1').run(1_000).kill('v3').loseDisk('v3');
        stage.startVoters('v3').run(atMs).kill(victim).run(20).startVoters(victim).run(4_000);
        const what = `${victim} crashes at ${atMs}`;
        // While v3 is away, the others cannot do without v1 and v2.
        if (victim === 'v3') expect(stage.events, what).toHaveLength(1);
        expect(stage.overlaps, what).toEqual([]);
        expect(
          ['v1', 'v2', 'v3'].map((id) => stage.standsBy(id)),
          what,
        ).toEqual(['m1', 'm1', 'm1']);
        expect(stage.reports, what).toEqual([]);
      }
    }
  });

  test('by a crash in the middle of any write, with any part of it on the disk, is completed after the restart', () => {
    const crashes = new Map<string, number>();
    for (const victim of ['v1', 'v2', 'v3']) {
      for (let write = 1, wasKilled = true; wasKilled; write++) {
        for (let records = 0; records <= 2; records++) {
          const stage = new Stage(JOINING).startVoters().startMembers('m1').run(1_000).kill('v3').loseDisk('v3');
          stage.killAtWrite(victim, write, records).startVoters('v3').run(3_000);
          wasKilled = !stage.isRunning(victim);
          if (!wasKilled) break;
          crashes.set(victim, (crashes.get(victim) ?? 0) + 1);
          stage.startVoters(victim).run(4_000);
          const what = `${victim} dies in write ${write} after ${records} records`;
          expect(
            ['v1', 'v2', 'v3'].map((id) => stage.standsBy(id)),
            what,
          ).toEqual(['m1', 'm1', 'm1']);
          expect([stage.overlaps, stage.reports], what).toEqual([[], []]);
        }
      }
    }
    // The others write the round, the next list, and then the list that counts.
    expect([...crashes]).toEqual([
      ['v1', 9],
      ['v2', 9],
      ['v3', expect.any(Number)],
    ]);
  });

  test('is completed even if only the replaced voter knows that the new list was chosen', () => {
    const stage = new Stage({ ...JOINING, voters: ['v1', 'v2'] }).startVoters().startMembers('m1').run(1_000);
    stage.addMachine('new', 'v2').startVoters('new').run(505.5).cut('new', 'v1').run(50).kill('new').heal();
    expect(stage.startVoters('new').run(5_000).leaders()).toEqual(['m1']);
  });

  test('and never taken up again leaves the others as they were', () => {
    for (let atMs = 0.5; atMs < 530; atMs += atMs > 6 && atMs < 495 ? 61 : 1) {
      const stage = new Stage(JOINING).startVoters().startMembers('m1', 'm2').run(2_000).kill('v3').loseDisk('v3');
      stage.startVoters('v3').run(atMs).kill('v3').run(2_000);
      expect(stage.events, `v3 is gone after ${atMs}`).toHaveLength(1);
      stage.kill(stage.leaders()[0] ?? '').run(2_000);
      expect(stage.leaders(), `v3 is gone after ${atMs}`).toHaveLength(1);
      // Another directory takes the seat.
      stage.loseDisk('v3').startVoters('v3').run(5_000);
      expect(stage.voter('v3')?.status(stage.nowMs).membership, `v3 was gone after ${atMs}`).toBe('listed');
    }
  });
});

describe('a new directory', () => {
  test('that refuses a full pool does not inherit the grants of the old one', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1').run(1_000).startMembers('m2').run(1_000);
    stage
      .configure({ maxSessions: 1 })
      .kill('v3')
      .addMachine('new', 'v3')
      .cut('m1', 'new')
      .startVoters('new')
      .run(3_000);
    stage.heal().run(500).cut('m1', 'v2').cut('v2', 'm1').run(3_000);
    expect(stage.overlaps).toEqual([]);
  });

  test('waits for the grants of the old one after a crash, too, if these are longer than its own', () => {
    const stage = new Stage({ settings: { ...JOINING.settings, promiseMs: 2_000 } });
    stage
      .startVoters()
      .startMembers('m1')
      .run(4_000)
      .startMembers('m2')
      .run(2_000)
      .cut('m1', 'v2')
      .cut('v2', 'm1')
      .run(3_000);
    stage.kill('v3').configure({ promiseMs: 500 }).addMachine('new', 'v3').cut('m1', 'new').startVoters('new');
    while (stage.voter('new')?.status(stage.nowMs).membership !== 'listed') stage.run(1);
    stage.kill('new').startVoters('new').run(4_000);
    expect(stage.overlaps).toEqual([]);
  });
});

describe('an operator who forces the removal of a lost majority', () => {
  test('changes nothing if a voter answers that was given up', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1').run(2_000).kill('v3');
    stage.change({ kind: 'forceRemove', voters: [parseNodeId('v2'), parseNodeId('v3')] }).run(3_000);
    expect(stage.changedTo()).toBeUndefined();
    expect(stage.reports).toEqual([]);
  });

  test('mutant: gives up a voter that works, if its answer does not count', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1').run(2_000).kill('v3');
    const change = { kind: 'forceRemove', voters: [parseNodeId('v2'), parseNodeId('v3')] } as const;
    stage.change(change, WithoutContradiction).run(3_000);
    expect(stage.changedTo()).toEqual(['v1']);
    expect(stage.reports).toEqual(['v2: VOTER_REPLACED']);
  });

  test('gets tokens that rise, also from a voter that had missed a change of the list', () => {
    const stage = new Stage(JOINING).startVoters().startMembers('m1', 'm2').run(2_000);
    stage.kill('v1').addMachine('v4').startVoters('v4').run(3_000);
    stage.kill(stage.leaders()[0] ?? '').run(2_000);
    stage.kill('v2').kill('v3').kill('v4').run(1_000).startVoters('v1').run(1_000);
    stage.change({ kind: 'forceRemove', voters: [parseNodeId('v2'), parseNodeId('v3')] }).run(10_000);
    expect(stage.leaders()).toHaveLength(1);
    const tokens = stage.events.flatMap((event) => /leads (\d+)/.exec(event)?.[1] ?? []).map(Number);
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
  });
});

test('a change that was left half accepted is completed, though elections have passed its terms', () => {
  const stage = new Stage(JOINING).startVoters().startMembers('m1').run(1_000).kill('v3').addMachine('new', 'v3');
  stage.startVoters('new').run(495).cut('new', 'v2').run(30).kill('new').heal();
  stage.run(500).kill('v2').hasVoted('v2', 70_000).startVoters('v2').run(2_000);
  stage.addMachine('new2', 'v3').startVoters('new2').run(20_000);
  expect(stage.voter('new2')?.status(stage.nowMs)).toMatchObject({ membership: 'listed' });
});

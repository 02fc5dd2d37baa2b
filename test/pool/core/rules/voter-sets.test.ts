// Rule P13, voter sets.
import { describe, expect, test } from 'vitest';
import { ListChange } from '../../../../src/pool/core/reconfiguration/list-change.ts';
import { setIdOf } from '../../../../src/pool/core/reconfiguration/voter-sets.ts';
import {
  WithContestIgnored,
  WithForeignAnswersTaken,
  WithForeignListsTaken,
  WithForeignRepliesTaken,
  WithSecondSetsStarted,
} from '../mutants/without.ts';
import { Stage } from '../stage.ts';

const OWN = ['v1', 'v2', 'v3'];
const STAGING = OWN.map((id) => `x-${id}`);
/** The list number of a set that began after the stage's own one, and before the story. */
const LATER = 5_000_000;
/** A wall time after the story has begun. */
const AFTERWARDS = 1_800_000_000_000;

const production = (options = {}) => new Stage(options).startVoters().startMembers('m1', 'm2').run(2_000);
const withDev = (stage) => stage.addForeignSet(['dev'], LATER).startVoters('x-dev');
const statusOf = (stage, id) => stage.voter(id).status(stage.nowMs);
const memberships = (stage, ids = OWN) => ids.map((id) => statusOf(stage, id).membership);
const killAll = (stage, ids) => ids.reduce((each, id) => each.kill(id), stage);

describe('voters that have bootstrapped elsewhere', () => {
  test.each([
    ['a single one', ['dev'], ['x-dev']],
    ['one of three with the same names', OWN, ['x-v1']],
    ['three with the same names', OWN, STAGING],
    ['three with other names', ['w1', 'w2', 'w3'], ['x-w1', 'x-w2', 'x-w3']],
  ])('%s: reported once by every voter and member, and ignored', (_name, voters, running) => {
    const stage = production().addForeignSet(voters, LATER);
    stage.startVoters(...running).run(3_000);
    expect(stage.reports.toSorted()).toEqual(['m1', 'm2', ...OWN].map((id) => `${id}: FOREIGN_VOTER`));
    expect([memberships(stage), stage.events.length]).toEqual([['listed', 'listed', 'listed'], 1]);
    stage.kill(stage.leaders()[0]).run(2_000);
    expect(stage.events[1]).toMatch(/leads 1002$/);
  });

  test('mutant: voters that take its list are removed for good', () => {
    const stage = withDev(production({ makeVoter: (start) => new WithForeignListsTaken(start) })).run(100);
    expect(memberships(stage)).toEqual(['replaced', 'replaced', 'replaced']);
  });

  test('mutant: members that take its list lead beside those that have not seen it', () => {
    const stage = production({ makeMember: (start) => new WithForeignAnswersTaken(start) });
    withDev(stage.cut('x-dev', stage.leaders()[0]).cut(stage.leaders()[0], 'x-dev')).run(3_000);
    expect(stage.overlaps).not.toEqual([]);
  });

  test('do not take over the members while their own voters are down', () => {
    const stage = withDev(killAll(production(), OWN)).run(5_000);
    expect([stage.leaders(), new Set(stage.reports)]).toEqual([
      [],
      new Set(['m1: FOREIGN_VOTER', 'm2: FOREIGN_VOTER']),
    ]);
    expect(
      stage
        .startVoters(...OWN)
        .run(2_000)
        .events.at(-1),
    ).toMatch(/leads 1002$/);
  });
});

describe('a member that starts while two sets answer', () => {
  /** The stray voter's answers arrive first, by `headStartMs`. */
  function contested(options, headStartMs) {
    const stage = withDev(production(options)).run(600);
    // The runtime announces a voter every second. Here it takes a restart.
    stage.kill('v3').startVoters('v3').run(600);
    for (const id of OWN) stage.hold(id, 'm3');
    stage.startMembers('m3').run(headStartMs);
    for (const id of OWN) stage.release(id, 'm3');
    return stage.run(3_000);
  }

  test.each([3, 300])('leads nothing until one is left (head start of the stray one: %i ms)', (headStartMs) => {
    const stage = contested({}, headStartMs);
    expect(stage.reports).toContain('m3: FOREIGN_VOTER');
    expect([stage.overlaps, stage.events.length]).toEqual([[], 1]);
    killAll(stage, ['m1', 'm2', 'x-dev']).run(5_000);
    expect(stage.events.at(-1)).toBe('m3 leads 1002');
  });

  test('mutant: leads beside the real leader if it goes by the first set', () => {
    expect(contested({ makeMember: (start) => new WithContestIgnored(start) }, 3).overlaps).not.toEqual([]);
  });

  test('follows the only set with a quorum, even if the other one answers first', () => {
    const stage = new Stage().startVoters().addForeignSet(OWN, LATER).startVoters('x-v1').run(1_000);
    for (const id of OWN) stage.hold(id, 'm1');
    stage.startMembers('m1').run(50);
    for (const id of OWN) stage.release(id, 'm1');
    expect([stage.run(2_000).leaders(), OWN.map((id) => stage.standsBy(id))]).toEqual([['m1'], ['m1', 'm1', 'm1']]);
  });

  test('known limit: if only the foreign set answers at first, it follows that one, and reports the other', () => {
    const stage = withDev(production());
    for (const id of OWN) stage.cut(id, 'm3');
    stage.startMembers('m3').run(2_000).heal().run(1_000);
    expect(stage.leaders()).toHaveLength(2);
    expect(stage.reports).toContain('m3: FOREIGN_VOTER');
  });
});

describe('voters with empty directories', () => {
  const NEW = ['w1', 'w2', 'w3'];
  function beside(options, voters) {
    const stage = production(options).configure({ voters });
    for (const id of voters) stage.addMachine(id).startVoters(id).run(10);
    return stage.run(3_000);
  }

  test.each([[NEW], [['dev']]])('%j do not start a second set beside a running one', (voters) => {
    const stage = beside({}, voters);
    expect(memberships(stage, voters)).toEqual(voters.map(() => 'meeting'));
    expect([stage.reports, stage.events.length]).toEqual([voters.map((id) => `${id}: FOREIGN_VOTER`), 1]);
  });

  test('mutant: if they do, new members cannot lead', () => {
    const stage = beside({ makeVoter: (start) => new WithSecondSetsStarted(start) }, NEW);
    expect(killAll(stage, ['m1', 'm2']).startMembers('m3').run(5_000).leaders()).toEqual([]);
  });

  test('with other names do not take over the members during an outage, so tokens do not fall afterwards', () => {
    const stage = killAll(production(), OWN)
      .run(1_000)
      .configure({ voters: ['dev'] });
    stage.addMachine('dev').loseDisk('dev', AFTERWARDS).startVoters('dev').run(5_000);
    expect([memberships(stage, ['dev']), stage.leaders()]).toEqual([['listed'], []]);
    expect(stage.reports).toContain('m1: FOREIGN_VOTER');
    stage
      .kill('dev')
      .configure({ voters: OWN })
      .startVoters(...OWN)
      .run(3_000);
    expect(stage.events.at(-1)).toMatch(/leads 1002$/);
  });

  test('succeed a set that has lost all its directories, without a restart of the members', () => {
    const stage = killAll(production(), OWN);
    for (const id of OWN) stage.loseDisk(id, AFTERWARDS);
    stage.startVoters().run(3_000);
    expect(stage.events.at(-1)).toMatch(`leads ${AFTERWARDS + 1}`);
    expect([stage.reports, stage.overlaps]).toEqual([[], []]);
  });
});

describe('changes of the list beside a foreign set', () => {
  const JOINING = { settings: { replace: true, add: true, voters: OWN } };

  test('a replacement joins the set that its options name, although a stray voter answers first', () => {
    const stage = withDev(production())
      .configure(JOINING.settings)
      .kill('v3')
      .loseDisk('v3')
      .hold('v1', 'v3')
      .hold('v2', 'v3');
    stage.startVoters('v3').run(100).release('v1', 'v3').release('v2', 'v3').run(3_000);
    expect(stage.standsBy('v3')).toBe(stage.leaders()[0]);
    expect(statusOf(stage, 'x-dev').list.seats).toHaveLength(1);
  });

  test('a replacement that has seen only a stray voter finds its own set later', () => {
    const stage = production(JOINING).addForeignSet(OWN, LATER).kill('v3').loseDisk('v3');
    stage.cut('v1', 'v3').cut('v2', 'v3').startVoters('x-v1', 'v3').run(1_000);
    expect(stage.kill('x-v1').heal().run(5_000).standsBy('v3')).toBe(stage.leaders()[0]);
  });

  test('a replacement waits while two sets have the same names', () => {
    const stage = production(JOINING).addForeignSet(OWN, LATER);
    stage
      .startVoters(...STAGING)
      .kill('v3')
      .loseDisk('v3')
      .startVoters('v3')
      .run(3_000);
    expect(memberships(stage, ['v3', 'x-v3'])).toEqual(['joining', 'listed']);
    expect(stage.reports).toContain('v3: FOREIGN_VOTER');
    expect(killAll(stage, STAGING).run(5_000).standsBy('v3')).toBe(stage.leaders()[0]);
  });

  function removeV3(Change) {
    const stage = production().addForeignSet(OWN, LATER);
    stage.startVoters(...STAGING).change({ kind: 'remove', voter: 'v3' }, Change, statusOf(stage, 'v1').list);
    return memberships(stage.run(3_000), ['v3', 'x-v3']);
  }

  test('an operator removes a voter from the set that was meant', () => {
    expect(removeV3(ListChange)).toEqual(['replaced', 'listed']);
  });

  test('mutant: and from the other one, if its replies count', () => {
    expect(removeV3(WithForeignRepliesTaken)).toEqual(['listed', 'replaced']);
  });
});

describe('the id of a set', () => {
  test('outlasts all first voters: a member and a voter that missed every change recognize the set', () => {
    const stage = production({ settings: { replace: true } });
    const id = setIdOf(statusOf(stage, 'v1').list);
    const machines = OWN.map((voter) => `new-${voter}`);
    for (const machine of [...OWN, ...machines]) stage.cut(machine, 'm2').cut('m2', machine);
    for (const voter of OWN) stage.kill(voter).addMachine(`new-${voter}`, voter).startVoters(`new-${voter}`).run(2_000);
    expect(machines.map((machine) => statusOf(stage, machine).list.set)).toEqual([id, id, id]);
    stage.heal().kill('m1').startVoters('v1').run(3_000);
    expect([stage.leaders(), stage.reports]).toEqual([['m2'], ['v1: VOTER_REPLACED']]);
  });

  test('may differ after a change that some voters stored without it, until the next change', () => {
    const stage = production({ settings: { replace: true } });
    stage.kill('v1').loseDisk('v1').startVoters('v1').run(2_000);
    stage.kill('v2').dropSetId('v2').startVoters('v2').run(2_000);
    const ids = () => new Set(OWN.map((voter) => setIdOf(statusOf(stage, voter).list)));
    expect(ids().size).toBe(2);
    stage.kill('v3').loseDisk('v3').startVoters('v3').run(2_000);
    expect([ids().size, stage.reports, stage.events.length]).toEqual([1, [], 1]);
  });
});

// Twins for rules P4, P5 and P8: each protection of the lease, taken away. The same story without the change does no
// harm.
import { describe, expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { VoterRules } from '../../../../src/pool/core/voter/voter-rules.ts';
import { ELECTION, Stage, type StageOptions } from '../stage.ts';
import {
  WithAnswersThatRenewAll,
  WithEpochsEndedByHandover,
  WithEpochsThatOutlivePromises,
  WithLeaseFromReceipt,
  WithLeaseKeptInHandover,
  WithoutStartWait,
  WithPaceOfNewestAnswer,
  WithPromiseLengthForgotten,
  WithPromisesSeenAtOnce,
  WithWordsOfAnyEpoch,
} from './without.ts';

/** m1 leads, m2 waits, and nothing else happens. */
function ledByM1(options: StageOptions): Stage {
  const stage = new Stage(options).startVoters().startMembers('m1').run(700).startMembers('m2').run(300);
  expect(stage.leaders()).toEqual(['m1']);
  return stage;
}

const OVERLAP = 'm1 and m2';

describe('a voter that votes right after its start (rule P4)', () => {
  /** Two voters crash, restart, and do not hear the leader that they had promised to stand by. */
  function overlapsOf(options: StageOptions): readonly string[] {
    const stage = ledByM1(options).kill('v1').kill('v2').cut('m1', 'v1').cut('m1', 'v2');
    return stage.startVoters('v1', 'v2').run(1_000).overlaps;
  }

  test('elects another leader during the lease', () => {
    expect(overlapsOf({ makeVoter: (start) => new WithoutStartWait(start) })).toContain(OVERLAP);
  });

  test('a voter that waits does not', () => {
    expect(overlapsOf({})).toEqual([]);
  });
});

describe('a voter that forgets how long its grants last (rule P4)', () => {
  /** The leader is cut off. Then two voters restart one after the other, with promises of half a second, not of ten. */
  function shortened(options: StageOptions): Stage {
    const stage = new Stage({ ...options, settings: { promiseMs: 10_000 } }).startVoters().startMembers('m1');
    stage.run(15_000).startMembers('m2').run(5_000);
    expect(stage.leaders()).toEqual(['m1']);
    for (const voter of ['v1', 'v2', 'v3']) stage.cut('m1', voter);
    stage.configure({ promiseMs: 500 });
    for (const voter of ['v1', 'v2']) stage.kill(voter).startVoters(voter).run(1_000);
    return stage.run(15_000);
  }

  test('elects another leader during the lease, after its grants were shortened', () => {
    const { overlaps } = shortened({ makeVoter: (start) => new WithPromiseLengthForgotten(start) });
    expect(overlaps).toContain(OVERLAP);
  });

  test('a voter that remembers it does not, and elects the other one later', () => {
    const stage = shortened({});
    expect([stage.overlaps, stage.leaders()]).toEqual([[], ['m2']]);
  });

  /**
   * Two voters restart one after the other, with longer promises, and stand by the leader. Their disks write nothing.
   * Both crash, and start again with the promises that they had at first.
   */
  function lengthened(options: StageOptions): Stage {
    const stage = ledByM1(options).configure({ promiseMs: 5_000 });
    for (const voter of ['v1', 'v2']) stage.kill(voter).startVoters(voter).holdDisk(voter).run(6_000);
    stage.kill('v1').kill('v2').cut('m1', 'v1').cut('m1', 'v2').configure({ promiseMs: 500 });
    return stage.startVoters('v1', 'v2').run(6_000);
  }

  test('so does one that makes longer grants before their length is on disk', () => {
    const { overlaps } = lengthened({ makeVoter: (start) => new WithPromisesSeenAtOnce(start) });
    expect(overlaps).toContain(OVERLAP);
  });

  test('a voter whose answers wait for the disk does not', () => {
    const stage = lengthened({});
    expect([stage.overlaps, stage.leaders()]).toEqual([[], ['m2']]);
  });
});

describe('epochs that are numbered from one again after a restart (rule P5)', () => {
  /** Two voters crash and restart, and m2 joins. Later, they do not hear the leader any more. */
  function overlapsOf(options: StageOptions): readonly string[] {
    const stage = new Stage(options).startVoters().startMembers('m1').run(700).kill('v1').kill('v2');
    stage.startVoters('v1', 'v2').run(150).startMembers('m2').run(300);
    return stage.cut('m1', 'v1').cut('m1', 'v2').run(1_000).overlaps;
  }

  test('make old answers count as new ones', () => {
    expect(overlapsOf({ makeVoter: (start) => new VoterRules({ ...start, incarnation: 0 }) })).toContain(OVERLAP);
  });

  test.each([
    ['so does a member that counts them whatever their epoch', WithWordsOfAnyEpoch],
    ['and one to which every answer renews all that it leads', WithAnswersThatRenewAll],
  ])('%s', (_name, Twin) => {
    expect(overlapsOf({ makeMember: (start) => new Twin(start) })).toContain(OVERLAP);
  });

  test('if no two are alike, the lease ends in time', () => {
    expect(overlapsOf({})).toEqual([]);
  });
});

describe('an epoch that outlives its grant (rule P5)', () => {
  /** v1 does not hear the leader until its promise has ended. Then the same happens to v2. */
  function overlapsOf(options: StageOptions): readonly string[] {
    const stage = ledByM1(options).cut('m1', 'v1').run(600).heal().cut('m1', 'v2');
    return stage.run(1_000).overlaps;
  }

  test('lets a free voter count for the leader', () => {
    expect(overlapsOf({ makeVoter: (start) => new WithEpochsThatOutlivePromises(start) })).toContain(OVERLAP);
  });

  test('an epoch that ends with its grant makes the leader ask again', () => {
    expect(overlapsOf({})).toEqual([]);
  });
});

describe('a lease that counts from the arrival of the answer (rule P5)', () => {
  /** The leader is cut off, and the last answers to it arrive late. */
  function overlapsOf(options: StageOptions): readonly string[] {
    const stage = ledByM1(options);
    for (const voter of ['v1', 'v2', 'v3']) stage.hold(voter, 'm1');
    stage.run(101);
    for (const voter of ['v1', 'v2', 'v3']) stage.cut('m1', voter);
    stage.run(240);
    for (const voter of ['v1', 'v2', 'v3']) stage.release(voter, 'm1');
    return stage.run(1_000).overlaps;
  }

  test('outlives the grant', () => {
    expect(overlapsOf({ makeMember: (start) => new WithLeaseFromReceipt(start) })).toContain(OVERLAP);
  });

  test('a lease that counts from the sending of the heartbeat does not', () => {
    expect(overlapsOf({})).toEqual([]);
  });
});

describe('a lease that is kept until the next one leads (rule P8)', () => {
  const overlapsOf = (options: StageOptions) =>
    ledByM1(options).tell('m1', { kind: 'stepDown', election: ELECTION }).run(1_000).overlaps;

  test('overlaps with the next one', () => {
    expect(overlapsOf({ makeMember: (start) => new WithLeaseKeptInHandover(start) })).toContain(OVERLAP);
  });

  test('a lease that is dropped first does not', () => {
    expect(overlapsOf({})).toEqual([]);
  });
});

describe('a handover that ends the grants in other elections too (rule P8)', () => {
  /** m1 leads two elections, and gives up the one that m2 does not want. */
  function overlapsOf(options: StageOptions): readonly string[] {
    const other = parseElectionName('other');
    const stage = ledByM1(options).tell('m1', { kind: 'join', election: other }).run(300);
    return stage.tell('m1', { kind: 'leave', election: other }).run(1_000).overlaps;
  }

  test('elects another leader during the leases of the other elections', () => {
    expect(overlapsOf({ makeVoter: (start) => new WithEpochsEndedByHandover(start) })).toContain(OVERLAP);
  });

  test('a handover that ends only its own grant does not', () => {
    expect(overlapsOf({})).toEqual([]);
  });
});

describe('a member that sends heartbeats as often as the newest answer asks for (rule P5)', () => {
  /** Voters restart one after the other, with promises of ten seconds, not of half a second. */
  function lengthened(options: StageOptions): readonly string[] {
    const stage = ledByM1(options).configure({ promiseMs: 10_000 });
    for (const voter of ['v1', 'v2', 'v3']) stage.kill(voter).startVoters(voter).run(15_000);
    return stage.events;
  }

  test('loses its leadership while a voter restarts with longer grants', () => {
    const losses = lengthened({ makeMember: (start) => new WithPaceOfNewestAnswer(start) });
    expect(losses.filter((event) => event.includes('lost'))).not.toEqual([]);
  });

  test('one that goes by the shortest grant leads on', () => {
    expect(lengthened({}).filter((event) => event.includes('lost'))).toEqual([]);
  });
});

// Rule P9, first start.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import type { Introduction, VoterList } from '../../../../src/pool/core/messages.ts';
import { parseVoterSettings } from '../../../../src/pool/core/options.ts';
import { VoterDurableState } from '../../../../src/pool/core/voter/journal.ts';
import type { VoterEffect } from '../../../../src/pool/core/voter/voter-io.ts';
import { VoterRules } from '../../../../src/pool/core/voter/voter-rules.ts';
import { Stage } from '../stage.ts';
import { frame, introduction, POOL, writes } from '../subjects.ts';

const LIST: VoterList = {
  number: 1_700,
  seats: [1, 2, 3].map((journal) => ({ voter: parseNodeId(`v${journal}`), journal })),
};

/** The voter v1 with an empty journal, which was created at 1,500. */
class Newcomer {
  readonly durable = new VoterDurableState({ id: 1, createdMs: 1_500 });
  readonly #voter = new VoterRules({
    settings: parseVoterSettings({ id: 'v1', voters: ['v1', 'v2', 'v3'] }),
    incarnation: 0,
    durable: this.durable,
  });

  starts(): readonly VoterEffect[] {
    return this.#voter.handle({ kind: 'start', nowMs: 0 }).effects;
  }

  hears(given: Introduction, nowMs = 10): readonly VoterEffect[] {
    return this.#voter.handle({ kind: 'introduction', nowMs, introduction: given }).effects;
  }

  answersFrames(): boolean {
    return this.#voter.handle({ kind: 'frame', nowMs: 600, pool: POOL, frame: frame(7, 1) }).effects.length > 0;
  }
}

const introduces = (given: Partial<Introduction>, after: number): VoterEffect => ({
  kind: 'introduce',
  introduction: introduction('v1', { createdMs: 1_500, ...given }),
  after,
});
const writtenBy = (voter: string, list = LIST) => introduction(voter, { list });

describe('rule P9: the first start', () => {
  test('a voter introduces itself, writes the list when it knows all others, and begins when all have written it', () => {
    const voter = new Newcomer();
    expect(voter.starts()).toEqual([introduces({}, 0)]);
    expect(voter.hears(introduction('v2', { createdMs: 1_700 }))).toEqual([]);
    expect(voter.hears(introduction('v3'))).toEqual([
      writes(1, { kind: 'list', list: LIST }),
      introduces({ list: LIST }, 1),
    ]);
    expect(voter.hears(writtenBy('v2'))).toEqual([]);
    expect(voter.answersFrames()).toBe(false);
    expect(voter.hears(writtenBy('v3'))).toEqual([
      writes(2, { kind: 'begun' }),
      introduces({ list: LIST, hasBegun: true }, 2),
    ]);
    expect(voter.answersFrames()).toBe(true);
  });

  test('a voter that was away joins those that have bootstrapped', () => {
    const voter = new Newcomer();
    voter.starts();
    expect(voter.hears(introduction('v2', { list: LIST, hasBegun: true }))).toEqual([
      writes(1, { kind: 'list', list: LIST }, { kind: 'begun' }),
      introduces({ list: LIST, hasBegun: true }, 1),
    ]);
  });

  test('a voter whose journal is not on the list has lost its directory: it does not vote, and reports that once', () => {
    const voter = new Newcomer();
    voter.starts();
    const list = { number: 1_700, seats: LIST.seats.map((seat) => ({ ...seat, journal: seat.journal + 10 })) };
    const begun = introduction('v2', { list, hasBegun: true });
    expect(voter.hears(begun)).toMatchObject([{ kind: 'report', code: 'VOTER_DISK_LOST' }]);
    expect(voter.hears(begun)).toEqual([]);
    expect(voter.answersFrames()).toBe(false);
  });

  test('the list is written once: if another directory was lost meanwhile, the voter says what to do', () => {
    const voter = new Newcomer();
    voter.starts();
    voter.hears(introduction('v2', { createdMs: 1_700 }));
    voter.hears(introduction('v3'));
    const other = introduction('v3', { journal: 33 });
    // It may be a late word, so it has to stay true for as long as a promise lasts.
    expect(voter.hears(other)).toEqual([]);
    expect(voter.hears(other, 510)).toMatchObject([{ kind: 'report', code: 'VOTERS_DIFFER' }]);
    expect(voter.durable.list).toEqual(LIST);
  });

  test('a bootstrapped voter announces that when it starts, and tells those that are not', () => {
    const voter = new Newcomer();
    voter.durable.apply({ kind: 'list', list: LIST });
    voter.durable.apply({ kind: 'begun' });
    expect(voter.starts()).toEqual([introduces({ list: LIST, hasBegun: true }, 0)]);
    expect(voter.hears(introduction('v2'))).toEqual([introduces({ list: LIST, hasBegun: true }, 0)]);
    expect(voter.hears(introduction('v2', { list: LIST, hasBegun: true }))).toEqual([]);
  });

  test('voters that are not on the list of this one are ignored, until they have bootstrapped', () => {
    const voter = new Newcomer();
    voter.starts();
    expect(voter.hears(introduction('v4', { list: LIST }))).toEqual([]);
    expect(voter.hears(introduction('v4', { list: LIST, hasBegun: true }))).not.toEqual([]);
  });
});

describe('three voters with empty directories', () => {
  test('begin within a few messages, and terms begin at the time at which the journals were created', () => {
    const stage = new Stage({ hasBegun: false }).startVoters().run(5).startMembers('m1').run(600);
    expect(stage.events).toEqual(['m1 leads 1001']);
  });

  test('begin when the last one joins, and not before', () => {
    const stage = new Stage({ hasBegun: false }).startVoters('v1', 'v2').startMembers('m1').run(5_000);
    expect(stage.events).toEqual([]);
    expect(stage.startVoters('v3').run(1_000).events).toEqual(['m1 leads 1001']);
  });

  test('begin after a crash of any of them at any moment', () => {
    for (const voter of ['v1', 'v2', 'v3']) {
      for (let atMs = 0.5; atMs < 5; atMs += 1) {
        const stage = new Stage({ hasBegun: false }).startVoters().run(atMs).kill(voter).run(700).startVoters(voter);
        expect(stage.startMembers('m1').run(2_000).leaders(), `${voter} crashes at ${atMs}`).toEqual(['m1']);
        expect(['v1', 'v2', 'v3'].map((id) => stage.standsBy(id))).toEqual(['m1', 'm1', 'm1']);
      }
    }
  });
});

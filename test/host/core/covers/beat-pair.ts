import { parseNodeId } from '../../../../src/base/names.ts';
import { parseTimings } from '../../../../src/base/timings.ts';
import { Beats, type BeatsEffect, type BeatsInput, type BeatsOutcome } from '../../../../src/host/core/covers/beats.ts';
import type { Beat, BeatAnswer } from '../../../../src/host/core/covers/messages.ts';

export const [A, B] = [parseNodeId('a'), parseNodeId('b')];

/** The beats from host `a` (process 1) to host `b` (process 2), moved by hand, with the default timings. */
export class BeatPair {
  nowMs = 0;
  /** How far wall time is ahead of the monotonic clock. */
  wallAheadMs = 0;
  leader: Beats;
  follower: Beats;
  readonly #Beats: typeof Beats;
  readonly #maxNotices: number | undefined;

  constructor(options: { readonly Beats?: typeof Beats; readonly maxNotices?: number } = {}) {
    this.#Beats = options.Beats ?? Beats;
    this.#maxNotices = options.maxNotices;
    this.leader = this.startLeader(1);
    this.follower = this.startFollower(2);
  }

  startLeader(incarnation: number): Beats {
    const leader = new this.#Beats({ id: A, incarnation, timings: parseTimings({}), maxNotices: this.#maxNotices });
    this.handle(leader, { kind: 'peers', ids: [B] });
    return leader;
  }

  startFollower(incarnation: number): Beats {
    return new this.#Beats({ id: B, incarnation, timings: parseTimings({}), maxNotices: this.#maxNotices });
  }

  handle(beats: Beats, input: BeatsInput): BeatsOutcome {
    return beats.handle({ ...input, nowMs: this.nowMs, wallMs: this.nowMs + this.wallAheadMs });
  }

  /** Lets one interval pass, and returns the leader's beat. */
  beat(): Beat {
    this.nowMs += 100;
    const { effects } = this.handle(this.leader, { kind: 'deadline' });
    for (const effect of effects) if (effect.kind === 'sendBeat') return effect.beat;
    throw new Error('no beat was sent');
  }

  receiveBeat(beat: Beat, follower = this.follower): readonly BeatsEffect[] {
    return this.handle(follower, { kind: 'beat', from: A, beat }).effects;
  }

  answer(beat = this.beat(), follower = this.follower): BeatAnswer {
    for (const effect of this.receiveBeat(beat, follower)) if (effect.kind === 'sendAnswer') return effect.answer;
    throw new Error('the beat was not answered');
  }

  receiveAnswer(answer: BeatAnswer): readonly BeatsEffect[] {
    return this.handle(this.leader, { kind: 'answer', from: B, answer }).effects;
  }

  /** Exchanges beats and answers. Two of them confirm an epoch. */
  exchange(count = 1): this {
    for (let done = 0; done < count; done++) this.receiveAnswer(this.answer());
    return this;
  }

  /** Attaches a group to both hosts, and begins a cover in term 5, of which the leader does not know yet. */
  cover(group: number) {
    const given = this.follower.attach(group, 0).give(A, 5, 20);
    if (given === undefined) throw new Error(`group ${group} cannot be covered`);
    return { given, port: this.leader.attach(group, 0) };
  }
}

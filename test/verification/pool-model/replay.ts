import type { Instant } from '../../../src/base/instants.ts';
import type { MemberRules } from '../../../src/pool/core/member/member-rules.ts';
import type { MemberEffect } from '../../../src/pool/core/member-io.ts';
import type { Answer, Frame, Invitation } from '../../../src/pool/core/messages.ts';
import type { VoterSettings } from '../../../src/pool/core/options.ts';
import type { JournalRecord, VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import type { VoterEffect } from '../../../src/pool/core/voter/voter-io.ts';
import type { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';
import type { MemberCommand, VoterCommand } from '../../pool/core/commands.ts';
import type { PoolConfiguration } from './configuration.ts';
import { bound, fallingToken, overlap } from './invariants.ts';
import {
  durableCopy,
  ELECTION,
  incarnationOf,
  invitationsTo,
  journalOf,
  type Makers,
  POOL,
  settingsOf,
  startMember,
} from './places.ts';
import type { PoolStory, PoolStoryStep } from './story.ts';
import { messageInWords, stepInWords } from './words.ts';

/** Every machine counts its time from another origin, so nothing can depend on that. */
const ORIGIN_MS = 1_000;
const WALL_ORIGIN_MS = 1_700_000_000_000;

interface VoterProcess {
  readonly name: string;
  readonly settings: VoterSettings;
  readonly originMs: number;
  rules: VoterRules;
  disk: VoterDurableState;
  unwritten: JournalRecord[];
  /** The answers that wait for the disk. */
  held: Answer[];
  lives: number;
}

interface MemberProcess {
  readonly name: string;
  readonly index: number;
  readonly originMs: number;
  rules: MemberRules;
  nextDeadlineMs: number;
  lives: number;
}

/** The result of a replay. */
export interface ReplayedPool {
  /** The invariant that the last step has broken. */
  readonly violation: string | undefined;
  /** Every step with its effects, for people. */
  readonly lines: readonly string[];
  readonly shown: ShownPool;
}

/** The state of a pool as everybody can see it. */
export interface ShownPool {
  readonly leaders: readonly { readonly name: string; readonly session: number }[];
  /** For every voter, the session that it stands by (0 for none), and the newest term that it knows. */
  readonly voters: readonly { readonly standsBy: number; readonly term: number }[];
}

/**
 * Runs a story again with voters and members that know nothing of the model. Their clocks go on, and a message arrives
 * only if it was really sent.
 *
 * @throws Error when the story has a message that nobody has sent.
 */
export function replayPool(story: PoolStory, configuration: PoolConfiguration, makers: Makers): ReplayedPool {
  return new PoolReplay(configuration, makers).run(story);
}

/**
 * Tells whether a story really ends as it says.
 *
 * @throws Error when the story has a message that nobody has sent.
 */
export function confirmsPool(story: PoolStory, configuration: PoolConfiguration, makers: Makers): boolean {
  const { violation, shown } = replayPool(story, configuration, makers);
  return story.harm === 'broken' ? violation === story.violation : violation !== undefined || !isWell(shown);
}

/** Tells whether a member leads, and every voter stands by it. */
function isWell({ leaders, voters }: ShownPool): boolean {
  const [leader] = leaders;
  return leader !== undefined && voters.every(({ standsBy }) => standsBy === leader.session);
}

class PoolReplay {
  readonly #configuration: PoolConfiguration;
  readonly #makers: Makers;
  readonly #settings: readonly VoterSettings[];
  readonly #voters: VoterProcess[] = [];
  readonly #members: MemberProcess[] = [];
  /** All messages that were ever sent, as text. */
  readonly #sent = new Set<string>();
  readonly #lines: string[] = [];
  #ticks = 0;
  #token = 0;
  #violation: string | undefined;

  constructor(configuration: PoolConfiguration, makers: Makers) {
    this.#configuration = configuration;
    this.#makers = makers;
    this.#settings = settingsOf(configuration);
  }

  run({ steps, harm }: PoolStory): ReplayedPool {
    for (const step of steps) {
      if (this.#violation !== undefined) {
        // Calm time may break even more than the story says.
        if (harm === 'stuck') break;
        throw new Error(`the story goes on after: ${this.#violation}`);
      }
      this.#lines.push(stepInWords(step, this.#ticks + 1));
      this.#take(step);
      const leaders = this.#leaders().map(({ name }) => name);
      if (leaders.length > 1) this.#violation ??= overlap(leaders);
    }
    const shown = this.#shown();
    this.#violation ??= this.#boundByMistake();
    this.#lines.push(this.#violation ?? 'nothing is broken');
    return { violation: this.#violation, lines: this.#lines, shown };
  }

  /**
   * Lets every member that only waits send its next regular frame. If that says nothing, no voter may stand by it. The
   * members cannot be used after that.
   */
  #boundByMistake(): string | undefined {
    const { voters } = this.#shown();
    for (const member of this.#members) {
      const { name, rules, nextDeadlineMs } = member;
      const at = this.#voters.find((_, index) => voters[index]?.standsBy === rules.session);
      if (at === undefined || rules.status(this.#instantOf(member)).elections.some(({ role }) => role !== 'waiting'))
        continue;
      const [effect] = rules.handle({ kind: 'deadline', nowMs: nextDeadlineMs, wallMs: WALL_ORIGIN_MS }).effects;
      if (effect?.kind === 'broadcast' && effect.frame.claims.length === 0) return bound(at.name, name);
    }
    return undefined;
  }

  #shown(): ShownPool {
    return {
      leaders: this.#leaders(),
      voters: this.#voters.map((voter) => {
        const [pool] = voter.rules.status(this.#instantOf(voter).nowMs).pools;
        const term = voter.disk.vote(POOL, ELECTION)?.term ?? 0;
        return { standsBy: pool?.elections[0]?.standsBy?.session ?? 0, term };
      }),
    };
  }

  #leaders(): ShownPool['leaders'] {
    return this.#members
      .filter((member) => member.rules.isLeader(ELECTION, this.#instantOf(member)))
      .map(({ name, rules }) => ({ name, session: rules.session }));
  }

  #instantOf({ originMs }: VoterProcess | MemberProcess): Instant {
    return { nowMs: originMs + this.#ticks, wallMs: WALL_ORIGIN_MS + this.#ticks };
  }

  // ------------------------------------------------------------ steps

  #take(step: PoolStoryStep): void {
    if (step.kind === 'tick') {
      this.#ticks += 1;
      return;
    }
    if (step.kind === 'start') {
      this.#start(step.at);
      return;
    }
    if (step.kind === 'message') this.#checkSent(step.message);
    const voter = this.#voters.find(({ name }) => name === step.at);
    if (voter !== undefined) this.#takeVoter(voter, step);
    const member = this.#members.find(({ name }) => name === step.at);
    if (member !== undefined) this.#takeMember(member, step);
  }

  #checkSent(message: Frame | Answer | Invitation): void {
    // Invitations are hints. The rules must hold even if somebody has made them up.
    if (message.kind === 'invitation' || this.#sent.has(JSON.stringify(message))) return;
    throw new Error(`nobody has sent ${messageInWords(message)}`);
  }

  #start(name: string): void {
    const index = Number(name.slice(1)) - 1;
    const originMs = ORIGIN_MS * (this.#voters.length + this.#members.length + 1);
    const settings = this.#settings[index];
    if (!name.startsWith('v') || settings === undefined) {
      const rules = startMember(index, 0, this.#makers);
      const member = { name, index, originMs, rules, nextDeadlineMs: 0, lives: 0 };
      this.#members.push(member);
      this.#beginMember(member);
      return;
    }
    const { voters, lastVoter } = this.#configuration;
    const disk = journalOf(this.#settings, index, lastVoter === 'ahead' && index === voters - 1);
    const rules = this.#makers.makeVoter({ settings, incarnation: incarnationOf(0), durable: durableCopy(disk) });
    const voter = { name, settings, originMs, rules, disk, unwritten: [], held: [], lives: 0 };
    this.#voters.push(voter);
    this.#tellVoter(voter, { kind: 'start' });
  }

  #takeVoter(voter: VoterProcess, step: Exclude<PoolStoryStep, { kind: 'tick' }>): void {
    if (step.kind === 'written') {
      for (const record of voter.unwritten) voter.disk.apply(record);
      const { held } = voter;
      Object.assign(voter, { unwritten: [], held: [] });
      for (const answer of held) this.#send(answer);
    } else if (step.kind === 'crash') {
      for (const record of voter.unwritten.slice(0, step.kept)) voter.disk.apply(record);
      Object.assign(voter, { unwritten: [], held: [], lives: voter.lives + 1 });
      const { settings, lives, disk } = voter;
      voter.rules = this.#makers.makeVoter({
        settings,
        incarnation: incarnationOf(lives),
        durable: durableCopy(disk),
      });
      this.#tellVoter(voter, { kind: 'start' });
    } else if (step.kind === 'message' && step.message.kind === 'frame') {
      this.#tellVoter(voter, { kind: 'frame', pool: POOL, frame: step.message });
    } else this.#tellVoter(voter, { kind: 'deadline' });
  }

  #tellVoter(voter: VoterProcess, command: VoterCommand): void {
    const { nowMs } = this.#instantOf(voter);
    for (const effect of voter.rules.handle({ ...command, nowMs }).effects) this.#perform(voter, effect);
  }

  #perform(voter: VoterProcess, effect: VoterEffect): void {
    if (effect.kind === 'write') voter.unwritten.push(...effect.records);
    else if (effect.kind === 'report') this.#violation ??= `nothing to report: ${effect.code}`;
    else if (effect.kind === 'invite') this.#send(effect.invitation);
    else if (effect.kind === 'answer') {
      if (effect.after > 0 && voter.unwritten.length > 0) voter.held.push(effect.answer);
      else this.#send(effect.answer);
    }
  }

  #beginMember(member: MemberProcess): void {
    this.#tellMember(member, { kind: 'start' });
    this.#tellMember(member, { kind: 'join', election: ELECTION });
  }

  #takeMember(member: MemberProcess, step: Exclude<PoolStoryStep, { kind: 'tick' }>): void {
    if (step.kind === 'crash') {
      member.lives += 1;
      member.rules = startMember(member.index, member.lives, this.#makers);
      this.#beginMember(member);
    } else if (step.kind === 'invited') {
      for (const invitation of invitationsTo(member.rules.session, step.term, this.#settings)) {
        this.#tellMember(member, { kind: 'invitation', invitation });
      }
    } else if (step.kind === 'stepDown') this.#tellMember(member, { kind: 'stepDown', election: ELECTION });
    else if (step.kind === 'message' && step.message.kind === 'answer') {
      this.#tellMember(member, { kind: 'answer', answer: step.message });
    } else if (step.kind === 'message' && step.message.kind === 'invitation') {
      this.#tellMember(member, { kind: 'invitation', invitation: step.message });
    } else this.#tellMember(member, { kind: 'deadline' });
  }

  #tellMember(member: MemberProcess, command: MemberCommand): void {
    const { effects, nextDeadlineMs } = member.rules.handle({ ...command, ...this.#instantOf(member) });
    member.nextDeadlineMs = nextDeadlineMs;
    for (const effect of effects) this.#note(member, effect);
  }

  #note({ name }: MemberProcess, effect: MemberEffect): void {
    if (effect.kind === 'broadcast') this.#send(effect.frame);
    else if (effect.kind === 'report') this.#violation ??= `nothing to report: ${effect.code}`;
    else if (effect.kind === 'won') {
      const { term } = effect;
      if (term <= this.#token) this.#violation ??= fallingToken(name, term, this.#token);
      this.#token = Math.max(this.#token, term);
      this.#lines.push(`       ${name} leads with token ${term}`);
    } else if (effect.kind === 'lost') this.#lines.push(`       ${name} leads no more (${effect.reason})`);
  }

  #send(message: Frame | Answer | Invitation): void {
    this.#sent.add(JSON.stringify(message));
    this.#lines.push(`       ${messageInWords(message)}`);
  }
}

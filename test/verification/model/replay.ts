import type { Instant } from '../../../src/base/instants.ts';
import type { Message, Term, WriteNumber } from '../../../src/base/messages.ts';
import type { State } from '../../../src/base/states.ts';
import { type Effect, type Persist, receiverOf, type Sending } from '../../../src/election/core/effects.ts';
import { Elector } from '../../../src/election/core/elector.ts';
import type { Input } from '../../../src/election/core/inputs.ts';
import type { Recovered } from '../../../src/election/core/voter-state.ts';
import { type Configuration, grantsVote } from './configuration.ts';
import { MOST_WAKES, ticksToLeader } from './continuation.ts';
import { Histories } from './history.ts';
import { brokenBy, notesOf, overlap } from './observations.ts';
import type { MakeElector } from './opened-elector.ts';
import { ScriptedDraws } from './scripted-draws.ts';
import { diskOf, firstDiskOf, settingsOf } from './settings.ts';
import type { Story, StoryStep, VoterStep } from './story.ts';
import { effectInWords, stepInWords } from './words.ts';

/** Clocks count from where they like; each voter's from elsewhere, so that nothing can hang on it. */
const ORIGIN_MS = 1_000;
const WALL_ORIGIN_MS = 1_700_000_000_000;

/** One voter as it really runs: absolute time, its own counting of rounds. */
interface Voter {
  readonly name: string;
  readonly index: number;
  elector: Elector;
  disk: Recovered;
  elapsedMs: number;
  /** When its timer goes off. */
  nextDeadlineMs: number;
  /** Where writes are late: the one that is under way, the one to follow it, and the messages that wait for them. */
  writing: Persist | undefined;
  next: Persist | undefined;
  held: readonly Sending[];
  /** The round that it asks in; none before it has asked since its last start. */
  round: number | undefined;
}

interface Sent {
  readonly from: string;
  readonly to: string | undefined;
  readonly message: Message;
}

/** What a replay came to. */
export interface Replayed {
  /** The invariant that the last step broke. */
  readonly violation: string | undefined;
  /** Every step with what it did, for people. */
  readonly lines: readonly string[];
  /** Everyone as they are in the end. */
  readonly voters: readonly Shown[];
}

/** One voter as anybody can see it. */
export interface Shown {
  readonly name: string;
  readonly state: State;
  readonly term: Term;
  readonly votedFor: string | undefined;
  readonly isLeader: boolean;
  readonly disk: Recovered;
}

/**
 * Runs a story again with electors that know nothing of the model: clocks that go on, rounds as they come, messages
 * only if they were really sent. So a violation that is found again here owes nothing to how the model looks at states.
 *
 * @throws Error when the story tells of a message that nobody has sent.
 */
export function replay(story: Story, configuration: Configuration, make: MakeElector): Replayed {
  return new Replay(configuration, make).run(story);
}

/**
 * Whether a story really ends as it says, on electors that know nothing of the model. Where it says that no leader can
 * come, the run goes on without any fault, for each voter in turn as the one that stands for election.
 *
 * @throws Error when the story tells of a message that nobody has sent.
 */
export function confirms(story: Story, configuration: Configuration, make: MakeElector): boolean {
  const { violation } = replay(story, configuration, make);
  if (story.harm === 'broken') return violation === story.violation;
  const standing = settingsOf(configuration).filter(({ priority }) => priority > 0);
  const isStuck = (name: string) => {
    const again = new Replay(configuration, make);
    again.run(story);
    return again.heal(name, ticksToLeader(configuration)) === undefined;
  };
  return violation === undefined && standing.some(({ id }) => isStuck(id));
}

/** Whether the run does no harm to real electors, or cannot happen because they do not send one of its messages. */
export function needsMutant(story: Story, configuration: Configuration): boolean {
  try {
    return !confirms(story, configuration, (start) => new Elector(start));
  } catch (error) {
    if (String(error).includes('has not sent')) return true;
    throw error;
  }
}

class Replay {
  readonly #configuration: Configuration;
  readonly #make: MakeElector;
  readonly #draws: ScriptedDraws;
  readonly #voters: readonly Voter[];
  readonly #sent: Sent[] = [];
  readonly #histories: Histories;
  readonly #lines: string[] = [];
  #history = 0;
  #ticks = 0;

  constructor(configuration: Configuration, make: MakeElector) {
    this.#configuration = configuration;
    this.#make = make;
    this.#draws = new ScriptedDraws(configuration.draws ?? [0]);
    const ids = settingsOf(configuration).map(({ id }) => id);
    this.#histories = new Histories(ids.length, (index) => ids[index] ?? 'nobody');
    this.#voters = ids.map((name, index) => {
      const disk = firstDiskOf(configuration, index);
      const elector = this.#started(index, 1, disk);
      const nothing = { writing: undefined, next: undefined, held: [] };
      return { name, index, elector, disk, elapsedMs: 0, nextDeadlineMs: 0, round: undefined, ...nothing };
    });
    for (const voter of this.#voters) this.#handle(voter, { ...this.#instant(voter), kind: 'start' });
  }

  run({ steps }: Story): Replayed {
    let violation: string | undefined;
    for (const step of steps) {
      if (violation !== undefined) throw new Error(`the story goes on after: ${violation}`);
      violation = this.#take(step) ?? overlap(this.#leaders());
    }
    this.#lines.push(violation ?? 'nothing is broken');
    return { violation, lines: this.#lines, voters: this.#voters.map((voter) => this.#shown(voter)) };
  }

  /**
   * Who leads once nothing goes wrong any more: the timers of `standing` go off on time, what it says and is told
   * arrives at once, and the others answer; undefined when nobody does, `ticks` later.
   */
  heal(standing: string, ticks: number): string | undefined {
    const voter = this.#voterNamed(standing);
    this.#draws.play([]);
    for (let tick = 0; tick <= ticks; tick++) {
      for (let wakes = 0; wakes < MOST_WAKES && voter.nextDeadlineMs <= this.#instant(voter).nowMs; wakes++) {
        this.#serve(voter);
      }
      const [leader] = this.#leaders();
      if (leader !== undefined) return leader;
      this.#passTick();
    }
    return undefined;
  }

  /** Wakes a voter, and lets everything arrive that comes of it. */
  #serve(voter: Voter): void {
    const before = this.#sent.length;
    this.#take({ kind: 'wake', voter: voter.name, draws: [], write: 'done' });
    for (let at = before; at < this.#sent.length; at++) {
      const { from, to, message } = this.#sent[at] ?? {};
      if (message === undefined) continue;
      for (const receiver of this.#voters) {
        if (receiver.name === from || (to !== undefined && to !== receiver.name)) continue;
        const effects = this.#handle(receiver, {
          ...this.#instant(receiver),
          kind: 'message',
          message,
          grantVote: grantsVote(this.#configuration, receiver.index, message),
        });
        this.#leaving(receiver, this.#written(receiver, effects));
      }
    }
  }

  #shown(voter: Voter): Shown {
    const { name, elector, disk } = voter;
    return shownOf(name, elector, disk, this.#instant(voter));
  }

  #leaders(): string[] {
    return this.#voters.filter((voter) => voter.elector.isLeader(this.#instant(voter))).map(({ name }) => name);
  }

  #instant({ index, elapsedMs }: Voter): Instant {
    return { nowMs: ORIGIN_MS * (index + 1) + elapsedMs, wallMs: WALL_ORIGIN_MS + elapsedMs };
  }

  #started(index: number, incarnation: number, recovered: Recovered): Elector {
    const settings = settingsOf(this.#configuration, incarnation)[index];
    if (settings === undefined) throw new RangeError(`no voter ${index}`);
    // Where a process's rounds begin is drawn, so no two processes have rounds in common.
    let beginsAt = incarnation / 1000;
    const rng = { next: () => this.#draws.next() + beginsAt };
    const elector = this.#make({ settings, rng, incarnation, recovered });
    beginsAt = 0;
    return elector;
  }

  #take(step: StoryStep): string | undefined {
    if (step.kind === 'tick') {
      this.#passTick();
      return undefined;
    }
    const voter = this.#voterNamed(step.voter);
    const heard = step.kind === 'message' ? this.#arriving(step, voter) : undefined;
    this.#lines.push(`${voter.name} ${stepInWords(step)}`);
    let broken: string | undefined;
    const seen: Effect[] = [];
    const note = (effects: readonly Effect[], termBefore: Term) => {
      const { name } = voter;
      const listsDiffer = this.#configuration.voterLists !== undefined;
      broken ??= brokenBy({ machine: voter, name, heard, termBefore, effects, listsDiffer, at: this.#instant(voter) });
      this.#noteRound(voter, effects);
      seen.push(...effects);
      return effects.find((effect) => effect.kind === 'persist');
    };
    const { term } = voter.elector;
    const ended = voter.writing?.write ?? 0;
    if (step.kind === 'written' || step.kind === 'restart') seen.push(...this.#endWrite(voter, step));
    const persist = note(this.#feed(voter, step, heard, ended), term);
    if (this.#configuration.lateWrites) {
      if (voter.writing === undefined) voter.writing = persist;
      else voter.next = persist ?? voter.next;
    } else if (persist !== undefined && step.write !== 'done') {
      if (step.write === 'failedLate') voter.disk = diskOf(persist);
      seen.length = 0;
      note(this.#handle(voter, { ...this.#instant(voter), kind: 'persistFailed' }), voter.elector.term);
    } else if (persist !== undefined) {
      note(this.#written(voter, [persist]).slice(1), voter.elector.term);
    }
    const left = this.#leaving(voter, seen);
    const notes = notesOf(
      voter.index,
      left.map((sending) => ({
        to: this.#voters.findIndex(({ name }) => name === receiverOf(sending)),
        message: sending.message,
      })),
    );
    const after = this.#histories.after(this.#history, this.#histories.noteListId(notes));
    if (after < 0) return broken ?? this.#histories.violation(after);
    this.#history = after;
    return broken;
  }

  /** The write that is under way ends, or its process dies. @returns the messages that have waited for it. */
  #endWrite(voter: Voter, { kind, write }: VoterStep): readonly Sending[] {
    const { writing, next, held } = voter;
    const isDone = kind === 'written' && write === 'done';
    if (writing !== undefined && (isDone || write === 'reached' || write === 'failedLate'))
      voter.disk = diskOf(writing);
    voter.held = isDone ? held.filter(({ after }) => after > (writing?.write ?? 0)) : [];
    voter.writing = isDone ? next : undefined;
    voter.next = undefined;
    return isDone ? held.filter(({ after }) => after <= (writing?.write ?? 0)) : [];
  }

  #voterNamed(name: string): Voter {
    const voter = this.#voters.find((one) => one.name === name);
    if (voter === undefined) throw new Error(`no voter ${name}`);
    return voter;
  }

  #passTick(): void {
    this.#ticks += 1;
    for (const voter of this.#voters) voter.elapsedMs += this.#configuration.clockRates?.[voter.index] ?? 1;
    this.#lines.push(`---- tick ${this.#ticks}`);
  }

  #handle(voter: Voter, input: Input): readonly Effect[] {
    const { effects, nextDeadlineMs } = voter.elector.handle(input);
    voter.nextDeadlineMs = nextDeadlineMs;
    return effects;
  }

  /** Writes what these effects ask for, on a disk that takes no time. @returns the effects, and those of the ends. */
  #written(voter: Voter, effects: readonly Effect[]): readonly Effect[] {
    const persist = effects.find((effect) => effect.kind === 'persist');
    if (persist === undefined) return effects;
    voter.disk = diskOf(persist);
    const end = { ...this.#instant(voter), kind: 'persisted', write: persist.write } as const;
    return [...effects, ...this.#written(voter, this.#handle(voter, end))];
  }

  /** Lets everything out that waits for no write, and holds the rest. @returns what has left. */
  #leaving(voter: Voter, effects: readonly Effect[]): readonly Sending[] {
    const left: Sending[] = [];
    for (const effect of effects) {
      const waits = 'after' in effect && voter.writing !== undefined && effect.after >= voter.writing.write;
      this.#lines.push(`       ${effectInWords(effect)}${waits ? ', once it is written' : ''}`);
      if (!('after' in effect)) continue;
      if (waits) {
        voter.held = [...voter.held, effect];
      } else {
        this.#sent.push({ from: voter.name, to: receiverOf(effect), message: effect.message });
        left.push(effect);
      }
    }
    return left;
  }

  #feed(voter: Voter, step: VoterStep, heard: Message | undefined, write: WriteNumber): readonly Effect[] {
    this.#draws.play(step.draws);
    if (step.kind === 'written') {
      const end =
        step.write === 'done' ? ({ kind: 'persisted', write } as const) : ({ kind: 'persistFailed' } as const);
      return this.#handle(voter, { ...this.#instant(voter), ...end });
    }
    if (step.kind === 'restart') {
      voter.elector = this.#started(voter.index, voter.elector.incarnation + 1, voter.disk);
      voter.round = undefined;
      return this.#handle(voter, { ...this.#instant(voter), kind: 'start' });
    }
    return this.#handle(voter, this.#inputOf(voter, step, heard));
  }

  #inputOf(voter: Voter, step: VoterStep, message: Message | undefined): Input {
    const at = this.#instant(voter);
    if (message !== undefined)
      return { ...at, kind: 'message', message, grantVote: grantsVote(this.#configuration, voter.index, message) };
    if (step.kind !== 'transfer') return { ...at, kind: 'deadline' };
    const to = this.#voters.find(({ name }) => name === step.to)?.elector.settings.id;
    return { ...at, kind: 'transfer', to };
  }

  #noteRound(voter: Voter, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === 'broadcast' && isRequest(effect.message)) voter.round = effect.message.round;
    }
  }

  /** The message that the story means, as it was really sent; of what the model takes away, that is taken away. */
  #arriving({ message: told, from }: VoterStep, voter: Voter): Message {
    const sent = this.#sent.findLast(
      (one) =>
        one.from === from &&
        (one.to === undefined || one.to === voter.name) &&
        told !== undefined &&
        this.#isMeant(one, voter, told),
    );
    if (sent === undefined || told === undefined) {
      throw new Error(`${from} has not sent ${voter.name} ${JSON.stringify(told)}`);
    }
    const { message } = sent;
    if (message.kind === 'heartbeat' && told.kind === 'heartbeat') return { ...message, heir: told.heir };
    if (message.kind === 'voteResponse' && told.kind === 'voteResponse') {
      return { ...message, preVote: told.preVote, retryAfterMs: told.retryAfterMs };
    }
    return message;
  }

  #isMeant({ message, from }: Sent, receiver: Voter, told: Message): boolean {
    if (message.kind !== told.kind || message.term !== told.term) return false;
    // A presence never arrives, since no two processes share an id here.
    if (!('round' in message && 'round' in told)) return message.kind === 'timeoutNow';
    if (message.incarnation !== told.incarnation) return false;
    // Of the rounds of one term, only the first asks for a lease.
    if (message.kind === 'voteRequest' && told.kind === 'voteRequest' && message.standBy !== told.standBy) return false;
    if (message.kind === 'heartbeat' || message.kind === 'heartbeatResponse') {
      return message.round === told.round;
    }
    const asker = isRequest(message) ? this.#voters.find(({ name }) => name === from) : receiver;
    const age = message.round === asker?.round ? 1 : 0;
    if (told.round !== age) return false;
    if (message.kind !== 'voteResponse' || told.kind !== 'voteResponse') return true;
    const isOldRefusal = age === 0 && !message.granted;
    return message.granted === told.granted && (isOldRefusal || message.preVote === told.preVote);
  }
}

export function shownOf(name: string, elector: Elector, disk: Recovered, at: Instant): Shown {
  const { state, term, votedFor } = elector;
  return { name, state, term, votedFor, isLeader: elector.isLeader(at), disk };
}

function isRequest(message: Message) {
  return message.kind === 'voteRequest' || message.kind === 'preVoteRequest';
}

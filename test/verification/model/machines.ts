import { leaseDurationMs } from '../../../src/base/lease.ts';
import type { Message } from '../../../src/base/messages.ts';
import type { NodeId } from '../../../src/base/names.ts';
import type { Effect } from '../../../src/election/core/effects.ts';
import type { Elector } from '../../../src/election/core/elector.ts';
import type { Input } from '../../../src/election/core/inputs.ts';
import type { Settings } from '../../../src/election/core/options.ts';
import type { Recovered } from '../../../src/election/core/voter-state.ts';
import { type Configuration, grantsVote } from './configuration.ts';
import type { Histories, Note } from './history.ts';
import { passTime } from './instants.ts';
import type { Flight, HeldBy, Network } from './network.ts';
import { copyGraph, writeGraph } from './object-graph.ts';
import { brokenBy, notesOf } from './observations.ts';
import { type MakeElector, opened } from './opened-elector.ts';
import { NOT_BEGUN, putToRest, type Rest } from './rest.ts';
import { ScriptedDraws } from './scripted-draws.ts';
import { diskOf, firstDiskOf, settingsOf } from './settings.ts';

/** A voter's process and its disk, at an instant that is called 0. */
export interface Machine {
  readonly voter: number;
  elector: Elector;
  disk: Recovered;
  /** What is being written, and what is to be written after it. Only where writes are late. */
  writing: Recovered | undefined;
  next: Recovered | undefined;
}

/** What can happen to a machine, as a number: these, or TRANSFER + heir, or MESSAGE + flight. */
export const TICK = 0;
export const WAKE = 1;
export const RESTART = 2;
/** The write that is under way ends. */
export const WRITTEN = 3;
export const TRANSFER = 8;
export const MESSAGE = 16;

const NO_STEPS: readonly MachineStep[] = [];
const NOW = Object.freeze({ nowMs: 0, wallMs: 0 });

/** What a machine becomes by one input, and what it does meanwhile. */
export interface MachineStep {
  readonly next: number;
  readonly posting: number;
  readonly notes: number;
  readonly violation: string | undefined;
  /** What was drawn, and what became of the write: enough to repeat the step. */
  readonly draws: readonly number[];
  readonly write: Write;
}

/**
 * What became of a write. `failed` left the old on the disk, `failedLate` the new. `reached`: the process died before it
 * heard that the new is on the disk.
 */
export type Write = 'done' | 'failed' | 'failedLate' | 'reached';

/**
 * All machines that were met, by number. An elector's answer depends on its state and the input alone, so the real
 * `handle()` runs once for each pair of them and the answer is kept; exploring is looking up.
 */
export class Machines {
  readonly ids: readonly NodeId[];
  readonly settings: readonly Settings[];
  readonly isShared: (object: object) => boolean;
  /** Facts by machine. */
  readonly isLeader: boolean[] = [];
  readonly isDue: boolean[] = [];
  readonly isWriting: boolean[] = [];
  readonly isBeyondBounds: boolean[] = [];
  readonly mayHandOver: boolean[] = [];
  /** The term that survives a crash. */
  readonly durableTerm: number[] = [];
  /** How often the real `handle()` ran. */
  handled = 0;

  readonly #configuration: Configuration;
  readonly #network: Network;
  readonly #histories: Histories;
  readonly #make: MakeElector;
  readonly #draws: ScriptedDraws;
  readonly #rest: Rest;
  readonly #machines: Machine[] = [];
  readonly #machineIds = new Map<string, number>();
  /** By machine, then by input. */
  readonly #steps: (readonly MachineStep[] | undefined)[][] = [];

  constructor(configuration: Configuration, network: Network, histories: Histories, make: MakeElector) {
    this.#configuration = configuration;
    this.#network = network;
    this.#histories = histories;
    this.#make = make;
    this.#draws = new ScriptedDraws(configuration.draws ?? [0]);
    this.settings = settingsOf(configuration);
    this.ids = this.settings.map(({ id }) => id);
    // What is frozen, as settings are, is no state.
    this.isShared = (object) => object === this.#draws || Object.isFrozen(object);
    const leaseMs = leaseDurationMs(configuration.timings.electionTimeoutMinMs, configuration.timings.maxClockDrift);
    this.#rest = { leaseMs, isShared: this.isShared, heirs: configuration.heirs };
  }

  get size(): number {
    return this.#machines.length;
  }

  at(id: number): Machine {
    const machine = this.#machines[id];
    if (machine === undefined) throw new RangeError(`no machine ${id}`);
    return machine;
  }

  /** The machine that this voter starts as. */
  first(voter: number): number {
    const disk = firstDiskOf(this.#configuration, voter);
    this.#draws.play([]);
    const machine = this.#started(voter, 1, disk);
    machine.elector.handle({ ...NOW, kind: 'start' });
    putToRest(machine, this.#rest);
    return this.idOf(machine);
  }

  /** All that one input can lead to, without what changes nothing. */
  steps(id: number, input: number): readonly MachineStep[] {
    return this.#steps[id]?.[input] ?? this.#learn(id, input);
  }

  #learn(id: number, input: number): readonly MachineStep[] {
    const byInput = this.#steps[id];
    if (byInput === undefined) throw new RangeError(`no machine ${id}`);
    const steps = this.#work(id, input);
    while (byInput.length < input) byInput.push(undefined);
    byInput[input] = steps;
    return steps;
  }

  /** The number of a machine that is at rest; the machine must not change from now on. */
  idOf(machine: Machine): number {
    const line = writeGraph(machine, this.isShared);
    const known = this.#machineIds.get(line);
    if (known !== undefined) return known;
    const id = this.#machines.length;
    this.#machines.push(machine);
    this.#steps.push([]);
    this.#machineIds.set(line, id);
    const { elector } = machine;
    const { deadlines, leaderState } = opened(elector);
    const { terms, heartbeats } = this.#configuration.bounds;
    this.isLeader.push(elector.isLeader(NOW));
    this.isDue.push(deadlines.next() <= 0);
    this.isWriting.push(machine.writing !== undefined);
    this.isBeyondBounds.push(elector.term > terms || (leaderState?.rounds.newest ?? 0) > heartbeats);
    this.mayHandOver.push(elector.mayHandOver());
    this.durableTerm.push(machine.disk.term);
    return id;
  }

  /** What an input does, in the core's own words: for transcripts. */
  effectsOf(id: number, input: number, { draws, write }: MachineStep): readonly Effect[] {
    if (input === TICK) return [];
    const machine = copyGraph(this.at(id), this.isShared);
    this.#draws.play(draws);
    return this.#feed(machine, input, write);
  }

  #work(id: number, input: number): readonly MachineStep[] {
    if (input === TICK) return [this.#tick(id)];
    const steps = new Map<string, MachineStep>();
    const keep = (step: MachineStep) =>
      steps.set(`${step.next} ${step.posting} ${step.notes} ${step.violation ?? ''}`, step);
    this.#draws.forEach(() => {
      const step = this.#take(id, input, 'done');
      const wakesForNothing = input === WAKE && step.next === id && step.violation === undefined;
      keep(wakesForNothing ? { ...step, violation: 'a deadline that is due stays due: the timer never rests' } : step);
      for (const write of this.#otherEnds(id, input, step.isWritten)) {
        this.#draws.play(step.draws);
        keep(this.#take(id, input, write));
      }
    });
    const isIdle = ({ next, posting, notes, violation }: MachineStep) =>
      next === id && posting === 0 && notes === 0 && violation === undefined;
    const kept: MachineStep[] = [];
    for (const step of steps.values()) {
      // Every transition reads these, so they all get one compact shape.
      const { next, posting, notes, violation, draws, write } = step;
      if (!isIdle(step)) kept.push({ next, posting, notes, violation, draws, write });
    }
    return kept.length === 0 ? NO_STEPS : kept.slice();
  }

  /** What else can become of the write that this input begins, or ends, or is cut short by. */
  #otherEnds(id: number, input: number, isWritten: boolean): readonly Write[] {
    if (input === RESTART && this.isWriting[id]) return ['reached'];
    const mayFail = this.#configuration.lateWrites ? input === WRITTEN : isWritten;
    return mayFail && this.#configuration.bounds.failedWrites > 0 ? ['failed', 'failedLate'] : [];
  }

  /** One input, with this end of the write that it is about. */
  #take(id: number, input: number, write: Write): MachineStep & { readonly isWritten: boolean } {
    const machine = copyGraph(this.at(id), this.isShared);
    const heard = input >= MESSAGE ? this.#network.flightAt(input - MESSAGE).message : undefined;
    let violation: string | undefined;
    const handled: Effect[] = [];
    const note = (effects: readonly Effect[], termBefore: number) => {
      const listsDiffer = this.#configuration.voterLists !== undefined;
      violation ??= brokenBy({ machine, name: this.ids[machine.voter] ?? '', heard, termBefore, effects, listsDiffer });
      handled.push(...effects);
      return effects.find((effect) => effect.kind === 'persist');
    };
    const termBefore = machine.elector.term;
    const notes: Note[] = write === 'failed' || write === 'failedLate' ? [{ kind: 'failedWrite' }] : [];
    if (input === RESTART) notes.push({ kind: 'restart' });
    if (input >= TRANSFER && input < MESSAGE) notes.push({ kind: 'transfer' });
    const isEnd = input === WRITTEN || (input === RESTART && machine.writing !== undefined);
    const held = isEnd ? this.#endWrite(machine, input, write) : undefined;
    let persist = note(this.#feed(machine, input, write), termBefore);
    const isWritten = persist !== undefined;
    if (this.#configuration.lateWrites) {
      if (persist !== undefined && machine.writing === undefined) machine.writing = diskOf(persist);
      else if (persist !== undefined) machine.next = diskOf(persist);
    } else if (persist !== undefined && write !== 'done') {
      // Nothing that waited for the write is let out.
      if (write === 'failedLate') machine.disk = diskOf(persist);
      handled.length = 0;
      note(machine.elector.handle({ ...NOW, kind: 'persistFailed' }).effects, machine.elector.term);
    } else {
      while (persist !== undefined) {
        machine.disk = diskOf(persist);
        const end = { ...NOW, kind: 'persisted', write: persist.write } as const;
        persist = note(machine.elector.handle(end).effects, machine.elector.term);
      }
    }
    const draws = [...this.#draws.drawn];
    return { ...this.#settled(machine, handled, notes, held, violation), draws, write, isWritten };
  }

  /** The write that is under way ends, or its process dies. @returns what becomes of the messages that wait for it. */
  #endWrite(machine: Machine, input: number, write: Write): HeldBy {
    const isOnDisk = write === 'reached' || write === 'failedLate' || (write === 'done' && input === WRITTEN);
    if (isOnDisk && machine.writing !== undefined) machine.disk = machine.writing;
    const isDone = input === WRITTEN && write === 'done';
    machine.writing = isDone ? machine.next : undefined;
    machine.next = undefined;
    return { of: machine.voter, end: isDone ? 'written' : 'lost' };
  }

  #tick(id: number): MachineStep {
    const machine = copyGraph(this.at(id), this.isShared);
    const elapsedMs = this.#configuration.clockRates?.[machine.voter] ?? 1;
    passTime(machine, elapsedMs, this.#rest.leaseMs, this.isShared);
    return { next: this.idOf(machine), posting: 0, notes: 0, violation: undefined, draws: [], write: 'done' };
  }

  #feed(machine: Machine, input: number, write: Write): readonly Effect[] {
    this.handled += 1;
    if (input === WRITTEN) {
      const end = write === 'done' ? ({ kind: 'persisted', write: 1 } as const) : ({ kind: 'persistFailed' } as const);
      return machine.elector.handle({ ...NOW, ...end }).effects;
    }
    if (input !== RESTART) return effectsOfInput(machine.elector, this.#inputOf(machine.voter, input));
    const restarted = this.#started(machine.voter, machine.elector.incarnation + 1, machine.disk);
    machine.elector = restarted.elector;
    return machine.elector.handle({ ...NOW, kind: 'start' }).effects;
  }

  #inputOf(voter: number, input: number): Input {
    if (input >= MESSAGE) {
      const { message } = this.#network.flightAt(input - MESSAGE);
      return { ...NOW, kind: 'message', message, grantVote: grantsVote(this.#configuration, voter, message) };
    }
    if (input >= TRANSFER) return { ...NOW, kind: 'transfer', to: this.ids[input - TRANSFER] };
    return { ...NOW, kind: 'deadline' };
  }

  #started(voter: number, incarnation: number, recovered: Recovered): Machine {
    // Symmetry recognizes settings by their identity, so they are shared unless the timings can change.
    const all = this.#configuration.processTimings ? settingsOf(this.#configuration, incarnation) : this.settings;
    const settings = all[voter];
    if (settings === undefined) throw new RangeError(`no voter ${voter}`);
    const elector = this.#make({ settings, rng: this.#draws, incarnation, recovered });
    return { voter, elector, disk: recovered, writing: undefined, next: undefined };
  }

  // ------------------------------------------------------------ what is kept of a step

  #settled(
    machine: Machine,
    effects: readonly Effect[],
    given: readonly Note[],
    held: HeldBy | undefined,
    violation: string | undefined,
  ) {
    const { round } = opened(machine.elector);
    const flights = this.#flightsOf(machine, effects, round);
    const notes = [
      ...given,
      ...notesOf(
        machine.voter,
        flights.filter(({ after }) => after === 0),
      ),
    ];
    putToRest(machine, this.#rest);
    return {
      next: this.idOf(machine),
      posting: this.#network.postingId({
        newRoundOf: round === 1 ? -1 : machine.voter,
        held,
        flights: flights.map((flight) => this.#network.flightId(flight)),
      }),
      notes: this.#histories.noteListId(notes),
      violation,
    };
  }

  #flightsOf({ voter, elector }: Machine, effects: readonly Effect[], round: number): Flight[] {
    const { $written: written } = opened(elector).voterState;
    const flights: Flight[] = [];
    for (const effect of effects) {
      if (effect.kind !== 'broadcast' && effect.kind !== 'send') continue;
      const to = effect.kind === 'send' ? this.ids.indexOf(effect.to) : -1;
      // Messages to one's own id (rule 4) get lost: no two processes share one here.
      if (to === voter) continue;
      const after = Math.min(Math.max(0, effect.after - written), NOT_BEGUN);
      flights.push({ from: voter, to, after, message: this.#worn(effect.message, round) });
    }
    return flights;
  }

  /** The message as it stays the same in states that do not differ. */
  #worn(message: Message, round: number): Message {
    const { heirs, hints, timings } = this.#configuration;
    switch (message.kind) {
      case 'voteRequest':
      case 'preVoteRequest':
        return { ...message, round: message.round === round ? 1 : 0 };
      case 'voteResponse':
        if (hints || message.retryAfterMs === 0) return message;
        return { ...message, retryAfterMs: message.preVote ? 0 : timings.electionTimeoutMinMs };
      case 'heartbeat':
        return heirs ? message : { ...message, heir: undefined };
      default:
        return message;
    }
  }
}

/**
 * A voter recognizes a retry by the round of the request that it granted, but the network renumbers rounds as they end.
 * That only matters for a lease grant, which only the first round of a term asks for. So the voter sees one number for the
 * requests that ask for a lease and another for the rest, and its response gets the network's number back.
 */
function effectsOfInput(elector: Elector, input: Input): readonly Effect[] {
  if (input.kind !== 'message' || input.message.kind !== 'voteRequest') return elector.handle(input).effects;
  const { round, standBy } = input.message;
  const { effects } = elector.handle({ ...input, message: { ...input.message, round: standBy ? 2 : 3 } });
  return effects.map((effect) =>
    effect.kind === 'send' && effect.message.kind === 'voteResponse'
      ? { ...effect, message: { ...effect.message, round } }
      : effect,
  );
}

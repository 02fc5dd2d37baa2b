import type { MemberEffect } from '../../../src/pool/core/member-io.ts';
import type { Answer, Frame, Invitation } from '../../../src/pool/core/messages.ts';
import type { VoterSettings } from '../../../src/pool/core/options.ts';
import type { VoterEffect } from '../../../src/pool/core/voter/voter-io.ts';
import type { MemberCommand, VoterCommand } from '../../pool/core/commands.ts';
import type { FlightSets } from '../model/flight-sets.ts';
import { passTime } from '../model/instants.ts';
import { copyGraph, writeGraph } from '../model/object-graph.ts';
import { PairMap } from '../model/pair-table.ts';
import type { PoolConfiguration } from './configuration.ts';
import { answeredTo, heardBy, isAsking, mustSend } from './opened.ts';
import {
  ELECTION,
  incarnationOf,
  invitationsTo,
  journalOf,
  type Makers,
  type MemberPlace,
  POOL,
  RNG,
  settingsOf,
  startMember,
  type VoterPlace,
} from './places.ts';
import { putToRest } from './rest.ts';

/** A message under way: a frame to every voter, or an answer or invitation to one session. */
export interface PoolFlight {
  /** The position of the member that gets it; -1 for every voter. */
  readonly to: number;
  readonly message: Frame | Answer | Invitation;
}

/** The inputs of a machine, as numbers: these, or MESSAGE + flight. */
export const TICK = 0;
export const WAKE = 1;
/** A voter's disk has finished all writes. */
export const WRITTEN = 2;
export const CRASH = 3;
export const STEP_DOWN = 4;
/** The first start of a process. This is a step of the beginning only. */
export const START = 5;
/** A quorum of voters invites a member. The newest term that they know is added to this number. */
export const INVITED = 8;
export const MESSAGE = 40;

/** The result of one input: the next machine, and its effects. */
export interface PoolStep {
  readonly next: number;
  readonly flights: readonly number[];
  /** Invitations. They are kept apart from other messages, since they may come at any time anyway. */
  readonly invitations: readonly number[];
  /** The fencing token of a leadership that has begun; 0 if none has. */
  readonly won: number;
  readonly violation: string | undefined;
}

const NOW = Object.freeze({ nowMs: 0, wallMs: 0 });
/** Frozen objects, such as settings, are no part of the state. */
export const isShared = (object: object) => object === RNG || Object.isFrozen(object);

type Place = VoterPlace | MemberPlace;

/**
 * All machines that were reached, by number: voters with their disks, and members. The result of an input depends only
 * on the machine and the input. So the real `handle()` runs once for each pair of them, and the result is kept.
 */
export class PoolMachines {
  readonly settings: readonly VoterSettings[];
  /** These lists have one entry for each machine. */
  readonly isLeader: boolean[] = [];
  /** True if a timer may be due. For a voter it always may, and it is asked whether anything happens. */
  readonly isDue: boolean[] = [];
  readonly isWriting: boolean[] = [];
  /** For a member: true if it leads or stands, or does not know yet that this is over. */
  readonly isAsking: boolean[] = [];
  /** For a member: true if it neither leads nor stands, and its next frame would not say anything new. */
  readonly isSilent: boolean[] = [];
  /** For a member: the number of frames that it has sent, and its session. */
  readonly frames: number[] = [];
  /** The newest term in which a voter has voted, or a member has stood. */
  readonly term: number[] = [];
  readonly session: number[] = [];
  /** For a member: the newest frame that each voter has answered. */
  readonly answered: (readonly number[])[] = [];
  /** For a voter: the session that it stands by; 0 for none. */
  readonly standsBy: number[] = [];
  /** For a voter: the newest frame that it has taken from each known session. */
  readonly heard: ReadonlyMap<number, number>[] = [];
  /** The number of calls of the real `handle()`. */
  handled = 0;

  readonly #configuration: PoolConfiguration;
  readonly #makers: Makers;
  readonly #flights: FlightSets<PoolFlight>;
  readonly #places: Place[] = [];
  readonly #ids = new Map<string, number>();
  readonly #steps = new PairMap<readonly PoolStep[]>();

  constructor(configuration: PoolConfiguration, flights: FlightSets<PoolFlight>, makers: Makers) {
    this.#configuration = configuration;
    this.#flights = flights;
    this.#makers = makers;
    this.settings = settingsOf(configuration);
  }

  get size(): number {
    return this.#places.length;
  }

  at(id: number): Place {
    const place = this.#places[id];
    if (place === undefined) throw new RangeError(`no machine ${id}`);
    return place;
  }

  /** Returns the first machine of this voter or member, with its effects. */
  first(index: number): PoolStep {
    const { voters, lastVoter } = this.#configuration;
    if (index >= voters) return this.#startMember(index - voters, 0);
    const disk = journalOf(this.settings, index, lastVoter === 'ahead' && index === voters - 1);
    return this.#startVoter({ index, disk, unwritten: [], held: [], lives: 0 });
  }

  /** Returns all possible results of one input. */
  steps(id: number, input: number): readonly PoolStep[] {
    return this.#steps.get(id, input) ?? this.#steps.set(id, input, this.#work(id, input));
  }

  #work(id: number, input: number): readonly PoolStep[] {
    const place = copyGraph(this.at(id), isShared);
    if (input === TICK) {
      passTime(place, 1, this.#configuration.promiseTicks, isShared);
      return [{ next: this.idOf(place), flights: [], invitations: [], won: 0, violation: undefined }];
    }
    return 'voter' in place ? this.#workVoter(place, input) : [this.#workMember(place, input)];
  }

  // ------------------------------------------------------------ voters

  #workVoter(place: VoterPlace, input: number): readonly PoolStep[] {
    if (input === CRASH) {
      // The disk may hold any first part of an unfinished write.
      return Array.from({ length: place.unwritten.length + 1 }, (_, kept) => {
        const crashed = copyGraph(place, isShared);
        for (const record of crashed.unwritten.slice(0, kept)) crashed.disk.apply(record);
        const { index, disk, lives } = crashed;
        return this.#startVoter({ index, disk, unwritten: [], held: [], lives: lives + 1 });
      });
    }
    if (input === WRITTEN) {
      for (const record of place.unwritten) place.disk.apply(record);
      const { held } = place;
      Object.assign(place, { unwritten: [], held: [] });
      return [this.#parseVoterSettings(place, [], held)];
    }
    const { message } = this.#flights.flightAt(Math.max(0, input - MESSAGE));
    const isFrame = input >= MESSAGE && message.kind === 'frame';
    return [
      this.#parseVoterSettings(
        place,
        this.#tellVoter(place, isFrame ? { kind: 'frame', pool: POOL, frame: message } : { kind: 'deadline' }),
      ),
    ];
  }

  #startVoter(rest: Omit<VoterPlace, 'voter'>): PoolStep {
    const settings = this.settings[rest.index];
    if (settings === undefined) throw new RangeError(`no voter ${rest.index}`);
    const durable = copyGraph(rest.disk, isShared);
    const voter = this.#makers.makeVoter({ settings, incarnation: incarnationOf(rest.lives), durable });
    const place = { ...rest, voter };
    return this.#parseVoterSettings(place, this.#tellVoter(place, { kind: 'start' }));
  }

  #tellVoter(place: VoterPlace, command: VoterCommand): readonly VoterEffect[] {
    this.handled += 1;
    return place.voter.handle({ ...command, nowMs: 0 }).effects;
  }

  #parseVoterSettings(place: VoterPlace, effects: readonly VoterEffect[], released: readonly number[] = []): PoolStep {
    const flights = [...released];
    const invitations: number[] = [];
    let violation: string | undefined;
    for (const effect of effects) {
      if (effect.kind === 'write') place.unwritten.push(...effect.records);
      else if (effect.kind === 'report') violation = `nothing to report: ${effect.code}`;
      else if (effect.kind === 'invite') invitations.push(this.#toSession(effect.invitation));
      else if (effect.kind === 'answer') {
        const flight = this.#toSession(effect.answer);
        // An answer with a vote waits for the newest write, and others wait for none.
        if (effect.after > 0 && place.unwritten.length > 0) place.held.push(flight);
        else flights.push(flight);
      }
    }
    return { next: this.idOf(place), flights, invitations, won: 0, violation };
  }

  #toSession(message: Answer | Invitation): number {
    return this.#flights.flightId({ to: Math.floor(message.session / 10) - 1, message });
  }

  // ------------------------------------------------------------ members

  #workMember(place: MemberPlace, input: number): PoolStep {
    if (input === CRASH) return this.#startMember(place.index, place.lives + 1, place.frames);
    if (input < INVITED || input >= MESSAGE) {
      return this.#settleMember(place, this.#tellMember(place, this.#commandOf(input)));
    }
    const effects = invitationsTo(place.member.session, input - INVITED, this.settings).flatMap((invitation) =>
      this.#tellMember(place, { kind: 'invitation', invitation }),
    );
    return this.#settleMember(place, effects);
  }

  #startMember(index: number, lives: number, framesBefore = 0): PoolStep {
    const member = startMember(index, lives, this.#makers);
    const place = { index, member, lives, wakeMs: 0, frames: framesBefore, term: 0 };
    const started = this.#tellMember(place, { kind: 'start' });
    return this.#settleMember(place, [...started, ...this.#tellMember(place, { kind: 'join', election: ELECTION })]);
  }

  #commandOf(input: number): MemberCommand {
    if (input === STEP_DOWN) return { kind: 'stepDown', election: ELECTION };
    if (input < MESSAGE) return { kind: 'deadline' };
    const { message } = this.#flights.flightAt(input - MESSAGE);
    if (message.kind === 'answer') return { kind: 'answer', answer: message };
    if (message.kind === 'invitation') return { kind: 'invitation', invitation: message };
    return { kind: 'deadline' };
  }

  #tellMember(place: MemberPlace, command: MemberCommand): readonly MemberEffect[] {
    this.handled += 1;
    const { effects, nextDeadlineMs } = place.member.handle({ ...command, ...NOW });
    place.wakeMs = nextDeadlineMs;
    return effects;
  }

  #settleMember(place: MemberPlace, effects: readonly MemberEffect[]): PoolStep {
    const flights: number[] = [];
    let won = 0;
    let violation: string | undefined;
    for (const effect of effects) {
      if (effect.kind === 'broadcast') {
        const { frame } = effect;
        flights.push(this.#flights.flightId({ to: -1, message: frame }));
        place.frames += 1;
        for (const { kind, term } of frame.claims) if (kind === 'stands') place.term = term;
      } else if (effect.kind === 'won') won = effect.term;
      else if (effect.kind === 'report') violation = `nothing to report: ${effect.code}`;
    }
    return { next: this.idOf(place), flights, invitations: [], won, violation };
  }

  // ------------------------------------------------------------ what is kept

  /** Returns the number of a machine, which must not change from now on. */
  idOf(place: Place): number {
    putToRest(place, this.#configuration.promiseTicks, isShared);
    const line = writeGraph(place, isShared);
    const known = this.#ids.get(line);
    if (known !== undefined) return known;
    const id = this.#places.length;
    this.#places.push(place);
    this.#ids.set(line, id);
    const isVoter = 'voter' in place;
    const [pool] = isVoter ? place.voter.status(0).pools : [];
    this.term.push(isVoter ? (place.disk.vote(POOL, ELECTION)?.term ?? 0) : place.term);
    this.standsBy.push(pool?.elections[0]?.standsBy?.session ?? 0);
    this.heard.push(isVoter ? heardBy(place.voter) : new Map());
    this.answered.push(isVoter ? [] : answeredTo(place.member));
    this.isWriting.push(isVoter && place.unwritten.length > 0);
    this.isLeader.push(!isVoter && place.member.isLeader(ELECTION, NOW));
    this.isAsking.push(!isVoter && isAsking(place.member));
    this.isSilent.push(!isVoter && !isAsking(place.member) && !mustSend(place.member));
    this.session.push(isVoter ? 0 : place.member.session);
    this.isDue.push(isVoter || place.wakeMs <= 0);
    this.frames.push(isVoter ? 0 : place.frames);
    return id;
  }
}

import type { Instant } from '../../../src/base/instants.ts';
import type { NodeId } from '../../../src/base/names.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import {
  type ElectionName,
  parseElectionName,
  parsePoolName,
  type Session,
  type WriteNumber,
} from '../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../src/pool/core/member/member-rules.ts';
import type { MemberEffect, MemberRulesOptions } from '../../../src/pool/core/member-io.ts';
import type { VoterList } from '../../../src/pool/core/messages.ts';
import { DEFAULT_VOTER_OPTIONS, parseVoterSettings, type VoterOptions } from '../../../src/pool/core/options.ts';
import { type ChangedList, ListChange, type ListEdit } from '../../../src/pool/core/reconfiguration/list-change.ts';
import { type JournalRecord, VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import type { VoterEffect, VoterRulesOptions } from '../../../src/pool/core/voter/voter-io.ts';
import { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';
import { Timeline } from '../../verification/simulation/cores/timeline.ts';
import type { MemberCommand, VoterCommand } from './commands.ts';

export const POOL = parsePoolName('orders');
export const ELECTION = parseElectionName('report');
/** The time at which the journals of a stage were created. Terms begin here. */
export const FIRST_TERM = 1_000;

type Held = Extract<VoterEffect, { readonly after: WriteNumber }>;

interface VoterPlace {
  /** The name of the machine: that of its voter, unless the voter has moved. */
  readonly machine: string;
  readonly id: NodeId;
  readonly disk: JournalRecord[];
  journal: number;
  /** The wall time at which the directory was made. */
  createdMs: number;
  voter: VoterRules | undefined;
  starts: number;
  alarm: number;
  /** False if writes are durable at once. */
  isDiskHeld: boolean;
  syncMs?: number;
  writes: Extract<VoterEffect, { kind: 'write' }>[];
  durable: WriteNumber;
  held: Held[];
  death?: { inWrites: number; readonly records: number } | undefined;
}

interface MemberPlace {
  readonly name: string;
  member: MemberRules | undefined;
  alarm: number;
}

/** The milliseconds that a process needs for each message that it receives, and for each election in it. */
interface MessageCost {
  readonly messageMs: number;
  readonly effortMs: number;
}

export interface StageOptions {
  readonly voters?: readonly string[];
  readonly makeVoter?: (start: VoterRulesOptions) => VoterRules;
  readonly makeMember?: (start: MemberRulesOptions) => MemberRules;
  /** True if the voters have met before. Default true. */
  readonly hasBegun?: boolean;
  /** Default of `voters`: all that there are. */
  readonly settings?: Partial<Omit<VoterOptions, 'id'>>;
  /** Milliseconds that a process needs for each election in a message that it receives. Default 0. */
  readonly effortMs?: number;
}

/**
 * Voters and members for a test that tells a story. Nothing is random: every message takes a millisecond, and all
 * clocks agree. Time begins when the voters start.
 */
export class Stage {
  /** All gains and losses of leadership, in order. */
  readonly events: string[] = [];
  /** All elections that were won, in order, each with its new leader. */
  readonly wins: { readonly election: ElectionName; readonly by: string }[] = [];
  /** Every instant with two leaders. Most rules prevent this harm. */
  readonly overlaps: string[] = [];
  /** All reported errors, each with the process that reported it. */
  readonly reports: string[] = [];
  readonly #options: StageOptions;
  readonly #timeline = new Timeline();
  readonly #voters = new Map<string, VoterPlace>();
  readonly #members = new Map<string, MemberPlace>();
  readonly #held = new Map<string, (() => void)[]>();
  /** The times until which processes are busy. */
  readonly #busyUntilMs = new Map<string, number>();
  readonly #costs = new Map<string, MessageCost>();
  readonly #cuts = new Set<string>();
  readonly #delaysMs = new Map<string, number>();
  /** All messages ever sent, by link. */
  readonly #sent = new Map<string, (() => void)[]>();
  readonly #people: { readonly change: ListChange; result: ChangedList | undefined }[] = [];
  #sessions = 0;
  #settings: NonNullable<StageOptions['settings']>;

  constructor(options: StageOptions = {}) {
    this.#options = options;
    this.#settings = options.settings ?? {};
    const { voters = ['v1', 'v2', 'v3'], hasBegun = true } = options;
    const seats = voters.map((voter, index) => ({ voter: parseNodeId(voter), journal: index + 1 }));
    for (const { voter: id, journal } of seats) {
      const begun: readonly JournalRecord[] = [
        { kind: 'list', list: { number: FIRST_TERM, seats } },
        { kind: 'begun' },
        { kind: 'promise', promiseMs: this.#settings.promiseMs ?? DEFAULT_VOTER_OPTIONS.promiseMs },
      ];
      const disk = hasBegun ? [...begun] : [];
      const rest = {
        createdMs: FIRST_TERM,
        voter: undefined,
        starts: 0,
        alarm: 0,
        isDiskHeld: false,
        writes: [],
        durable: 0,
        held: [],
      };
      this.#voters.set(id, { machine: id, id, disk, journal, ...rest });
    }
  }

  get nowMs(): number {
    return this.#timeline.nowMs;
  }

  /** Changes the settings of all voters that start from now on. */
  configure(settings: NonNullable<StageOptions['settings']>): this {
    this.#settings = { ...this.#settings, ...settings };
    return this;
  }

  /** Starts voters: the named ones, or all. */
  startVoters(...ids: readonly string[]): this {
    for (const id of ids.length === 0 ? this.#voters.keys() : ids) this.#startVoter(this.#voter(id));
    return this;
  }

  /** Tells running voters that `graft init` has marked their directories. */
  mark(...ids: readonly string[]): this {
    for (const id of ids) this.#tellVoter(this.#voter(id), { kind: 'foundingMark', isPresent: true });
    return this;
  }

  /** Adds a machine with an empty directory, for a further voter or for one that moves. Starts nothing. */
  addMachine(machine: string, voter = machine): this {
    const rest = {
      createdMs: FIRST_TERM,
      voter: undefined,
      starts: 0,
      alarm: 0,
      isDiskHeld: false,
      writes: [],
      durable: 0,
      held: [],
    };
    const journal = 1_000 + this.#voters.size;
    this.#voters.set(machine, { machine, id: parseNodeId(voter), disk: [], journal, ...rest });
    return this;
  }

  /** Adds machines with the directories of a set that has begun elsewhere. They are named `x-` and the voter. Starts nothing. */
  addForeignSet(voters: readonly string[], number: number): this {
    for (const voter of voters) this.addMachine(`x-${voter}`, voter);
    const places = voters.map((voter) => this.#voter(`x-${voter}`));
    const seats = places.map(({ id, journal }) => ({ voter: id, journal }));
    for (const { disk } of places) disk.push({ kind: 'list', list: { number, seats } }, { kind: 'begun' });
    return this;
  }

  /** Removes the set id from a voter's directory, as if release 03c27d7 had written it. */
  dropSetId(id: string): this {
    const { disk } = this.#voter(id);
    for (const [index, record] of disk.entries()) {
      if ('list' in record) disk[index] = { ...record, list: { number: record.list.number, seats: record.list.seats } };
    }
    return this;
  }

  /** Changes the list of voters, as a person does with a command. */
  change(change: ListEdit, Change = ListChange, within?: VoterList): this {
    const minNumber = change.kind === 'forceRemove' ? FIRST_TERM + 1_000_000_000 : 0;
    const made = new Change({ change, proposer: 77 + this.#people.length, promiseMs: 500, minNumber, within });
    this.#people.push({ change: made, result: undefined });
    this.#ask(this.#people.length - 1);
    return this;
  }

  /** Returns the names on the list that the last command has achieved. */
  changedTo(): readonly string[] | undefined {
    return this.#people.at(-1)?.result?.list.seats.map(({ voter }) => voter);
  }

  /** Starts members that all want to lead {@link ELECTION}, each in a new session. */
  startMembers(...names: readonly string[]): this {
    for (const name of names) {
      const { makeMember = (start: MemberRulesOptions) => new MemberRules(start) } = this.#options;
      this.#sessions += 1;
      const settings = { name: parseNodeId(name), maxClockDrift: 0.05 };
      const place = {
        name,
        member: makeMember({ settings, session: this.#sessions, rng: { next: () => 0 } }),
        alarm: 0,
      };
      this.#members.set(name, place);
      this.#tellMember(place, { kind: 'start' });
      this.#tellMember(place, { kind: 'join', election: ELECTION });
    }
    return this;
  }

  /** Gives a member a command of its application. */
  tell(name: string, command: MemberCommand): this {
    this.#tellMember(this.#member(name), command);
    return this;
  }

  /** Kills a process. Everything that its disk has not written is lost. */
  kill(name: string): this {
    const voter = this.#voters.get(name);
    if (voter === undefined) this.#member(name).member = undefined;
    else Object.assign(voter, { voter: undefined, writes: [], held: [], isDiskHeld: false });
    return this;
  }

  /** Records an earlier vote of a voter in `term`, for a session that is over. */
  hasVoted(id: string, term: number): this {
    this.#voter(id).disk.push({ kind: 'vote', pool: POOL, election: ELECTION, term, session: 99_999 });
    return this;
  }

  /** Takes a voter's directory away. It gets a new journal. */
  loseDisk(id: string, createdMs = FIRST_TERM): this {
    const place = this.#voter(id);
    place.disk.length = 0;
    place.journal += 100;
    place.createdMs = createdMs;
    return this;
  }

  /** Holds back all messages from one process to another, from now on. */
  hold(from: string, to: string): this {
    this.#held.set(`${from}>${to}`, []);
    return this;
  }

  /** Delivers the messages that were held back. Later ones are no longer held. */
  release(from: string, to: string): this {
    const waiting = this.#held.get(`${from}>${to}`) ?? [];
    this.#held.delete(`${from}>${to}`);
    for (const arrive of waiting) arrive();
    return this;
  }

  /** Returns the number of messages from one process to another so far, including those that were lost. */
  countSent(from: string, to: string): number {
    return this.#sent.get(`${from}>${to}`)?.length ?? 0;
  }

  /** Delivers an old message once more. The first message has index 0. */
  repeat(from: string, to: string, index: number): this {
    this.#sent.get(`${from}>${to}`)?.[index]?.();
    return this;
  }

  delay(from: string, to: string, delayMs: number): this {
    this.#delaysMs.set(`${from}>${to}`, delayMs);
    return this;
  }

  /** Drops all messages from one process to another, until {@link heal}. */
  cut(from: string, to: string): this {
    this.#cuts.add(`${from}>${to}`);
    return this;
  }

  heal(): this {
    this.#cuts.clear();
    return this;
  }

  slowDown(name: string, cost: MessageCost): this {
    this.#costs.set(name, cost);
    return this;
  }

  /** Keeps a process busy. Its messages and timers wait. */
  pause(name: string, forMs: number): this {
    this.#busyUntilMs.set(name, Math.max(this.nowMs, this.#busyUntilMs.get(name) ?? 0) + forMs);
    return this;
  }

  /** From now on each sync of a voter takes this long, and covers the writes that were requested before it began. */
  slowDisk(id: string, syncMs: number): this {
    this.#voter(id).syncMs = syncMs;
    return this;
  }

  holdDisk(id: string): this {
    this.#voter(id).isDiskHeld = true;
    return this;
  }

  /**
   * Kills a voter during one of its next writes, the first of which is 1. So many records of that write are on the disk
   * then.
   */
  killAtWrite(id: string, write: number, records: number): this {
    this.#voter(id).death = { inWrites: write, records };
    return this;
  }

  isRunning(id: string): boolean {
    return this.#voter(id).voter !== undefined;
  }

  releaseDisk(id: string): this {
    const place = this.#voter(id);
    place.isDiskHeld = false;
    this.#write(place);
    return this;
  }

  run(forMs: number): this {
    this.#timeline.runUntil(this.#timeline.nowMs + forMs, () => {
      this.#look();
      return false;
    });
    return this;
  }

  /** Returns the members that lead {@link ELECTION} at this instant. */
  leaders(): readonly string[] {
    return [...this.#members.values()]
      .filter(({ member }) => member?.isLeader(ELECTION, this.#instant()))
      .map(({ name }) => name);
  }

  /** Returns all elections that a member leads at this instant. */
  ledBy(name: string): readonly ElectionName[] {
    const { elections = [] } = this.#member(name).member?.status(this.#instant()) ?? {};
    return elections.filter(({ role }) => role === 'leading').map(({ election }) => election);
  }

  /** Returns the member that a voter stands by in {@link ELECTION}. */
  standsBy(id: string): string | undefined {
    const [pool] = this.#voter(id).voter?.status(this.nowMs).pools ?? [];
    return pool?.elections.find(({ election }) => election === ELECTION)?.standsBy?.member;
  }

  voter(id: string): VoterRules | undefined {
    return this.#voter(id).voter;
  }

  // ------------------------------------------------------------ processes

  #startVoter(place: VoterPlace): void {
    const { makeVoter = (start: VoterRulesOptions) => new VoterRules(start) } = this.#options;
    const durable = new VoterDurableState({ id: place.journal, createdMs: place.createdMs });
    for (const record of place.disk) durable.apply(record);
    place.starts += 1;
    place.durable = 0;
    place.voter = makeVoter({
      settings: parseVoterSettings({
        voters: [...new Set([...this.#voters.values()].map(({ id }) => id))],
        ...this.#settings,
        id: place.id,
      }),
      incarnation: place.starts * 1_000 + place.journal,
      durable,
    });
    this.#tellVoter(place, { kind: 'start' });
  }

  #tellVoter(place: VoterPlace, command: VoterCommand): void {
    if (place.voter === undefined) return;
    const { voter } = place;
    const { effects, nextDeadlineMs } = voter.handle({ ...command, nowMs: this.nowMs });
    for (const effect of effects) {
      if (effect.kind === 'report') this.reports.push(`${place.machine}: ${effect.code}`);
      else if (effect.kind === 'write') place.writes.push(effect);
      else if (effect.kind === 'invite') {
        this.#toSession(place.machine, effect.to, { kind: 'invitation', invitation: effect.invitation });
      } else place.held.push(effect);
    }
    this.#write(place);
    place.alarm += 1;
    const { alarm } = place;
    this.#wake(place.machine, nextDeadlineMs, () => {
      if (place.alarm === alarm && place.voter === voter) this.#tellVoter(place, { kind: 'deadline' });
    });
  }

  /** @param synced how many writes a slow sync has just made durable. */
  #write(place: VoterPlace, synced = place.syncMs ? 0 : place.writes.length): void {
    if (!place.isDiskHeld) {
      for (const { write, records } of place.writes.splice(0, synced)) {
        const { death } = place;
        if (death !== undefined) death.inWrites -= 1;
        if (death?.inWrites === 0) {
          place.disk.push(...records.slice(0, death.records));
          place.death = undefined;
          this.kill(place.machine);
          return;
        }
        place.disk.push(...records);
        place.durable = write;
      }
      if (place.writes.length > 0) this.#sync(place);
    }
    for (const effect of place.held.splice(0)) {
      if (effect.after > place.durable) place.held.push(effect);
      else if (effect.kind === 'answer')
        this.#toSession(place.machine, effect.to, { kind: 'answer', answer: effect.answer });
      else if (effect.kind === 'sendToVoters') {
        this.#toVoters(place.machine, { kind: 'listMessage', message: effect.message });
      } else this.#toVoters(place.machine, { kind: 'introduction', introduction: effect.introduction });
    }
  }

  #sync(place: VoterPlace): void {
    const { length } = place.writes;
    place.isDiskHeld = true;
    this.#timeline.in(place.syncMs ?? 0, () => {
      place.isDiskHeld = false;
      this.#write(place, length);
    });
  }

  #tellMember(place: MemberPlace, command: MemberCommand): void {
    if (place.member === undefined) return;
    const { member } = place;
    const { effects, nextDeadlineMs } = member.handle({ ...command, ...this.#instant() });
    for (const effect of effects) this.#owe(place, effect);
    place.alarm += 1;
    const { alarm } = place;
    this.#wake(place.name, nextDeadlineMs, () => {
      if (place.alarm === alarm && place.member === member) this.#tellMember(place, { kind: 'deadline' });
    });
  }

  #owe(place: MemberPlace, effect: MemberEffect): void {
    const { name } = place;
    if (effect.kind === 'won') {
      this.events.push(`${name} leads ${effect.term}`);
      this.wins.push({ election: effect.election, by: name });
    } else if (effect.kind === 'lost') this.events.push(`${name} lost ${effect.term}: ${effect.reason}`);
    else if (effect.kind === 'closed') this.events.push(`${name} closed`);
    else if (effect.kind === 'report') this.reports.push(`${name}: ${effect.code}`);
    else if (effect.kind === 'handOver') {
      // There is no work here that could take time to end.
      this.#timeline.in(0, () => this.#tellMember(place, { kind: 'stepDown', election: effect.election }));
    } else this.#toVoters(name, { kind: 'frame', pool: POOL, frame: effect.frame });
  }

  // ------------------------------------------------------------ messages and time

  #toVoters(from: string, message: VoterCommand): void {
    for (const place of this.#voters.values()) {
      if (place.machine === from) continue;
      this.#carry(from, place.machine, () => this.#work(place.machine, message, () => this.#tellVoter(place, message)));
    }
    if (message.kind !== 'listMessage' || message.message.kind !== 'listReply') return;
    const reply = message.message;
    for (const [index, person] of this.#people.entries()) {
      this.#carry(from, 'person', () => {
        person.result ??= person.change.receive(reply, this.nowMs);
        this.#ask(index);
      });
    }
  }

  #ask(index: number): void {
    const person = this.#people[index];
    if (person === undefined || person.result !== undefined) return;
    const request = person.change.poll(this.nowMs);
    if (request === undefined) return;
    this.#toVoters('person', { kind: 'listMessage', message: request });
    this.#wake('person', person.change.nextDeadlineMs, () => this.#ask(index));
  }

  #toSession(from: string, session: Session, message: MemberCommand): void {
    for (const place of this.#members.values()) {
      if (place.member?.session === session)
        this.#carry(from, place.name, () => this.#work(place.name, message, () => this.#tellMember(place, message)));
    }
  }

  #carry(from: string, to: string, arrive: () => void): void {
    const link = `${from}>${to}`;
    const sent = this.#sent.get(link) ?? [];
    sent.push(arrive);
    this.#sent.set(link, sent);
    if (this.#cuts.has(link)) return;
    const held = this.#held.get(link);
    if (held === undefined) this.#timeline.in(this.#delaysMs.get(link) ?? 1, arrive);
    else held.push(arrive);
  }

  /** Lets a process take a message when it has handled all earlier ones. */
  #work(name: string, message: VoterCommand | MemberCommand, take: () => void): void {
    const { messageMs, effortMs } = this.#costs.get(name) ?? { messageMs: 0, effortMs: this.#options.effortMs ?? 0 };
    if (messageMs + effortMs === 0 && !this.#busyUntilMs.has(name)) {
      take();
      return;
    }
    const doneMs = Math.max(this.nowMs, this.#busyUntilMs.get(name) ?? 0) + messageMs + effortMs * electionsIn(message);
    this.#busyUntilMs.set(name, doneMs);
    this.#timeline.in(doneMs - this.nowMs, take);
  }

  /** Wakes a process, after the messages that wait for it (rule P11, limits). */
  #wake(name: string, atMs: number, wake: () => void): void {
    if (atMs === Number.POSITIVE_INFINITY) return;
    this.#timeline.in(atMs - this.nowMs, () => {
      const busyUntilMs = this.#busyUntilMs.get(name) ?? 0;
      if (busyUntilMs > this.nowMs) this.#wake(name, busyUntilMs, wake);
      else wake();
    });
  }

  #instant(): Instant {
    return { nowMs: this.nowMs, wallMs: 1_700_000_000_000 + this.nowMs };
  }

  #look(): void {
    const leaders = this.leaders();
    if (leaders.length > 1) this.overlaps.push(leaders.join(' and '));
  }

  #voter(id: string): VoterPlace {
    const place = this.#voters.get(id);
    if (place === undefined) throw new RangeError(`no voter ${id}`);
    return place;
  }

  #member(name: string): MemberPlace {
    const place = this.#members.get(name);
    if (place === undefined) throw new RangeError(`no member ${name}`);
    return place;
  }
}

function electionsIn(message: VoterCommand | MemberCommand): number {
  switch (message.kind) {
    case 'frame':
      return message.frame.claims.length;
    case 'answer':
      return message.answer.stances.length;
    case 'invitation':
      return message.invitation.elections.length;
    default:
      return 0;
  }
}

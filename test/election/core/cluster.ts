import type { Instant } from '../../../src/base/instants.js';
import type { Message, Term } from '../../../src/base/messages.js';
import { parseNodeId } from '../../../src/base/names.js';
import { type Effect, receiverOf, type Sending } from '../../../src/election/core/effects.js';
import { Elector, type ElectorOptions } from '../../../src/election/core/elector.js';
import type { Input } from '../../../src/election/core/inputs.js';
import { type Cluster as ClusterOption, type ElectionOptions, settle } from '../../../src/election/core/options.js';
import { Timeline } from '../../verification/simulation/cores/timeline.js';
import { drawing, incarnationOf, type MakeElector } from './electors.js';
import { Transcript } from './transcript.js';
import { Disk, type Stored } from './world/disk.js';

export interface NodeOptions extends Partial<Omit<ElectionOptions, 'cluster'>> {
  /** Its own list of voters. Default: that of the cluster. */
  readonly voters?: readonly string[];
  /** The content of its log. Default: term 1 and no vote. */
  readonly term?: Term;
  readonly votedFor?: string;
  readonly isNew?: boolean;
  /**
   * The number that its generator always gives, or a function that gives the next one. A node with smaller numbers asks
   * earlier and more often.
   */
  readonly draw?: number | (() => number);
  /** The time that each write of term and vote takes, in milliseconds. Default 0. */
  readonly writeMs?: number;
  /** The application's answer to each message (rule 13). Default: true. */
  readonly grantVote?: (message: Message) => boolean;
  readonly make?: MakeElector;
}

export interface ClusterOptions {
  /** The nodes by name. An empty object is a node with the defaults. */
  readonly nodes: Readonly<Record<string, NodeOptions>>;
  /** By default all nodes that are no observers, by name. */
  readonly cluster?: ClusterOption;
  /** Options of all nodes that have none of their own. */
  readonly all?: NodeOptions;
}

type Command = Input extends infer One ? (One extends Instant ? Omit<One, keyof Instant> : never) : never;

interface Member {
  readonly id: string;
  options: NodeOptions;
  stored: Stored;
  disk: Disk | undefined;
  elector: Elector | undefined;
  starts: number;
  sent: number;
  alarm: number;
}

/**
 * Electors on a network that takes a millisecond for every message, with clocks that agree: nothing is left to chance,
 * so that a story can be told. Everyone is started at 0 unless told otherwise.
 */
export class Cluster {
  readonly transcript: Transcript;
  /** Two or more at one instant, whenever that was; the harm that most protections prevent. */
  readonly overlaps: string[] = [];
  readonly #timeline = new Timeline();
  readonly #members = new Map<string, Member>();
  readonly #cluster: ClusterOption;
  readonly #cuts = new Set<string>();
  readonly #delays = new Map<string, number>();

  constructor({ nodes, cluster, all = {} }: ClusterOptions) {
    const ids = Object.keys(nodes);
    this.#cluster = cluster ?? { name: 'story', voters: ids.filter((id) => nodes[id]?.observer !== true) };
    this.transcript = new Transcript(() => this.#timeline.nowMs);
    ids.forEach((id, index) => {
      const options = { draw: index / 10, ...all, ...nodes[id] };
      const stored = { term: options.term ?? 1, votedFor: options.votedFor, isNew: options.isNew ?? false };
      this.#members.set(id, { id, options, stored, disk: undefined, elector: undefined, starts: 0, sent: 0, alarm: 0 });
    });
  }

  // ---------------------------------------------------------------- what happens

  startAll(): this {
    for (const id of this.#members.keys()) this.start(id);
    return this;
  }

  /** Starts a process; its log is what it was, unless `changes` say that it is new. */
  start(id: string, changes: NodeOptions = {}): this {
    const member = this.#member(id);
    member.options = { ...member.options, ...changes };
    if (changes.isNew) member.stored = { term: 0, votedFor: undefined, isNew: true };
    const { make = (start: ElectorOptions) => new Elector(start), draw = 0, writeMs = 0, ...options } = member.options;
    const cluster = options.voters === undefined ? this.#cluster : { name: this.#cluster.name, voters: options.voters };
    member.starts += 1;
    this.transcript.tell(`${id} starts`);
    member.elector = make({
      settings: settle(parseNodeId(id), { ...options, cluster }),
      rng: drawing(draw),
      incarnation: incarnationOf(id) + 100 * member.starts,
      recovered: member.stored,
    });
    member.disk = new Disk({
      timeline: this.#timeline,
      fate: () => ({ lastsMs: writeMs, fails: false, isStored: true }),
      store: ({ term, votedFor, isNew, grantMs }) => {
        member.stored = { term, votedFor, isNew, grantMs };
      },
      carry: (sending) => this.#carry(member, sending),
      ended: (end) => this.#handle(member, end),
      whenFree: (act) => act(),
    });
    this.#handle(member, { kind: 'start' });
    return this;
  }

  kill(id: string): this {
    const member = this.#member(id);
    this.transcript.tell(`${id} is killed`);
    member.disk?.die();
    member.elector = undefined;
    member.alarm += 1;
    return this;
  }

  /** Cuts a link in both directions. */
  cut(one: string, other: string): this {
    this.transcript.tell(`link ${one} - ${other} is cut`);
    this.#cuts.add(`${one}>${other}`).add(`${other}>${one}`);
    return this;
  }

  cutOneWay(from: string, to: string): this {
    this.transcript.tell(`link ${from} -> ${to} is cut`);
    this.#cuts.add(`${from}>${to}`);
    return this;
  }

  /** Cuts every link of a node. */
  isolate(id: string): this {
    this.transcript.tell(`${id} is cut off`);
    for (const other of this.#members.keys()) {
      if (other !== id) this.#cuts.add(`${id}>${other}`).add(`${other}>${id}`);
    }
    return this;
  }

  heal(): this {
    this.transcript.tell('all links heal');
    this.#cuts.clear();
    return this;
  }

  /** From now on a message takes so long in one direction of a link. */
  delay(from: string, to: string, delayMs: number): this {
    this.#delays.set(`${from}>${to}`, delayMs);
    return this;
  }

  command(id: string, command: Command): this {
    this.transcript.tell(`${id} is told: ${command.kind}`);
    this.#handle(this.#member(id), command);
    return this;
  }

  runTo(nowMs: number): this {
    this.#timeline.runUntil(nowMs, () => {
      const leaders = this.leaders;
      if (leaders.length > 1) this.overlaps.push(`${Math.round(this.#timeline.nowMs)}: ${leaders.join(' and ')}`);
      return false;
    });
    return this;
  }

  // ---------------------------------------------------------------- what there is

  /** The nodes that would answer now that they lead. */
  get leaders(): string[] {
    const instant = this.#instant();
    return [...this.#members.values()].filter(({ elector }) => elector?.isLeader(instant)).map(({ id }) => id);
  }

  /** The number of messages that this node has sent. Each receiver counts. */
  sentBy(id: string): number {
    return this.#member(id).sent;
  }

  elector(id: string): Elector {
    const { elector } = this.#member(id);
    if (elector === undefined) throw new Error(`${id} is dead`);
    return elector;
  }

  #member(id: string): Member {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`there is no ${id} in this story`);
    return member;
  }

  // ---------------------------------------------------------------- how it happens

  #instant(): Instant {
    const { nowMs } = this.#timeline;
    return { nowMs, wallMs: 1.7e12 + nowMs };
  }

  #handle(member: Member, command: Command): void {
    const { elector } = member;
    if (elector === undefined) return;
    const { effects, nextDeadlineMs } = elector.handle({ ...command, ...this.#instant() });
    for (const effect of effects) this.#apply(member, effect);
    member.alarm += 1;
    const { alarm } = member;
    if (nextDeadlineMs === Number.POSITIVE_INFINITY) return;
    this.#timeline.in(nextDeadlineMs - this.#timeline.nowMs, () => {
      if (member.alarm === alarm) this.#handle(member, { kind: 'deadline' });
    });
  }

  #apply(member: Member, effect: Effect): void {
    switch (effect.kind) {
      case 'persist':
        member.disk?.write(effect);
        break;
      case 'broadcast':
      case 'send':
        member.disk?.carryWhenDurable(effect);
        break;
      case 'stateChange':
        this.transcript.changed(member.id, effect);
        break;
      case 'report':
        this.transcript.tell(`${member.id} reports ${effect.code}`);
        break;
      case 'leaderChange':
        break;
    }
  }

  #carry({ id }: Member, sending: Sending): void {
    const to = receiverOf(sending);
    const others = [...this.#members.keys()].filter((other) => other !== id);
    const receivers = to === undefined ? others : others.filter((other) => other === to);
    if (receivers.length > 0) this.#deliver(id, receivers, sending.message);
  }

  #deliver(from: string, receivers: readonly string[], message: Message): void {
    const reached = receivers.filter((to) => !this.#cuts.has(`${from}>${to}`));
    this.transcript.said(from, receivers, reached, message);
    this.#member(from).sent += receivers.length;
    for (const to of reached) {
      this.#timeline.in(this.#delays.get(`${from}>${to}`) ?? 1, () => {
        const member = this.#member(to);
        this.#handle(member, { kind: 'message', message, grantVote: member.options.grantVote?.(message) ?? true });
      });
    }
  }
}

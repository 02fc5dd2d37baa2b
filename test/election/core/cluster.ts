import type { Instant } from '../../../src/base/instants.ts';
import type { Message, Term } from '../../../src/base/messages.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { type Effect, receiverOf, type Sending } from '../../../src/election/core/effects.ts';
import { Elector, type ElectorOptions } from '../../../src/election/core/elector.ts';
import type { Input } from '../../../src/election/core/inputs.ts';
import { type Cluster as ClusterOption, type ElectionOptions, settle } from '../../../src/election/core/options.ts';
import { Timeline } from '../../verification/simulation/cores/timeline.ts';
import { drawing, incarnationOf, type MakeElector } from './electors.ts';
import { Transcript } from './transcript.ts';
import { Disk, type Stored } from './world/disk.ts';

export interface NodeOptions extends Partial<Omit<ElectionOptions, 'cluster'>> {
  /** This node's own voter list. Default: that of the cluster. */
  readonly voters?: readonly string[];
  /** The contents of its vote file. Default: term 1 and no vote. */
  readonly term?: Term;
  readonly votedFor?: string;
  readonly isNew?: boolean;
  /**
   * The number that its random generator always returns, or a function that returns the next one. A node with smaller
   * numbers sends its requests earlier and more often.
   */
  readonly draw?: number | (() => number);
  /** The time that each write of term and vote takes, in milliseconds. Default 0. */
  readonly writeMs?: number;
  /** The result of the application's `grantVote` hook for each message (rule 13). Default: true. */
  readonly grantVote?: (message: Message) => boolean;
  readonly make?: MakeElector;
}

export interface ClusterOptions {
  /** The nodes by name. An empty object is a node with the defaults. */
  readonly nodes: Readonly<Record<string, NodeOptions>>;
  /** Default: a voter list of all nodes that are not observers. */
  readonly cluster?: ClusterOption;
  /** Options for all nodes. A node's own options override them. */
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
 * Electors with synchronized clocks, on a network that delivers every message in 1 ms. Runs are deterministic, so tests
 * can assert their transcripts. Nodes start at time 0 unless a test starts them later.
 */
export class Cluster {
  readonly transcript: Transcript;
  /** Every instant at which two or more nodes led. Most protections exist to prevent this. */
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

  // ---------------------------------------------------------------- actions

  startAll(): this {
    for (const id of this.#members.keys()) this.start(id);
    return this;
  }

  /** Starts a process. It keeps its vote file, unless `changes` sets `isNew`. */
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

  /** Sets the latency of one direction of a link. */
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

  // ---------------------------------------------------------------- queries

  /** The nodes whose `isLeader()` is currently true. */
  get leaders(): string[] {
    const instant = this.#instant();
    return [...this.#members.values()].filter(({ elector }) => elector?.isLeader(instant)).map(({ id }) => id);
  }

  /** The number of messages that this node has sent. A broadcast counts once per receiver. */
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

  // ---------------------------------------------------------------- internals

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

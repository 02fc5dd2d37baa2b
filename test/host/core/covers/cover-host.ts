import type { Instant } from '../../../../src/base/instants.ts';
import type { Message, Term } from '../../../../src/base/messages.ts';
import type { NodeId } from '../../../../src/base/names.ts';
import type { Rng } from '../../../../src/base/random.ts';
import { ELECTOR_PARTS, Elector, type ElectorParts } from '../../../../src/election/core/elector.ts';
import type { Input } from '../../../../src/election/core/inputs.ts';
import type { Settings } from '../../../../src/election/core/options.ts';
import { Beats, type BeatsInput } from '../../../../src/host/core/covers/beats.ts';
import type { Beat, BeatAnswer } from '../../../../src/host/core/covers/messages.ts';

/** The classes of a host. A mutant replaces some of them. */
export interface HostParts {
  readonly Beats: typeof Beats;
  readonly elector: ElectorParts;
}

export const HOST_PARTS = Object.freeze<HostParts>({ Beats, elector: ELECTOR_PARTS });

export type HostMessage =
  | { readonly kind: 'election'; readonly message: Message }
  | { readonly kind: 'beat'; readonly beat: Beat }
  | { readonly kind: 'answer'; readonly answer: BeatAnswer }
  /** A host's notice to its own group, which may be late like any message. */
  | { readonly kind: 'covers' }
  /** A host's own timer, which may be late too. */
  | { readonly kind: 'timer' };

export interface HostFlight {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: HostMessage;
}

export interface CoverHostOptions {
  readonly settings: Settings;
  /** Settings with other timings. Each restart of the host switches between the two. */
  readonly otherSettings?: Settings | undefined;
  readonly rng: Rng;
  readonly parts: HostParts;
  /** The receivers of the group's broadcasts. */
  readonly others: readonly NodeId[];
  /** False for a host that only answers beats. Its group cannot sleep there. */
  readonly sendsBeats: boolean;
}

export type Untimed<T> = T extends unknown ? Omit<T, keyof Instant> : never;

const GROUP = 1;

/** The real {@link Beats} of a host and the real {@link Elector} of its one group. Writes are durable at once. */
export class CoverHost {
  beats: Beats;
  elector: Elector;
  /** What log and membership would say (rule G8). */
  mayRest = true;
  /** The flights that the caller has not taken yet. */
  readonly outbox: HostFlight[] = [];
  readonly options: CoverHostOptions;
  #settings: Settings;
  #storedGrantMs: number;
  #incarnation: number;
  #beatsDueMs = Number.POSITIVE_INFINITY;
  #electorDueMs = Number.POSITIVE_INFINITY;
  /** The last term in which `isLeader()` could have returned false after true. */
  #lapsedTerm: Term = 0;
  /** The first rule about its own lease that this host has broken. */
  violation: string | undefined;

  /** It starts in term 1, and its startup wait is over. Restarts count `incarnation` up. */
  constructor(options: CoverHostOptions, incarnation: number, nowMs = 0) {
    this.options = options;
    this.#settings = options.settings;
    this.#storedGrantMs = options.settings.timings.electionTimeoutMinMs;
    this.#incarnation = incarnation;
    this.beats = this.#createBeats();
    this.elector = this.#createElector(1, undefined, Number.NEGATIVE_INFINITY);
    this.#startBeats(nowMs);
    this.#startElector(nowMs);
  }

  get id(): NodeId {
    return this.options.settings.id;
  }

  get nextDeadlineMs(): number {
    return Math.min(this.#beatsDueMs, this.#electorDueMs);
  }

  get isAsleep(): boolean {
    return this.elector.heartbeats?.sleep !== undefined;
  }

  leadsAt(nowMs: number): boolean {
    return this.elector.isLeader({ nowMs, wallMs: nowMs });
  }

  /** Whether a lease grant would make it reject any candidate at that time, if nothing arrived until then. */
  isBoundAt(nowMs: number): boolean {
    const sender = { candidate: this.id, incarnation: 1, round: 1, position: undefined };
    const request = { kind: 'preVoteRequest', term: Number.MAX_SAFE_INTEGER, ...sender } as const;
    return this.elector.refusalOf(request, true, { nowMs, wallMs: nowMs }) === 'promised';
  }

  receive({ from, message }: HostFlight, nowMs: number): void {
    this.#watchLease(nowMs, () => {
      if (message.kind === 'election') this.tell({ kind: 'message', message: message.message, grantVote: true }, nowMs);
      else if (message.kind === 'covers') this.tell({ kind: 'covers', mayRest: this.mayRest }, nowMs);
      else if (message.kind !== 'timer') this.#tellBeats({ ...message, from }, nowMs);
      else {
        if (this.#beatsDueMs <= nowMs) this.#tellBeats({ kind: 'deadline' }, nowMs);
        if (this.#electorDueMs <= nowMs) this.tell({ kind: 'deadline' }, nowMs);
      }
    });
  }

  tell(input: Untimed<Input>, nowMs: number): void {
    const { effects, nextDeadlineMs } = this.elector.handle({ ...input, nowMs, wallMs: nowMs });
    this.#electorDueMs = nextDeadlineMs;
    for (const effect of effects) {
      if (effect.kind === 'persist') {
        this.#storedGrantMs = effect.grantMs;
        this.tell({ kind: 'persisted', write: effect.write }, nowMs);
      } else if (effect.kind === 'report') this.violation ??= `${this.id} reports ${effect.code}`;
      else if ((effect.kind === 'send' || effect.kind === 'broadcast') && effect.message.kind !== 'presence') {
        const receivers = effect.kind === 'send' ? [effect.to] : this.options.others;
        for (const to of receivers) this.#send(to, { kind: 'election', message: effect.message });
      }
    }
  }

  /** Restarts the whole process, or only the group's replica. The hard state survives. */
  restart(what: 'host' | 'replica', nowMs: number): void {
    this.#incarnation += 1;
    if (what === 'replica') this.beats.detach(GROUP);
    else {
      const { settings, otherSettings = settings } = this.options;
      this.#settings = this.#settings === settings ? otherSettings : settings;
      this.beats = this.#createBeats();
      this.#startBeats(nowMs);
    }
    this.elector = this.#createElector(this.elector.term, this.elector.votedFor, nowMs);
    this.#startElector(nowMs);
  }

  #createBeats(): Beats {
    const { id, timings } = this.#settings;
    return new this.options.parts.Beats({ id, incarnation: this.#incarnation, timings });
  }

  #createElector(term: Term, votedFor: string | undefined, stoppedAtMs: number): Elector {
    const { rng, parts } = this.options;
    const settings = this.#settings;
    const recovered = { term, votedFor, isNew: false, grantMs: this.#storedGrantMs, stoppedAtMs };
    const covers = this.beats.attach(GROUP, 0);
    return new Elector({ settings, rng, incarnation: this.#incarnation, recovered, covers }, parts.elector);
  }

  #startBeats(nowMs: number): void {
    this.#beatsDueMs = Number.POSITIVE_INFINITY;
    if (this.options.sendsBeats) this.#tellBeats({ kind: 'peers', ids: this.options.others }, nowMs);
  }

  #startElector(nowMs: number): void {
    this.tell({ kind: 'start' }, nowMs);
    this.tell({ kind: 'covers', mayRest: this.mayRest }, nowMs);
  }

  #tellBeats(input: BeatsInput, nowMs: number): void {
    const { effects, nextDeadlineMs } = this.beats.handle({ ...input, nowMs, wallMs: nowMs });
    this.#beatsDueMs = nextDeadlineMs;
    for (const effect of effects) {
      if (effect.kind === 'sendBeat') this.#send(effect.to, { kind: 'beat', beat: effect.beat });
      else if (effect.kind === 'sendAnswer') this.#send(effect.to, { kind: 'answer', answer: effect.answer });
      else if (effect.kind !== 'reachability') this.#send(this.id, { kind: 'covers' });
    }
  }

  #send(to: NodeId, message: HostMessage): void {
    this.outbox.push({ from: this.id, to, message });
  }

  /** A lease changes only with an input, so it is enough to compare it before and after each. */
  #watchLease(nowMs: number, handle: () => void): void {
    const { term, lease: before } = this.elector;
    if (before !== undefined && !this.leadsAt(nowMs)) this.#lapsedTerm = term;
    handle();
    const after = this.elector.lease;
    if (before === undefined || after === undefined || term !== this.elector.term) return;
    if (this.#lapsedTerm === term && this.leadsAt(nowMs)) {
      this.violation ??= `a lapsed lease never returns: that of ${this.id} does at ${nowMs} ms`;
    } else if (after.endMs < before.endMs) {
      this.violation ??= `a lease never shrinks: that of ${this.id} goes from ${before.endMs} to ${after.endMs} ms`;
    }
  }
}

/** What the leases of a group's voters break at this time, in words. */
export function leaseViolationAmong(voters: readonly CoverHost[], nowMs: number): string | undefined {
  let leader: CoverHost | undefined;
  for (const host of voters) {
    if (host.violation !== undefined) return host.violation;
    if (!host.leadsAt(nowMs)) continue;
    if (leader !== undefined) return `leases never overlap: ${leader.id} and ${host.id} lead at ${nowMs} ms`;
    leader = host;
  }
  if (leader === undefined) return undefined;
  const { lease, electorate } = leader.elector;
  const endMs = lease?.endMs ?? nowMs;
  const grantors = voters.filter((host) => host === leader || host.isBoundAt(endMs - 1)).map(({ id }) => id);
  if (electorate.isQuorum(grantors)) return undefined;
  return `a quorum backs every lease: that of ${leader.id} lasts until ${endMs} ms, and their grants do not`;
}

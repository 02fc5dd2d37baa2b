import type { Incarnation, Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Hello, HelloVerdict } from '../membership/messages.ts';
import { MAX_MEMBERS } from '../membership/roster.ts';
import { noticeOf } from '../replication/configuration-exchange.ts';
import type { SeatNotice } from '../replication/messages.ts';
import type { OwnLog } from './candidate.ts';

/** How a replica takes part in changes of members. A replica whose driver or storage lacks format 2 has none. */
export interface MembershipOptions {
  /** The ids in `cluster.voters`; none if that is not given. */
  readonly founders: readonly NodeId[];
  readonly join: boolean;
  readonly rejoin: boolean;
  readonly role: 'voter' | 'learner';
  readonly address: string | undefined;
  /** Whether hellos reach only the nodes whose addresses are known, as over HTTP and gRPC. */
  readonly needsAddresses?: boolean | undefined;
  /** Decides whether this replica, as leader, may add a new id or promote a staging member now. Default: it always may. */
  readonly gate?: { admits(id: NodeId): boolean; promotes(id: NodeId): boolean } | undefined;
  /** Whether the interval between the hellos of an unlisted replica doubles, up to that of a listed one. Default: false. */
  readonly backsOff?: boolean | undefined;
}

export type AdmissionEffect =
  /** Send this to all members and `join` targets that are known. */
  | { readonly kind: 'hello'; readonly message: SeatNotice }
  /** The leader has said that this replica is not a member (rule 39, removal). */
  | { readonly kind: 'removed' }
  | { readonly kind: 'report'; readonly code: 'UPGRADE_NEEDED' | 'INVALID_CHANGE'; readonly text: string };

/** The interval between the hellos of a replica that is not listed, and between those of any other. */
const UNLISTED_HELLO_MS = 100;
const LISTED_HELLO_MS = 1_000;
/** An undisturbed join needs a few hellos, so the backoff begins only after this many. */
const PROMPT_HELLOS = 4;
/** A leader probes an idle follower every second. One that gets nothing for this long asks whether it is a member. */
const UNSERVED_MS = 3_000;

const REFUSALS = {
  upgradeNeeded: {
    code: 'UPGRADE_NEEDED',
    text: 'this replica cannot join until all members are known to support changes of members: upgrade, start or remove the others. It keeps asking',
  },
  full: {
    code: 'INVALID_CHANGE',
    text: `this replica cannot join, since the cluster has ${MAX_MEMBERS} members: remove one. It keeps asking`,
  },
} as const;

/**
 * Asks the leader whether this replica is a member, and to become one (docs/internals/replication.md, rules 37 and 39). The
 * log cannot tell: a replica that replays it passes configurations from before its admission, and earlier removals of its id.
 */
export class Admission {
  readonly #options: MembershipOptions;
  readonly #incarnation: Incarnation;
  #toldVersion = 0;
  /** The newest version in which a leader has confirmed this process as a member; 0 before that. */
  #admittedVersion = 0;
  #isRemoved = false;
  /** Set once the configuration has had this process's address. An operator may change it afterwards. */
  #isAddressListed: boolean;
  #reported: HelloVerdict | undefined;
  #servedAtMs = Number.NEGATIVE_INFINITY;
  #servedInTerm: Term = 0;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  /** Whether the next hello would only repeat the last one, and no deadline input has found it due yet. */
  #awaitsDeadline = false;
  /** Counted only with `backsOff`. */
  #hellos = 0;
  /** When {@link tick} has work, unless something else happens before. */
  nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(options: MembershipOptions, incarnation: Incarnation) {
    this.#options = options;
    this.#incarnation = incarnation;
    this.#isAddressListed = options.address === undefined;
  }

  get gate(): MembershipOptions['gate'] {
    return this.#options.gate;
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** The address that the configuration still lacks, if any. */
  get unlistedAddress(): string | undefined {
    return this.#isAddressListed ? undefined : this.#options.address;
  }

  /** Records that the leader of `term` has sent entries or a probe. */
  onServed(term: Term, nowMs: number): void {
    if (term !== this.#servedInTerm) this.#endBackoff(nowMs);
    this.#servedInTerm = term;
    this.#servedAtMs = nowMs;
  }

  /**
   * Records that this replica rests on its host's beats in `term`, which confirms it as a member (rule G6, epochs). No hello is due
   * until that has been over for a while.
   */
  onRested(term: Term, { configuration }: OwnLog, nowMs: number): void {
    this.#admittedVersion ||= configuration.saved?.version ?? 0;
    this.#servedInTerm = term;
    this.#notBeforeMs = nowMs + UNSERVED_MS;
  }

  #endBackoff(nowMs: number): void {
    this.#notBeforeMs = nowMs;
    this.#awaitsDeadline = false;
  }

  /**
   * A member repeats its hello only on a deadline input, which a host can suspend (rule G11, rationing). If a peer's hello
   * could trigger it, leaderless groups whose messages are a second late would keep each other retrying for good.
   */
  onDeadline(nowMs: number): void {
    if (nowMs >= this.nextDeadlineMs) this.#awaitsDeadline = false;
  }

  /** Returns a hello if one is due. */
  tick(log: OwnLog, leads: boolean, nowMs: number): AdmissionEffect | undefined {
    const { configuration } = log;
    const { newest, hasRoles } = configuration;
    const member = configuration.ownMember;
    this.#isAddressListed ||= member?.address === this.#options.address;
    if (leads) this.#admittedVersion ||= newest?.version ?? 0;
    this.nextDeadlineMs = Number.POSITIVE_INFINITY;
    if (leads || this.#isRemoved) return undefined;
    const isSettled = member !== undefined && this.#admittedVersion > 0 && (this.#isAddressListed || !hasRoles);
    this.nextDeadlineMs = isSettled ? Math.max(this.#notBeforeMs, this.#servedAtMs + UNSERVED_MS) : this.#notBeforeMs;
    if (nowMs < this.nextDeadlineMs || (this.#awaitsDeadline && member !== undefined)) return undefined;
    this.#awaitsDeadline = true;
    if (this.#options.backsOff) this.#hellos += 1;
    const backoffMs = Math.min(LISTED_HELLO_MS, UNLISTED_HELLO_MS * 2 ** Math.max(0, this.#hellos - PROMPT_HELLOS));
    this.#notBeforeMs = nowMs + (member === undefined ? backoffMs : LISTED_HELLO_MS);
    this.nextDeadlineMs = this.#notBeforeMs;
    return { kind: 'hello', message: this.helloOf(log) };
  }

  helloOf({ configuration, position }: OwnLog): SeatNotice {
    const { role, join, rejoin } = this.#options;
    const hello: Hello = {
      incarnation: this.#incarnation,
      toldVersion: this.#toldVersion,
      role,
      join,
      // Otherwise a removal would not last for a process that was started with it.
      rejoin: rejoin && this.#admittedVersion === 0,
      // Only members are sent entries.
      wasMember: position.index > 0,
    };
    return { ...noticeOf(configuration), hello };
  }

  onAnswer({ answer, voters }: SeatNotice, { configuration }: OwnLog, nowMs: number): AdmissionEffect | undefined {
    if (answer?.incarnation !== this.#incarnation || answer.verdict === 'unknown' || voters === undefined)
      return undefined;
    const { verdict } = answer;
    if (voters.version > this.#toldVersion) {
      this.#toldVersion = voters.version;
      this.#endBackoff(nowMs);
    }
    if (verdict === 'listed') this.#admittedVersion = Math.max(this.#admittedVersion, voters.version);
    if (verdict === 'removed') {
      const listedVersion = configuration.ownMember === undefined ? 0 : (configuration.saved?.version ?? 0);
      if (this.#isRemoved || !this.isNewerThanAdmission(voters.version, listedVersion)) return undefined;
      this.#isRemoved = true;
      return { kind: 'removed' };
    }
    if ((verdict !== 'full' && verdict !== 'upgradeNeeded') || verdict === this.#reported) return undefined;
    this.#reported = verdict;
    return { kind: 'report', ...REFUSALS[verdict] };
  }

  /** A late answer may come from before this replica was added again. */
  protected isNewerThanAdmission(version: number, listedVersion: number): boolean {
    return version > Math.max(this.#admittedVersion, listedVersion);
  }
}

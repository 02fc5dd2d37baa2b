import { type Instant, isPast } from '../../base/instants.ts';
import type { Incarnation, ProcessLocation, Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { Outbox } from './effects.ts';
import { type DeadlineTable, DUE } from './effects.ts';
import type { Settings } from './options.ts';

/**
 * Detects another live process with this node's id (rule 4, identity). Processes that share an id all receive what is
 * sent to it, so each sends a message to its own id at startup.
 *
 * A message from another incarnation is only a suspicion, because this node may have sent it before a restart. A
 * message that echoes the current incarnation is proof, because only a process that is alive now can know it.
 */
export class DuplicateId {
  readonly #election: DuplicateIdDeps;
  #other: { readonly incarnation: Incarnation; readonly provenUntilMs: number } | undefined;
  /** The earliest time for the next reply to a message under this id; undefined before the first. */
  #nextReplyMs: number | undefined;

  constructor(election: DuplicateIdDeps) {
    this.#election = election;
  }

  /** True while a second process is known to be alive. */
  get present(): boolean {
    return this.#other !== undefined;
  }

  /**
   * Announces this process to others with the same id: during the startup wait, and for as long as a duplicate exists.
   * @returns true if the duplicate has just disappeared.
   */
  announce(term: Term, waitUntilMs: number, { nowMs }: Instant): boolean {
    if (this.#other !== undefined && nowMs >= this.#other.provenUntilMs) {
      this.#other = undefined;
      return true;
    }
    this.#sendPresence(this.#other?.incarnation ?? 0, term);
    if (this.present || nowMs < waitUntilMs) {
      const { deadlines, settings } = this.#election;
      deadlines.set(DUE.presence, nowMs + settings.timings.heartbeatIntervalMs);
    }
    return false;
  }

  /**
   * Records a message that another process sent under this id. `heard` is the incarnation it echoes, or 0.
   * @returns true if it proves a duplicate that was not yet known.
   */
  observe(other: Incarnation, heard: Incarnation, term: Term, { nowMs }: Instant): boolean {
    const { settings, incarnation, deadlines } = this.#election;
    if (other === incarnation || settings.observer) return false;
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = settings.timings;
    if (heard !== incarnation) {
      // Reply at most once per interval, or two processes could reply to each other endlessly.
      if (!isPast(this.#nextReplyMs, nowMs)) return false;
      this.#nextReplyMs = nowMs + heartbeatIntervalMs;
      this.#sendPresence(other, term);
      return false;
    }
    const news = !this.present;
    this.#other = { incarnation: other, provenUntilMs: nowMs + electionTimeoutMaxMs };
    if (news) deadlines.set(DUE.presence, nowMs);
    return news;
  }

  #sendPresence(heard: Incarnation, term: Term): void {
    const { settings, incarnation, location, outbox } = this.#election;
    outbox.send(settings.id, { kind: 'presence', voter: settings.id, term, incarnation, heard, ...location });
  }
}

/** The part of the election state that {@link DuplicateId} uses. */
interface DuplicateIdDeps {
  readonly settings: Settings;
  readonly incarnation: Incarnation;
  readonly location: ProcessLocation;
  readonly outbox: Outbox;
  readonly deadlines: DeadlineTable;
}

/**
 * Detects more live voters than the cluster size (rule 3, cluster). Not needed if voters are listed, because their ids
 * then decide who counts.
 */
export class SurplusVoters {
  readonly #settings: Settings;
  readonly #outbox: Outbox;
  readonly #deadlines: DeadlineTable;
  readonly #recentVoters: RecentVoters;
  #present = false;

  constructor(settings: Settings, outbox: Outbox, deadlines: DeadlineTable) {
    this.#settings = settings;
    this.#outbox = outbox;
    this.#deadlines = deadlines;
    const { membership, id, timings } = settings;
    this.#recentVoters = new RecentVoters(id, membership.size, timings.electionTimeoutMaxMs);
  }

  /** True while more voters than the size are known to be alive. */
  get present(): boolean {
    return this.#present;
  }

  /** Records a message from a voter. Returns true if a surplus has just been detected. */
  observe(voter: NodeId, nowMs: number): boolean {
    if (!this.#recentVoters.observe(voter, nowMs)) return false;
    this.#deadlines.set(DUE.surplusVoters, nowMs + this.#settings.timings.electionTimeoutMaxMs);
    if (this.#present) return false;
    this.#present = true;
    const { id, membership } = this.#settings;
    const alive = [id, ...this.#recentVoters.alive(nowMs)];
    this.#outbox.report(
      'TOO_MANY_VOTERS',
      `cluster.size is ${membership.size} and ${alive.length} voters are alive (${alive.join(', ')}): ` +
        'nobody leads while this lasts; stop the surplus ones, make them observers, or list cluster.voters. ' +
        "Another service may use this cluster's name",
    );
    return true;
  }

  /** Checks whether the surplus voters are gone. */
  recheck(nowMs: number): void {
    this.#present = this.#recentVoters.hasSurplus(nowMs);
    if (this.#present) this.#deadlines.set(DUE.surplusVoters, nowMs + this.#settings.timings.heartbeatIntervalMs);
  }
}

/** When a voter was first and last seen. */
interface Sighting {
  firstMs: number;
  lastMs: number;
}

/**
 * Tracks recently seen voters in a cluster configured by size, as evidence of a surplus (rule 3, cluster). Two voters
 * count as alive together only if the older was seen again after the newer first appeared, so a process and its
 * replacement do not count as two.
 */
export class RecentVoters {
  readonly #self: string;
  readonly #size: number;
  readonly #windowMs: number;
  readonly #seen = new Map<string, Sighting>();

  /** @param windowMs a voter that was silent for longer is forgotten. */
  constructor(self: string, size: number, windowMs: number) {
    this.#self = self;
    this.#size = size;
    this.#windowMs = windowMs;
  }

  /** Records a message from `voter`. Returns true if more voters than the size are alive. */
  observe(voter: string, nowMs: number): boolean {
    if (voter === this.#self) return false;
    const sighting = this.#seen.get(voter);
    if (sighting !== undefined && nowMs - sighting.lastMs <= this.#windowMs) {
      sighting.lastMs = nowMs;
    } else {
      this.#seen.delete(voter);
      this.#seen.set(voter, { firstMs: nowMs, lastMs: nowMs });
      this.#bound();
    }
    // Fast path: within the size, even counting this node.
    return this.#seen.size >= this.#size && this.hasSurplus(nowMs);
  }

  /** Whether more voters than the size, including this node, were alive at the same instant within the window. */
  hasSurplus(nowMs: number): boolean {
    for (const { firstMs: instantMs, lastMs } of this.#seen.values()) {
      if (nowMs - lastMs > this.#windowMs) continue;
      let alive = 1;
      for (const other of this.#seen.values()) {
        if (nowMs - other.lastMs <= this.#windowMs && other.firstMs <= instantMs && instantMs <= other.lastMs)
          alive += 1;
      }
      if (alive > this.#size) return true;
    }
    return false;
  }

  /** The ids seen within the window, in order of first appearance. */
  alive(nowMs: number): string[] {
    return [...this.#seen].filter(([, { lastMs }]) => nowMs - lastMs <= this.#windowMs).map(([voter]) => voter);
  }

  /** Evicts the oldest voter, so that a flood of made-up ids cannot grow memory. */
  #bound(): void {
    if (this.#seen.size <= this.#size * 2 + 8) return;
    const oldest = this.#seen.keys().next();
    if (!oldest.done) this.#seen.delete(oldest.value);
  }
}

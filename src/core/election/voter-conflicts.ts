import { type Instant, isPast } from '../../base/instants.js';
import type { Incarnation, ProcessLocation, Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Outbox } from './effects.js';
import { type DeadlineTable, DUE } from './effects.js';
import type { Settings } from './options.js';

/**
 * Finds out whether another live process has this node's id (rule 4, identity). Processes that share an id hear
 * everything that is sent to it, so each sends a message to its own id when it starts.
 *
 * A message from another incarnation of this id is a suspicion only: this node may have sent it before it was
 * restarted. A message that repeats the present incarnation is proof, since only a process that is alive now can know
 * it.
 */
export class DuplicateId {
  readonly #election: DuplicateIdDeps;
  #other: { readonly incarnation: Incarnation; readonly provenUntilMs: number } | undefined;
  /** The earliest time at which a message to this id is answered again; undefined before the first. */
  #nextAnswerMs: number | undefined;

  constructor(election: DuplicateIdDeps) {
    this.#election = election;
  }

  /** True while a second process is known to be alive. */
  get present(): boolean {
    return this.#other !== undefined;
  }

  /**
   * Tells other processes with this id that this one is alive: in the first moments, while votes have to wait anyway,
   * and later for as long as there is a second process.
   * @returns true when the second process has gone.
   */
  speak(term: Term, waitUntilMs: number, { nowMs }: Instant): boolean {
    if (this.#other !== undefined && nowMs >= this.#other.provenUntilMs) {
      this.#other = undefined;
      return true;
    }
    this.#tell(this.#other?.incarnation ?? 0, term);
    if (this.present || nowMs < waitUntilMs) {
      const { deadlines, settings } = this.#election;
      deadlines.set(DUE.presence, nowMs + settings.timings.heartbeatIntervalMs);
    }
    return false;
  }

  /**
   * Takes in a message that another process sent under this id. `heard` is the incarnation that it repeats, 0 for none.
   * @returns true when it proves a second process that was not known.
   */
  hear(other: Incarnation, heard: Incarnation, term: Term, { nowMs }: Instant): boolean {
    const { settings, incarnation, deadlines } = this.#election;
    if (other === incarnation || settings.observer) return false;
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = settings.timings;
    if (heard !== incarnation) {
      // One answer an interval at most, whatever arrives: otherwise two processes could answer each other without end.
      if (!isPast(this.#nextAnswerMs, nowMs)) return false;
      this.#nextAnswerMs = nowMs + heartbeatIntervalMs;
      this.#tell(other, term);
      return false;
    }
    const news = !this.present;
    this.#other = { incarnation: other, provenUntilMs: nowMs + electionTimeoutMaxMs };
    if (news) deadlines.set(DUE.presence, nowMs);
    return news;
  }

  #tell(heard: Incarnation, term: Term): void {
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
 * Finds out whether more voters are alive than the cluster's size (rule 3, cluster). Where voters are listed this is
 * not needed, since their ids decide who counts.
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

  /** Notes that a voter was heard. @returns true when there are too many from now on. */
  hear(voter: NodeId, nowMs: number): boolean {
    if (!this.#recentVoters.hear(voter, nowMs)) return false;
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

  /** Looks whether the surplus voters are gone. */
  look(nowMs: number): void {
    this.#present = this.#recentVoters.hasSurplus(nowMs);
    if (this.#present) this.#deadlines.set(DUE.surplusVoters, nowMs + this.#settings.timings.heartbeatIntervalMs);
  }
}

/** The times at which a voter was heard. */
interface Sighting {
  firstMs: number;
  lastMs: number;
}

/**
 * Remembers the voters that were heard lately, in a cluster that is known by its size alone. They are the evidence that
 * more voters are alive than the size (rule 3, cluster). Two voters count as alive together only when the older one was
 * heard again after the newer one was first heard. So a process and its replacement do not count as two.
 */
export class RecentVoters {
  readonly #self: string;
  readonly #size: number;
  readonly #windowMs: number;
  readonly #heard = new Map<string, Sighting>();

  /** @param windowMs a voter that was silent for longer is forgotten. */
  constructor(self: string, size: number, windowMs: number) {
    this.#self = self;
    this.#size = size;
    this.#windowMs = windowMs;
  }

  /** Notes that `voter` was heard. Returns true when more voters than the size are alive. */
  hear(voter: string, nowMs: number): boolean {
    if (voter === this.#self) return false;
    const sighting = this.#heard.get(voter);
    if (sighting !== undefined && nowMs - sighting.lastMs <= this.#windowMs) {
      sighting.lastMs = nowMs;
    } else {
      this.#heard.delete(voter);
      this.#heard.set(voter, { firstMs: nowMs, lastMs: nowMs });
      this.#bound();
    }
    // Below the size even together with this voter itself: nothing to compare, and nothing allocated.
    return this.#heard.size >= this.#size && this.hasSurplus(nowMs);
  }

  /** Tells whether more voters than the size, this node included, were alive at one instant within the window. */
  hasSurplus(nowMs: number): boolean {
    for (const { firstMs: instantMs, lastMs } of this.#heard.values()) {
      if (nowMs - lastMs > this.#windowMs) continue;
      let alive = 1;
      for (const other of this.#heard.values()) {
        if (nowMs - other.lastMs <= this.#windowMs && other.firstMs <= instantMs && instantMs <= other.lastMs)
          alive += 1;
      }
      if (alive > this.#size) return true;
    }
    return false;
  }

  /** The ids that were heard within the window. The one that was first heard longest ago comes first. */
  alive(nowMs: number): string[] {
    return [...this.#heard].filter(([, { lastMs }]) => nowMs - lastMs <= this.#windowMs).map(([voter]) => voter);
  }

  /** Forgets the longest known voters first: a flood of made-up ids must not grow memory. */
  #bound(): void {
    if (this.#heard.size <= this.#size * 2 + 8) return;
    const oldest = this.#heard.keys().next();
    if (!oldest.done) this.#heard.delete(oldest.value);
  }
}

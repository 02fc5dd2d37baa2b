import { Referee } from './referee.mjs';

/** The longest time to wait for an event. It is generous, since the machine may be busy. */
const TIMEOUT_MS = 20_000;
/** A leader reports every 20 ms, so after this silence its process must have been paused. */
const PAUSE_MS = 200;

/** The state of a member after each kind of report. */
const STATES_AFTER = {
  starting: 'starting',
  started: 'up',
  paused: 'stopped',
  resumed: 'up',
  cutOff: 'cut off',
  reconnected: 'up',
  ending: 'ending',
  ended: 'down',
};

/** The state of the cluster according to its members' reports, with ways to wait for a condition on it. */
export class ClusterView {
  /** The first contradiction between the members' answers, if there is one. */
  violation;
  referee = new Referee();
  #resumedAtMs = Number.NEGATIVE_INFINITY;
  #members = new Map();
  #listeners = new Set();
  #waiting = new Set();
  #failure;

  /**
   * Calls `listener` at every report from now on.
   * @returns a function that removes it.
   */
  onReport(listener) {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  take(report) {
    const { kind, id } = report;
    const member = this.#members.get(id) ?? { id, standing: 'down', latest: undefined };
    this.#members.set(id, member);
    member.standing = STATES_AFTER[kind] ?? member.standing;
    if (kind === 'ended' || kind === 'starting') member.latest = undefined;
    if (report.state !== undefined) this.#takeAnswer(member, report);
    for (const listener of this.#listeners) listener(report);
    for (const probe of this.#waiting) probe();
  }

  /** Rejects all waits, now and later, with the first error. */
  fail(error) {
    this.#failure ??= error;
    for (const probe of this.#waiting) probe();
  }

  /** The `standing` of one member, and the `latest` answer that it gave about itself. */
  member(id) {
    return this.#members.get(id) ?? { id, standing: 'down', latest: undefined };
  }

  /** The members that take part. */
  get up() {
    return [...this.#members.values()].filter(({ standing, latest }) => standing === 'up' && latest !== undefined);
  }

  /** The leader that all members agree on, as `{ id, term }`; undefined if there is none. */
  get agreedLeader() {
    const { up } = this;
    const leaders = up.filter(({ latest }) => latest.isLeader);
    const [leader] = leaders;
    if (leaders.length !== 1 || leader === undefined) return undefined;
    const { id, term } = leader.latest;
    return up.every(({ latest }) => latest.leader === id && latest.term === term) ? { id, term } : undefined;
  }

  /** Whether a leader's process was paused after `atMs`, or so shortly before that its lease could still run out. */
  wasPausedSince(atMs) {
    return this.#resumedAtMs > atMs - PAUSE_MS;
  }

  /** Resolves with the result of `probe` as soon as it finds something. Rejects when that takes too long. */
  until(what, probe, timeoutMs = TIMEOUT_MS) {
    return this.#wait((resolve, reject) => {
      const timer = setTimeout(() => reject(this.#timeoutError(what, timeoutMs)), timeoutMs);
      return { timer, probe: () => probe() && resolve(probe()) };
    });
  }

  /** Resolves after `ms` milliseconds. Rejects as soon as `holds()` is false. */
  lasts(what, holds, ms) {
    return this.#wait((resolve, reject) => {
      const timer = setTimeout(resolve, ms);
      return { timer, probe: () => holds() || reject(new Error(`${what}, and that did not last. ${this.describe()}`)) };
    });
  }

  /** Never resolves. Rejects once something has failed. */
  untilFailed() {
    return this.#wait(() => ({ timer: undefined, probe: () => undefined }));
  }

  /** Waits for the next report that `matches`. */
  next(what, matches, timeoutMs = TIMEOUT_MS) {
    let found;
    const listener = (report) => {
      if (found === undefined && matches(report)) found = report;
    };
    this.#listeners.add(listener);
    const waiting = this.until(what, () => found, timeoutMs).finally(() => this.#listeners.delete(listener));
    waiting.catch(() => undefined);
    return waiting;
  }

  /** Describes all members in one line. */
  describe() {
    return [...this.#members.values()].map(describeMember).join(' | ');
  }

  #takeAnswer(member, report) {
    if (member.latest?.isLeader && report.atMs - member.latest.atMs > PAUSE_MS) this.#resumedAtMs = report.atMs;
    // A member that was cut off still reports. Its answers are taken, but it does not count as up.
    member.latest = report;
    const violation = this.referee.take(report);
    if (violation === undefined || this.violation !== undefined) return;
    this.violation = violation;
    this.fail(new Error(`this must never happen: ${violation}`));
  }

  #wait(begin) {
    let end;
    const waiting = new Promise((resolve, reject) => {
      const { timer, probe } = begin(resolve, reject);
      const check = () => (this.#failure === undefined ? probe() : reject(this.#failure));
      end = () => {
        clearTimeout(timer);
        this.#waiting.delete(check);
      };
      this.#waiting.add(check);
      check();
    }).finally(end);
    // If something else fails first, nobody may be awaiting this promise yet.
    waiting.catch(() => undefined);
    return waiting;
  }

  #timeoutError(what, timeoutMs) {
    return new Error(`${what}: not within ${timeoutMs} ms. ${this.describe()}`);
  }
}

function describeMember({ id, standing, latest }) {
  if (latest === undefined || standing === 'down' || standing === 'stopped') return `${id} ${standing}`;
  const note = standing === 'up' ? '' : ` (${standing})`;
  // A member of a pool knows only whether it leads itself.
  if (latest.state === 'INSTANCE')
    return `${id} ${latest.isLeader ? `LEADS with token ${latest.term}` : 'waits'}${note}`;
  if (latest.isLeader) {
    const leaseLeft = Math.round(latest.leaseLeftMs);
    return `${id} LEADS term ${latest.term}, lease left ${leaseLeft} ms, heir ${latest.heir ?? 'not known yet'}${note}`;
  }
  if (latest.leader !== undefined) return `${id} follows ${latest.leader}${note}`;
  return `${id} ${latest.state}, knows no leader${note}`;
}

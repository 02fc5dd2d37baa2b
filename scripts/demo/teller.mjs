/** Time to read, on a terminal. */
const READING_MS = 1500;

/** Prints the story: its chapters, everything that is done to the cluster, and the results. */
export class Teller {
  #view;
  #screen;
  #unsubscribe;
  #chapters = 0;
  #times = [];

  /** All reports are printed. An event that the story did not cause ends it. */
  constructor({ view, screen }) {
    this.#view = view;
    this.#screen = screen;
    this.#unsubscribe = view.onReport((report) => {
      narrate(report, screen);
      const { kind, id, how, wanted, code, message } = report;
      if (kind === 'ended' && !wanted) view.fail(new Error(`${id} ended, and nobody ended it (${how})`));
      if (kind === 'refused') view.fail(new Error(`${id} could not do its part: ${code} ${message}`));
    });
  }

  async chapter(title) {
    if (this.#screen.isTerminal && this.#chapters > 0) await this.#view.lasts('a pause', () => true, READING_MS);
    this.#chapters += 1;
    this.#screen.line();
    this.#screen.line(this.#screen.style('bold', `${this.#chapters}. ${title}`));
  }

  act(atMs, text) {
    this.#screen.event(atMs, this.#screen.style('red', `*  ${text}`));
  }

  say(text) {
    this.#screen.line(`     =>   ${text}`);
  }

  /** Throws if the leader of `before.atMs` has lost its term, unless the machine has paused it since. */
  expectSameLeader(before, now) {
    if (now.term === before.term) return;
    if (!this.#view.wasPausedSince(before.atMs))
      throw new Error(`${before.id} lost term ${before.term} without a pause. ${this.#view.describe()}`);
    this.say(`This machine paused ${before.id}, which therefore lost its lease.`);
  }

  /** Prints the result of a chapter, and the time that it took. */
  result(name, text, tookMs) {
    this.#times.push({ name, text, tookMs });
    this.say(`${this.#screen.style('bold', `${tookMs.toFixed(0)} ms`)}: ${text}. ${this.#screen.style('green', 'ok')}`);
    this.say(this.#view.describe());
  }

  /** Prints the summary. Later events in the cluster no longer belong to the story. */
  end() {
    this.#unsubscribe();
    const { answers, leaderships } = this.#view.referee;
    this.#screen.line();
    this.#screen.line(this.#screen.style('bold', 'Summary'));
    for (const { name, text, tookMs } of this.#times) {
      this.#screen.line(`  ${name.padEnd(15)}${tookMs.toFixed(0).padStart(6)} ms   ${text}`);
    }
    this.#screen.line(
      `  ${leaderships} leaders, one after the other: in ${answers} answers of isLeader(), never two at one instant.`,
    );
  }
}

const STATE_STYLES = { LEADER: 'green', CANDIDATE: 'yellow', PRE_CANDIDATE: 'yellow', FOLLOWER: 'cyan', CLOSED: 'dim' };

const REASONS = {
  won: 'won',
  electionTimeout: 'no heartbeat within the election timeout',
  asked: 'was asked to campaign',
  lostElection: 'the votes went elsewhere',
  heardLeader: 'received a heartbeat',
  newerTerm: 'saw a higher term',
  votedForOther: 'voted for another',
  leaseExpired: 'the lease ran out: no quorum answered',
  steppedDown: 'handed over',
};

/** Prints one line for each report that has something new. */
export function narrate(report, screen) {
  const text = wordsFor(report, screen);
  if (text !== undefined) screen.event(report.atMs, `${screen.style('bold', report.id)}  ${text}`);
}

function wordsFor(report, screen) {
  if (report.text !== undefined) return report.text;
  switch (report.kind) {
    case 'started':
      return `started, pid ${report.pid}, term ${report.term}, vote ${report.vote ?? 'none'}`;
    case 'change':
      return changeInWords(report, screen);
    case 'leaderChange':
      // A node that campaigns or closes knows no leader. Its change of state says enough.
      if (report.leader === undefined && report.state !== 'FOLLOWER') return undefined;
      if (report.leader === undefined) return screen.style('dim', `knows no leader in term ${report.term}`);
      return report.leader === report.id ? undefined : `follows ${report.leader} in term ${report.term}`;
    case 'error':
      return screen.style('yellow', `${report.code}: ${report.message}`);
    case 'refused':
      return screen.style('yellow', `refused: ${report.code ?? ''} ${report.message}`);
    case 'stderr':
      return screen.style('yellow', `stderr: ${report.message}`);
    case 'ended':
      return report.wanted
        ? `ended (${report.how})`
        : screen.style('red', `ENDED, and nobody ended it (${report.how})`);
    default:
      return undefined;
  }
}

function changeInWords({ change: { from, to, term, reason }, leaseLeftMs, isLeader }, screen) {
  const states = `${from} -> ${screen.style(STATE_STYLES[to], to)}`;
  const lease = isLeader ? `, lease ${Math.round(leaseLeftMs)} ms` : '';
  return `${states}  term ${term}${lease}${to === 'CLOSED' ? '' : `, ${REASONS[reason] ?? reason}`}`;
}

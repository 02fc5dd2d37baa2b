import { nowMs } from './reports.mjs';
import { steadyLeader } from './steady-leader.mjs';
import { Teller } from './teller.mjs';

/** How long a leader must stay before the demo calls it undisturbed. It is longer than any election timeout. */
const UNDISTURBED_MS = 1200;
/**
 * How long each leader gets before the next fault. By then all members know it and its designated successor (rule 10).
 */
const SETTLED_MS = 300;

/** Runs the cluster through all faults. Rejects as soon as anything does not happen as described. */
export async function tellStory({ cluster, view, screen }) {
  const teller = new Teller({ view, screen });
  await cluster.open();
  for (const line of cluster.introduction) screen.line(line);
  screen.line('Times are seconds since the demo began, on one clock for all members.');
  screen.showLive(() => `  ${view.describe()}`);

  const story = new Story({ cluster, view, teller });
  await story.firstElection();
  await story.leaderIsLost();
  await story.leaderHandsOver();
  await story.leaderIsPaused();
  await story.networkIsLost();
  screen.showLive(() => undefined);
  teller.end();
}

class Story {
  #cluster;
  #view;
  #teller;

  constructor({ cluster, view, teller }) {
    this.#cluster = cluster;
    this.#view = view;
    this.#teller = teller;
  }

  async firstElection() {
    await this.#teller.chapter('Three members start, with new logs: nobody votes for the first 1000 ms (rule 7)');
    const startedAtMs = nowMs();
    for (const id of this.#cluster.members) this.#cluster.start(id);
    const elected = await this.#elected(startedAtMs);
    this.#teller.result('first election', `${elected.leader} leads term ${elected.term}`, elected.tookMs);
  }

  async leaderIsLost() {
    const { words } = this.#cluster;
    const { id: lost } = await this.#settledLeader();
    await this.#teller.chapter('The leader is lost');
    const election = this.#nextElected({ otherThan: lost });
    const atMs = this.#cluster.cutOff(lost);
    this.#teller.act(atMs, words.cutOff(lost));
    const elected = await this.#elected(atMs, election);
    this.#teller.result('failover', `${elected.leader} leads term ${elected.term}`, elected.tookMs);
    await this.#backAndUndisturbed(lost);
  }

  async leaderHandsOver() {
    const { words } = this.#cluster;
    const { id: retired } = await this.#settledLeader();
    await this.#teller.chapter('The leader shuts down gracefully, and hands over');
    const resigned = this.#view.next(`${retired} gives up its lease`, isLossOf(retired));
    const ended = this.#view.next(`${retired} ends`, ({ kind, id }) => kind === 'ended' && id === retired);
    const election = this.#nextElected({ otherThan: retired });
    const atMs = this.#cluster.retire(retired);
    this.#teller.act(atMs, words.retire(retired));
    const elected = await this.#elected(atMs, election);
    const gapMs = elected.atMs - (await resigned).atMs;
    const { how } = await ended;
    if (how !== 'exit code 0' && how !== 'closed') throw new Error(`${retired} ended with ${how} after its handover`);
    const text = `${elected.leader} leads term ${elected.term}; nobody led for ${gapMs.toFixed(1)} ms of it`;
    this.#teller.result('handover', text, elected.tookMs);
    await this.#backAndUndisturbed(retired);
  }

  async leaderIsPaused() {
    const { words } = this.#cluster;
    const { id: paused } = await this.#settledLeader();
    await this.#teller.chapter('The leader is paused for longer than its lease, without knowing');
    const election = this.#nextElected({ otherThan: paused });
    const atMs = this.#cluster.pause(paused);
    this.#teller.act(atMs, words.pause(paused));
    const elected = await this.#elected(atMs, election);
    this.#teller.result('pause', `${elected.leader} leads term ${elected.term}`, elected.tookMs);

    const resumedAtMs = nowMs();
    const firstReport = this.#view.next(
      `${paused} reports again`,
      (report) => report.id === paused && report.state !== undefined && report.atMs >= resumedAtMs,
    );
    this.#cluster.resume(paused);
    this.#teller.act(resumedAtMs, words.resume(paused));
    const { isLeader } = await firstReport;
    if (isLeader) throw new Error(`${paused} woke up and said that it leads`);
    await this.#view.until(`all follow ${elected.leader}`, () => this.#everybodyFollows(elected.leader));
    this.#teller.say(
      `${paused} woke up, and its first report was that it does not lead; it follows ${elected.leader}.`,
    );
  }

  async networkIsLost() {
    const { words } = this.#cluster;
    const { id: leader, term } = await this.#settledLeader();
    await this.#teller.chapter('The whole network fails');
    const resigned = this.#view.next(`${leader} loses its lease`, isLossOf(leader));
    const brokenAtMs = await this.#cluster.breakNetwork();
    this.#teller.act(brokenAtMs, words.breakNetwork);
    const lapsedAfterMs = (await resigned).atMs - brokenAtMs;
    this.#teller.say(
      `${leader} stopped leading ${lapsedAfterMs.toFixed(0)} ms later, by itself: its lease was not renewed.`,
    );
    await this.#view.lasts('nobody leads without a quorum', () => !this.#view.up.some(leads), 500);

    const election = this.#nextElected({ after: term });
    const atMs = await this.#cluster.repairNetwork();
    this.#teller.act(atMs, words.repairNetwork);
    const elected = await this.#elected(atMs, election);
    this.#teller.result('network back', `${elected.leader} leads term ${elected.term}`, elected.tookMs);
  }

  // ---------------------------------------------------------------- steps

  /** Brings a member back. It must follow, and the leader must stay the same. */
  async #backAndUndisturbed(id) {
    const { words } = this.#cluster;
    const before = await this.#settledLeader();
    const atMs = nowMs();
    this.#teller.act(atMs, words.bringBack(id));
    this.#cluster.bringBack(id);
    this.#teller.expectSameLeader({ ...before, atMs }, await this.#leaderWithHeir());
    const leader = await this.#settledLeader(UNDISTURBED_MS);
    this.#teller.say(`${id} is back and follows: ${leader.id} led on in term ${leader.term}, undisturbed.`);
  }

  #nextElected({ otherThan, after = 0 } = {}) {
    return this.#view.next(
      'a leader is elected',
      ({ kind, id, change, isLeader }) =>
        kind === 'change' && change.to === 'LEADER' && isLeader && id !== otherThan && change.term > after,
    );
  }

  /** Waits for the election, and until all members that take part agree. */
  async #elected(sinceMs, election = this.#nextElected()) {
    const { id: leader, term, atMs } = await election;
    await this.#view.until(
      `all follow ${leader} in term ${term}`,
      () => this.#everybodyFollows(leader) && this.#view.agreedLeader.term === term,
    );
    return { leader, term, atMs, tookMs: atMs - sinceMs };
  }

  #everybodyFollows(leader) {
    return this.#view.agreedLeader?.id === leader && this.#view.up.length >= 2 && !this.#isAnyoneStarting();
  }

  #isAnyoneStarting() {
    return this.#cluster.members.some((id) => {
      const { standing, latest } = this.#view.member(id);
      return standing === 'starting' || (standing === 'up' && latest === undefined);
    });
  }

  #settledLeader(ms = SETTLED_MS) {
    return steadyLeader({
      view: this.#view,
      teller: this.#teller,
      findLeader: () => this.#leaderWithHeir(),
      leads: ({ term }) => this.#view.agreedLeader?.term === term,
      ms,
    });
  }

  #leaderWithHeir() {
    return this.#view.until('all follow a leader that has named an heir', () => {
      const { agreedLeader: leader } = this.#view;
      const hasHeir = leader && this.#view.member(leader.id).latest.heir !== undefined;
      return hasHeir && this.#everybodyFollows(leader.id) ? leader : undefined;
    });
  }
}

function isLossOf(member) {
  return ({ kind, id, change }) => kind === 'change' && id === member && change.from === 'LEADER';
}

function leads({ latest }) {
  return latest.isLeader;
}

import { nowMs } from '../reports.mjs';
import { steadyLeader } from '../steady-leader.mjs';
import { Teller } from '../teller.mjs';

/** How long a leader must stay before the demo calls it undisturbed. It is longer than a lease grant. */
const UNDISTURBED_MS = 1200;

/**
 * Shows a service in a pool: instances come and go, and a leader and a voter are lost. Rejects as soon as anything does
 * not happen as described.
 */
export async function tellPoolStory({ pool, view, screen }) {
  const teller = new Teller({ view, screen });
  await pool.open();
  screen.line();
  screen.line(
    'A pool: three voters elect the leader of a service with any number of diskless instances, as in a Deployment.',
  );
  for (const line of pool.introduction) screen.line(line);
  screen.showLive(() => `  ${view.describe()}`);

  const story = new PoolStory({ pool, view, teller });
  const first = await story.instancesJoin();
  const second = await story.instanceIsReplaced(first);
  const third = await story.leaderIsLost(second);
  await story.voterIsLost(third);
  screen.showLive(() => undefined);
  teller.end();
}

class PoolStory {
  #pool;
  #view;
  #teller;

  constructor({ pool, view, teller }) {
    this.#pool = pool;
    this.#view = view;
    this.#teller = teller;
  }

  async instancesJoin() {
    await this.#teller.chapter('Three voters start, once for all services; then three instances of one service');
    const startedAtMs = nowMs();
    const election = this.#nextElected();
    for (const id of [...this.#pool.voters, 'm1', 'm2', 'm3']) this.#pool.start(id);
    return await this.#elected('first election', startedAtMs, election);
  }

  async instanceIsReplaced(elected) {
    await this.#teller.chapter('A deployment: a new instance joins, and the leader shuts down');
    const joined = this.#view.next('m4 joins', ({ kind, id }) => kind === 'started' && id === 'm4');
    this.#pool.start('m4');
    await joined;
    const leader = await this.#stillLeading(elected);
    const election = this.#nextElected();
    const atMs = this.#pool.retire(leader);
    this.#teller.act(atMs, this.#pool.words.retire(leader));
    return await this.#elected('handover', atMs, election);
  }

  async leaderIsLost(elected) {
    await this.#teller.chapter('The leading instance is lost');
    const leader = await this.#stillLeading(elected);
    const election = this.#nextElected();
    const atMs = this.#pool.cutOff(leader);
    this.#teller.act(atMs, this.#pool.words.cutOff(leader));
    return await this.#elected('failover', atMs, election);
  }

  async voterIsLost(elected) {
    await this.#teller.chapter('A voter is lost: two of three are enough');
    await this.#stillLeading(elected);
    const [voter] = this.#pool.voters;
    this.#teller.act(this.#pool.cutOff(voter), this.#pool.words.cutOff(voter));
    const { id } = await steadyLeader({
      view: this.#view,
      teller: this.#teller,
      findLeader: () => this.#leader(),
      leads: ({ term }) => this.#currentLeader()?.term === term,
      ms: UNDISTURBED_MS,
    });
    this.#teller.say(`${id} led on, undisturbed. With one more voter lost, nobody would lead.`);
  }

  /** The id of the instance that was elected last, or of its successor if the machine has paused it. */
  async #stillLeading(elected) {
    const leader = await this.#leader();
    this.#teller.expectSameLeader(elected, leader);
    return leader.id;
  }

  #currentLeader() {
    return this.#view.up.find(({ latest }) => latest.isLeader)?.latest;
  }

  #leader() {
    return this.#view.until('an instance leads', () => this.#currentLeader());
  }

  #nextElected() {
    return this.#view.next('an instance is elected', ({ kind }) => kind === 'elected');
  }

  async #elected(name, sinceMs, election) {
    const { id, term, atMs } = await election;
    this.#teller.result(name, `${id} leads with token ${term}`, atMs - sinceMs);
    return { id, term, atMs };
  }
}

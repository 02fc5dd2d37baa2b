/** A seeded random generator (mulberry32), so that every run is the same. */
export function seededRng(seed) {
  let state = seed >>> 0;
  return {
    next() {
      state = (state + 0x6d2b79f5) >>> 0;
      let mixed = Math.imul(state ^ (state >>> 15), state | 1);
      mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
      return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
    },
  };
}

/**
 * Electors in one process, to measure the core alone. Each message is delivered at once, and each write is done at
 * once. Time is a number that the caller advances.
 */
export class Electors {
  nowMs = 1_000;
  messages = 0;
  #electors = [];
  /** The elector that became LEADER last. */
  #leader;
  // The effects to carry out, and their electors. Both arrays are used again and again, so that no time goes into the
  // queue.
  #senders = [];
  #owed = [];
  #queued = 0;
  /** The input for a heartbeat that is due. The same object is used again, so that no time goes into making it. */
  #deadline = { kind: 'deadline', nowMs: this.nowMs, wallMs: this.nowMs };

  constructor({ Elector, settle }, { voters, seed }) {
    const rng = seededRng(seed);
    for (const [index, id] of voters.entries()) {
      const settings = settle(id, { cluster: { name: 'bench', voters } });
      const recovered = { term: 0, votedFor: undefined, isNew: false };
      const elector = new Elector({ settings, rng, incarnation: index + 1, recovered });
      this.#electors.push({ id, elector, others: [], nextDeadlineMs: Number.POSITIVE_INFINITY });
    }
    for (const each of this.#electors) each.others = this.#electors.filter((other) => other !== each);
    for (const each of this.#electors) this.#take(each, { kind: 'start', nowMs: this.nowMs, wallMs: this.nowMs });
    this.#deliver();
  }

  of(id) {
    return this.#electors.find((each) => each.id === id).elector;
  }

  /** The leader, by the newest event. */
  get leader() {
    return this.#leader?.id;
  }

  get nextDeadlineMs() {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { nextDeadlineMs } of this.#electors) nextMs = Math.min(nextMs, nextDeadlineMs);
    return nextMs;
  }

  /** Advances time to the next deadline of any elector, and carries out everything that follows from it. */
  step() {
    this.nowMs = this.nextDeadlineMs;
    for (const each of this.#electors) {
      if (each.nextDeadlineMs <= this.nowMs)
        this.#take(each, { kind: 'deadline', nowMs: this.nowMs, wallMs: this.nowMs });
    }
    this.#deliver();
  }

  stepUntil(condition) {
    while (!condition()) this.step();
  }

  /** Hands leadership over once, from TimeoutNow to the successor's lease. */
  transfer() {
    const from = this.#leader;
    this.#take(from, { kind: 'transfer', to: undefined, nowMs: this.nowMs, wallMs: this.nowMs });
    this.#deliver();
    this.stepUntil(() => this.#leader !== undefined && this.#leader !== from);
  }

  /** Sends one heartbeat of the leader, and the answers to it. */
  beat() {
    const leader = this.#leader;
    this.nowMs = leader.nextDeadlineMs;
    this.#deadline.nowMs = this.nowMs;
    this.#deadline.wallMs = this.nowMs;
    this.#take(leader, this.#deadline);
    this.#deliver();
  }

  #take(each, input) {
    const { effects, nextDeadlineMs } = each.elector.handle(input);
    each.nextDeadlineMs = nextDeadlineMs;
    if (effects.length === 0) return;
    this.#senders[this.#queued] = each;
    this.#owed[this.#queued] = effects;
    this.#queued += 1;
  }

  #deliver() {
    const { nowMs } = this;
    // The same object is used for all messages, so that no time goes into making it.
    const input = { kind: 'message', message: undefined, grantVote: true, nowMs, wallMs: nowMs };
    for (let done = 0; done < this.#queued; done++) {
      const effects = this.#owed[done];
      for (let index = 0; index < effects.length; index++) this.#perform(this.#senders[done], effects[index], input);
    }
    this.#queued = 0;
  }

  #perform(each, effect, input) {
    switch (effect.kind) {
      case 'broadcast':
      case 'send':
        this.#carry(each, effect, input);
        return;
      case 'stateChange':
        if (effect.to === 'LEADER') this.#leader = each;
        else if (effect.from === 'LEADER') this.#leader = undefined;
        return;
      case 'persist':
        // Versions before this one finished a write before they took the next input, and number none.
        if (effect.write !== undefined) {
          this.#take(each, { kind: 'persisted', write: effect.write, nowMs: this.nowMs, wallMs: this.nowMs });
        }
        return;
      default:
    }
  }

  #carry({ others }, { to, message }, input) {
    for (let index = 0; index < others.length; index++) {
      const other = others[index];
      if (to !== undefined && to !== other.id) continue;
      this.messages += 1;
      input.message = message;
      this.#take(other, input);
    }
  }
}

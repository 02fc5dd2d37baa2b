import { parseNodeId } from '../../../src/base/names.ts';
import { quorumSize } from '../../../src/base/quorum.ts';
import type { Introduction, ListMessage, VoterList } from '../../../src/pool/core/messages.ts';
import { parseVoterSettings } from '../../../src/pool/core/options.ts';
import { isSameList } from '../../../src/pool/core/reconfiguration/voter-sets.ts';
import { VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import type { VoterInput } from '../../../src/pool/core/voter/voter-io.ts';
import type { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';
import { copyGraph, type Fields, visitGraph, writeGraph } from '../model/object-graph.ts';
import type { Makers } from './places.ts';

const VOTERS = ['v1', 'v2', 'v3'].map((voter) => parseNodeId(voter));
const FIRST_LIST = 1;
/** The instant of every input. All waits are over by then. */
const NOW_MS = 1e9;
/** The input that lets the time of a voter pass. All others are numbers of messages. */
const TIME = -1;

/** The limits of an exploration of changes of the list. Steps beyond them are cut off. */
export interface ListBounds {
  /** The voters that move to other machines at the same time. The old ones run on. */
  readonly moving: readonly string[];
  /** The greatest number of a round. */
  readonly rounds: number;
  readonly mostStates: number;
}

export interface ExploredLists {
  readonly states: number;
  readonly isComplete: boolean;
  /** The number of states in which a voter has begun on its new machine. */
  readonly begun: number;
  /** The problem of a state, if there is one: two different lists with one number, or a new voter that began too soon. */
  readonly violation: string | undefined;
}

/** The result of an input: the next machine, and the numbers of the messages that it has sent. */
interface VoterStep {
  readonly next: number;
  readonly sent: readonly number[];
}

interface State {
  readonly machines: readonly number[];
  /** Every message that was ever sent, by number. Each may arrive at any time, any number of times, or never. */
  readonly sent: ReadonlySet<number>;
}

/**
 * Tries every order of all messages about the list of voters, while voters move (rule P9, change of the list). A crash
 * makes no difference that a lost message does not make: a voter answers when its write is durable, and it remembers
 * nothing else.
 */
export function exploreLists(bounds: ListBounds, { makeVoter }: Pick<Makers, 'makeVoter'>): ExploredLists {
  const voters = new ListVoters(bounds.rounds);
  const first: State = {
    machines: startAll(bounds, makeVoter).map((voter) => voters.idOf(voter)),
    sent: new Set(),
  };
  const seen = new Set([keyOf(first)]);
  let begun = 0;
  let level: readonly State[] = [first];
  while (level.length > 0) {
    const next: State[] = [];
    for (const reached of level.flatMap((state) => [...nextStates(state, voters)])) {
      const key = keyOf(reached);
      if (seen.has(key)) continue;
      seen.add(key);
      const lists = reached.machines.map((machine) => voters.listOf(machine));
      const hasBegun = lists.slice(VOTERS.length).some((list) => list !== undefined);
      const violation = twoListsAmong(lists) ?? (hasBegun ? missingFence(lists) : undefined);
      if (hasBegun) begun += 1;
      if (violation !== undefined || seen.size >= bounds.mostStates) {
        return { states: seen.size, isComplete: false, begun, violation };
      }
      next.push(reached);
    }
    level = next;
  }
  return { states: seen.size, isComplete: true, begun, violation: undefined };
}

function* nextStates({ machines, sent }: State, voters: ListVoters): Generator<State> {
  for (const [index, machine] of machines.entries()) {
    for (const input of [TIME, ...sent]) {
      const step = voters.step(machine, input);
      if (step === undefined || (step.next === machine && step.sent.every((message) => sent.has(message)))) continue;
      yield { machines: machines.with(index, step.next), sent: new Set([...sent, ...step.sent]) };
    }
  }
}

function keyOf({ machines, sent }: State): string {
  return `${machines.join()};${[...sent].sort((a, b) => a - b).join()}`;
}

function twoListsAmong(lists: readonly (VoterList | undefined)[]): string | undefined {
  for (const one of lists) {
    const other = lists.find((each) => each?.number === one?.number);
    if (one !== undefined && !isSameList(other, one)) return `${JSON.stringify(one)} and ${JSON.stringify(other)}`;
  }
  return undefined;
}

/**
 * Checks that a new voter has begun only when enough others know the new list. Otherwise a quorum of the former list is left
 * that does not.
 */
function missingFence(lists: readonly (VoterList | undefined)[]): string | undefined {
  const behind = lists.slice(0, VOTERS.length).filter((list) => list?.number === FIRST_LIST).length;
  return behind < quorumSize(VOTERS.length) ? undefined : `${behind} of the former voters know only the first list`;
}

function startAll({ moving }: ListBounds, makeVoter: Makers['makeVoter']): readonly VoterRules[] {
  const list: VoterList = { number: FIRST_LIST, seats: VOTERS.map((voter, index) => ({ voter, journal: index + 1 })) };
  const start = (voter: string, number: number, durable: VoterDurableState) =>
    makeVoter({
      settings: parseVoterSettings({ id: voter, voters: VOTERS, replace: true }),
      incarnation: number,
      durable,
    });
  const begun = VOTERS.map((voter, index) => {
    const durable = new VoterDurableState(Object.freeze({ id: index + 1, createdMs: 0 }));
    durable.apply({ kind: 'list', list });
    durable.apply({ kind: 'begun' });
    return start(voter, index + 1, durable);
  });
  const moved = moving.map((voter, index) => {
    const number = VOTERS.length + index + 1;
    const durable = new VoterDurableState(Object.freeze({ id: number, createdMs: 0 }));
    durable.apply({ kind: 'newcomer' });
    return start(voter, number, durable);
  });
  return [...begun, ...moved];
}

/** All states of single voters, and all messages, by number. The real `handle()` runs once for each pair of them. */
class ListVoters {
  readonly #mostRounds: number;
  readonly #voters: VoterRules[] = [];
  readonly #ids = new Map<string, number>();
  readonly #messages: (ListMessage | Introduction)[] = [];
  readonly #messageIds = new Map<string, number>();
  readonly #steps = new Map<string, VoterStep | undefined>();

  constructor(mostRounds: number) {
    this.#mostRounds = mostRounds;
  }

  listOf(machine: number): VoterList | undefined {
    return this.#voters[machine]?.status(NOW_MS).list;
  }

  /** Returns the number of a voter, which must not change from now on. */
  idOf(voter: VoterRules): number {
    forgetTime(voter);
    const key = writeGraph(voter, Object.isFrozen);
    const id = this.#ids.get(key) ?? this.#voters.push(voter) - 1;
    this.#ids.set(key, id);
    return id;
  }

  /** Returns `undefined` for a step beyond the bounds. */
  step(machine: number, input: number): VoterStep | undefined {
    const key = `${machine},${input}`;
    if (!this.#steps.has(key)) this.#steps.set(key, this.#work(machine, this.#inputOf(input)));
    return this.#steps.get(key);
  }

  #inputOf(input: number): VoterInput {
    const message = this.#messages[input];
    if (message === undefined) return { kind: 'deadline', nowMs: NOW_MS };
    if (message.kind === 'introduction') return { kind: 'introduction', nowMs: NOW_MS, introduction: message };
    return { kind: 'listMessage', nowMs: NOW_MS, message };
  }

  #work(machine: number, input: VoterInput): VoterStep | undefined {
    const known = this.#voters[machine];
    if (known === undefined) return undefined;
    const voter = copyGraph(known, Object.isFrozen);
    const sent: number[] = [];
    for (const effect of voter.handle(input).effects) {
      const message =
        effect.kind === 'sendToVoters' ? effect.message : effect.kind === 'introduce' ? effect.introduction : undefined;
      if (message === undefined) continue;
      if (message.kind === 'listRequest' && message.round.number > this.#mostRounds) return undefined;
      sent.push(this.#messageIdOf(message));
    }
    return { next: this.idOf(voter), sent };
  }

  #messageIdOf(message: ListMessage | Introduction): number {
    const key = JSON.stringify(message);
    const id = this.#messageIds.get(key) ?? this.#messages.push(message) - 1;
    this.#messageIds.set(key, id);
    return id;
  }
}

/** Makes all instants the same one. They decide only when something happens, and here it may happen at any time. */
function forgetTime(voter: VoterRules): void {
  visitGraph(voter, Object.isFrozen, (object) => {
    if (object instanceof Map || object instanceof Set || Array.isArray(object)) return;
    const fields: Fields = Object.assign(object);
    for (const [key, value] of Object.entries(fields)) {
      if (/Ms$/.test(key) && key !== 'promiseMs' && Number.isFinite(value)) fields[key] = 0;
    }
    if ('$overtaken' in fields) fields['$overtaken'] = 0;
    // There is one voter set here, so it makes no difference who was heard of it.
    if (Array.isArray(fields['$sets'])) fields['$sets'] = [];
    if ('$writes' in fields) fields['$writes'] = 0;
  });
}

import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { SnapshotMessage } from '../../../src/replica/core/raft/snapshots/snapshot-io.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import { copyGraph, writeGraph } from '../model/object-graph.ts';
import { forgetThePast, isShared } from './machines.ts';
import { idOf } from './places.ts';
import type { TransferBounds } from './snapshot-configurations.ts';
import { FOLLOWER, noOutcome, ReceivingMachine, SendingMachine, type SnapshotMachine } from './snapshot-machines.ts';

/** A state is three machines, the links from `a` and `b` to the follower, the two links back, and the number of faults. */
const [LINKS, LINKS_BACK, FAULTS] = [3, 5, 7];

/** Numbers the values that have different keys. */
class Numbered<Value> {
  readonly values: Value[] = [];
  readonly #ids = new Map<string, number>();

  idOf(key: string, value: Value): number {
    if (!this.#ids.has(key)) this.#ids.set(key, this.values.push(value) - 1);
    return this.#ids.get(key);
  }
}

interface MachineMove {
  readonly words: string;
  readonly machine: number;
  readonly sent: readonly { readonly link: number; readonly message: number }[];
  readonly violation: string | undefined;
}

/**
 * Two leaders send snapshots to one follower (docs/internals/replication.md, rule 28). Machines and links take turns in
 * every order. Each link delivers in order, unless one of a bounded number of faults intervenes.
 */
export class SnapshotCluster implements Explorable {
  readonly words = FAULTS + 1;
  readonly mostSteps = undefined;
  readonly cutOff = 0;
  readonly cutShort = 0;
  handled = 0;
  readonly #maxFaults: number;
  readonly #missing: Set<string>;
  readonly #first = new Uint32Array(this.words);
  readonly #machines = new Numbered<SnapshotMachine>();
  readonly #messages = new Numbered<SnapshotMessage>();
  readonly #queues = new Numbered<readonly number[]>();
  /** A machine is part of many states, so each of its moves is computed once. */
  readonly #moves: Map<string | number, readonly MachineMove[]>[] = [];

  constructor({ faults, reaches, senders, hasChecksums = false }: TransferBounds, Group: typeof RaftGroup) {
    const setting = Object.freeze({ Group, senders, hasChecksums });
    const machines = [new SendingMachine(setting, 0), new SendingMachine(setting, 1), new ReceivingMachine(setting)];
    this.#maxFaults = faults;
    this.#missing = new Set([...reaches, 'a replaced log', 'a restart during a transfer']);
    this.#first.fill(this.#queueId([]), LINKS, FAULTS).set(machines.map((machine) => this.#machineId(machine)));
  }

  get machines(): number {
    return this.#machines.values.length;
  }

  get unreached(): readonly string[] {
    return [...this.#missing];
  }

  first(): Uint32Array {
    return this.#first.slice();
  }

  settle(): void {
    // The machines have different roles, so no two states are symmetric.
  }

  violationIn(): undefined {
    return undefined;
  }

  committedIn(state: Uint32Array): number {
    return this.#machines.values[state[FOLLOWER]].applied;
  }

  visitSteps(state: Uint32Array, visit: Visit): void {
    for (const [input, { voter, next, move }] of this.#stepsIn(state).entries())
      visit(next, { voter, input, outcome: 0 }, move.violation);
  }

  stateAfter(state: Uint32Array, { input }: Step): Uint32Array {
    return this.#stepsIn(state)[input].next;
  }

  describe(state: Uint32Array, { voter, input }: Step): string {
    const { move, fault } = this.#stepsIn(state)[input];
    return `${idOf(voter)} ${move.words}${fault ?? ''}`;
  }

  #stepsIn(state: Uint32Array) {
    const steps: { voter: number; next: Uint32Array; move: MachineMove; fault: string | undefined }[] = [];
    const mayFail = state[FAULTS] < this.#maxFaults;
    const add = (voter: number, move: MachineMove, fault?: string): Uint32Array => {
      const next = state.slice();
      next[voter] = move.machine;
      if (fault !== undefined) next[FAULTS] += 1;
      for (const { link, message } of move.sent)
        next[link] = this.#queueId([...this.#queues.values[next[link]], message]);
      steps.push({ voter, next, move, fault });
      return next;
    };
    for (let voter = 0; voter < LINKS; voter++) {
      for (const move of this.#movesOf(state[voter], 'events')) add(voter, move);
      if (mayFail) for (const move of this.#movesOf(state[voter], 'faults')) add(voter, move, '');
    }
    for (let link = LINKS; link < FAULTS; link++) {
      const to = link < LINKS_BACK ? FOLLOWER : link - LINKS_BACK;
      const queue = this.#queues.values[state[link]];
      for (const [at, message] of queue.slice(0, mayFail ? undefined : 1).entries()) {
        const [move] = this.#movesOf(state[to], message);
        const rest = queue.toSpliced(at, 1);
        add(to, move, at > 0 ? ', out of order' : undefined)[link] = this.#queueId(rest);
        if (!mayFail || at > 0) continue;
        add(to, move, ', and a copy follows')[link] = this.#queueId([...rest, message]);
        const loss = { words: `never ${move.words}`, machine: state[to], sent: [], violation: undefined };
        add(to, loss, '')[link] = this.#queueId(rest);
      }
    }
    return steps;
  }

  /** @param cause a number is that of a message. */
  #movesOf(id: number, cause: 'events' | 'faults' | number): readonly MachineMove[] {
    this.#moves[id] ??= new Map();
    const known = this.#moves[id].get(cause);
    if (known !== undefined) return known;
    const before = this.#machines.values[id];
    const actionsOf = (machine: SnapshotMachine) => {
      if (typeof cause === 'string') return machine[cause]();
      const message = this.#messages.values[cause];
      return { [`receives ${inWords(message)}`]: () => machine.handle({ kind: 'logMessage', message }) };
    };
    const moves = Object.entries(actionsOf(before)).flatMap(([words, isPossible]) => {
      if (!isPossible) return [];
      this.handled += 1;
      const machine = copyGraph(before, isShared);
      actionsOf(machine)[words]();
      const { outcome } = machine;
      for (const situation of outcome.reached) this.#missing.delete(situation);
      const sent = outcome.sent.map(({ to, message }) => ({
        link: to === FOLLOWER ? LINKS + machine.index : LINKS_BACK + to,
        message: this.#messages.idOf(JSON.stringify(message), message),
      }));
      return { words, machine: this.#machineId(machine), sent, violation: outcome.violation };
    });
    this.#moves[id].set(cause, moves);
    return moves;
  }

  /** Unlike in the other models, payloads are part of the key. */
  #machineId(machine: SnapshotMachine): number {
    machine.outcome = noOutcome();
    forgetThePast(machine.group, machine.unfinished.length, machine.group.elector.term);
    return this.#machines.idOf(writeGraph(machine, Object.isFrozen, { numbersReferences: true }), machine);
  }

  #queueId(messages: readonly number[]): number {
    return this.#queues.idOf(messages.join(), messages);
  }
}

function inWords(message: SnapshotMessage): string {
  if (message.kind === 'snapshotProgress')
    return `a request for offset ${message.offset} of entry ${message.lastIndex}`;
  const { data, offset, last, term } = message;
  return `${data.length === 0 ? 'a probe' : `"${String.fromCharCode(...data)}" at offset ${offset}`} of entry ${last.index} in term ${term}`;
}

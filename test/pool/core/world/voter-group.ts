import type { ListReply, VoterList } from '../../../../src/pool/core/messages.ts';
import type { VoterSettings } from '../../../../src/pool/core/options.ts';
import { ListChange, type ListEdit } from '../../../../src/pool/core/reconfiguration/list-change.ts';
import type { Surroundings } from './network.ts';
import { VoterMachine } from './voter-machine.ts';

/** The most voters that a world grows to. */
const MOST_VOTERS = 6;

export interface VoterGroupOptions extends Surroundings {
  /** The settings of a voter. All take a seat when the others have begun without them. */
  readonly settingsOf: (id: string) => VoterSettings;
  readonly rates: readonly number[];
}

/** The machines of all voters, past and present. It loses disks, moves voters, and changes their number. */
export class VoterGroup {
  readonly machines: VoterMachine[] = [];
  readonly #options: VoterGroupOptions;
  #people = 0;
  /** The number of changes by people that are not over. */
  #pending = 0;

  constructor(ids: readonly string[], options: VoterGroupOptions) {
    this.#options = options;
    for (const id of ids) this.#add(id, id);
  }

  /** The newest list on any disk. */
  get list(): VoterList | undefined {
    let newest: VoterList | undefined;
    for (const { survivor } of this.machines) {
      if (survivor?.hasBegun === true && (survivor.list?.number ?? 0) > (newest?.number ?? 0)) newest = survivor.list;
    }
    return newest;
  }

  /** The machines of the voters on the newest list, and of those that have not begun. */
  get present(): readonly VoterMachine[] {
    const { list } = this;
    return this.machines.filter(({ survivor }) => {
      return survivor?.hasBegun !== true || list?.seats.some(({ journal }) => journal === survivor.journal.id);
    });
  }

  /** A voter loses its disk, unless some other one has no seat yet: a majority has to be left. */
  loseDisk(machine: VoterMachine): void {
    if (!this.#isWhole() || this.present.length < 3 || !this.present.includes(machine)) return;
    const { invariants, timeline, random } = this.#options;
    invariants.note('a disk is lost');
    machine.loseDisk();
    this.#preventSecondSet(machine);
    timeline.in(random() * 500, () => machine.start());
  }

  /** A voter starts on another machine, with an empty disk, while the old one runs on. */
  move(machine: VoterMachine): void {
    // A single voter has nobody who could tell the new machine that it must not begin alone.
    if (!this.#isWhole() || this.present.length < 2 || !this.present.includes(machine)) return;
    this.#options.invariants.note('a voter moves');
    const moved = this.#add(machine.id, `${machine.id}-${this.machines.length}`);
    this.#preventSecondSet(moved);
    moved.start();
  }

  /** One voter more, or one fewer. */
  resize(machine: VoterMachine): void {
    const { invariants, random } = this.#options;
    if (!this.#isWhole() || !this.present.includes(machine)) return;
    if (this.present.length > 2 && (this.present.length >= MOST_VOTERS || random() < 0.5)) {
      invariants.note('a voter is removed');
      this.#people += 1;
      this.#change({ kind: 'remove', voter: machine.id }, `person-${this.#people}`);
      return;
    }
    invariants.note('a voter is added');
    const id = `v${this.machines.length + 10}`;
    this.#add(id, id).start();
  }

  /**
   * A sole founder with an empty disk founds another set if it reaches nobody, unless its state is `existing` ("A second
   * cluster is founded" in docs/reference/guarantees.md). One of several founders needs no such protection.
   */
  #preventSecondSet(machine: VoterMachine): void {
    const { settingsOf, invariants } = this.#options;
    if (settingsOf(machine.id).voters.length > 1) return;
    invariants.note('the sole founder has an empty disk');
    machine.configure({ initialClusterState: 'existing' });
  }

  #isWhole(): boolean {
    const { list, present } = this;
    return (
      this.#pending === 0 &&
      list !== undefined &&
      present.length === list.seats.length &&
      present.every(({ survivor }) => survivor?.hasBegun)
    );
  }

  #add(id: string, name: string): VoterMachine {
    const { settingsOf, rates, ...surroundings } = this.#options;
    const rate = rates[this.machines.length % rates.length] ?? 1;
    const machine = new VoterMachine(settingsOf(id), rate, surroundings, name);
    this.machines.push(machine);
    return machine;
  }

  /** Does the work of the command that removes a voter. It runs until it has succeeded. */
  #change(change: ListEdit, name: string): void {
    const { timeline, network, random } = this.#options;
    const made = new ListChange({ change, proposer: 1 + Math.floor(random() * 2 ** 40), promiseMs: 500 });
    let isDone = false;
    this.#pending += 1;
    const ask = (): void => {
      if (isDone) return;
      const request = made.poll(timeline.nowMs);
      if (request !== undefined) network.toVoters({ name }, { kind: 'listMessage', message: request });
      timeline.in(Math.max(1, made.nextDeadlineMs - timeline.nowMs), ask);
    };
    network.listen(name, (reply: ListReply) => {
      if (isDone || made.receive(reply, timeline.nowMs) === undefined) return;
      isDone = true;
      this.#pending -= 1;
    });
    ask();
  }
}

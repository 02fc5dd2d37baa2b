// The real catalogue and planner, with groups that reach their targets when a test says so. That is fast enough for thousands.
import { expect } from 'vitest';
import { CatalogueState } from '../../../src/host/core/catalogue-state.ts';
import { HostCore } from '../../../src/host/core/host-core.ts';
import { choiceOf } from '../../../src/host/core/target.ts';

export const REPAIR_AFTER_MS = 300_000;

/** A host with an id such as `e2` is in zone `e`. The first host leads the catalogue. */
export class Planner {
  catalogue = new CatalogueState();
  hosts = [];
  isCurrent = true;
  isUpgraded = true;
  leadsCatalogue = true;
  silent = new Map();
  full = new Set();
  /** The names of the groups that do not follow their targets. */
  stuck = new Set();
  nowMs = 0;
  moves = 0;
  #deadlineMs = 0;

  constructor(ids, limit = 5_000) {
    this.join(ids, limit);
    this.id = this.ids[0];
    const placement = { zone: this.id[0], limit, repairAfterMs: REPAIR_AFTER_MS, usesCopies: true };
    this.core = new HostCore(this, { balance: true, abandonAfterMs: 0, placement });
  }

  silentSinceMs = (id) => this.silent.get(id);
  downSinceMs = this.silentSinceMs;
  vitalsOf = () => undefined;
  storageIdOf = () => undefined;
  hasRoom = (id) => !this.full.has(id);

  get ids() {
    return this.hosts.map(({ id }) => id);
  }

  get listings() {
    return [...this.catalogue.listings.values()];
  }

  get copies() {
    return this.ids.map((id) => this.listings.filter(({ voters }) => voters.includes(id)).length);
  }

  get leaders() {
    return this.ids.map((id) => this.listings.filter(({ leader }) => leader === id).length);
  }

  get hasTimer() {
    return this.#deadlineMs < Number.POSITIVE_INFINITY;
  }

  apply(command) {
    return this.catalogue.apply(command, { index: this.catalogue.index + 1, timeMs: 0, machineVersion: 2 });
  }

  join(ids, limit = 5_000) {
    for (const id of ids.split(' ')) {
      this.hosts.push({ id, storageId: id, role: 'voter' });
      this.apply({ op: 'register', id, zone: id[0], limit, seenIndex: this.catalogue.index });
    }
    return this;
  }

  create(count, copies = 3) {
    const [seats, choice] = [this.ids.map((voter) => ({ voter })), choiceOf(this, copies)];
    for (let at = 0; at < count; at++)
      this.apply({ op: 'create', name: `g${this.catalogue.index}`, seats, choice, limit: 1 });
    return this;
  }

  lose(ids) {
    for (const id of ids.split(' ')) this.silent.set(id, this.nowMs);
    return this;
  }

  /** Tells the core of a change, and lets time pass. */
  run(ms = 60_000) {
    this.#deadlineMs = this.nowMs;
    return this.wait(ms);
  }

  wait(ms) {
    const endMs = this.nowMs + ms;
    while (this.#deadlineMs <= endMs) {
      this.nowMs = this.#deadlineMs;
      this.#post({ kind: 'changed' });
    }
    this.nowMs = endMs;
    return this;
  }

  #post(event) {
    const { effects, nextDeadlineMs } = this.core.handle({ ...event, name: undefined }, this.nowMs);
    this.#deadlineMs = nextDeadlineMs;
    const command = effects.at(-1)?.request?.command;
    if (command?.op !== 'place') return;
    const moved = command.changes.filter(({ voters }) => voters !== undefined);
    const added = moved.map(({ name, voters }) => {
      const before = this.catalogue.listings.get(name).voters;
      return voters.length === before.length && voters.filter((id) => !before.includes(id)).length;
    });
    expect(added, 'each move replaces one host').toEqual(moved.map(() => 1));
    this.moves += moved.length;
    this.apply(command);
    for (const { name } of moved) if (!this.stuck.has(name)) this.#arrive(this.catalogue.listings.get(name));
    this.#post({ kind: 'requestEnded', isDone: true });
  }

  #arrive({ name, number, voters, revision, report }) {
    const members = voters.map((id) => ({ id, role: 'voter' }));
    this.apply({ op: 'report', name, number, report: { members, revision, version: report.version + 3 } });
  }
}

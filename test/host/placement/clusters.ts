// Clusters whose groups are placed with `copies`, and what their tests observe.
import { expect } from 'vitest';
import { Hosts } from '../hosts.ts';
import { eventually, votingHosts } from '../operations/scenarios.ts';

export const REPAIR_AFTER_MS = 10_000;

/** A host with an id such as `e2` is in zone `e`. One with an id of one letter has the default zone. */
export class ZonedHosts extends Hosts {
  names = [];

  static async start(ids, options = {}) {
    const hosts = new ZonedHosts(ids.split(' '), { copies: 3, repairAfterMs: REPAIR_AFTER_MS, ...options });
    await Promise.all(hosts.voters.map((id) => hosts.start(id)));
    await hosts.until(() => hosts.ids.every((id) => hosts.host(id).election.leader !== undefined));
    return hosts;
  }

  start(id, options = {}) {
    return super.start(id, { ...(id.length > 1 && { zone: id[0] }), ...options });
  }

  get any() {
    return this.host(this.ids[0]);
  }

  async join(...ids) {
    const via = this.ids[0];
    await Promise.all(ids.map((id) => this.start(id)));
    await eventually(this, () => ids.every((id) => votingHosts(this, via).includes(id)));
  }

  /** Creates a group, which need not be placed on the host that is asked. */
  async place(name, options = {}, via = this.ids[0]) {
    await this.host(via)
      .open(name, options)
      .catch((error) => {
        if (error.code !== 'NOT_HERE') throw error;
      });
  }

  /** Creates groups through all hosts at once, each with the key `name`. */
  async fill(count, options = {}) {
    const names = Array.from({ length: count }, (_, at) => `g${this.names.length + at}`);
    this.names.push(...names);
    await this.settle(Promise.all(names.map((name, at) => this.place(name, options, this.ids[at % this.ids.length]))));
    await eventually(this, () => names.every((name) => this.leadersOf(name).length > 0));
    await this.settle(Promise.all(names.map((name) => this.mapOf(name).set('name', name))));
  }

  mapOf(name) {
    return this.host(this.leadersOf(name)[0]).peek(name);
  }

  /** A number of `status()`, for each running host. */
  counts(field) {
    return this.ids.map((id) => this.host(id).status()[field]);
  }

  get layout() {
    return this.names.map((name) => this.membersOf(name));
  }

  /** Waits until the catalogue has not been written for longer than a leader waits before it hands over. */
  async untilQuiet() {
    const endOfLog = () => this.any.election.status().replica.lastIndex;
    for (let round = 0, last = -1; last !== endOfLog(); round++) {
      expect(round, 'the writes to the catalogue come to an end').toBeLessThan(20);
      last = endOfLog();
      await this.clock.advance(4_000);
    }
  }

  async expectData() {
    await eventually(this, () => this.names.every((name) => this.leadersOf(name).length > 0));
    expect(await this.settle(Promise.all(this.names.map((name) => this.mapOf(name).get('name'))))).toEqual(this.names);
  }

  /** From now on, records the fewest voters that each group has at any write of these hosts. */
  watchVoters(ids) {
    const fewest = this.names.map(() => Number.POSITIVE_INFINITY);
    const observe = () => {
      for (const [at, members] of this.layout.entries()) {
        if (members.length > 0) fewest[at] = Math.min(fewest[at], members.filter((id) => !id.includes(':')).length);
      }
    };
    for (const id of ids) this.beforeWrite.set(id, observe);
    return fewest;
  }
}

export const zonesOf = (members) => members.map((id) => id[0]).join('');

import { parseNodeId } from '../../../../src/base/names.ts';
import type { VoterSettings } from '../../../../src/pool/core/options.ts';
import type { Surroundings } from './network.ts';
import type { VoterGroup } from './voter-group.ts';
import { VoterMachine } from './voter-machine.ts';

/** `one`: one of three voters, which can elect nobody. `all`: all three. */
export type ForeignVoters = 'one' | 'all';

export interface ForeignSetOptions extends Surroundings {
  readonly voters: VoterGroup;
  readonly settingsOf: (id: string) => VoterSettings;
}

/** A list number from long after the first start of the world's own voters. */
const LATER = 2 ** 45;

/** The voters of a staging set with the same names, which are started and stopped on the network of a world (rule P13). */
export class ForeignSet {
  readonly #options: ForeignSetOptions;
  readonly #machines: readonly VoterMachine[];
  /** True once the world's own voters have begun, and its members have had time to bind to them. */
  #wasMet = false;

  constructor(running: ForeignVoters, options: ForeignSetOptions) {
    this.#options = options;
    const seats = [1, 2, 3].map((index) => ({ voter: parseNodeId(`v${index}`), journal: 2 ** 44 + index }));
    // An earlier or a later set than the world's own. A whole later one would be a legitimate successor during an outage.
    const number = running === 'one' && options.random() < 0.7 ? LATER : 1;
    this.#machines = seats.slice(0, running === 'one' ? 1 : 3).map(({ voter, journal }) => {
      const machine = new VoterMachine(options.settingsOf(voter), 1, options, `staging-${voter}`);
      machine.install({ id: journal, createdMs: number }, [
        { kind: 'list', list: { number, seats } },
        { kind: 'begun' },
      ]);
      return machine;
    });
    options.network.strays.push(...this.#machines);
  }

  begin(): void {
    const { timeline, weather, random, invariants, voters } = this.#options;
    if (weather.calm) {
      for (const machine of this.#machines) machine.kill();
      return;
    }
    this.#wasMet ||= timeline.nowMs > 6_000 && voters.machines.every(({ survivor }) => survivor?.hasBegun);
    for (const machine of this.#wasMet ? this.#machines : []) {
      invariants.hasForeignSet = true;
      if (random() < 0.8) machine.start();
      else machine.kill();
    }
    timeline.in(random() * 1_000, () => this.begin());
  }
}

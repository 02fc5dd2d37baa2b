import type { ElectionName } from '../../../../src/core/pool/ids.js';
import type { Links } from '../../../verification/simulation/cores/links.js';
import type { PoolFault } from './faults.js';
import type { MemberMachine } from './member-machine.js';
import type { Surroundings } from './surroundings.js';
import type { VoterGroup } from './voter-group.js';
import type { VoterMachine } from './voter-machine.js';

export interface ChaosOptions extends Surroundings {
  readonly links: Links;
  readonly voters: VoterGroup;
  readonly members: readonly MemberMachine[];
  readonly elections: readonly ElectionName[];
}

/** Causes random faults, about three a second, until the world becomes calm. */
export class PoolChaos {
  readonly #options: ChaosOptions;

  constructor(options: ChaosOptions) {
    this.#options = options;
  }

  begin(): void {
    const { timeline, weather, random } = this.#options;
    const strike = () => {
      if (weather.calm) return;
      this.#strike();
      timeline.in(20 + random() * 600, strike);
    };
    timeline.in(random() * 1_000, strike);
  }

  #strike(): void {
    const { weather, invariants, voters, members, elections } = this.#options;
    const fault = this.#any(weather.kinds);
    invariants.note(fault);
    this.#bring(fault, this.#any(voters.machines), this.#any(members), this.#any(elections));
  }

  #bring(fault: PoolFault, voter: VoterMachine, member: MemberMachine, election: ElectionName): void {
    const { timeline, weather, random, members } = this.#options;
    const leader = members.find((one) => one.leads(election)) ?? member;
    const victim = random() < 0.5 ? leader : member;
    const machine = random() < 0.5 ? voter : victim;
    switch (fault) {
      case 'cut':
        this.#cut(machine);
        break;
      case 'memberCrash':
        victim.kill();
        timeline.in(random() * random() * 1_500, () => victim.start());
        break;
      case 'voterCrash':
        voter.kill();
        timeline.in(random() * random() * 1_500, () => voter.start());
        break;
      case 'lostDisk':
        this.#options.voters.loseDisk(voter);
        break;
      case 'movedVoter':
        this.#options.voters.move(voter);
        break;
      case 'otherNumber':
        this.#options.voters.resize(voter);
        break;
      case 'pause':
        machine.block(random() * 1_500);
        break;
      case 'suspend':
        machine.suspend(random() * 3_000);
        break;
      case 'wallStep':
        victim.stepWallClock((random() - (weather.kinds.includes('suspend') ? 0 : 0.5)) * 20_000);
        break;
      case 'stepDown':
        leader.take({ kind: 'stepDown', election });
        break;
      case 'comeAndGo':
        if (victim.wants.has(election)) victim.leave(election);
        else victim.join(election);
        break;
      case 'close':
        victim.take({ kind: 'close' });
        break;
      case 'loss':
      case 'delay':
      case 'slowDisk':
        // These faults happen to single messages and writes.
        break;
    }
  }

  /** Cuts one direction of one link, or most links of a machine, or heals everything. */
  #cut(machine: VoterMachine | MemberMachine): void {
    const { links, voters, members, random } = this.#options;
    const { name } = machine;
    const others = [...voters.machines, ...members].map((other) => other.name);
    if (random() < 0.4) {
      links.healAll();
    } else if (random() < 0.5) {
      const other = this.#any(others);
      if (random() < 0.5) links.cut(name, other);
      else links.cut(other, name);
    } else {
      for (const other of others) {
        if (random() < 0.8) links.cut(other, name);
        if (random() < 0.8) links.cut(name, other);
      }
    }
  }

  #any<T>(choices: readonly T[]): T {
    const choice = choices[Math.floor(this.#options.random() * choices.length)];
    if (choice === undefined) throw new Error('a world has at least one of each');
    return choice;
  }
}

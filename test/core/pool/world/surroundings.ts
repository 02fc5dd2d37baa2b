import type { Timeline } from '../../../verification/simulation/cores/timeline.js';
import type { Weather } from '../../election/world/faults.js';
import type { PoolFault } from './faults.js';
import type { PoolInvariants } from './invariants.js';
import type { MakeMember } from './member-machine.js';
import type { PoolNetwork } from './network.js';
import type { MakeVoter } from './voter-machine.js';

/** The parts that all machines of one world share. */
export interface Surroundings {
  readonly timeline: Timeline;
  readonly network: PoolNetwork;
  readonly weather: Weather<PoolFault>;
  readonly random: () => number;
  readonly invariants: PoolInvariants;
  readonly makeVoter: MakeVoter | undefined;
  readonly makeMember: MakeMember | undefined;
}

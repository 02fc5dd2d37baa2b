/** What can go wrong, or be asked for. Each occurrence uses up one of a run's faults. */
export type FaultKind =
  /** A message, a timer or a host's notice to its group is held back. It may arrive at any later step, or never. */
  | 'delay'
  /** A message arrives, and a copy of it is held back. */
  | 'duplicate'
  /** Links of the first leader fail, in one direction or both. They stay so, unless another fault replaces the cut. */
  | 'cut'
  | 'restartHost'
  | 'restartReplica'
  /** A leader transfers leadership to any other voter, or steps down. */
  | 'transfer'
  /** A host's log or membership forbids rest, or allows it again. This wakes a leader and ends a follower's cover. */
  | 'work';

export interface CoverConfiguration {
  readonly name: string;
  readonly purpose: string;
  /** How many of the voters a, b and c run. */
  readonly hosts: 2 | 3;
  /** How many of them send beats. All answer them. */
  readonly beating: number;
  /** The tick at which faults begin. `a` is elected in tick 1, and is asleep by tick 5. */
  readonly firstTick: number;
  /** For how many ticks there are faults. A tick is a heartbeat interval, and a lease lasts three. */
  readonly ticks: number;
  /** The most faults in one run. */
  readonly faults: number;
  readonly kinds: readonly FaultKind[];
  /** The hosts that begin with a lease of five ticks. If set, every restart of a host switches between three and five. */
  readonly longHosts?: readonly string[];
}

const ASLEEP = 5;
const RESTARTS = ['restartHost', 'restartReplica'] as const;
const EVERY_KIND = ['delay', 'duplicate', 'cut', 'transfer', 'work', ...RESTARTS] as const;

export const COVER_CONFIGURATIONS: readonly CoverConfiguration[] = [
  {
    name: 'covers-succession',
    purpose: 'a sleeping leader of three hosts is cut off, restarts, transfers leadership or steps down',
    ...{
      hosts: 3,
      beating: 2,
      firstTick: ASLEEP,
      ticks: 1,
      faults: 2,
      kinds: ['delay', 'cut', 'transfer', ...RESTARTS],
    },
  },
  {
    name: 'covers-messages',
    purpose: 'a sleeping leader and one follower, with late, lost and repeated messages',
    ...{ hosts: 2, beating: 1, firstTick: ASLEEP, ticks: 4, faults: 4, kinds: ['delay', 'duplicate'] },
  },
  {
    name: 'covers-ends',
    purpose: 'the same pair, while covers end and begin, and hosts or replicas restart',
    ...{ hosts: 2, beating: 1, firstTick: ASLEEP, ticks: 3, faults: 2, kinds: ['delay', 'work', ...RESTARTS] },
  },
  {
    name: 'covers-falling-asleep',
    purpose: 'the same pair before the first sleep, with late messages and work',
    ...{ hosts: 2, beating: 1, firstTick: 2, ticks: 3, faults: 2, kinds: ['delay', 'duplicate', 'work'] },
  },
  {
    name: 'covers-one-fault',
    purpose: 'three hosts from the election to the first sleep, with one fault of any kind',
    ...{ hosts: 3, beating: 2, firstTick: 1, ticks: 4, faults: 1, kinds: EVERY_KIND },
  },
  {
    name: 'covers-shorter-follower',
    purpose: 'a sleeping leader has longer timings than its follower, and restarts change the timings of either',
    ...{ hosts: 2, beating: 1, firstTick: ASLEEP, ticks: 3, faults: 2, kinds: ['delay', 'restartHost'] },
    longHosts: ['a'],
  },
  {
    name: 'covers-mixed-followers',
    purpose: 'a leader sleeps on a long and a short cover; one fault of any kind, and a restart changes the timings',
    ...{ hosts: 3, beating: 2, firstTick: ASLEEP, ticks: 2, faults: 1, kinds: EVERY_KIND },
    longHosts: ['a', 'b'],
  },
];

export function isCoverConfiguration(name: string): boolean {
  return COVER_CONFIGURATIONS.some((configuration) => configuration.name === name);
}

export function coverConfigurationNamed(name: string): CoverConfiguration {
  const found = COVER_CONFIGURATIONS.find((configuration) => configuration.name === name);
  if (found === undefined) throw new Error(`there is no configuration ${name}: see --list`);
  return found;
}

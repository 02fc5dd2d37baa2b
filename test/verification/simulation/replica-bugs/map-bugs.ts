// The mutants of the map. They are sought in the worlds whose clients use expiry, transactions and watchers.
import type { ClassAt, SoughtBug } from '../bugs/bugs.ts';
import { withFeatures } from '../replicas/feature-plan.ts';
import { drawMemberPlan, type MemberPlan } from '../replicas/member-plan.ts';
import type { ReplicaInvariant } from '../replicas/replica-invariants.ts';

interface MapBug extends Pick<SoughtBug, 'name' | 'rule' | 'likelySeed'> {
  readonly replaces: ClassAt & { readonly mutants: string };
  readonly by: string;
  readonly breaks: readonly [ReplicaInvariant, ...ReplicaInvariant[]];
  readonly fits?: (plan: MemberPlan) => boolean;
}

const MACHINE = { module: 'src/map/map-machine', className: 'MapMachine', mutants: 'map-machines' };
const STORE = { module: 'src/map/map-store', className: 'MapStore', mutants: 'map-stores' };
const TIMER = { module: 'src/map/expiry', className: 'ExpiryTimer', mutants: 'expiries' };
const CLOCK = { ...TIMER, className: 'ExpiryClock' };
const HISTORY = { module: 'src/map/change-history', className: 'ChangeHistory', mutants: 'change-histories' };
const VERSIONS = {
  module: 'src/replica/core/raft/machine-versions',
  className: 'MachineVersions',
  mutants: 'machine-versions',
};

const hasClockAhead = ({ schedule }: MemberPlan): boolean =>
  schedule.some((fault) => fault.kind === 'wallJump' && fault.byMs > 30_000);

const BUGS: readonly MapBug[] = [
  {
    name: 'a transaction applied in part',
    rule: '27',
    replaces: MACHINE,
    by: 'TransactsInPart',
    breaks: ['linearizable'],
    likelySeed: 13,
  },
  {
    name: 'a condition checked at the proposer',
    rule: '27',
    replaces: STORE,
    by: 'ChecksConditionsAtTheProposer',
    breaks: ['linearizable'],
    likelySeed: 13,
  },
  {
    name: 'the size limit is ignored',
    rule: '48',
    replaces: MACHINE,
    by: 'IgnoresTheLimit',
    breaks: ['the size limit holds'],
    fits: ({ features }) => features?.limits.maxBytes !== undefined,
    likelySeed: 94,
  },
  {
    name: 'expiry by the local clock',
    rule: '49',
    replaces: STORE,
    by: 'ExpiresByItsOwnClock',
    breaks: ['no impossible error', 'linearizable'],
  },
  {
    name: 'reads hide keys by the local clock',
    rule: '49',
    replaces: STORE,
    by: 'HidesByItsOwnClock',
    likelySeed: 13,
    breaks: ['linearizable'],
    fits: hasClockAhead,
  },
  {
    name: 'expiry ignores a renewal',
    rule: '49',
    replaces: MACHINE,
    by: 'IgnoresRenewals',
    breaks: ['linearizable'],
    likelySeed: 16,
  },
  {
    name: 'deadlines missing from snapshots',
    rule: '49',
    replaces: MACHINE,
    by: 'SnapshotsNoDeadlines',
    breaks: ['no impossible error', 'linearizable'],
    likelySeed: 13,
  },
  {
    name: 'the leader removes no keys',
    rule: '49',
    replaces: TIMER,
    by: 'NeverRemovesKeys',
    breaks: ['all is well after healing'],
  },
  {
    name: 'no expiry while time stands still',
    rule: '49',
    replaces: CLOCK,
    by: 'CountsNoTicks',
    likelySeed: 28,
    breaks: ['all is well after healing'],
    fits: hasClockAhead,
  },
  {
    name: 'a watcher skips lost changes',
    rule: '50',
    replaces: HISTORY,
    by: 'SkipsLostChanges',
    likelySeed: 34,
    breaks: ['watchers miss nothing'],
  },
  {
    name: 'a feature used before all have it',
    rule: '46',
    replaces: VERSIONS,
    by: 'RaisesTheVersionAlone',
    likelySeed: 13,
    breaks: ['features wait for all'],
    fits: ({ story }) => story === 'upgrade',
  },
];

export const MAP_BUGS: readonly SoughtBug[] = BUGS.map(({ by, fits = () => true, ...bug }) => ({
  ...bug,
  by: { module: `test/verification/simulation/replica-bugs/${bug.replaces.mutants}`, className: by },
  withinSeeds: 100,
  isSoughtIn(seed) {
    const plan = withFeatures(drawMemberPlan(seed));
    return plan.features !== undefined && fits(plan);
  },
}));

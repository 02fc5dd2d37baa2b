// The mutants of whole hosts. Each file beside this one has the subclasses of one class. Rules that random worlds rarely
// need have their mutants in test/host/mutants.full.test.ts.

import type { SoughtBug } from '../bugs/bugs.ts';
import type { HostInvariant } from '../hosts/invariants.ts';
import { drawHostPlan, type HostFault } from '../hosts/plan.ts';
import { hasUnequalTimings } from '../unequal-timings/plan.ts';

const HERE = 'test/verification/simulation/host-bugs';

function has(kind: HostFault['kind']): (seed: number) => boolean {
  return (seed) => drawHostPlan(seed).schedule.some((item) => item.kind === kind);
}

export const HOST_BUGS: readonly (SoughtBug & { readonly breaks: readonly HostInvariant[] })[] = [
  {
    name: 'a deleted copy takes its seat again',
    rule: 'G3',
    replaces: { module: 'src/host/core/copy-rules', className: 'CopyRules' },
    by: { module: `${HERE}/copy-rules`, className: 'IgnoresTheMark' },
    breaks: ['a seat is taken once'],
    isSoughtIn: has('refill'),
    withinSeeds: 30,
  },
  {
    name: 'a new replica skips the wait',
    rule: 'G3',
    replaces: { module: 'src/host/local/group-run', className: 'GroupRun' },
    by: { module: `${HERE}/group-runs`, className: 'ForgetsEarlierGrants' },
    breaks: ['leases never overlap'],
    isSoughtIn: has('recreate'),
    withinSeeds: 200,
  },
  {
    name: 'every group begins in term 1',
    rule: 'G3',
    replaces: { module: 'src/host/catalogue/catalogue-machine', className: 'CatalogueMachine' },
    by: { module: `${HERE}/catalogue-machines`, className: 'BeginsInTermOne' },
    breaks: ['tokens rise'],
    isSoughtIn: has('recreate'),
    withinSeeds: 30,
  },
  {
    name: 'a host leaves before its groups let it',
    rule: 'G18',
    replaces: { module: 'src/host/core/removal-rules', className: 'RemovalRules' },
    by: { module: `${HERE}/removal-rules`, className: 'RemovesUnconfirmed' },
    breaks: ['all rest after healing'],
    isSoughtIn: has('removeHost'),
    likelySeed: 154,
    withinSeeds: 200,
  },
  {
    name: 'own timings presumed for covers',
    rule: 'G7',
    replaces: { module: 'src/host/core/covers/beats', className: 'Beats' },
    by: { module: `${HERE}/beats`, className: 'PresumesTheCoverDuration' },
    breaks: ['a quorum backs every lease'],
    isSoughtIn: hasUnequalTimings,
    likelySeed: 70,
    withinSeeds: 100,
  },
  {
    name: 'stored grant ignored',
    rule: '7',
    replaces: { module: 'src/election/core/voter-state', className: 'VoterState' },
    by: { module: 'test/verification/simulation/replica-bugs/voter-states', className: 'IgnoresTheStoredGrant' },
    breaks: ['grants are kept'],
    isSoughtIn: hasUnequalTimings,
    likelySeed: 57,
    withinSeeds: 100,
  },
];

import { hasManyShards } from '../unwell/pools.ts';
import { RECOVERY } from '../unwell/recovery.ts';
import type { SoughtBug } from './bugs.ts';

const breaks = [RECOVERY.name] as const;

function unboundedWaits(withinSeeds: number): SoughtBug {
  return {
    name: 'waits grow with the last stall',
    rule: '5',
    replaces: { module: 'src/election/core/elector', className: 'Elector' },
    by: { module: 'test/election/core/mutants/without-rounds', className: 'WithoutMaxWait' },
    breaks,
    withinSeeds,
  };
}

/** The mutants that only `--recovery` catches. Replicas have none, since a stalled disk ends their candidacy (rule 25). */
export const RECOVERY_BUGS = {
  'recovery-nodes': [unboundedWaits(100)],
  'recovery-pools': [
    {
      name: 'a repeated leave renews an invitation',
      rule: 'P7',
      replaces: { module: 'src/pool/core/voter/elections', className: 'Elections' },
      by: { module: 'test/verification/simulation/bugs/pool-parts', className: 'ElectionsThatCountRepeatedLeaves' },
      breaks,
      withinSeeds: 200,
      likelySeed: 1640,
      isSoughtIn: hasManyShards,
    },
    {
      name: 'a congested member campaigns',
      rule: 'P7',
      replaces: { module: 'src/pool/core/member/member-rules', className: 'MemberRules' },
      by: { module: 'test/pool/core/mutants/without', className: 'WithLateCandidates' },
      breaks,
      withinSeeds: 500,
    },
  ],
  'recovery-hosts': [unboundedWaits(500)],
} satisfies Record<string, readonly SoughtBug[]>;

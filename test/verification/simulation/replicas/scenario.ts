import { noted } from '../../../../src/testing/engine/coverage.js';
import { replicaScenario } from '../../../../src/testing/replicas/world.js';
import { MapWorld } from './map-world.js';
import { describeMemberFault, describeMemberPlan, drawMemberPlan, type MemberPlan } from './member-plan.js';
import { MemberWorld, PREVIOUS_RELEASE_PATH } from './member-world.js';

/** Conditions that a few seeds meet. */
export const COMMON_COVERAGE = [
  noted('a write returns'),
  noted('a read returns'),
  noted('a compareAndSet returns'),
  noted('a follower installs a snapshot of the leader', 'rule 28'),
  noted('commands share an entry'),
  { name: 'a disk is lost', source: 'rule 22', hears: ['diskLost'], matches: () => true },
  { name: 'a replica with a new disk is promoted', source: 'rule 22', hears: ['promoted'], matches: () => true },
  {
    name: 'a write to the log fails',
    source: 'rule 17',
    hears: ['error'],
    matches: (event) => event.kind === 'error' && event.code === 'LOG_WRITE_FAILED',
  },
  { name: 'leadership is transferred', source: 'rule 25', hears: ['transferred'], matches: () => true },
  noted('a member is added as staging', 'rule 37'),
  noted('a role changes from staging to voter', 'rule 37'),
  noted('a member is removed', 'rule 39'),
  noted('a cluster moves to format 2', 'rule 45'),
] as const;

const RARE_COVERAGE = [
  noted('a member is added as learner', 'rule 37'),
  noted('a role changes from learner to staging', 'rule 37'),
  noted('a role changes from voter to learner', 'rule 36'),
  noted('a reserved id is taken', 'rule 37'),
  noted('a directory is replaced', 'rule 38'),
  noted('a leader is removed', 'rule 39'),
  noted('leave succeeds', 'rule 39'),
  noted('removeTwo succeeds', 'rule 39'),
  noted('a removed member returns', 'rule 39'),
  noted('a request fails with UNSAFE_CHANGE', 'rule 35'),
  noted('a single founder returns with an empty disk', 'rule 40'),
  noted('a backup is restored', 'rule 43'),
  noted('a new cluster is forced', 'rule 43'),
  noted('a survivor of the old cluster stops', 'rule 43'),
  noted('a member is rolled back', 'rule 45'),
  noted('a request fails with UPGRADE_NEEDED', 'rule 45'),
] as const;

function describePlan(plan: MemberPlan): string {
  const release = PREVIOUS_RELEASE_PATH ? 'release 03c27d7' : 'a stand-in for release 03c27d7';
  return describeMemberPlan(plan) + (plan.story === 'upgrade' ? `; with ${release}` : '');
}

/** Replicas of a map. The seed decides the story: see `storyOf`. */
export const MAP_SCENARIO = {
  ...replicaScenario(
    (plan: MemberPlan, observers) => new (plan.story === 'fixed' ? MapWorld : MemberWorld)(plan, observers),
    [...COMMON_COVERAGE, ...RARE_COVERAGE],
  ),
  drawPlan: drawMemberPlan,
  describePlan,
  describeFault: describeMemberFault,
};

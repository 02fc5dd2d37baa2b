import { noted } from '../../../../src/testing/engine/coverage.ts';
import { replicaScenario } from '../../../../src/testing/replicas/world.ts';
import { GRANT_COVERAGE } from '../unequal-timings/grant-watch.ts';
import { describeProcessTimings } from '../unequal-timings/plan.ts';
import { describeFeatures, withFeatures, withShortMessages, withSlowLink, withUnequalTimings } from './feature-plan.ts';
import { MapWorld } from './map-world.ts';
import { describeMemberFault, describeMemberPlan, drawMemberPlan, type MemberPlan } from './member-plan.ts';
import { MemberWorld } from './member-world.ts';

/** A condition that is met when a world notes `text`, and has noted `earlier` before. */
function after(text: string, earlier: string) {
  const track = () => {
    let hasHappened = false;
    return (event: { readonly kind: string; readonly text?: string }): boolean => {
      hasHappened ||= event.text === earlier;
      return hasHappened && event.text === text;
    };
  };
  return { name: `${text} after ${earlier}`, source: '', hears: ['note'], track } as const;
}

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
  noted('a transaction succeeds'),
  noted('a key expires'),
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
  noted('a snapshot crosses a slow link', 'rule 28'),
  noted('a snapshot has several parts in flight', 'rule 28'),
  noted('a part from the middle of a snapshot is sent again', 'rule 28'),
  noted('a transaction fails'),
  noted('a renew succeeds'),
  noted('a renew fails'),
  noted('a listing has another page'),
  noted('a watcher resumes on another replica'),
  noted('a call fails with UPGRADE_NEEDED', 'rule 46'),
  noted('a transaction succeeds after an upgrade', 'rule 46'),
  noted('a call fails with MAP_FULL'),
  noted("a watcher's version is too old"),
  noted("a watcher's version is of the old cluster", 'rule 43'),
  after('a key expires', 'a follower installs a snapshot of the leader'),
  after('a key expires', 'a member is removed'),
  after('a key expires', 'a backup is restored'),
  after('a key expires', "a leader's clock is behind the log's time"),
] as const;

function describePlan(plan: MemberPlan): string {
  const features = plan.features === undefined ? '' : `; ${describeFeatures(plan.features)}`;
  const link = plan.slowLink ? `; ${plan.slowLink.bytesPerSecond} bytes/s to ${plan.slowLink.to}` : '';
  const limit = plan.longestPayload ? `; messages of up to ${plan.longestPayload} bytes` : '';
  return (
    describeMemberPlan(plan) +
    features +
    link +
    limit +
    (plan.story === 'upgrade' ? '; from format 1' : describeProcessTimings(plan))
  );
}

/** Replicas of a map. The seed decides the story: see `storyOf`. */
export const MAP_SCENARIO = {
  ...replicaScenario(
    (plan: MemberPlan, observers) => new (plan.story === 'fixed' ? MapWorld : MemberWorld)(plan, observers),
    [...COMMON_COVERAGE, ...RARE_COVERAGE, ...GRANT_COVERAGE],
  ),
  drawPlan: (seed: number) => withUnequalTimings(withShortMessages(withSlowLink(withFeatures(drawMemberPlan(seed))))),
  describePlan,
  describeFault: describeMemberFault,
};

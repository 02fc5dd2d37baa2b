import type { Profile } from './comparison-members.ts';
import type { ReplicaConfiguration } from './configurations.ts';

export type ComparisonGoal = 'a quarantine' | 'a report' | 'a verified entry' | 'a raised version' | 'a stale response';

export interface ComparisonBounds {
  /** For each member, how it may differ from a healthy voter. Every combination is a starting state. */
  readonly members: Readonly<Record<string, readonly Partial<Profile>[]>>;
  readonly compareChecksums?: boolean;
  readonly hosted?: 'new' | 'used';
  /** How often the deadline of `a` passes. */
  readonly deadlines: number;
  /** How often a peer gets another of its profiles, as by a refill, an upgrade, a rollback or a change of members. */
  readonly changes?: number;
  /** How many responses stay in the network, to arrive at any time and repeatedly. */
  readonly delays?: number;
  readonly restarts?: number;
  /** What some run has to reach. */
  readonly goals: readonly ComparisonGoal[];
}

const WRONG = { outcome: 1, state: 1 } as const;
const LEARNER = { role: 'learner' } as const;
const CORRECT: readonly Partial<Profile>[] = [
  {},
  { applied: 1 },
  { since: 1 },
  { since: 3 },
  { code: 2 },
  { hasStateChecksum: false },
];
const PEERS: readonly Partial<Profile>[] = [
  ...CORRECT,
  ...[{ outcome: 1 }, { outcome: 2 }, { state: 1 }, { since: 3, code: 2, ...WRONG }],
];
const RELEASES: readonly Partial<Profile>[] = [{}, { code: 2 }];
const VERDICTS = ['a quarantine', 'a report', 'a verified entry'] as const;

function configuration(name: string, purpose: string, comparison: ComparisonBounds): ReplicaConfiguration {
  return { name, purpose, terms: 0, proposals: 0, crashes: 0, snapshots: 0, step: 'message', comparison };
}

export const COMPARISON_CONFIGURATIONS: readonly ReplicaConfiguration[] = [
  configuration('divergence-healthy', 'three correct voters that are behind, or only partly comparable', {
    members: { a: [{}], b: CORRECT, c: CORRECT },
    deadlines: 1,
    goals: ['a verified entry'],
  }),
  configuration('divergence-checksums', 'the same with voters that are wrong in equal or different ways', {
    members: { a: [{}, { outcome: 1 }, { state: 1 }, { since: 3 }, { hasStateChecksum: false }], b: PEERS, c: PEERS },
    deadlines: 2,
    goals: VERDICTS,
  }),
  configuration('divergence-members', 'two to four voters, beside learners and a replica that is no member', {
    members: {
      a: [{}, WRONG, { ...LEARNER, ...WRONG }],
      b: [{}, WRONG, { outcome: 1, code: 2 }],
      c: [{}, WRONG, { state: 1, since: 1 }],
      d: [{}, WRONG, { ...LEARNER, ...WRONG }, { role: 'none', ...WRONG }],
    },
    deadlines: 2,
    goals: VERDICTS,
  }),
  configuration('divergence-rounds', 'a response arrives after its sender was refilled, or its receiver restarted', {
    members: { a: [WRONG], b: [{}, { outcome: 2, state: 2 }], c: [{}, { outcome: 2, state: 2 }] },
    ...{ deadlines: 2, changes: 1, delays: 1, restarts: 1 },
    goals: ['a quarantine', 'a report', 'a stale response'],
  }),
  configuration(
    'versions-upgrade',
    'a leader raises the machine version while a member is upgraded, rolled back or added',
    {
      members: { a: [{ code: 2 }], b: RELEASES, c: [LEARNER, { ...LEARNER, code: 2 }, { role: 'none' }] },
      ...{ compareChecksums: false, deadlines: 1, changes: 1, delays: 1, restarts: 1 },
      goals: ['a raised version', 'a stale response'],
    },
  ),
  ...(['used', 'new'] as const).map((hosted) =>
    configuration(`versions-${hosted}-group`, `the same for a ${hosted} group of a host, whose members may be silent`, {
      members: { a: [{ code: 2 }], b: RELEASES, c: RELEASES, d: [LEARNER, { ...LEARNER, code: 2 }] },
      ...{ hosted, compareChecksums: false, deadlines: 2 },
      goals: ['a raised version'],
    }),
  ),
];

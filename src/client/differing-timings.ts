import { degraded, type Finding, type HealthVerdict } from '../base/verdict.js';
import type { NodeReport } from '../transport/control/node-report.js';

/** The timings that leases depend on. */
const LEASE_TIMINGS = ['electionTimeoutMinMs', 'electionTimeoutMaxMs', 'maxClockDrift'] as const;

/**
 * A leader relies only on what each voter has granted, so a difference is a normal step of a rolling update. Before
 * release 0.5, nodes assume equal timings, and a second leader can be elected during a lease (rule 8, lease).
 */
export function differingTimings(nodes: readonly NodeReport[]): readonly Finding[] {
  const voters = nodes.filter(({ observer, timings }) => !observer && timings !== undefined);
  const reference = voters.find(({ isLeader }) => isLeader) ?? voters[0];
  const older = needsEqualTimings(nodes);
  return voters.flatMap(({ id, timings }): readonly Finding[] => {
    const differences = LEASE_TIMINGS.filter((name) => timings?.[name] !== reference?.timings?.[name]).map(
      (name) => `${id} has ${name} ${timings?.[name]}, and ${reference?.id} ${reference?.timings?.[name]}`,
    );
    if (older !== undefined) {
      const advice = `two nodes can lead while ${older.id} runs ${older.version}; restore equal timings, and upgrade all nodes before you change them`;
      return differences.map((text) => degraded('timingsDiffer', id, `${text}: ${advice}`));
    }
    return differences
      .slice(0, 1)
      .map((text) => ({ code: 'timingsDiffer', severity: 'notice', subject: id, text: `timings differ: ${text}` }));
  });
}

/** Returns a node of a release that makes unequal timings unsafe. A learner counts, since it may be promoted. */
export function needsEqualTimings(nodes: readonly NodeReport[]): NodeReport | undefined {
  return nodes.find(({ observer, version }) => !observer && /^0\.[0-4]\./.test(version));
}

/** The harmless differences, which are shown apart from the warnings. */
export function timingsNotices({ findings }: HealthVerdict): readonly string[] {
  return findings
    .filter(({ code, severity }) => code === 'timingsDiffer' && severity === 'notice')
    .map(({ text }) => text);
}

import type { NodeId } from '../base/names.js';
import type { NodeReport } from '../transport/control/node-report.js';

/** Finds signs of a wrongly configured or broken cluster, and words them. */
export function troublesOf(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  return [
    ...sharedIds(nodes),
    ...sharedTerms(nodes),
    ...otherVoters(nodes, voters),
    ...unlisted(nodes, voters),
    ...otherTimings(nodes),
    ...withoutWork(nodes),
    ...notCounting(nodes),
  ];
}

function sharedIds(nodes: readonly NodeReport[]): readonly string[] {
  const shared = nodes.filter(({ id }, index) => nodes.findIndex((node) => node.id === id) === index - 1);
  return shared.map(({ id }) => {
    const known = nodes.filter((node) => node.id === id && node.host !== undefined);
    // Sorted, so that a lasting problem is always described in the same words.
    const places = known.map(({ host, pid }) => `${pid} on ${host}`).sort();
    const where = places.length === 0 ? '' : ` (${places.join(', ')})`;
    return (
      `two processes have the id ${id}${where}: neither votes or leads until one is gone; another service may use the ` +
      "cluster's name"
    );
  });
}

function sharedTerms(nodes: readonly NodeReport[]): readonly string[] {
  // In interop mode there is no lease. A leader that was cut off leads on for a while, in an older term.
  const first = new Map<number, NodeReport>();
  return nodes.flatMap((node) => {
    if (!node.isLeader) return [];
    const one = first.get(node.term);
    if (one !== undefined) {
      // Compares each leader with the first, not with every other: somebody may answer in the names of all nodes.
      return [`${one.id} and ${node.id} both lead term ${node.term}: a log was lost, copied or shared`];
    }
    first.set(node.term, node);
    return [];
  });
}

function otherVoters(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  const expected = listed(voters);
  return nodes
    .filter((node) => node.voters !== undefined && voters !== undefined && listed(node.voters) !== expected)
    .map((node) => {
      const advice =
        node.replica === undefined
          ? 'change one voter at a time'
          : 'the voters of replicas cannot change, so restart the ones that differ with the list of the first start';
      return `${node.id} has the voters ${listed(node.voters)}, and not ${expected}: ${advice}`;
    });
}

function unlisted(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  return nodes
    .filter(({ id, observer }) => !observer && voters !== undefined && !voters.includes(id))
    .map(({ id }) => `${id} takes part and is no voter: it is not listened to`);
}

/** The timings that promises and leases rest on. The others can differ. */
const PROMISED = ['electionTimeoutMinMs', 'electionTimeoutMaxMs', 'maxClockDrift'] as const;

/**
 * Finds nodes whose timings differ. If a voter's promise is shorter than its leader expects, a second leader can be
 * elected while the lease of the first still holds (rule 8, lease).
 */
function otherTimings(nodes: readonly NodeReport[]): readonly string[] {
  const told = nodes.filter(({ observer, timings }) => !observer && timings !== undefined);
  const reference = told.find(({ isLeader }) => isLeader) ?? told[0];
  return told.flatMap(({ id, timings }) =>
    PROMISED.filter((name) => timings?.[name] !== reference?.timings?.[name]).map(
      (name) =>
        `${id} has ${name} ${timings?.[name]}, and ${reference?.id} ${reference?.timings?.[name]}: stop all nodes, then ` +
        'start them with the same timings',
    ),
  );
}

/** Finds a leader at which no work runs, and other nodes whose work has failed or has outlived their leadership. */
function withoutWork(nodes: readonly NodeReport[]): readonly string[] {
  return nodes.flatMap(({ id, isLeader, work }) => {
    if (isLeader && work === 'failing') return [`${id} leads, and its work fails again and again: see its log`];
    if (isLeader && work === 'failed') return [`${id} leads although its work has failed: see its log`];
    if (work === 'failed') return [`${id} does not stand for election, since its work has failed: see its log`];
    if (!isLeader && work === 'stopping') return [`${id} no longer leads, and its work has not returned: see its log`];
    return [];
  });
}

/** Finds replicas that answer, and are of no use for a majority (rule 22, lost disk). */
function notCounting(nodes: readonly NodeReport[]): readonly string[] {
  return nodes
    .filter(({ replica }) => replica?.counts === false)
    .map(
      ({ id }) =>
        `${id} does not count yet: its directory is new, or cannot be written; keep all other replicas running`,
    );
}

function listed(voters: readonly NodeId[] | undefined): string {
  return [...(voters ?? [])].sort().join(', ');
}

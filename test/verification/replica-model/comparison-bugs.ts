// Mutants of the comparison, each without one part of rule 46 (machine versions) or rule 47 (checksums).
import type { NodeId } from '../../../src/base/names.ts';
import { ReplicaComparison } from '../../../src/replica/core/raft/comparison.ts';
import type { ComparisonRound } from '../../../src/replica/core/raft/comparison-io.ts';
import { type ChecksumSample, DivergenceCheck } from '../../../src/replica/core/raft/divergence.ts';
import { MachineVersions } from '../../../src/replica/core/raft/machine-versions.ts';
import type { Comparison } from '../../../src/replica/core/replication/messages.ts';
import { COMPARISON_INVARIANTS } from './comparison-cluster.ts';

type Samples = readonly ChecksumSample[];
type Senders = readonly { readonly from: NodeId }[];
type Responses = ReadonlyMap<NodeId, Comparison>;

class NeedsNoAgreement extends DivergenceCheck {
  protected override agreeingMajority(samples: Samples): Samples | undefined {
    return this.isMajority(samples) ? samples : undefined;
  }
}

class AgreesThroughAnother extends DivergenceCheck {
  protected override agreeingMajority(samples: Samples): Samples | undefined {
    return samples
      .map((one) => samples.filter((other) => this.relationOf(one, other) === 'equal'))
      .find((agreeing) => this.isMajority(agreeing));
  }
}

class YieldsToHalf extends DivergenceCheck {
  protected override agreeingMajority(samples: Samples): Samples | undefined {
    const isHalf =
      2 * this.voters.filter((id) => samples.some(({ from }) => from === id)).length === this.voters.length;
    return isHalf ? samples : super.agreeingMajority(samples);
  }
}

/** Counts responses instead of voters. */
class CountsResponses extends DivergenceCheck {
  protected override agreeingMajority(samples: Samples): Samples | undefined {
    const agree = samples.every((one) => samples.every((other) => this.relationOf(one, other) === 'equal'));
    return agree && 2 * samples.length > this.voters.length ? samples : super.agreeingMajority(samples);
  }
}

class VerifiesAlone extends DivergenceCheck {
  protected override isMajority(senders: Senders): boolean {
    return senders.length > 0;
  }
}

class IgnoresSince extends DivergenceCheck {
  protected override relationOf(one: ChecksumSample, other: ChecksumSample) {
    return super.relationOf(one, { ...other, since: one.since });
  }
}

class ComparesEmptyOutcomes extends DivergenceCheck {
  protected override relationOf(one: ChecksumSample, other: ChecksumSample) {
    return super.relationOf({ ...one, index: Number.POSITIVE_INFINITY }, other);
  }
}

class IgnoresVersion extends DivergenceCheck {
  protected override relationOf(one: ChecksumSample, other: ChecksumSample) {
    return super.relationOf(one, { ...other, machineVersion: one.machineVersion });
  }
}

class ComparesMissingState extends DivergenceCheck {
  protected override relationOf(one: ChecksumSample, other: ChecksumSample) {
    return super.relationOf({ ...one, state: one.state || 1 }, { ...other, state: other.state || 1 });
  }
}

class IgnoresIndex extends DivergenceCheck {
  protected override samplesAt(index: number, { responses }: ComparisonRound): Samples {
    return [...responses.values()].flatMap(({ checksums, ...sender }) => {
      const nearest = checksums.findLast((each) => each.index <= index);
      return nearest === undefined ? [] : [{ ...sender, ...nearest }];
    });
  }
}

class NeverCloses extends DivergenceCheck {
  protected override agreeingMajority(): Samples | undefined {
    return undefined;
  }
}

class KeepsDuplicates extends ReplicaComparison {
  protected override record(response: Comparison, round: ComparisonRound): boolean {
    const earlier = round.responses.get(response.from);
    if (earlier !== undefined) round.responses.set(`${response.from} again` as NodeId, earlier);
    return super.record(response, round);
  }
}

class AcceptsAnyRound extends ReplicaComparison {
  protected override record(response: Comparison, round: ComparisonRound): boolean {
    return super.record({ ...response, round: round.request.round }, round);
  }
}

class ReusesRounds extends ReplicaComparison {
  protected override get firstRound(): number {
    return 1;
  }
}

class SkipsSilentMembers extends MachineVersions {
  protected override commonVersion(responses: Responses, ofSilent?: number): number {
    return super.commonVersion(responses, responses.size > 0 ? 2 : ofSilent);
  }
}

class TakesNewestVersion extends MachineVersions {
  protected override commonVersion(responses: Responses): number {
    return responses.size < 2 ? 1 : Math.max(...[...responses.values()].map(({ machineVersion }) => machineVersion));
  }
}

class AssumesWithoutQuorum extends MachineVersions {
  protected override assumedVersion(): number {
    return 2;
  }
}

class AssumesAfterCommands extends MachineVersions {
  override get isDeciding(): boolean {
    return this.couldRaise;
  }

  protected override assumedVersion(responses: Responses): number | undefined {
    return responses.size > 0 ? 2 : undefined;
  }
}

class ForgetsOlderMember extends MachineVersions {
  protected override commonVersion(responses: Responses, ofSilent?: number): number {
    return super.commonVersion(responses, ofSilent && 2);
  }
}

class NeverRaises extends MachineVersions {
  protected override commonVersion(): number {
    return 1;
  }
}

const ROWS = [
  ['quarantine-without-agreement', 'divergence-checksums', 'outvoted', { Divergence: NeedsNoAgreement }],
  ['quarantine-by-indirect-agreement', 'divergence-members', 'outvoted', { Divergence: AgreesThroughAnother }],
  ['quarantine-by-half', 'divergence-members', 'outvoted', { Divergence: YieldsToHalf }],
  ['quarantine-by-non-voter', 'divergence-members', 'outvoted', { Divergence: CountsResponses }],
  [
    'quarantine-by-duplicate',
    'divergence-rounds',
    'outvoted',
    { Divergence: CountsResponses, Rounds: KeepsDuplicates },
  ],
  ['quarantine-across-since', 'divergence-healthy', 'outvoted', { Divergence: IgnoresSince }],
  ['quarantine-across-indexes', 'divergence-healthy', 'outvoted', { Divergence: IgnoresIndex }],
  ['quarantine-across-versions', 'divergence-healthy', 'outvoted', { Divergence: IgnoresVersion }],
  ['quarantine-by-missing-state', 'divergence-healthy', 'outvoted', { Divergence: ComparesMissingState }],
  ['quarantine-by-stale-round', 'divergence-rounds', 'outvoted', { Rounds: AcceptsAnyRound }],
  ['quarantine-by-round-before-restart', 'divergence-rounds', 'outvoted', { Rounds: ReusesRounds }],
  ['quarantine-never', 'divergence-rounds', 'found', { Divergence: NeverCloses }],
  ['verified-alone', 'divergence-healthy', 'verified', { Divergence: VerifiesAlone }],
  ['verified-by-empty-checksums', 'divergence-checksums', 'verified', { Divergence: ComparesEmptyOutcomes }],
  ['version-without-silent-member', 'versions-upgrade', 'supported', { Versions: SkipsSilentMembers }],
  ['version-of-newest-member', 'versions-upgrade', 'supported', { Versions: TakesNewestVersion }],
  ['version-from-stale-round', 'versions-upgrade', 'supported', { Rounds: AcceptsAnyRound }],
  ['version-from-round-before-restart', 'versions-upgrade', 'supported', { Rounds: ReusesRounds }],
  ['version-assumed-without-quorum', 'versions-new-group', 'supported', { Versions: AssumesWithoutQuorum }],
  ['version-assumed-for-older-member', 'versions-new-group', 'supported', { Versions: ForgetsOlderMember }],
  ['version-assumed-after-commands', 'versions-used-group', 'supported', { Versions: AssumesAfterCommands }],
  ['version-never', 'versions-upgrade', 'raised', { Versions: NeverRaises }],
] as const;

export const COMPARISON_BUGS = ROWS.map(([name, configuration, invariant, comparison]) => {
  const rule = name.startsWith('version') ? '46' : '47';
  return { name, rule, configuration, breaks: COMPARISON_INVARIANTS[invariant], comparison };
});

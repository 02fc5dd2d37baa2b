import type { HostParts } from '../../host/core/covers/cover-host.ts';
import * as without from '../../host/core/covers/mutants/without.ts';
import { checkCovers } from './check.ts';
import { coverConfigurationNamed } from './configurations.ts';

/** A mutant of covers, and where the model finds it. Those that need longer runs are in test/host/core/covers/mutants. */
export interface CoverBug {
  readonly name: string;
  readonly rule: string;
  readonly configuration: string;
  /** The property that it has to break. */
  readonly breaks: string;
  readonly parts: HostParts;
}

const UNBACKED = 'a quorum backs every lease';
const SHRINKS = 'a lease never shrinks';
const RETURNS = 'a lapsed lease never returns';
const STUCK = 'all becomes well again';

const ROWS = [
  ['answer-before-notices', 'G6', 'covers-ends', UNBACKED, without.COUNTS_BEFORE_NOTICES],
  ['older-answers', 'G6', 'covers-messages', SHRINKS, without.TAKES_OLDER_ANSWERS],
  ['beat-lease-from-arrival', 'G7', 'covers-messages', UNBACKED, without.COUNTS_FROM_ARRIVAL],
  ['run-out-record-renewed', 'G7', 'covers-messages', RETURNS, without.RENEWS_RECORDS_THAT_RAN_OUT],
  ['grant-ends-with-cover', 'G5', 'covers-ends', UNBACKED, without.DROPS_THE_GRANT_WITH_THE_COVER],
  ['votes-despite-cover', 'G5', 'covers-messages', UNBACKED, without.VOTES_DESPITE_A_COVER],
  ['wakes-without-lease', 'G8', 'covers-ends', SHRINKS, without.WAKES_WITHOUT_ITS_LEASE],
  ['stale-covers-kept', 'G6', 'covers-one-fault', STUCK, without.KEEPS_STALE_COVERS],
  ['unconfirmed-epoch', 'G6', 'covers-one-fault', STUCK, without.COVERS_IN_AN_UNCONFIRMED_EPOCH],
  ['cover-duration-presumed', 'G7', 'covers-shorter-follower', UNBACKED, without.PRESUMES_THE_COVER_DURATION],
  ['stored-cover-duration-ignored', '7', 'covers-mixed-followers', UNBACKED, without.IGNORES_THE_STORED_GRANT],
] as const;

export const COVER_BUGS: readonly CoverBug[] = ROWS.map(([name, rule, configuration, breaks, parts]) => {
  return { name, rule, configuration, breaks, parts };
});

export function findCoverBug({ configuration, breaks, parts }: CoverBug) {
  const { story, states, seconds } = checkCovers(coverConfigurationNamed(configuration), { parts });
  const lines = story?.lines ?? [];
  return { lines, isFound: lines.at(-1)?.startsWith(breaks) === true, states, seconds };
}

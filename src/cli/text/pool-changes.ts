import type { ElectionOverview, PoolOverview } from '../../pool/client/pool-overview.ts';
import { listedTroubles, poolVerdict, workProblemsOf } from '../../pool/client/pool-verdict.ts';
import { isShardOf, type SpreadOverview } from '../../pool/client/spread-overview.ts';
import { compareNames } from '../../pool/core/shards.ts';
import { sizeText, spreadText, workErrorText } from './pool-text.ts';

/** More changes than this in one shard group and one poll are summarised. */
const MAX_LISTED = 5;
const MAX_MEMBERS = 10;

/** Turns successive overviews of a pool into sentences about what has changed. */
export class PoolChanges {
  readonly #summarises: boolean;
  #previous: PoolOverview | undefined;
  #facts: ReadonlySet<string> = new Set();

  /** @param summarises whether many changes in a shard group become one sentence. */
  constructor({ summarises }: { readonly summarises: boolean }) {
    this.#summarises = summarises;
  }

  get hasBegun(): boolean {
    return this.#previous !== undefined;
  }

  take(overview: PoolOverview): readonly string[] {
    const facts = factsOf(overview);
    const isNew = (fact: string) => !this.#facts.has(fact);
    const changed = overview.elections.filter((each) => isNew(leaderFact(each)));
    const summarised = this.#summarises ? overview.spreads.filter((each) => isBulk(each, overview, changed)) : [];
    const resumed = overview.members.filter(
      ({ session, isDraining }) =>
        !isDraining && this.#previous?.members.some((each) => each.session === session && each.isDraining),
    );
    const changes = [
      ...changed.filter(({ election }) => !isShardOf(summarised, election)).map(leaderFact),
      ...summarised.flatMap((spread) => this.#summaryOf(spread)),
      ...resumed.map(({ member }) => `${member} has resumed`),
      ...failuresOf(overview)
        .filter(({ key }) => isNew(key))
        .map(({ text }) => text),
      ...facts.filter(isNew),
    ];
    this.#facts = new Set([
      ...facts,
      ...failuresOf(overview).map(({ key }) => key),
      ...overview.elections.map(leaderFact),
    ]);
    this.#previous = overview;
    return changes;
  }

  /** Empty if the counts are unchanged, since an overview of a large group lists varying shards. */
  #summaryOf(spread: SpreadOverview): readonly string[] {
    const { group, holders } = spread;
    const before = this.#previous?.spreads.find((each) => each.group === group);
    if (before === undefined) return [`${group}: ${sizeText(spread)}, ${spreadText(spread)}`];
    const ledIn = (those: SpreadOverview, session: number) =>
      those.holders.find((each) => each.session === session)?.led ?? 0;
    const moves = [...new Map([...before.holders, ...holders].map(({ session, member }) => [session, member]))]
      .map(([session, member]) => ({
        member,
        led: ledIn(spread, session),
        gain: ledIn(spread, session) - ledIn(before, session),
      }))
      .filter(({ gain }) => gain !== 0)
      .sort((one, other) => compareNames(one.member, other.member));
    if (moves.length === 0) {
      const isListed = this.#previous !== undefined && listsAll(before, this.#previous);
      return isListed ? [`${group}: several shards have a new term; ${spreadText(spread)}`] : [];
    }
    const shown = moves
      .slice(0, MAX_MEMBERS)
      .map(({ member, led, gain }) => `${member} leads ${led} (${gain > 0 ? '+' : ''}${gain})`);
    const more = moves.length > MAX_MEMBERS ? `, and ${moves.length - MAX_MEMBERS} more members` : '';
    return [`${group}: ${shown.join(', ')}${more}; ${spreadText(spread)}`];
  }
}

function isBulk(spread: SpreadOverview, overview: PoolOverview, changed: readonly ElectionOverview[]): boolean {
  return (
    !listsAll(spread, overview) || changed.filter(({ election }) => isShardOf([spread], election)).length > MAX_LISTED
  );
}

function listsAll(spread: SpreadOverview, { elections }: PoolOverview): boolean {
  return elections.filter(({ election }) => isShardOf([spread], election)).length >= spread.shards;
}

function leaderFact({ election, leader, term }: ElectionOverview): string {
  return `${leader ?? 'nobody'} leads ${election}, term ${term}`;
}

/** The key leaves out the member, so that a shard that fails in the same way on each one is reported once. */
function failuresOf(overview: PoolOverview): readonly { readonly key: string; readonly text: string }[] {
  return workProblemsOf(overview).flatMap(({ election, lastFailure }) => {
    if (lastFailure === undefined) return [];
    const error = workErrorText(lastFailure);
    return { key: `${election} failed: ${error}`, text: `! ${election} failed on ${lastFailure.member}: ${error}` };
  });
}

/** The state of the pool apart from its leaders. A sentence that was not in the previous poll is a change. */
function factsOf(overview: PoolOverview): readonly string[] {
  const { voters, servers, members, missing } = overview;
  if (voters.length === 0 && servers === undefined) return ['no voter answers'];
  return [
    ...members.filter(({ isDraining }) => isDraining).map(({ member }) => `${member} is draining`),
    ...missing.map((name) => `${servers === undefined ? 'voter' : 'server'} ${name} does not answer`),
    ...listedTroubles(poolVerdict(overview)).map((text) => `! ${text}`),
  ];
}

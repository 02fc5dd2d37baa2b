import { type MapOperation, type SeenEntry, versionsOf, writesOf } from './map-history.ts';

/** The changes of one command. A change without `value` removes its key. */
export interface SeenChanges {
  readonly version: number;
  readonly changes: readonly {
    readonly key: string;
    readonly value?: string | undefined;
    readonly expired?: boolean;
  }[];
}

/** What a watcher has seen without a break: a listing, and the changes after it, from any number of replicas. */
export interface WatchHistory {
  readonly prefix: string;
  readonly listing: { readonly version: number; readonly entries: readonly SeenEntry[] };
  readonly batches: SeenChanges[];
}

/**
 * Checks that no watcher has lost, repeated or reordered a change: watchers agree with each other, with every write
 * whose version is known, and with every listing.
 * @returns what is wrong, or undefined.
 */
export function checkWatchers(watchers: readonly WatchHistory[], history: readonly MapOperation[]): string | undefined {
  const versions = versionsOf(history);
  if (typeof versions === 'string') return versions;
  for (const watcher of watchers) {
    const problem =
      checkOrder(watcher) ??
      checkAgreement(watcher, watchers) ??
      checkWrites(watcher, history, versions) ??
      checkListings(watcher, history);
    if (problem !== undefined)
      return `a watcher of "${watcher.prefix}" after version ${watcher.listing.version} ${problem}`;
  }
  return undefined;
}

function covers({ listing, batches }: WatchHistory, version: number): boolean {
  return version > listing.version && version <= (batches.at(-1)?.version ?? 0);
}

function checkOrder({ prefix, listing, batches }: WatchHistory): string | undefined {
  let last = listing.version;
  for (const { version, changes } of batches) {
    if (version <= last) return `got version ${version} after ${last}`;
    const stranger = changes.find(({ key }) => !key.startsWith(prefix));
    if (stranger !== undefined) return `got a change of ${stranger.key}`;
    last = version;
  }
  return undefined;
}

function checkAgreement(watcher: WatchHistory, watchers: readonly WatchHistory[]): string | undefined {
  const own = new Map(watcher.batches.map(({ version, changes }) => [version, changes]));
  for (const other of watchers) {
    const show = (changes: SeenChanges['changes'] = []): string =>
      changes
        .filter(({ key }) => key.startsWith(watcher.prefix) && key.startsWith(other.prefix))
        .map(({ key, value, expired }) => `${key}=${expired ? 'expired' : value}`)
        .join();
    for (const { version, changes } of other === watcher ? [] : other.batches) {
      if (!covers(watcher, version) || show(own.get(version)) === show(changes)) continue;
      return `got [${show(own.get(version))}] at version ${version}, and another one [${show(changes)}]`;
    }
  }
  return undefined;
}

function checkWrites(
  watcher: WatchHistory,
  history: readonly MapOperation[],
  versions: ReadonlyMap<string, number>,
): string | undefined {
  const own = new Map(watcher.batches.map(({ version, changes }) => [version, changes]));
  for (const { key, value } of history.flatMap(({ call }) => writesOf(call))) {
    const version = versions.get(value ?? '');
    if (version === undefined || !covers(watcher, version) || !key.startsWith(watcher.prefix)) continue;
    if (own.get(version)?.some((change) => change.key === key && change.value === value)) continue;
    return `has missed that ${key} became ${value} at version ${version}`;
  }
  return undefined;
}

/** Replays the changes. This also finds lost deletions and expiries, whose versions no client learns. */
function checkListings(watcher: WatchHistory, history: readonly MapOperation[]): string | undefined {
  const listings = history.flatMap(({ call, answer }) => {
    const { entries = [], next, version = 0 } = answer ?? {};
    const isWhole = call.kind === 'list' && call.after === undefined && next === undefined;
    const isWatched = call.group.startsWith(watcher.prefix) && covers(watcher, version);
    return isWhole && isWatched ? [{ group: call.group, version, entries }] : [];
  });
  const mirror = new Map(watcher.listing.entries.map(({ key, value }) => [key, value]));
  const waiting = watcher.batches.toReversed();
  for (const { group, version, entries } of listings.sort((one, other) => one.version - other.version)) {
    while ((waiting.at(-1)?.version ?? Infinity) <= version) {
      for (const { key, value } of waiting.pop()?.changes ?? []) {
        if (value === undefined) mirror.delete(key);
        else mirror.set(key, value);
      }
    }
    const keys = [...mirror.keys()].filter((key) => key.startsWith(group)).sort();
    const watched = keys.map((key) => `${key}=${mirror.get(key)}`).join();
    const listed = entries.map(({ key, value }) => `${key}=${value}`).join();
    if (watched !== listed) return `has [${watched}] at version ${version}, where a listing has [${listed}]`;
  }
  return undefined;
}

import { GraftError } from '../../base/errors.ts';
import { describe, type GroupNumber } from '../../base/names.ts';
import { diagnosisOf } from '../../base/remedies.ts';
import { RecoveringLog, type Recovery, type RecoveryTarget } from '../../replica/backup/recovering-log.ts';
import { isRecoveryEntry } from '../../replica/core/membership/roster.ts';
import type { LogEntry, LogIndex } from '../../replica/core/replication/log.ts';
import { drawStorageId, READ_BYTES } from '../../replica/log/replica-log.ts';
import { jsonCodec } from '../../replica/machine/json-codec.ts';
import { ReplicatedState } from '../../replica/machine/replicated-state.ts';
import { decodeState } from '../../replica/machine/state-stream.ts';
import type { LogOwner } from '../../replica/storage/log-storage.ts';
import { isCorruption } from '../../replica/storage/read-segments.ts';
import { snapshotStreamsOf, withSnapshot } from '../../replica/storage/snapshot-streams.ts';
import { encodeCommandBatches } from '../../replica/wire/codec.ts';
import { type Clock, systemClock } from '../../runtime/clock.ts';
import { forEachAtOnce } from '../../runtime/concurrency.ts';
import { warn } from '../../runtime/warnings.ts';
import { CatalogueMachine } from '../catalogue/catalogue-machine.ts';
import type { CatalogueCommand, Listing } from '../core/catalogue-records.ts';
import { isPinnedToOthers } from '../core/catalogue-state.ts';
import { type CopyFinding, type RecoveryOutcome, SurvivingCopy } from '../core/surviving-copies.ts';
import type { HostStorage } from '../storage/host-storage.ts';

/** The copies that are recovered together share a sync. */
const COPIES_AT_ONCE = 128;

/** A group that a recovery cannot keep whole. */
export interface RecoveryGap extends Pick<Listing, 'name' | 'voters'> {
  readonly needsConsent: boolean;
  /** Why it is lost. Undefined if the host simply has none of its data. */
  readonly reason: string | undefined;
}

/** The groups that a recovery would drop, and those that it would continue from a replica that was still catching up. */
export type RecoveryGaps = Readonly<Record<'lost' | 'incomplete', readonly RecoveryGap[]>>;

export interface HostRecoveryOptions extends Pick<RecoveryTarget, 'clock' | 'rng'> {
  /** Is called before anything is written. It throws to prevent the recovery. Default: warns of each deletion. */
  readonly review?: ((gaps: RecoveryGaps) => void) | undefined;
}

interface CopyReading {
  readonly finding: CopyFinding;
  readonly error?: unknown;
}

interface ListedGroups {
  readonly listings: readonly Listing[];
  /** Those of them that the recoveries at the end of the catalogue's log drop. */
  readonly dropped: ReadonlySet<Listing>;
}

/**
 * Makes a stopped host a cluster of one (docs/internals/groups.md, rule G19, backup and recovery). Each step appends the entry
 * of rule 43 to a log, so all of it can be repeated.
 *
 * 1. The catalogue gets a new cluster id. If the host is started after an interruption, no old host accepts its bundles, so
 *    a recovered group cannot end its namesake in the old cluster.
 * 2. Each listed copy becomes a cluster of one.
 * 3. The catalogue gets a second entry, with the command that drops the groups which turned out to be lost.
 */
export async function recoverHost(
  storage: HostStorage,
  owner: LogOwner,
  { clock = systemClock, rng = { next: Math.random }, review = warnOfDeletions }: HostRecoveryOptions,
): Promise<Recovery> {
  // A fault that matters also fails the next read or write.
  const ignore = (): void => undefined;
  const ports = { timers: clock, report: ignore, corrupt: ignore, needsSnapshot: ignore, keepsSnapshots: true };
  const shared = await storage.open({ ...ports, createStorageId: () => drawStorageId(rng) });
  const withLog = async <Result>(group: GroupNumber, use: (log: RecoveringLog) => Promise<Result>): Promise<Result> => {
    await using log = await RecoveringLog.open({ storage: shared.storageOf(group), clock, rng }, owner);
    return await use(log);
  };
  const withCatalogue = <Result>(use: (log: RecoveringLog) => Promise<Result>): Promise<Result> =>
    withLog(0, use).catch((error: unknown) => {
      throw isCorruption(error) ? abortedAt('the catalogue', error) : error;
    });
  try {
    const { listings, dropped } = await withCatalogue((log) => readListings(log, clock));
    const outcomes = new Map<Listing, RecoveryOutcome>();
    const gaps = new Map<Listing, RecoveryGap>();
    const visitCopies = (action?: (log: RecoveringLog) => Promise<unknown>): Promise<void> =>
      forEachAtOnce(listings, COPIES_AT_ONCE, async (listing) => {
        const { name, number, voters, copies } = listing;
        const earlier = { isDropped: dropped.has(listing), reviewed: outcomes.get(listing) };
        const visit = async (log: RecoveringLog): Promise<CopyReading> => {
          if (log.stored.snapshot === undefined && log.stored.firstIndex > 1) {
            return {
              finding: 'damaged',
              error: new GraftError('LOG_CORRUPT', `its file group-${number}-*.snapshot is missing`),
            };
          }
          const finding = new SurvivingCopy(owner.id, await log.readContent()).judge();
          if (SurvivingCopy.decide(finding, earlier) !== 'lost') await action?.(log);
          return { finding };
        };
        const read = async (): Promise<CopyReading> =>
          shared.has(number) ? await withLog(number, visit).catch(failedReading) : { finding: 'lost' };
        const first = await read();
        // The operator should not be asked to give up a group because of one bad read.
        const { finding, error } = first.finding === 'damaged' && action === undefined ? await read() : first;
        const outcome = SurvivingCopy.decide(finding, earlier);
        if (outcome === 'abort') throw abortedAt(`group ${describe(name)}`, error);
        outcomes.set(listing, outcome);
        const needsConsent = SurvivingCopy.needsConsent(finding, earlier, copies !== undefined);
        gaps.set(listing, { name, voters, needsConsent, reason: reasonOfLoss(earlier.isDropped, error) });
      });
    const withOutcome = (outcome: RecoveryOutcome): readonly Listing[] =>
      listings.filter((listing) => outcomes.get(listing) === outcome);
    const gapsWith = (outcome: RecoveryOutcome): readonly RecoveryGap[] =>
      withOutcome(outcome).flatMap((listing) => gaps.get(listing) ?? []);
    // Copies are read twice even without a review, so that one bad read cannot cost a group.
    await visitCopies();
    review({ lost: gapsWith('lost'), incomplete: gapsWith('incomplete') });
    const { lastIndex, formerMembers } = await withCatalogue((log) => log.force());
    await visitCopies((log) => log.force());
    const lost = withOutcome('lost');
    const kept = listings.filter((listing) => outcomes.get(listing) !== 'lost');
    const command = { op: 'recover', id: owner.id, lost: lost.map(({ number }) => number) } as const;
    const recovery = await withCatalogue((log) => log.force((index) => payloadOf(command, drawStorageId(rng), index)));
    const groups = {
      recovered: kept.length,
      lost: namesOf(lost),
      incomplete: namesOf(withOutcome('incomplete')),
      unpinned: namesOf(kept.filter((listing) => isPinnedToOthers(listing, owner.id))),
    };
    return { ...recovery, lastIndex, formerMembers, groups };
  } finally {
    await shared.close();
  }
}

/**
 * Applies the catalogue's whole log, as the new cluster will. Recoveries at its end have never run, and are left out, so that
 * a repetition names the same groups.
 */
async function readListings(log: RecoveringLog, clock: Clock): Promise<ListedGroups> {
  const machine = new CatalogueMachine();
  const state = new ReplicatedState(machine, jsonCodec<CatalogueCommand>(), () => undefined);
  const { log: view, snapshotIndex } = await log.readContent();
  const last = (view.positions.at(-1) ?? view.base).index;
  await withSnapshot(snapshotStreamsOf(log.stored), (snapshot) => state.restore(decodeState(clock, snapshot.read())));
  const pending: LogEntry[] = [];
  for (let from = snapshotIndex + 1; from <= last;) {
    for (const entry of await log.stored.read({ from, maxBytes: READ_BYTES })) {
      from = entry.index + 1;
      pending.push(entry);
      if (!isRecoveryEntry(entry)) for (const each of pending.splice(0)) state.apply(each, () => false).next();
    }
  }
  const listings = [...machine.listings.values()];
  for (const each of pending) state.apply(each, () => false).next();
  return { listings, dropped: new Set(listings.filter(({ name }) => !machine.listings.has(name))) };
}

function failedReading(error: unknown): CopyReading {
  return { finding: isCorruption(error) ? 'damaged' : 'unreadable', error };
}

/** The storage words its errors for a failed start. A recovery does change the directory, and has no peers to refill it from. */
function reasonOf(error: GraftError): string {
  return diagnosisOf(error).text.replace('. Nothing was changed', '');
}

function abortedAt(what: string, error: unknown): unknown {
  if (!(error instanceof GraftError)) return error;
  const text = `the recovery stopped at ${what} (${reasonOf(error)})`;
  const advice = 'Fix the cause, and repeat it before you start the host';
  return new GraftError(error.code, `${text}. ${advice}`, { cause: error.cause });
}

function reasonOfLoss(isDropped: boolean, error: unknown): string | undefined {
  if (isDropped) return 'an earlier recovery has dropped it';
  return error instanceof GraftError ? reasonOf(error) : undefined;
}

function warnOfDeletions({ lost }: RecoveryGaps): void {
  for (const { name, reason, needsConsent } of lost) {
    if (reason === undefined || !needsConsent) continue;
    const text = `group ${describe(name)} counts as lost (${reason})`;
    warn({ code: 'LOG_CORRUPT', message: `${text}. The first start after the recovery deletes its files` });
  }
}

function payloadOf(command: CatalogueCommand, origin: number, appliedIndex: LogIndex): Uint8Array | undefined {
  const commands = [jsonCodec<CatalogueCommand>().encode(command)];
  return encodeCommandBatches([{ origin, serial: 1, appliedIndex, timeMs: 0, commands }], 0)[0];
}

function namesOf(listings: readonly Listing[]): readonly string[] {
  return listings.map(({ name }) => name).sort();
}

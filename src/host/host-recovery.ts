import { GraftError } from '../base/errors.js';
import type { GroupNumber } from '../base/names.js';
import type { CatalogueCommand, Listing } from '../core/host/catalogue-records.js';
import { isPinnedToOthers } from '../core/host/catalogue-state.js';
import { type RecoveryOutcome, SurvivingCopy } from '../core/host/surviving-copies.js';
import { isRecoveryEntry } from '../core/membership/roster.js';
import type { LogEntry, LogIndex } from '../core/replication/log.js';
import { jsonCodec } from '../replica/json-codec.js';
import { RecoveringLog, type Recovery, type RecoveryTarget } from '../replica/recovering-log.js';
import { drawStorageId, READ_BYTES } from '../replica/replica-log.js';
import { ReplicatedState } from '../replica/replicated-state.js';
import { decodeState } from '../replica/state-stream.js';
import { type Clock, systemClock } from '../runtime/clock.js';
import { forEachAtOnce } from '../runtime/concurrency.js';
import type { LogOwner } from '../storage/segments/log-storage.js';
import { snapshotStreamsOf, withSnapshot } from '../storage/segments/snapshot-streams.js';
import type { HostStorage } from '../storage/shared/host-storage.js';
import { encodeCommandBatches } from '../wire/replica/codec.js';
import { CatalogueMachine } from './catalogue-machine.js';

/** The copies that are recovered together share a sync. */
const COPIES_AT_ONCE = 128;

/** The groups that a recovery would drop, and those that it would continue from a replica that was still catching up. */
export type RecoveryGaps = Readonly<Record<'lost' | 'incomplete', readonly Listing[]>>;

export interface HostRecoveryOptions extends Pick<RecoveryTarget, 'clock' | 'rng'> {
  /** Is called before anything is written. It throws to prevent the recovery. */
  readonly review?: ((gaps: RecoveryGaps) => void) | undefined;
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
  { clock = systemClock, rng = { next: Math.random }, review }: HostRecoveryOptions,
): Promise<Recovery> {
  // A fault that matters also fails the next read or write.
  const ignore = (): void => undefined;
  const ports = { timers: clock, report: ignore, corrupt: ignore, needsSnapshot: ignore };
  const shared = await storage.open({ ...ports, createStorageId: () => drawStorageId(rng) });
  const withLog = async <Result>(group: GroupNumber, use: (log: RecoveringLog) => Promise<Result>): Promise<Result> => {
    await using log = await RecoveringLog.open({ storage: shared.storageOf(group), clock, rng }, owner);
    return await use(log);
  };
  try {
    const listings = await withLog(0, (log) => readListings(log, clock));
    const outcomes = new Map<Listing, RecoveryOutcome>();
    const visitCopies = (action?: (log: RecoveringLog) => Promise<unknown>): Promise<void> =>
      forEachAtOnce(listings, COPIES_AT_ONCE, async (listing) => {
        const visit = async (log: RecoveringLog): Promise<RecoveryOutcome> => {
          const outcome = new SurvivingCopy(owner.id, await log.readContent()).judge();
          if (outcome !== 'lost') await action?.(log);
          return outcome;
        };
        const { number } = listing;
        outcomes.set(listing, shared.has(number) ? await withLog(number, visit).catch(lostIfDamaged) : 'lost');
      });
    const withOutcome = (outcome: RecoveryOutcome): readonly Listing[] =>
      listings.filter((listing) => outcomes.get(listing) === outcome);
    if (review !== undefined) {
      await visitCopies();
      review({ lost: withOutcome('lost'), incomplete: withOutcome('incomplete') });
    }
    const { lastIndex, formerMembers } = await withLog(0, (log) => log.force());
    await visitCopies((log) => log.force());
    const lost = withOutcome('lost');
    const kept = listings.filter((listing) => outcomes.get(listing) !== 'lost');
    const command = { op: 'recover', id: owner.id, lost: lost.map(({ number }) => number) } as const;
    const recovery = await withLog(0, (log) => log.force((index) => payloadOf(command, drawStorageId(rng), index)));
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
async function readListings(log: RecoveringLog, clock: Clock): Promise<readonly Listing[]> {
  const machine = new CatalogueMachine();
  const state = new ReplicatedState(machine, jsonCodec<CatalogueCommand>(), () => undefined);
  const { log: view, snapshotIndex } = await log.readContent();
  const last = (view.positions.at(-1) ?? view.base).index;
  await withSnapshot(snapshotStreamsOf(log.stored), (snapshot) => state.restore(decodeState(clock, snapshot.read())));
  const pending: LogEntry[] = [];
  for (let from = snapshotIndex + 1; from <= last; ) {
    for (const entry of await log.stored.read({ from, maxBytes: READ_BYTES })) {
      from = entry.index + 1;
      pending.push(entry);
      if (!isRecoveryEntry(entry)) for (const each of pending.splice(0)) state.apply(each, () => false).next();
    }
  }
  return [...machine.listings.values()];
}

/** Any other error may pass, and must not cost a group. */
function lostIfDamaged(error: unknown): RecoveryOutcome {
  if (error instanceof GraftError && error.code === 'LOG_CORRUPT') return 'lost';
  throw error;
}

function payloadOf(command: CatalogueCommand, origin: number, appliedIndex: LogIndex): Uint8Array | undefined {
  const commands = [jsonCodec<CatalogueCommand>().encode(command)];
  return encodeCommandBatches([{ origin, serial: 1, appliedIndex, timeMs: 0, commands }], 0)[0];
}

function namesOf(listings: readonly Listing[]): readonly string[] {
  return listings.map(({ name }) => name).sort();
}

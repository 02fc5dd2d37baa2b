import { clusterIdOf, rosterOf } from '../../../../src/replica/core/membership/roster.ts';
import type { Acknowledgement, AppendRequest } from '../../../../src/replica/core/replication/messages.ts';
import type { HardState, LogEntry, LogRecord, LogStorage, SeatList, StoredLog } from '../../../../src/replica/index.ts';
import type { Broken } from './replica-invariants.ts';

/** An open log, and the writes that it was given. */
export interface WatchedLog {
  readonly id: string;
  readonly log: StoredLog;
  hardState: HardState;
  /** The configuration beside the entries. */
  saved: SeatList | undefined;
  /** The entries that have a configuration. */
  lists: readonly LogEntry[];
  /** The writes under way that remove entries, each with the first entry that goes. */
  cuts: { readonly write: number; readonly from: number }[];
}

/** A configuration as its leader appends it. */
export interface AppendedList {
  readonly by: WatchedLog;
  readonly before: SeatList;
  readonly after: SeatList;
  /** The last entry that each directory has acknowledged to this leader, by storage id. */
  readonly acknowledged: ReadonlyMap<number, number>;
}

/** Checks the rules of membership, beside a {@link LogWatch}. */
export interface ListListener {
  onAppended(change: AppendedList): void;
  /** A log is given a configuration in force to store beside its entries. */
  onSaved(list: SeatList): void;
}

/** The entries of one term. */
interface WatchedTerm {
  readonly leader: number;
  readonly firstIndex: number;
  lastIndex: number;
  /** The newest configuration of its leader. */
  list: SeatList;
  /** The last entry of this term that changes the members; `firstIndex` if none does. */
  listIndex: number;
  /** The last entry of this term that its leader may have committed; 0 if there is none. */
  committable: number;
  /** The last entry that each directory has acknowledged in this term. */
  readonly acknowledged: Map<number, number>;
  /** The same, but only while it knew that it is a voter. Format 1 counts nothing else (rule 22). */
  readonly acknowledgedAsVoter: Map<number, number>;
}

/**
 * Compares what replicas say with what they have written. Clients would see most such faults only after one more fault at
 * the right moment, which takes far more worlds.
 */
export class LogWatch {
  listener: ListListener | undefined;
  /** Hears each entry once, as its leader appends it. */
  onAppended: ((entry: LogEntry) => void) | undefined;
  readonly #broken: Broken;
  /** By storage id. */
  readonly #logs = new Map<number, WatchedLog>();
  readonly #terms = new Map<number, WatchedTerm>();
  /** The storage ids of the directories that have written down a list in force with themselves in it. */
  readonly #seated = new Set<number>();
  /** By cluster id. */
  readonly #committable = new Map<number, number>();

  constructor(broken: Broken) {
    this.#broken = broken;
  }

  /** The directory that a machine has opened last. */
  logOf(id: string): WatchedLog | undefined {
    return [...this.#logs.values()].findLast((watched) => watched.id === id);
  }

  /** Returns a storage that does the same, and shows each write to this watch. */
  watching(id: string, storage: LogStorage): LogStorage {
    return {
      format: storage.format,
      open: async (ports) => {
        const log = await storage.open({
          ...ports,
          written: (upTo) => {
            watched.cuts = watched.cuts.filter(({ write }) => write > upTo);
            ports.written(upTo);
          },
        });
        const watched: WatchedLog = { id, log, hardState: log.hardState, saved: log.voters, lists: [], cuts: [] };
        this.#logs.set(log.storageId, watched);
        const [read, write] = [log.read.bind(log), log.write.bind(log)];
        // A replica reads all entries before its first write. A read for applying them may end after that write.
        log.read = async (range) => {
          const entries = await read(range);
          const lists = entries.filter(({ voters }) => voters !== undefined);
          if (log.read !== read)
            watched.lists = [...watched.lists, ...lists].sort((one, other) => one.index - other.index);
          return entries;
        };
        log.write = (number, records) => {
          log.read = read;
          for (const record of records) this.#onRecord(watched, number, record);
          write(number, records);
        };
        return log;
      },
    };
  }

  /** Takes in an acknowledgement as it leaves. */
  onAcknowledgement({ voter, storageId, term, matchIndex }: Acknowledgement): void {
    const watched = this.#logs.get(storageId);
    const led = this.#terms.get(term);
    if (watched === undefined || led === undefined) return;
    const { log, cuts } = watched;
    const durable = Math.max(log.snapshot?.index ?? 0, Math.min(log.nextIndex, ...cuts.map(({ from }) => from)) - 1);
    if (matchIndex > durable) {
      this.#broken(
        'durable before acknowledged',
        `${voter} acknowledges entry ${matchIndex}, and has ${durable} on disk`,
      );
    }
    for (const indexes of [led.acknowledged, ...(this.#seated.has(storageId) ? [led.acknowledgedAsVoter] : [])]) {
      indexes.set(storageId, Math.max(matchIndex, indexes.get(storageId) ?? 0));
    }
    this.#count(led);
  }

  /** Takes in a request as it leaves. */
  onRequest({ leader, commitIndex, clusterId = 0 }: AppendRequest): void {
    const committable = this.#committable.get(clusterId) ?? 0;
    if (commitIndex <= committable) return;
    const text = `no quorum has acknowledged an entry after ${committable} in the term of that entry`;
    this.#broken('committed by a quorum', `${leader} has committed entry ${commitIndex}, and ${text}`);
  }

  /** Finds the last entry that a quorum of the leader's newest configuration has. */
  #count(led: WatchedTerm): void {
    const { list, leader } = led;
    const acknowledged = list.roster === undefined ? led.acknowledgedAsVoter : led.acknowledged;
    const indexes = list.seats.map(({ storageId }) =>
      storageId === leader ? led.lastIndex : (acknowledged.get(storageId) ?? 0),
    );
    const index = indexes.sort((one, other) => other - one)[Math.floor(indexes.length / 2)] ?? 0;
    if (index < led.firstIndex) return;
    led.committable = Math.max(led.committable, index);
    this.#committable.set(clusterIdOf(list), Math.max(this.#committable.get(clusterIdOf(list)) ?? 0, index));
  }

  #onRecord(watched: WatchedLog, write: number, record: LogRecord): void {
    if (record.kind === 'entry') this.#onEntry(watched, record);
    else if (record.kind === 'hardState') watched.hardState = record;
    else if (record.kind !== 'voters') {
      const from = record.kind === 'truncate' ? record.from : 1;
      watched.cuts.push({ write, from });
      watched.lists = watched.lists.filter(({ index }) => index < from);
    } else if (record.isInForce) {
      const { storageId } = watched.log;
      watched.saved = record;
      if (record.seats.some((seat) => seat.storageId === storageId)) this.#seated.add(storageId);
      this.listener?.onSaved(record);
    }
  }

  #onEntry(watched: WatchedLog, entry: LogEntry): void {
    const { id, hardState, saved, log } = watched;
    const { term, index, voters } = entry;
    if (term > hardState.term) {
      this.#broken('term before entries', `${id} writes an entry of term ${term} into a log of term ${hardState.term}`);
    }
    const inLog = watched.lists.at(-1)?.voters;
    const list = inLog !== undefined && inLog.version > (saved?.version ?? 0) ? inLog : saved;
    if (voters !== undefined) watched.lists = [...watched.lists, entry];
    // The entry of a recovery has no leader.
    if (list === undefined || (voters !== undefined && rosterOf(voters).recoveredAtMs === term)) return;
    const led = this.#terms.get(term) ?? {
      ...{ leader: log.storageId, list, firstIndex: index, listIndex: index, lastIndex: 0, committable: 0 },
      acknowledged: new Map<number, number>(),
      acknowledgedAsVoter: new Map<number, number>(),
    };
    // A leader writes each entry before any follower does.
    if (index <= led.lastIndex) return;
    this.#terms.set(term, led);
    led.lastIndex = index;
    this.onAppended?.(entry);
    if (hardState.term !== term || hardState.votedFor !== id) {
      this.#broken(
        'entries have a term that was won',
        `${id} appends entry ${index} in term ${term}, and did not stand in it`,
      );
    }
    if (voters !== undefined) {
      if (led.committable < led.listIndex) {
        this.#broken(
          'one change at a time',
          `${id} changes the members before its entry ${led.listIndex} is committed`,
        );
      }
      this.listener?.onAppended({ by: watched, before: led.list, after: voters, acknowledged: led.acknowledged });
      led.listIndex = index;
      led.list = voters;
    }
    this.#count(led);
  }
}

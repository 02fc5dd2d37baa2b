import type { Acknowledgement, AppendRequest } from '../../../../src/core/replication/messages.js';
import type { HardState, LogEntry, LogRecord, LogStorage, StoredLog } from '../../../../src/replica/index.js';
import type { Broken } from './replica-invariants.js';

/** An open log, and the writes that it was given. */
interface WatchedLog {
  readonly id: string;
  readonly log: StoredLog;
  hardState: HardState;
  /** The writes under way that remove entries, each with the first entry that goes. */
  cuts: { readonly write: number; readonly from: number }[];
}

/** The entries of one term. */
interface WatchedTerm {
  readonly firstIndex: number;
  lastIndex: number;
  /** The last entry of this term that changes the voters; `firstIndex` if none does. */
  listIndex: number;
  /** The last entry of this term that its leader may have committed; 0 if there is none. */
  committable: number;
  /** The last entry that each follower has acknowledged in this term. */
  readonly acknowledged: Map<string, number>;
}

/**
 * Compares what replicas say with what they have written. Clients would see most such faults only after one more fault at
 * the right moment, which takes far more worlds.
 */
export class LogWatch {
  /** The number of followers that are a quorum together with their leader. */
  readonly #followers: number;
  readonly #broken: Broken;
  /** By storage id. */
  readonly #logs = new Map<number, WatchedLog>();
  readonly #terms = new Map<number, WatchedTerm>();
  /** The storage ids of the directories that have written down a list in force with themselves in it. */
  readonly #seated = new Set<number>();
  #committable = 0;

  constructor(voters: number, broken: Broken) {
    this.#followers = Math.floor(voters / 2);
    this.#broken = broken;
  }

  /** Returns a storage that does the same, and shows each write to this watch. */
  watching(id: string, storage: LogStorage): LogStorage {
    return {
      open: async (ports) => {
        const log = await storage.open({
          ...ports,
          written: (upTo) => {
            watched.cuts = watched.cuts.filter(({ write }) => write > upTo);
            ports.written(upTo);
          },
        });
        const watched: WatchedLog = { id, log, hardState: log.hardState, cuts: [] };
        this.#logs.set(log.storageId, watched);
        const write = log.write.bind(log);
        log.write = (number, records) => {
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
    if (!this.#seated.has(storageId) || matchIndex <= (led.acknowledged.get(voter) ?? led.firstIndex - 1)) return;
    led.acknowledged.set(voter, matchIndex);
    led.committable = [...led.acknowledged.values()].sort((one, other) => other - one)[this.#followers - 1] ?? 0;
    this.#committable = Math.max(this.#committable, led.committable);
  }

  /** Takes in a request as it leaves. */
  onRequest({ leader, commitIndex }: AppendRequest): void {
    if (commitIndex <= this.#committable) return;
    const text = `no quorum has acknowledged an entry after ${this.#committable} in the term of that entry`;
    this.#broken('committed by a quorum', `${leader} has committed entry ${commitIndex}, and ${text}`);
  }

  #onRecord(watched: WatchedLog, write: number, record: LogRecord): void {
    if (record.kind === 'entry') this.#onEntry(watched, record);
    else if (record.kind === 'hardState') watched.hardState = record;
    else if (record.kind === 'truncate') watched.cuts.push({ write, from: record.from });
    else if (record.kind === 'restart') watched.cuts.push({ write, from: 1 });
    else if (record.isInForce && record.seats.some(({ storageId }) => storageId === watched.log.storageId)) {
      this.#seated.add(watched.log.storageId);
    }
  }

  #onEntry({ id, hardState }: WatchedLog, { term, index, voters }: LogEntry): void {
    if (term > hardState.term) {
      this.#broken('term before entries', `${id} writes an entry of term ${term} into a log of term ${hardState.term}`);
    }
    const led = this.#terms.get(term) ?? {
      ...{ firstIndex: index, listIndex: index, lastIndex: 0, committable: 0 },
      acknowledged: new Map<string, number>(),
    };
    // A leader writes each entry before any follower does.
    if (index <= led.lastIndex) return;
    this.#terms.set(term, led);
    led.lastIndex = index;
    if (hardState.term !== term || hardState.votedFor !== id) {
      this.#broken(
        'entries have a term that was won',
        `${id} appends entry ${index} in term ${term}, and did not stand in it`,
      );
    }
    if (voters === undefined) return;
    if (led.committable < led.listIndex) {
      this.#broken('one seat at a time', `${id} changes the voters before its entry ${led.listIndex} is committed`);
    }
    led.listIndex = index;
  }
}

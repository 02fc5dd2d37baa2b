import { forEachAtOnce } from '../../runtime/concurrency.ts';
import { untilAborted } from '../../runtime/timeouts.ts';
import type { ObservedBucket } from '../buckets/bucket-driver.ts';
import { type ElectionName, isElectionName, type PoolName, type Session } from '../core/ids.ts';
import { ORPHANED_FOR_MS } from '../core/orphans.ts';
import { decodeElectionRecord, decodeSessionRecord, electionKey, sessionKey } from '../wire/bucket-json.ts';

/** The keys of elections stay forever, so a service that generates names can have any number of them. */
const MAX_READ = 2_000;
const READS_AT_ONCE = 32;

/** An election whose last leader has neither released it nor closed. It is orphaned if that leader is dead. */
export interface UnreleasedElection {
  readonly election: ElectionName;
  readonly session: Session;
}

/** Searches a pool's keys for the elections that a dead leader has left behind. */
export class BucketOrphans {
  readonly #bucket: Pick<ObservedBucket, 'keys' | 'get'>;
  readonly #pool: PoolName;
  /** The keys of retired elections, so that a client that polls reads each only once. */
  #retired = new Set<string>();

  constructor(bucket: Pick<ObservedBucket, 'keys' | 'get'>, pool: PoolName) {
    this.#bucket = bucket;
    this.#pool = pool;
  }

  /** Call it when a key is written, or without a key if writes may have been missed. */
  invalidate(key?: string): void {
    if (key === undefined) this.#retired.clear();
    else this.#retired.delete(key);
  }

  /**
   * Resolves with `undefined` if a request fails.
   * @param active the elections that are known to have a candidate.
   */
  async find(
    active: ReadonlySet<ElectionName>,
    signal: AbortSignal,
  ): Promise<readonly UnreleasedElection[] | undefined> {
    const prefix = `${this.#pool}.${electionKey('' as ElectionName)}`;
    const names = await untilAborted(this.#bucket.keys(prefix), signal);
    if (names === undefined) return undefined;
    const unused = names
      .filter(isElectionName)
      .filter((election) => !active.has(election))
      // Generated names tend to be longer than those of permanent jobs.
      .sort((one, other) => one.length - other.length)
      .slice(0, MAX_READ);
    this.#retired = new Set(unused.map((election) => prefix + election).filter((key) => this.#retired.has(key)));
    const found: UnreleasedElection[] = [];
    const sessions = new Map<Session, Promise<boolean>>();
    let hasFailed = false;
    const get = async (key: string) => {
      const entry = await this.#bucket.get(key);
      hasFailed ||= entry === undefined;
      return entry;
    };
    const isUnclosed = async (session: Session): Promise<boolean> => {
      const { value, writtenMs = 0 } = (await get(`${this.#pool}.${sessionKey(session)}`)) ?? {};
      return decodeSessionRecord(value)?.isUnclosed === true && Date.now() < writtenMs + ORPHANED_FOR_MS;
    };
    await forEachAtOnce(unused, READS_AT_ONCE, async (election) => {
      const key = prefix + election;
      if (hasFailed || signal.aborted || this.#retired.has(key)) return;
      // Added before the read, so that a write during it invalidates the result.
      this.#retired.add(key);
      const record = decodeElectionRecord((await get(key))?.value);
      const session = record?.isFree === false ? record.session : undefined;
      if (session !== undefined && !sessions.has(session)) sessions.set(session, isUnclosed(session));
      const isUnreleased = session !== undefined && (await sessions.get(session)) === true;
      if (isUnreleased) found.push({ election, session });
      if (isUnreleased || hasFailed) this.#retired.delete(key);
    });
    return hasFailed ? undefined : found;
  }
}

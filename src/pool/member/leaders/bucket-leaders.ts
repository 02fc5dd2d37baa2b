import { GraftError } from '../../../base/errors.ts';
import type { Clock, Timers } from '../../../runtime/clock.ts';
import type { BucketReply } from '../../buckets/bucket-driver.ts';
import type { BucketWords } from '../../core/bucket-words.ts';
import type { ElectionName, Session } from '../../core/ids.ts';
import type { ObservedWrite, SessionRecord } from '../../core/jetstream/records.ts';
import { decodeMetadata } from '../../core/profile.ts';
import { decodeElectionRecord, decodeSessionRecord, electionKey, sessionKey } from '../../wire/bucket-json.ts';
import { type FoundLeader, type LeaderSource, sendUntilAnswered } from './leader-source.ts';

/** Lookups must not delay this member's renewals. */
const MAX_IN_FLIGHT = 16;
/** A write is observed before the bucket applies it, so its key is read at two polls. */
const READS_PER_WRITE = 2;

export interface BucketLeadersDeps {
  readonly timers: Timers;
  readonly clock: Clock;
  readonly promiseMs: number;
  readonly words: BucketWords;
  readonly nextRequest: () => number;
  /** `key` is relative to the pool. */
  readonly read: (request: number, key: string) => void;
}

interface ReadElection {
  holder: Session | undefined;
  hasLeader: boolean;
  readMs: number;
  readsDue: number;
}

interface ReadSession {
  readonly record: SessionRecord | undefined;
  /** Until when the session counts as alive without a further renewal. */
  readonly aliveUntilMs: number;
}

/** Reads who leads from the bucket. Every member observes all writes, so it rereads only the keys that have changed. */
export class BucketLeaders implements LeaderSource {
  readonly pollMs = 100;
  readonly #deps: BucketLeadersDeps;
  readonly #elections = new Map<ElectionName, ReadElection>();
  readonly #sessions = new Map<Session, ReadSession>();
  readonly #pending = new Map<number, (value: Uint8Array | undefined) => void>();

  constructor(deps: BucketLeadersDeps) {
    this.#deps = deps;
  }

  async lookUp(elections: readonly ElectionName[]): Promise<ReadonlyMap<ElectionName, FoundLeader>> {
    const found = new Map<ElectionName, FoundLeader>();
    const sessionReads = new Map<Session, Promise<SessionRecord | undefined>>();
    const lookUpOne = async (election: ElectionName): Promise<void> => {
      const read = this.#elections.getOrInsert(election, {
        holder: undefined,
        hasLeader: false,
        readMs: 0,
        readsDue: 0,
      });
      read.readMs = this.#deps.clock.nowMs();
      const record = decodeElectionRecord(await this.#read(electionKey(election)));
      read.holder = record?.isFree === false ? record.session : undefined;
      read.hasLeader = false;
      if (record === undefined || record.isFree) return;
      const { member, session, term } = record;
      if (!sessionReads.has(session)) sessionReads.set(session, this.#liveSession(session));
      const live = await sessionReads.get(session);
      read.hasLeader = live !== undefined;
      if (live !== undefined) found.set(election, { member, session, term, metadata: decodeMetadata(live.metadata) });
    };
    for (let from = 0; from < elections.length; from += MAX_IN_FLIGHT) {
      await Promise.all(elections.slice(from, from + MAX_IN_FLIGHT).map(lookUpOne));
    }
    return found;
  }

  async outdated(followed: readonly ElectionName[]): Promise<readonly ElectionName[]> {
    this.#keepOnly(new Set(followed));
    const nowMs = this.#deps.clock.nowMs();
    const outdated: ElectionName[] = [];
    // One more key is reread at each poll, in case a write was lost without a reconnect.
    let audit = { election: undefined as ElectionName | undefined, readMs: nowMs - this.#deps.promiseMs };
    for (const [election, read] of this.#elections) {
      const isAlive = nowMs < (this.#sessions.get(read.holder ?? 0)?.aliveUntilMs ?? Number.NEGATIVE_INFINITY);
      if (read.readsDue > 0 || isAlive !== read.hasLeader) outdated.push(election);
      else if (read.readMs < audit.readMs) audit = { election, readMs: read.readMs };
      read.readsDue = Math.max(0, read.readsDue - 1);
    }
    return audit.election === undefined ? outdated : [...outdated, audit.election];
  }

  observe(write: ObservedWrite): void {
    if (write.kind === 'writeElection') {
      const read = this.#elections.get(write.election);
      if (read !== undefined) read.readsDue = READS_PER_WRITE;
    } else if (this.#sessions.has(write.session)) {
      this.#noteSession(write.session, write.record);
    }
  }

  /** Any key may have been written while this member was not subscribed. */
  invalidate(): void {
    for (const read of this.#elections.values()) read.readsDue ||= 1;
  }

  receive(request: number, reply: BucketReply): void {
    if (reply.kind === 'entry') this.#pending.get(request)?.(reply.value);
  }

  #keepOnly(followed: ReadonlySet<ElectionName>): void {
    for (const election of this.#elections.keys()) if (!followed.has(election)) this.#elections.delete(election);
    const holders = new Set([...this.#elections.values()].map(({ holder }) => holder));
    for (const session of this.#sessions.keys()) if (!holders.has(session)) this.#sessions.delete(session);
  }

  /** The key of a crashed member stays in the bucket, so a session is alive only while its renewals keep coming. */
  async #liveSession(session: Session): Promise<SessionRecord | undefined> {
    const ifAlive = (known: ReadSession | undefined) =>
      known !== undefined && this.#deps.clock.nowMs() < known.aliveUntilMs ? known.record : undefined;
    const live = ifAlive(this.#sessions.get(session));
    if (live !== undefined) return live;
    const record = decodeSessionRecord(await this.#read(sessionKey(session)));
    const known = this.#sessions.get(session)?.record;
    if (known === undefined || (record?.renewal ?? 0) > known.renewal) this.#noteSession(session, record);
    return ifAlive(this.#sessions.get(session));
  }

  #noteSession(session: Session, record: SessionRecord | undefined): void {
    const aliveUntilMs =
      record?.isOver === false ? this.#deps.clock.nowMs() + record.promiseMs : Number.NEGATIVE_INFINITY;
    this.#sessions.set(session, { record, aliveUntilMs });
  }

  async #read(key: string): Promise<Uint8Array | undefined> {
    const { timers, promiseMs, words, nextRequest, read } = this.#deps;
    const request = nextRequest();
    const answered = new Promise<Uint8Array | undefined>((resolve) => this.#pending.set(request, resolve));
    const isAnswered = await sendUntilAnswered(timers, promiseMs, { send: () => read(request, key), answered });
    this.#pending.delete(request);
    if (isAnswered) return await answered;
    const text = `${words.system} has not said who leads within ${promiseMs} ms: check graft status --pool ${words.flag}`;
    throw new GraftError('NO_ANSWER', text);
  }
}

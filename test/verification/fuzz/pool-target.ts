import { deepStrictEqual } from 'node:assert';
import { GraftError } from '../../../src/base/errors.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { parseElectionName, parsePoolName } from '../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../src/pool/core/member/member-rules.ts';
import type { PoolMessage } from '../../../src/pool/core/messages.ts';
import { parseVoterSettings } from '../../../src/pool/core/options.ts';
import { VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';
import { encodeRecords } from '../../../src/pool/storage/records.ts';
import type { ControlMessage } from '../../../src/pool/wire/codec.ts';
import { decodePoolMessage, encodePoolMessage } from '../../../src/pool/wire/codec.ts';
import { BATCH_BLOCK_BYTES, encodeBatch, encodeBatchFile, readBatches } from '../../../src/storage/wal/batch-file.ts';
import { mutateBytes } from './mutate-bytes.ts';
import type { Source } from './source.ts';
import type { OpenTarget, Target } from './target.ts';

const pool = parsePoolName('orders');
const election = parseElectionName('nightly.report');
const voter = parseNodeId('v1');
const list = { number: 7, seats: [{ voter, journal: 1 }] };

/** Well-formed, of every kind: what mutations begin with. */
const MESSAGES: readonly (PoolMessage | ControlMessage)[] = [
  {
    kind: 'frame',
    session: 3,
    member: parseNodeId('m1'),
    number: 2,
    epochs: [{ voter, epoch: 300 }],
    claims: [
      { election, kind: 'stands', term: 9 },
      { election: parseElectionName('b'), kind: 'leaves', term: 0 },
    ],
  },
  {
    kind: 'answer',
    voter,
    session: 3,
    frame: 1,
    epoch: 300,
    list,
    promiseMs: 500,
    idleMs: 300,
    stances: [{ election, kind: 'standsBy', term: 9 }],
  },
  { kind: 'invitation', voter, session: 3, elections: [{ election, term: 8 }] },
  { kind: 'introduction', voter: parseNodeId('v2'), journal: 2, createdMs: 7, list, hasBegun: true },
  { kind: 'listRequest', round: { number: 3, proposer: 77 }, list, next: { ...list, number: 90_000 } },
  {
    ...{ kind: 'listReply', to: 77, voter, journal: 1, round: { number: 3, proposer: 77 }, list },
    ...{ accepted: { round: 3, list }, greatestTerm: 9, promiseMs: 500 },
  },
  { kind: 'question', asker: 5 },
  {
    ...{ kind: 'report', asker: 5, voter, version: '1.0.0', voters: [voter], hasBegun: true, waitsFor: [] },
    ...{ listNumber: 7, membership: 'listed' },
    ...{ votes: true, inStepMs: 9, promiseMs: 500 },
    pools: [
      {
        ...{ pool, memberCount: 2, electionCount: 1, ledCount: 1 },
        elections: [{ election, term: 9, leader: { member: parseNodeId('m1'), session: 3, promiseLeftMs: 400 } }],
        spreads: [{ group: parseElectionName('shard'), shards: 3, holders: [{ member: voter, session: 3, led: 2 }] }],
      },
    ],
  },
  { kind: 'stepDown', election },
];

/** Whatever members, voters and disks bring: a message or records that are taken, or a refusal with its code. */
export const poolTarget: Target = {
  name: 'pool',
  purpose: 'what members and voters of pools say, handed on to both, and the journal of a voter',
  inspectEvery: 5_000,
  open: async () => new OpenPool(),
};

class OpenPool implements OpenTarget {
  readonly #voter: VoterRules;
  readonly #member = new MemberRules({
    settings: { name: parseNodeId('m1'), maxClockDrift: 0.05 },
    session: 3,
    rng: { next: () => 0.5 },
  });
  #nowMs = 0;

  constructor() {
    const settings = parseVoterSettings({ id: 'v1', voters: ['v1'], maxSessions: 100, maxElections: 100 });
    const durable = new VoterDurableState({ id: 1, createdMs: 7 });
    durable.apply({ kind: 'list', list });
    durable.apply({ kind: 'begun' });
    this.#voter = new VoterRules({ settings, incarnation: 1, durable });
    this.#voter.handle({ kind: 'start', nowMs: 0 });
    this.#member.handle({ kind: 'start', nowMs: 0, wallMs: 0 });
    this.#member.handle({ kind: 'join', election, nowMs: 0, wallMs: 0 });
  }

  feed(source: Source): string {
    return source.chance(0.3) ? this.#readJournal(source) : this.#hear(source);
  }

  inspect(): void {}

  async [Symbol.asyncDispose](): Promise<void> {}

  #hear(source: Source): string {
    const bytes = source.chance(0.1)
      ? source.bytes(source.size(4_096))
      : mutateBytes(encodePoolMessage(source.pick(MESSAGES)), source);
    return unlessMalformed(() => {
      const message = decodePoolMessage(bytes);
      deepStrictEqual(decodePoolMessage(encodePoolMessage(message)), message);
      this.#handOn(message, source);
    });
  }

  /** Time goes on as well, so that what strangers have made the two remember is forgotten. */
  #handOn(message: PoolMessage | ControlMessage, source: Source): void {
    this.#nowMs += source.size(10_000);
    const at = { nowMs: this.#nowMs, wallMs: this.#nowMs };
    if (message.kind === 'frame') this.#voter.handle({ kind: 'frame', pool, frame: message, ...at });
    if (message.kind === 'introduction') this.#voter.handle({ kind: 'introduction', introduction: message, ...at });
    if (message.kind === 'listRequest' || message.kind === 'listReply') {
      this.#voter.handle({ kind: 'listMessage', message, ...at });
    }
    if (message.kind === 'answer') this.#member.handle({ kind: 'answer', answer: message, ...at });
    if (message.kind === 'invitation') this.#member.handle({ kind: 'invitation', invitation: message, ...at });
    this.#voter.handle({ kind: 'deadline', ...at });
    this.#member.handle({ kind: 'deadline', ...at });
  }

  #readJournal(source: Source): string {
    const header = { id: 1, createdMs: 7 };
    const first = encodeRecords({ header, records: [{ kind: 'list', list }, { kind: 'begun' }] });
    const next = encodeRecords({ header: undefined, records: [{ kind: 'vote', pool, election, term: 9, session: 3 }] });
    const { bytes, fileBlocks, firstBlocks, seed } = encodeBatchFile(first, 3 * BATCH_BLOCK_BYTES);
    bytes.set(encodeBatch({ number: 1, fileBlocks, seed }, next), firstBlocks * BATCH_BLOCK_BYTES);
    const { batches, corruption } = readBatches(mutateBytes(bytes, source));
    if (corruption !== undefined) return 'LOG_CORRUPT';
    // Damage to the last batch cannot be told from a write that a crash has cut short.
    if (!batches[0]?.payload.every((byte, at) => byte === first[at])) throw new Error('a damaged journal was taken');
    return 'taken';
  }
}

function unlessMalformed(take: () => void): string {
  try {
    take();
    return 'taken';
  } catch (error) {
    if (error instanceof GraftError && error.code === 'MALFORMED_MESSAGE') return error.code;
    throw error;
  }
}

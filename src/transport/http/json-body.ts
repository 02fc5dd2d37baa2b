import { GraftError } from '../../base/errors.ts';
import { isRecord, type JsonObject } from '../../base/json.ts';
import type { Message, MessageKind, Term } from '../../base/messages.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { MAX_PAYLOAD_BYTES } from '../../election/wire/codec.ts';
import { readId, readInteger, readPriority, readTerm, refuse } from '../../wire/fields.ts';

/** Enough for the longest protobuf body with its position in base64. */
export const MAX_JSON_BYTES = 98_304;

/**
 * Encodes `message` readably. `node_id` is the sender, or `leader_id` if it is the leader. Default values are written
 * too, so that the traffic shows everything.
 */
export function encodeJson(message: Message): string {
  return JSON.stringify({ ...toFields(message), cluster_id: message.clusterId });
}

function toFields(message: Message): JsonObject {
  const { term } = message;
  if (message.kind === 'timeoutNow') return { term, leader_id: message.leader };
  const { incarnation } = message;
  if (message.kind === 'presence') {
    const { voter, heard, host, pid } = message;
    return { presence: true, term, node_id: voter, incarnation, heard, host, pid };
  }
  const { round } = message;
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest': {
      const position = message.position && Buffer.from(message.position).toString('base64');
      const vote = message.kind === 'voteRequest' && { transfer_term: message.transferTerm, stand_by: message.standBy };
      return { term, node_id: message.candidate, position, ...vote, round, incarnation };
    }
    case 'voteResponse':
      return {
        term,
        node_id: message.voter,
        granted: message.granted,
        stands_by: message.standsBy,
        grant_ms: message.grantMs,
        pre_vote: message.preVote,
        round,
        incarnation,
        retry_after_ms: message.retryAfterMs,
        least_term: message.leastTerm,
      };
    case 'heartbeat':
      return { term, leader_id: message.leader, heir_id: message.heir, round, incarnation, format: message.format };
    case 'heartbeatResponse': {
      const { voter, priority, newLog, storageId, grantMs } = message;
      return {
        term,
        node_id: voter,
        round,
        incarnation,
        priority,
        new_log: newLog,
        storage_id: storageId,
        grant_ms: grantMs,
      };
    }
  }
}

/**
 * Decodes the message in `text`, which arrived on the route of `kind`. An absent field has its default, and unknown
 * fields are skipped, as in protobuf.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, by the rules of the protobuf codec.
 */
export function decodeJson(kind: MessageKind, text: string): Message {
  const fields = new Fields(kind, text);
  const message = fromFields(kind, fields);
  const clusterId = fields.integer('cluster_id');
  return clusterId === 0 ? message : { ...message, clusterId };
}

function fromFields(kind: MessageKind, fields: Fields): Message {
  if (kind === 'timeoutNow') return { kind, term: fields.term(), leader: fields.id('leader_id') };
  const incarnation = fields.integer('incarnation');
  if (kind === 'presence' || (kind === 'voteResponse' && fields.flag('presence'))) {
    return {
      kind: 'presence',
      term: fields.integer('term'),
      voter: fields.id('node_id'),
      incarnation,
      heard: fields.integer('heard'),
      host: fields.text('host') || undefined,
      pid: fields.integer('pid') || undefined,
    };
  }
  const round = fields.integer('round');
  switch (kind) {
    case 'voteRequest':
    case 'preVoteRequest': {
      const [term, candidate, position] = [fields.term(), fields.id('node_id'), fields.position()];
      if (kind === 'preVoteRequest') return { kind, term, candidate, position, incarnation, round };
      const [transferTerm, standBy] = [fields.integer('transfer_term'), fields.flag('stand_by')];
      return { kind, term, candidate, position, transferTerm, standBy, incarnation, round };
    }
    case 'voteResponse': {
      const granted = fields.flag('granted');
      return {
        kind,
        preVote: fields.flag('pre_vote'),
        // A new node rejects in term 0. A grant has a term of at least 1.
        term: granted ? fields.term() : fields.integer('term'),
        granted,
        standsBy: fields.flag('stands_by'),
        ...fields.grant(),
        voter: fields.id('node_id'),
        incarnation,
        round,
        retryAfterMs: fields.integer('retry_after_ms'),
        leastTerm: fields.integer('least_term'),
      };
    }
    case 'heartbeat': {
      const [term, leader] = [fields.term(), fields.id('leader_id')];
      const format = fields.integer('format');
      return {
        kind,
        term,
        leader,
        round,
        heir: fields.optionalId('heir_id'),
        incarnation,
        ...(format !== 0 && { format }),
      };
    }
    case 'heartbeatResponse':
      return {
        kind,
        term: fields.integer('term'),
        voter: fields.id('node_id'),
        round,
        incarnation,
        priority: readPriority(kind, fields.integer('priority')),
        newLog: fields.flag('new_log'),
        ...(fields.integer('storage_id') !== 0 && { storageId: fields.integer('storage_id') }),
        ...fields.grant(),
      };
  }
}

/** Reads the fields of one body by the rules of the protobuf codec, whose errors name the field and its value. */
class Fields {
  readonly #kind: MessageKind;
  readonly #values: JsonObject;

  constructor(kind: MessageKind, text: string) {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (cause) {
      throw new GraftError('MALFORMED_MESSAGE', `malformed ${kind}: its body is not JSON`, { cause });
    }
    this.#kind = kind;
    this.#values = isRecord(value) ? value : refuse(kind, 'the body', value, 'a JSON object');
  }

  term(): Term {
    return readTerm(this.#kind, this.integer('term'));
  }

  /** Rejects unsafe integers: JSON.parse rounds them, so the value may differ from the one sent. */
  integer(name: string): number {
    const value = this.#values[name] ?? 0;
    const isNatural = typeof value === 'number' && value >= 0 && !Object.is(value, -0);
    if (!isNatural) return refuse(this.#kind, name, Object.is(value, -0) ? '-0' : value, 'a safe integer from 0');
    return readInteger(this.#kind, name, value);
  }

  flag(name: string): boolean {
    const value = this.#values[name] ?? false;
    return typeof value === 'boolean' ? value : refuse(this.#kind, name, value, 'true or false');
  }

  text(name: string): string {
    const value = this.#values[name] ?? '';
    return typeof value === 'string' ? value : refuse(this.#kind, name, value, 'a string');
  }

  id(name: string): NodeId {
    const value = this.#values[name];
    return typeof value === 'string' ? readId(this.#kind, name, value) : refuse(this.#kind, name, value, 'an id');
  }

  optionalId(name: string): NodeId | undefined {
    const value = this.#values[name] ?? undefined;
    return value === undefined || value === '' ? undefined : this.id(name);
  }

  grant(): { readonly grantMs: number } | undefined {
    const grantMs = this.integer('grant_ms');
    return grantMs === 0 ? undefined : { grantMs };
  }

  /** Empty bytes count as absent, as in protobuf. */
  position(): Uint8Array | undefined {
    const value = this.#values['position'] ?? '';
    if (typeof value !== 'string' || !/^[A-Za-z0-9+/]*={0,2}$/.test(value)) {
      return refuse(this.#kind, 'position', typeof value === 'string' ? describe(value) : value, 'base64');
    }
    const bytes = Buffer.from(value, 'base64');
    if (bytes.length > MAX_PAYLOAD_BYTES) {
      return refuse(this.#kind, 'position length', bytes.length, `${MAX_PAYLOAD_BYTES} bytes at most`);
    }
    return bytes.length === 0 ? undefined : new Uint8Array(bytes);
  }
}

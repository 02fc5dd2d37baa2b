import { GraftError } from '../../base/errors.js';
import type { Message, MessageKind, Presence, Term } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { MAX_PAYLOAD_BYTES } from '../../wire/election/codec.js';
import { readId, readInteger, readPriority, readTerm, refuse } from '../../wire/fields.js';

/**
 * The longest JSON body that is read, in bytes. It has room for the longest protobuf body with its position in base64.
 */
export const MAX_JSON_BYTES = 98_304;

/**
 * Encodes `message` in a form that people can read. `node_id` is the sender, or `leader_id` if it is the leader. Fields
 * with their default value are written too, so that somebody who looks at the traffic sees everything.
 */
export function encodeJson(message: Message): string {
  return JSON.stringify(toFields(message));
}

function toFields(message: Message): Record<string, unknown> {
  const { term } = message;
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest':
      return {
        term,
        node_id: message.candidate,
        position: message.position && Buffer.from(message.position).toString('base64'),
        ...(message.kind === 'voteRequest' && {
          transfer_term: message.transferTerm,
          stand_by: message.standBy,
        }),
        round: message.round,
        incarnation: message.incarnation,
      };
    case 'voteResponse':
      return {
        term,
        node_id: message.voter,
        granted: message.granted,
        stands_by: message.standsBy,
        pre_vote: message.preVote,
        round: message.round,
        incarnation: message.incarnation,
        retry_after_ms: message.retryAfterMs,
        least_term: message.leastTerm,
      };
    case 'presence':
      return {
        presence: true,
        term,
        node_id: message.voter,
        incarnation: message.incarnation,
        heard: message.heard,
        host: message.host,
        pid: message.pid,
      };
    case 'heartbeat':
      return {
        term,
        leader_id: message.leader,
        heir_id: message.heir,
        round: message.round,
        incarnation: message.incarnation,
      };
    case 'heartbeatResponse':
      return {
        term,
        node_id: message.voter,
        round: message.round,
        incarnation: message.incarnation,
        priority: message.priority,
        new_log: message.newLog,
        storage_id: message.storageId,
      };
    case 'timeoutNow':
      return { term, leader_id: message.leader };
  }
}

/**
 * Decodes the message in `text`, which arrived on the route of `kind`. An absent field has its default, and unknown
 * fields are skipped, as in protobuf.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, by the rules of the protobuf codec.
 */
export function decodeJson(kind: MessageKind, text: string): Message {
  const fields = new Fields(kind, parse(kind, text));
  switch (kind) {
    case 'voteRequest':
      return {
        kind,
        term: fields.term(),
        candidate: fields.id('node_id'),
        position: fields.position(),
        transferTerm: fields.integer('transfer_term'),
        standBy: fields.flag('stand_by'),
        incarnation: fields.integer('incarnation'),
        round: fields.integer('round'),
      };
    case 'preVoteRequest':
      return {
        kind,
        term: fields.term(),
        candidate: fields.id('node_id'),
        position: fields.position(),
        incarnation: fields.integer('incarnation'),
        round: fields.integer('round'),
      };
    case 'presence':
      return readPresence(fields);
    case 'voteResponse': {
      if (fields.flag('presence')) return readPresence(fields);
      const granted = fields.flag('granted');
      return {
        kind,
        preVote: fields.flag('pre_vote'),
        // The term is 0 in a refusal of a new node. A grant has a term of at least 1.
        term: granted ? fields.term() : fields.integer('term'),
        granted,
        standsBy: fields.flag('stands_by'),
        voter: fields.id('node_id'),
        incarnation: fields.integer('incarnation'),
        round: fields.integer('round'),
        retryAfterMs: fields.integer('retry_after_ms'),
        leastTerm: fields.integer('least_term'),
      };
    }
    case 'heartbeat':
      return {
        kind,
        term: fields.term(),
        leader: fields.id('leader_id'),
        round: fields.integer('round'),
        heir: fields.optionalId('heir_id'),
        incarnation: fields.integer('incarnation'),
      };
    case 'heartbeatResponse':
      return {
        kind,
        term: fields.integer('term'),
        voter: fields.id('node_id'),
        round: fields.integer('round'),
        incarnation: fields.integer('incarnation'),
        priority: readPriority(kind, fields.integer('priority')),
        newLog: fields.flag('new_log'),
        ...(fields.integer('storage_id') !== 0 && { storageId: fields.integer('storage_id') }),
      };
    case 'timeoutNow':
      return {
        kind,
        term: fields.term(),
        leader: fields.id('leader_id'),
      };
  }
}

function readPresence(fields: Fields): Presence {
  return {
    kind: 'presence',
    term: fields.integer('term'),
    voter: fields.id('node_id'),
    incarnation: fields.integer('incarnation'),
    heard: fields.integer('heard'),
    host: fields.text('host') || undefined,
    pid: fields.integer('pid') || undefined,
  };
}

function parse(kind: MessageKind, text: string): object {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    throw new GraftError('MALFORMED_MESSAGE', `malformed ${kind}: its body is not JSON`, { cause });
  }
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value;
  return refuse(kind, 'the body', value, 'a JSON object');
}

/** The fields of one body. Each method reads a field and checks its type. */
class Fields {
  readonly #kind: MessageKind;
  readonly #values: ReadonlyMap<string, unknown>;

  constructor(kind: MessageKind, object: object) {
    this.#kind = kind;
    // A map, so that no field is found in Object.prototype.
    this.#values = new Map(Object.entries(object));
  }

  term(): Term {
    return readTerm(this.#kind, this.integer('term'));
  }

  /**
   * Reads a safe integer from 0. Greater numbers are refused: JSON.parse rounds them, so they may stand for another
   * number.
   */
  integer(name: string): number {
    const value = this.#values.get(name) ?? 0;
    const isNatural = typeof value === 'number' && value >= 0 && !Object.is(value, -0);
    if (!isNatural) return refuse(this.#kind, name, Object.is(value, -0) ? '-0' : value, 'a safe integer from 0');
    return readInteger(this.#kind, name, value);
  }

  flag(name: string): boolean {
    const value = this.#values.get(name) ?? false;
    return typeof value === 'boolean' ? value : refuse(this.#kind, name, value, 'true or false');
  }

  /** Reads a string. An absent one is empty. */
  text(name: string): string {
    const value = this.#values.get(name) ?? '';
    return typeof value === 'string' ? value : refuse(this.#kind, name, value, 'a string');
  }

  id(name: string): NodeId {
    const value = this.#values.get(name);
    return typeof value === 'string' ? readId(this.#kind, name, value) : refuse(this.#kind, name, value, 'an id');
  }

  optionalId(name: string): NodeId | undefined {
    const value = this.#values.get(name) ?? undefined;
    return value === undefined || value === '' ? undefined : this.id(name);
  }

  /** Reads bytes in base64. No bytes count as absent, as in protobuf. */
  position(): Uint8Array | undefined {
    const value = this.#values.get('position') ?? '';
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

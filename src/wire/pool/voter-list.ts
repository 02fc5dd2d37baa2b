import type { VoterList } from '../../core/pool/messages.js';
import { readId, readInteger, refuse } from '../fields.js';
import type * as wire from './pool.pb.js';

/** Encodes a list of voters. Messages, reports and journals contain such lists. */
export function toVoterList({ number, seats, set = 0 }: VoterList): wire.VoterList {
  return { Number: number, Seats: seats.map(({ voter, journal }) => ({ Voter: voter, Journal: journal })), SetId: set };
}

/** Decodes a list of voters. */
export function fromVoterList(kind: string, list: wire.VoterList | undefined): VoterList {
  const { Number: number, Seats, SetId } = list ?? refuse(kind, 'List', undefined, 'a list of voters');
  const set = readInteger(kind, 'SetId', SetId);
  return {
    number: readCount(kind, 'Number', number),
    seats: Seats.map(({ Voter, Journal }) => ({
      voter: readId(kind, 'Voter', Voter),
      journal: readCount(kind, 'Journal', Journal),
    })),
    ...(set !== 0 && { set }),
  };
}

/** Reads a safe integer from 1. Numbers that are counted or drawn begin there, since 0 stands for none. */
export function readCount(kind: string, field: string, value: wire.Frame['Number']): number {
  const count = readInteger(kind, field, value);
  return count > 0 ? count : refuse(kind, field, count, 'a safe integer from 1');
}

import type { ClaimKind, StanceKind } from '../../core/pool/messages.js';
import type { VoterMembershipKind } from '../../core/pool/status.js';
import { refuse } from '../fields.js';

/** The numbers of the kinds in proto/pool.proto. The compiler checks that no kind is missing. */
export const CLAIM_NUMBERS: Readonly<Record<ClaimKind, number>> = { waits: 0, stands: 1, leads: 2, leaves: 3 };
export const STANCE_NUMBERS: Readonly<Record<StanceKind, number>> = {
  declines: 0,
  standsBy: 1,
  noted: 2,
  full: 3,
  termTooLow: 4,
};
export const MEMBERSHIP_NUMBERS: Readonly<Record<VoterMembershipKind, number>> = {
  meeting: 0,
  joining: 1,
  listed: 2,
  replaced: 3,
};

const CLAIM_KINDS = kindsOf(CLAIM_NUMBERS);
const STANCE_KINDS = kindsOf(STANCE_NUMBERS);
const MEMBERSHIP_KINDS = kindsOf(MEMBERSHIP_NUMBERS);

/** @throws GraftError `MALFORMED_MESSAGE` for an unknown kind. */
export function readClaimKind(value: number): ClaimKind {
  return CLAIM_KINDS.get(value) ?? refuse('frame', 'Kind of a claim', value, `0 to ${CLAIM_KINDS.size - 1}`);
}

/** @throws GraftError `MALFORMED_MESSAGE` for an unknown kind. */
export function readStanceKind(value: number): StanceKind {
  return STANCE_KINDS.get(value) ?? refuse('answer', 'Kind of a stance', value, `0 to ${STANCE_KINDS.size - 1}`);
}

/** @throws GraftError `MALFORMED_MESSAGE` for an unknown kind. */
export function readMembership(value: number): VoterMembershipKind {
  return MEMBERSHIP_KINDS.get(value) ?? refuse('report', 'Membership', value, `0 to ${MEMBERSHIP_KINDS.size - 1}`);
}

function kindsOf<Kind extends string>(numbers: Readonly<Record<Kind, number>>): ReadonlyMap<number, Kind> {
  const kinds = Object.keys(numbers) as Kind[];
  return new Map(kinds.map((kind) => [numbers[kind], kind]));
}

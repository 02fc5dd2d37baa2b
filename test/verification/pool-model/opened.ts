import type { MemberRules } from '../../../src/pool/core/member/member-rules.ts';
import type { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';

// Private names can be read, as the model loads the core with `#name` spelled `$name` (../model/open-names.ts).

/** Returns the newest frame that a voter has taken from each known session. */
export function heardBy(voter: VoterRules): ReadonlyMap<number, number> {
  const heard = new Map<number, number>();
  for (const pool of valuesOf(field(voter, '$pools'))) {
    for (const session of valuesOf(field(field(pool, '$sessions'), '$known'))) {
      heard.set(Number(field(session, 'session')), Number(field(session, 'newestFrame')));
    }
  }
  return heard;
}

/** Returns the newest frame that each voter has answered, in the order of the voters; empty before the first answer. */
export function answeredTo(member: MemberRules): readonly number[] {
  return valuesOf(field(field(member, 'voters'), '$links')).map((link) => Number(field(link, 'answered')));
}

/** Tells whether a member believes that it leads or stands in any election. */
export function isAsking(member: MemberRules): boolean {
  const kinds = valuesOf(field(field(member, '$participations'), '$all')).map((participation) =>
    field(participation, 'kind'),
  );
  return kinds.includes('leads') || kinds.includes('stands');
}

/** Tells whether the next frame of a member would have any claim. */
export function mustSend(member: MemberRules): boolean {
  const rule: unknown = Reflect.get(member, 'mustSend');
  if (typeof rule !== 'function') throw new Error('members have no rule mustSend: the core has changed');
  return valuesOf(field(field(member, '$participations'), '$all')).some(
    (participation) => rule.call(member, participation) === true,
  );
}

function valuesOf(value: unknown): readonly unknown[] {
  if (value instanceof Map) return [...value.values()];
  if (Array.isArray(value)) return value;
  throw new Error('neither a Map nor a list: the core has changed');
}

/** @throws Error when the core was not loaded with `?opened`, or when its fields have other names. */
function field(object: unknown, name: string): unknown {
  if (typeof object !== 'object' || object === null || !(name in object)) {
    throw new Error(`the core is sealed, or has no field ${name}`);
  }
  return Reflect.get(object, name);
}

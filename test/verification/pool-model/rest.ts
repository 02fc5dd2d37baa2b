import { passTimeFor } from '../model/instants.ts';
import type { Fields, IsShared } from '../model/object-graph.ts';
import { hasFields, objectsOf } from '../model/object-graph.ts';

/**
 * Removes differences that have no effect on the future (docs/internals/verification.md, "Model checking"). Time is 0 from now on.
 * Members that only wait never count as dead, and send no frames without a reason. An end that nothing waits for is
 * removed.
 *
 * Private names can be read, since the model loads the core with `#name` spelled `$name`.
 */
export function putToRest(place: object, leaseMs: number, isShared: IsShared): void {
  const objects = objectsOf(place, isShared);
  for (const object of objects) if (hasFields(object)) restFields(object);
  passTimeFor(objects, 0, leaseMs);
}

/** Recognizes each kind of object by one of its fields. Listing the fields is much faster than asking for absent ones. */
function restFields(fields: Fields): void {
  for (const key in fields) {
    // A session: its promise is about no election.
    if (key === 'granted') {
      fields['aliveUntilMs'] = Number.POSITIVE_INFINITY;
      fields['slowUntilMs'] = undefined;
      if (fields['granted'] instanceof Set && fields['granted'].size === 0) fields['promisedUntilMs'] = 0;
    }
    // An election: here any member may be invited at any time, so the order makes no difference.
    if (key === 'inviteMs') {
      fields['inviteMs'] = 0;
      fields['expiredMember'] = undefined;
      // The leader's token is only displayed.
      fields['token'] = 0;
      if (fields['turn'] === 'waits') fields['turn'] = 'due';
      if (fields['invited'] instanceof Set) fields['invited'].clear();
    }
    if (key === '$maxInvited') restFreeElections(fields);
    // The elections of a voter: the time until a new member gets shards is a length, and no instant.
    if (key === '$settleMs') fields['$settleMs'] = 0;
    // A voter: the time since which it is in step is only displayed.
    if (key === 'outOfStepMs') fields['outOfStepMs'] = 0;
    // A voter's pool: the count of changes only tells members when to look leaders up again.
    if (key === '$changes') fields['$changes'] = 0;
    // A participation: without a candidacy or a leadership, nothing can end.
    if (key === 'claimedIn' && fields['kind'] !== 'stands' && fields['kind'] !== 'leads') {
      fields['endMs'] = 0;
      fields['endWallMs'] = 0;
    }
    // A member: without shard groups, the frame that names them makes no difference. With one election it makes none
    // either whether a claim was said before, or is still listed though every voter knows it.
    if (key === '$groupsIn') {
      fields['$groupsIn'] = 0;
      fields['$claimsIn'] = 0;
      restClaims(fields, fields['$claims']);
    }
    // A member's choice of a voter set: the model has one set, so every answer counts whatever was heard before.
    if (key === '$bindsAtMs') {
      Object.assign(fields, { $followed: undefined, $last: undefined, $bindsAtMs: undefined, $isBound: false });
    }
    if (key === '$sets' && Array.isArray(fields['$sets'])) fields['$sets'] = [];
    // The schedule of frames: here, quick repetitions go on until the claim is acknowledged.
    if (key === '$urgentFrames') {
      fields['$idleMs'] = Number.POSITIVE_INFINITY;
      if (fields['$urgentFrames'] !== 0) fields['$urgentFrames'] = 1_000;
    }
  }
}

/** It is the turn of every free election, since any member may be invited at any time. */
function restFreeElections(free: Fields): void {
  const { $queue: queue, $waiting: waiting } = free;
  if (!Array.isArray(queue) || !(waiting instanceof Set)) {
    throw new Error('free elections are in no queue and no Set: the core has changed');
  }
  const due = new Set([...queue, ...waiting].filter(({ turn }) => turn !== 'taken'));
  waiting.clear();
  Object.assign(free, {
    $queue: [...due],
    $unsorted: 0,
    $due: due.size,
    $waitMs: Number.POSITIVE_INFINITY,
    $roundMs: 0,
    $slowUntilMs: 0,
    $window: free['$maxInvited'],
  });
}

function restClaims(member: object, claims: unknown): void {
  const needOf: unknown = Reflect.get(member, '$needOf');
  if (!(claims instanceof Object) || !('$unsent' in claims) || !('$sent' in claims) || typeof needOf !== 'function') {
    throw new Error('members have no queue of claims: the core has changed');
  }
  const { $unsent: unsent, $sent: said } = claims;
  if (!(unsent instanceof Set) || !(said instanceof Set)) throw new Error('claims are in no Set: the core has changed');
  for (const election of unsent) said.add(election);
  unsent.clear();
  for (const election of said) if (needOf.call(member, election) === 'none') said.delete(election);
}

// Restates etcd-io/raft's confchange testdata (simple_*, update, zero) and hashicorp/raft's nextConfiguration_table.
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { planChange } from '../../../../src/replica/core/membership/plan-change.ts';
import { MAX_REMOVED, withMember, withoutMember } from '../../../../src/replica/core/membership/roster.ts';
import type { Roster } from '../../../../src/replica/core/membership/seats.ts';

/** Parses members such as `a b:learner@here -c`, where `c` was removed. */
function rosterFrom(text: string): Roster {
  const words = text.split(' ');
  const members = words
    .filter((word) => !word.startsWith('-'))
    .map((word, at) => {
      const [name = '', address] = word.split('@');
      const [id = '', role = 'voter'] = name.split(':');
      return { id: parseNodeId(id), storageId: at + 1, role, address };
    });
  const removed = words.filter((word) => word.startsWith('-')).map((word) => parseNodeId(word.slice(1)));
  return { clusterId: 1, recoveredAtMs: 0, members, removed, isChanged: false };
}

function show({ members, removed }: Roster): string {
  const shown = members.map(
    ({ id, role, address }) => `${id}${role === 'voter' ? '' : `:${role}`}${address ? `@${address}` : ''}`,
  );
  return [...shown, ...removed.map((id) => `-${id}`)].join(' ');
}

test.each([
  ['a', 'add b', 'a b:staging'],
  ['a', 'add b:learner@here', 'a b:learner@here'],
  ['a -b', 'add b', 'a b:staging'],
  ['a b', 'add b', 'done'],
  ['a b:staging', 'add b', 'done'],
  ['a b@here', 'add b@there', 'a b@there'],
  ['a b', 'add b:learner', 'otherRole'],
  ['a b:learner', 'add b', 'otherRole'],
  ['a b:learner@here', 'update b@there', 'a b:learner@there'],
  ['a b@here', 'update b@here', 'done'],
  ['a', 'update b@here', 'unknownMember'],
  ['a b:learner', 'promote b', 'a b:staging'],
  ['a b:staging', 'promote b', 'waiting'],
  ['a b', 'promote b', 'done'],
  ['a -b', 'promote b', 'unknownMember'],
  ['a b', 'demote b', 'a b:learner'],
  ['a b:staging', 'demote b', 'a b:learner'],
  ['a b:learner', 'demote b', 'done'],
  ['a b:staging', 'demote a', 'lastVoter'],
  ['a b c', 'remove c b', 'a b -c'],
  ['a b -c', 'remove c b', 'a -c -b'],
  ['a -b', 'remove b', 'done'],
  ['a b', 'remove b x', 'unknownMember'],
  ['a b c:learner', 'remove b a', 'lastVoter'],
  ['a', 'remove', 'done'],
])('in %s, the next step of "%s" is: %s', (before, request, expected) => {
  const [action, ...targets] = request.split(' ');
  const members = targets.length === 0 ? [] : rosterFrom(targets.join(' ')).members;
  const { role = 'voter', address } = members[0] ?? {};
  const plan = planChange(rosterFrom(before), { action, ids: members.map(({ id }) => id), role, address });
  expect(plan.kind === 'step' ? show(plan.next) : plan.kind === 'refused' ? plan.reason : plan.kind).toBe(expected);
});

test('a roster remembers the last 256 removed ids', () => {
  let roster = rosterFrom('a');
  for (let count = 0; count <= MAX_REMOVED; count++) {
    const id = parseNodeId(`m${count}`);
    roster = withoutMember(withMember(roster, { id, storageId: 2, role: 'learner', address: undefined }), id);
  }
  expect([roster.removed.length, roster.removed[0], roster.removed.at(-1)]).toEqual([256, 'm1', 'm256']);
});

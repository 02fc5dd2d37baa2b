import { expect, test } from 'vitest';
import { RemovalRules } from '../../../src/host/core/removal-rules.ts';

test.each([
  ['the one that retired last', {}, 'c'],
  ['not a silent one', { silent: 'c' }, 'b'],
  ['not one that has already given up its groups', { drained: 'c' }, 'b'],
  ['not a learner', { learner: 'c' }, 'b'],
])('when all voting hosts are retiring, one stays: %s', (_what, { silent, drained, learner }, stays) => {
  const ids = ['a', 'b', 'c'];
  const rules = new RemovalRules({
    id: 'a',
    leadsCatalogue: true,
    hosts: ids.map((id) => ({ id, role: id === learner ? 'learner' : 'voter' })),
    catalogue: { retirements: new Map(ids.map((id) => [id, { id, isDrained: id === drained }])) },
    silentSinceMs: (id) => (id === silent ? 0 : undefined),
  });
  expect(rules.nextRequest()).toMatchObject({ command: { op: 'release', id: stays, stays: true } });
});

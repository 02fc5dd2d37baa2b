// A host keeps its copies in line with the catalogue, without any request (docs/internals/groups.md, rules G2 and G17).
import { expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.js';
import { ReplicatedMap } from '../../../src/replica/index.js';
import { Hosts } from './hosts.js';

test('a copy that is moved away while it joins stops asking, and is deleted', async () => {
  const hosts = await Hosts.start();
  await hosts.handTo('a');
  const map = await hosts.settle(hosts.host('a').open('x', { voters: ['a'] }));
  await hosts.settle(map.set('k', 1));
  await hosts.settle(hosts.host('a').move('x', { voters: ['a', 'b'] }));
  await hosts.until(() => hosts.host('b').peek('x') !== undefined);
  await hosts.settle(hosts.host('a').move('x', { voters: ['a'] }));
  await hosts.until(() => hosts.host('b').status().local === 0, 5_000);
  await hosts.untilResting(['a']);
  expect(hosts.membersOf('x')).toEqual(['a']);
});

test.each(['LOG_READ_FAILED', 'LOG_WRITE_FAILED'])('a copy whose start meets %s is started again', async (code) => {
  const failures = [new GraftError(code, 'the shared log is being reopened')];
  const start = (options) => (failures.length > 0 ? Promise.reject(failures.pop()) : ReplicatedMap.start(options));
  const hosts = await Hosts.start({ start }, ['a']);
  await expect(hosts.settle(hosts.host('a').open('x'))).rejects.toMatchObject({ code });
  await hosts.until(() => hosts.leadersOf('x').length === 1, 5_000);
});

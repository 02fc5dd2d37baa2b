import { expect, test } from 'vitest';
import { Hosts } from './hosts.ts';

test('a replaced host closes when it boots, and its replacement goes on with all groups', async () => {
  const hosts = await Hosts.start();
  const names = await hosts.create(2);
  const restartOn = async (disk) => {
    const previous = hosts.disks.get('c');
    hosts.kill('c');
    if (disk === undefined) hosts.disks.delete('c');
    else hosts.disks.set('c', disk);
    await hosts.start('c');
    return previous;
  };
  const original = await restartOn(undefined);
  await hosts.until(() => hosts.host('c').election.status().replica.counts);
  await hosts.untilResting();

  const replacement = await restartOn(original);
  await hosts.until(() => hosts.host('c').election.status().state === 'CLOSED');
  expect(hosts.errors).toContainEqual(expect.objectContaining({ id: 'c', code: 'VOTER_REPLACED' }));

  await restartOn(replacement);
  hosts.kill('b');
  for (const name of names) expect(await hosts.get('c', name, 'name')).toBe(name);
});

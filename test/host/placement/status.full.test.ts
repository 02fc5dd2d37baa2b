// What host.status() says about the placement of the whole cluster.
import { expect, test } from 'vitest';
import { eventually } from '../operations/scenarios.ts';
import { ZonedHosts } from './clusters.ts';

const copiesOf = (host) => Object.fromEntries(host.status().hosts.map(({ id, copies }) => [id, copies]));

test('a lost host shows as under-replicated groups, until its copies have been replaced', async () => {
  const hosts = await ZonedHosts.start('e1 n1 w1 w2');
  await hosts.fill(4);
  await hosts.untilQuiet();
  expect(hosts.any.status()).toMatchObject({ listed: 4, maxListed: 20_000, moving: 0, underReplicated: 0 });
  expect(hosts.any.status().hosts).toContainEqual({ id: 'w2', zone: 'w', copies: 2 });
  hosts.kill('w2');
  await eventually(hosts, () => hosts.any.status().underReplicated === 2);
  expect(hosts.any.status().moving).toBe(0);
  await eventually(hosts, () => copiesOf(hosts.any).w2 === 0);
  expect(hosts.any.status()).toMatchObject({ moving: 0, underReplicated: 0 });
  expect(copiesOf(hosts.any)).toEqual({ e1: 4, n1: 4, w1: 4, w2: 0 });
});

test('balancing shows as moving groups, and no copy that comes or goes is a problem', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(4);
  await hosts.untilQuiet();
  await hosts.start('d');
  const seen = new Set();
  await hosts.until(() => {
    for (const id of hosts.ids) {
      const { moving, unhealthy } = hosts.host(id).status();
      if (moving > 0) seen.add('moving');
      for (const { name, problem } of unhealthy) {
        // A leader that leaves hands over once the new copy votes.
        const isHandover = problem === 'noLeader' && hosts.membersOf(name, id).join() === 'a,b,c,d';
        if (!isHandover) seen.add(`${id} ${name} ${problem}`);
      }
    }
    if (hosts.any.status().underReplicated > 0) seen.add('underReplicated');
    return `${hosts.counts('local')} ${hosts.counts('moving')}` === '3,3,3,3 0,0,0,0';
  });
  expect([...seen]).toEqual(['moving']);
});

// A new host that reaches only the catalogue's leader (docs/internals/groups.md, rule G17, members follow).
import { expect, test } from 'vitest';
import { ZonedHosts } from './clusters.ts';

test('a group keeps its working voter and its leader until the others can reach the new host', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.handTo('a');
  await hosts.fill(4);
  for (const id of ['b', 'c']) hosts.cut('d', id);
  await hosts.join('d');
  await hosts.clock.advance(12_000);
  const layout = () => hosts.layout.map((members) => members.join(''));
  expect(layout()).not.toContain('bcd');
  expect(layout()).toContain('abcd');
  const terms = () => hosts.names.map((name) => hosts.electionOf('a', name).term);
  const before = terms();
  await hosts.clock.advance(8_000);
  expect(terms()).toEqual(before);
  hosts.network.heal();
  await hosts.untilQuiet();
  expect(layout().filter((members) => members.length !== 3)).toEqual([]);
  await hosts.expectData();
});

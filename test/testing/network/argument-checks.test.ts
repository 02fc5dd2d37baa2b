// JavaScript accepts these calls, and a test of a split network would pass without a split.
import { expect, test } from 'vitest';
import { MemoryNetwork, SimulatedClock } from '../../../src/testing/index.ts';

const node = { id: 'n1' };
const link = { from: 'n1', to: 'n2' };
const bytes = new Uint8Array(1);
const refusal = (text) => expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringContaining(text) });

test.each([
  ['partition', [[node]], 'an object as an id'],
  ['partition', [['n1'], new Set([node])], 'an object as an id'],
  ['partition', [[['n1'], ['n2', 'n3']]], 'a list as an id'],
  ['partition', ['n1'], '"n1" as a group'],
  ['partition', ['a', 'b'], '"a" as a group'],
  ['partition', [node], 'an object as a group'],
  ['cut', [], 'undefined as a direction'],
  ['partition', [['n1,n2']], '"n1,n2" as an id'],
  ['isolate', [node], 'an object as an id'],
  ['isolate', [undefined], 'undefined as an id'],
  ['isolate', [1], '1 as an id'],
  ['isolate', [['n1']], 'a list as an id'],
  ['isolate', ['n1', 'n2'], '"n2" as a second argument'],
  ['cut', [node, node], 'an object as a direction'],
  ['cut', ['n1', 'n2'], '"n1" as a direction'],
  ['cut', [{ from: node, to: 'n2' }], 'an object as an id'],
  ['cut', [{ from: 'n1' }], 'undefined as an id'],
  ['cut', [link, link], 'an object as a second argument'],
  ['uncut', ['n1', 'n2'], '"n1" as a direction'],
  ['setLinkConditions', ['n1', { delayMs: 5 }], '"n1" as a direction'],
  ['setLinkConditions', [link, 5], '5 as conditions'],
  ['setLinkConditions', [link, { delay: 5 }], 'did you mean delayMs?'],
  ['setConditions', ['n1', { delayMs: 5 }], '"n1" as conditions'],
  ['setConditions', [{ to: 'n1', delayMs: 5 }], 'to is not an option'],
  ['inject', [{ cluster: 'x', to: node }, bytes], 'an object as an id'],
  ['inject', [{ cluster: { name: 'x' }, to: 'n1' }, bytes], 'an object as a cluster name'],
  ['attach', [{ cluster: 'x', id: node, receive() {} }], 'an object as an id'],
])('%s with %j throws', (method, args, text) => {
  const network = new MemoryNetwork({ clock: new SimulatedClock() });
  expect(() => network[method](...args)).toThrow(refusal(text));
});

test('an unknown option is refused', () => {
  expect(() => new MemoryNetwork({ delay: 5 })).toThrow(refusal('delay is not an option: did you mean delayMs?'));
});

test('correct calls pass, although no node has started yet', () => {
  const network = new MemoryNetwork({ clock: new SimulatedClock() });
  network.partition(['n1'], new Set(['n2']), []);
  network.partition();
  ['n1', 'n2'].forEach(network.isolate, network);
  [link].forEach(network.cut, network);
  network.uncut(link);
  network.setLinkConditions(link, {});
  network.setConditions({ delayMs: [1, 2], bytesPerSecond: undefined });
  network.inject({ cluster: 'x.y', to: 'n1' }, bytes);
});

test('a group that is an iterator splits the network', () => {
  const network = new MemoryNetwork({ clock: new SimulatedClock() });
  network.partition(['a'].values());
  network.attach({ cluster: 'x', id: 'a', receive() {} }).send('b', bytes);
  expect(network.counts.dropped).toBe(1);
});

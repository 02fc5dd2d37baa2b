// JavaScript accepts a handler that is ported literally from Go graft, but it would never see its node lead.
import { expect, test } from 'vitest';
import { ReplicatedMap } from '../../src/host/index.js';
import { ChanHandler } from '../../src/index.js';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.js';
import { MockRpcDriver, seededRng } from '../../src/testing/index.js';
import { recordWarnings } from '../support/warnings.js';
import { Sim } from './sim.js';

const hook = () => true;
const fromTo = (_from, _to) => undefined;
/** Like an instance of a class with these methods. */
const instance = (methods) => Object.create(methods);
const warningOf = (text) => ({ code: 'INVALID_OPTION', message: expect.stringContaining(text) });

test.each([
  [() => ({ stateChange: fromTo }), 'write ({ from, to })'],
  [() => instance({ stateChange: fromTo }), 'write ({ from, to })'],
  [() => ({ StateChange: fromTo }), 'did you mean stateChange?'],
  [() => instance({ StateChange: fromTo }), 'did you mean stateChange?'],
  [() => instance({ AsyncError: hook }), 'did you mean asyncError?'],
  [() => instance({ CurrentState: hook }), 'did you mean currentState?'],
  [() => instance({ GrantVote: hook }), 'did you mean grantVote?'],
  [() => new ChanHandler({ GrantVote: hook }), 'did you mean grantVote?'],
  [() => new ChanHandler({ stateChange: hook }), 'does not call options.stateChange'],
  [() => new ChanHandler({ StateChange: hook }), 'does not call options.StateChange'],
  [() => new ChanHandler({ asyncError: hook }), 'does not call options.asyncError'],
  [() => new ChanHandler(instance({ stateChange: hook })), 'does not call options.stateChange'],
  [() => new ChanHandler([], []), 'takes no channels'],
])('%s warns once, and the node leads', async (create, text) => {
  const warnings = recordWarnings();
  await new Sim(['a']).elect(() => ({ handler: create() }));
  expect(await warnings()).toMatchObject([warningOf(text)]);
});

test('a listener with the parameters (from, to) warns', async () => {
  const warnings = recordWarnings();
  const { node } = await new Sim(['a']).start('a');
  node.on('stateChange', fromTo).once('stateChange', fromTo);
  expect(await warnings()).toMatchObject([warningOf('write ({ from, to })')]);
});

test.each([{ stateChange: fromTo }, { StateChange: fromTo }])('a replica warns about %o', async (handler) => {
  const warnings = recordWarnings();
  const { clock, network } = new Sim(['a']);
  const storage = new SimulatedLogStorage({ owner: { cluster: 'x', id: 'a' }, rng: seededRng(1) });
  const options = { id: 'a', cluster: { name: 'x', voters: ['a'] }, rpc: new MockRpcDriver(network) };
  const map = await clock.settled(ReplicatedMap.start({ ...options, storage, clock, handler }));
  await clock.settled(map.close());
  expect(await warnings()).toMatchObject([warningOf('stateChange')]);
});

test.each([
  ['a second parameter with a default', () => ({ stateChange: (_change, _attempt = 1) => undefined })],
  ['a second parameter after a destructured change', () => ({ stateChange: ({ to }, prefix) => prefix ?? to })],
  ['an adapter beside the Go method', () => instance({ StateChange: fromTo, stateChange: hook })],
  ['other methods in the options', () => new ChanHandler({ grantVote: hook, state: hook, stateChange: false })],
  ['a subclass with options of its own', () => new (class extends ChanHandler {})({ stateChange: hook }, {})],
  [
    'an application that reads the changes for its own stateChange()',
    () => {
      const handler = new ChanHandler(instance({ stateChange: fromTo, asyncError: hook }));
      handler.stateChanges();
      return handler;
    },
  ],
])('no warning for %s', async (_, create) => {
  const warnings = recordWarnings();
  await new Sim(['a']).elect(() => ({ handler: create() }));
  expect(await warnings()).toEqual([]);
});

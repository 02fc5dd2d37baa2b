// JavaScript accepts a handler with a misspelled hook, which would never be called.
import { describe, expect, test, vi } from 'vitest';
import { ChanHandler, Node } from '../../../src/index.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { MockRpcDriver, seededRng, World } from '../../../src/testing/index.ts';
import { ThreadedNode } from '../../../src/thread/index.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { Sim } from './sim.ts';

const hook = () => true;
const invalidOption = (text) =>
  expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringContaining(text) });
const methodsNamed = (...names) => Object.fromEntries(names.map((name) => [name, hook]));

/** A subclass of `Base` with these methods. */
function classWith(methods, Base = class {}) {
  class Sub extends Base {}
  for (const [name, value] of Object.entries(methods)) Object.defineProperty(Sub.prototype, name, { value });
  return Sub;
}

const FORMS = {
  'an object literal': (methods) => methods,
  'an object without a prototype': (methods) => Object.assign(Object.create(null), methods),
  'a class': (methods) => new (classWith(methods))(),
  'the fields of a class': (methods) => Object.assign(new (class {})(), methods),
  'a base class': (methods) => new (classWith({}, classWith(methods)))(),
  'a subclass of ChanHandler': (methods) => new (classWith(methods, ChanHandler))(),
};

const UNRELATED = methodsNamed(
  ...['start', 'state', 'current', 'vote', 'stateChanges', 'stopJobs', 'grant', 'grantRole', 'change'],
  ...['currentStatus', 'currentStats', 'currentDate', 'syncError', '_currentState'],
);

describe.each(Object.entries(FORMS))('a handler that is %s', (_, create) => {
  test.each([
    ['grantVotes', 'grantVote'],
    ['grandVote', 'grantVote'],
    ['grant_vote', 'grantVote'],
    ['GrantVote', 'grantVote'],
    ['curentState', 'currentState'],
    ['CurrentState', 'currentState'],
    ['onStateChange', 'stateChange'],
    ['stateChanged', 'stateChange'],
    ['StateChange', 'stateChange'],
    ['asnycError', 'asyncError'],
    ['AsyncError', 'asyncError'],
  ])('the misspelled hook %s is rejected before the log is opened', async (name, meant) => {
    const log = { open: vi.fn(), save: vi.fn(), close: vi.fn() };
    const started = Node.start(new Sim().options('a', { log, handler: create(methodsNamed(name)) }));
    await expect(started).rejects.toEqual(invalidOption(`handler.${name} is not a hook: did you mean ${meant}?`));
    expect(log.open).not.toHaveBeenCalled();
  });

  test.each([
    ['unrelated methods', UNRELATED],
    ['a similar method beside the hook', methodsNamed('StateChange', 'onStateChange', 'onElected', 'stateChange')],
    ['data with a similar name', { grantVotes: 3 }],
  ])('a handler may have %s', async (_, members) => {
    const warnings = recordWarnings();
    await new Sim(['a']).elect(() => ({ handler: create(members) }));
    expect(await warnings()).toEqual([]);
  });
});

test('an object literal with listeners in place of hooks is rejected', async () => {
  const started = new Sim().start('a', { handler: methodsNamed('onElected', 'onDeposed') });
  await expect(started).rejects.toEqual(invalidOption('handler.onElected is not a hook: the hooks are stateChange'));
});

test.each([
  [['onDemoted'], 'handler.onDemoted is not a hook: the hooks are stateChange'],
  [['onError'], 'handler.onError is not a hook: the hooks are stateChange'],
  [['shouldGrantVote', 'stateChange'], 'handler.shouldGrantVote is not a hook: did you mean grantVote?'],
  [['getCurrentState', 'grantVote'], 'handler.getCurrentState is not a hook: did you mean currentState?'],
  [['handleStateChange'], 'handler.handleStateChange is not a hook: did you mean stateChange?'],
])('the methods %j are rejected in an object literal, and accepted in a class', async (names, text) => {
  await expect(new Sim().start('a', { handler: methodsNamed(...names) })).rejects.toEqual(invalidOption(text));
  await new Sim(['a']).elect(() => ({ handler: FORMS['a class'](methodsNamed(...names)) }));
});

test('an object literal may have a listener beside a hook that could call it', async () => {
  await new Sim(['a']).elect(() => ({ handler: methodsNamed('asyncError', 'onError') }));
});

test.each(['grantVote', 'currentState'])(
  'an async %s is rejected, because no node could be elected with it',
  async (name) => {
    const handler = { [name]: async () => true };
    await expect(new Sim().start('a', { handler })).rejects.toEqual(invalidOption(`handler.${name} is async`));
    expect(() => new ChanHandler(handler)).toThrow(invalidOption(`options.${name} is async`));
  },
);

test('the getters of a handler are not called', async () => {
  const handler = Object.defineProperty({}, 'leader', { get: expect.unreachable, enumerable: true });
  await new Sim(['a']).elect(() => ({ handler }));
});

test('ThreadedNode.start() and World.start() reject a misspelled hook', async () => {
  const handler = new (classWith({ grantVotes: hook }))();
  const rpc = { module: new URL('./no-such-driver.js', import.meta.url) };
  const options = { cluster: { name: 'x', voters: ['a'] }, id: 'b', observer: true, rpc, handler };
  await expect(ThreadedNode.start(options)).rejects.toEqual(invalidOption('did you mean grantVote?'));
  await expect(World.start({ service: () => ({ handler }) })).rejects.toEqual(invalidOption('did you mean grantVote?'));
});

describe('ChanHandler', () => {
  test.each([
    [() => new ChanHandler({ grantVotes: hook }), 'options.grantVotes is not a hook: did you mean grantVote?'],
    [() => new ChanHandler({ currentState: hook, GrantVote: hook }), 'did you mean grantVote?'],
    [() => new ChanHandler(new (classWith({ grantVotes: hook }))()), 'did you mean grantVote?'],
    [() => new (classWith({}, ChanHandler))({ grantVotes: hook }), 'did you mean grantVote?'],
    [() => new (classWith({ grantVote: hook }, ChanHandler))({ grantVote: hook }), 'would hide the method grantVote()'],
    [() => new ChanHandler({ stateChange: hook }), 'does not call options.stateChange'],
    [() => new ChanHandler({ grantVote: hook, StateChange: hook }), 'does not call options.StateChange'],
    [() => new ChanHandler({ asyncError: hook }), 'does not call options.asyncError'],
    [() => new ChanHandler(new (classWith({ stateChange: hook }))()), 'does not call options.stateChange'],
    [() => new ChanHandler({ size: 8 }), 'size is not an option: the options are capacity'],
    [() => new ChanHandler({ grantVote: hook, capcity: 8 }), 'capcity is not an option'],
    [() => new ChanHandler([]), 'takes no channels'],
    [() => new ChanHandler({}, []), 'takes no channels'],
  ])('%s throws INVALID_OPTION', (create, text) => {
    expect(create).toThrow(invalidOption(text));
  });

  test.each([
    ['other members beside a hook', () => new ChanHandler({ ...UNRELATED, grantVote: hook, version: 3 })],
    ['a service', () => new ChanHandler(new (classWith({ ...UNRELATED, onStateChange: hook, grantVote: hook }))())],
    ["a subclass's own options", () => new (classWith({}, ChanHandler))({ stateChange: hook }, {})],
  ])('ChanHandler accepts %s', async (_, create) => {
    await new Sim(['a']).elect(() => ({ handler: create() }));
  });
});

describe('a replica', () => {
  function start(handler) {
    const { clock, network } = new Sim(['a']);
    const storage = new SimulatedLogStorage({ owner: { cluster: 'x', id: 'a' }, rng: seededRng(1) });
    const open = vi.spyOn(storage, 'open');
    const options = { id: 'a', cluster: { name: 'x', voters: ['a'] }, rpc: new MockRpcDriver(network) };
    return { clock, open, started: clock.settled(ReplicatedMap.start({ ...options, storage, clock, handler })) };
  }

  test.each([
    [{ StateChange: hook }, 'did you mean stateChange?'],
    [new (classWith({ asyncErrors: hook }))(), 'did you mean asyncError?'],
    [{ grantVote: hook }, 'handler.grantVote is not a hook of a replica'],
    [{ stateChange: 'log' }, 'give a function'],
    [hook, 'give a ChanHandler or a Handler'],
  ])('a replica rejects the handler %o before it opens its log', async (handler, text) => {
    const { open, started } = start(handler);
    await expect(started).rejects.toEqual(invalidOption(text));
    expect(open).not.toHaveBeenCalled();
  });

  test('a replica accepts a handler that has its own currentState(), and never calls that method', async () => {
    const [stateChange, currentState] = [vi.fn(), vi.fn()];
    const { clock, started } = start(new (classWith({ ...UNRELATED, stateChange, currentState }))());
    const map = await started;
    expect(() => map.on('demoted', hook)).toThrow(invalidOption('"demoted" is not an event'));
    await clock.settled(map.close());
    expect(stateChange).toHaveBeenCalled();
    expect(currentState).not.toHaveBeenCalled();
  });
});

// JavaScript accepts a handler with a misspelled hook, which would never be called.
import { describe, expect, test, vi } from 'vitest';
import { ChanHandler, Node } from '../../../src/index.js';
import { ReplicatedMap } from '../../../src/replica/index.js';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.js';
import { MockRpcDriver, seededRng, World } from '../../../src/testing/index.js';
import { ThreadedNode } from '../../../src/thread/index.js';
import { recordWarnings } from '../../support/warnings.js';
import { Sim } from './sim.js';

const hook = () => true;
const refusal = (text) => expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringContaining(text) });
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
  ])('is refused for %s, before the log is opened', async (name, meant) => {
    const log = { open: vi.fn(), save: vi.fn(), close: vi.fn() };
    const started = Node.start(new Sim().options('a', { log, handler: create(methodsNamed(name)) }));
    await expect(started).rejects.toEqual(refusal(`handler.${name} is not a hook: did you mean ${meant}?`));
    expect(log.open).not.toHaveBeenCalled();
  });

  test.each([
    ['unrelated methods', UNRELATED],
    ['a similar method beside the hook', methodsNamed('StateChange', 'onStateChange', 'onElected', 'stateChange')],
    ['data with a similar name', { grantVotes: 3 }],
  ])('may have %s', async (_, members) => {
    const warnings = recordWarnings();
    await new Sim(['a']).elect(() => ({ handler: create(members) }));
    expect(await warnings()).toEqual([]);
  });
});

test('an object literal with listeners in place of hooks is refused', async () => {
  const started = new Sim().start('a', { handler: methodsNamed('onElected', 'onDeposed') });
  await expect(started).rejects.toEqual(refusal('handler.onElected is not a hook: the hooks are stateChange'));
});

test.each([
  [['onDemoted'], 'handler.onDemoted is not a hook: the hooks are stateChange'],
  [['onError'], 'handler.onError is not a hook: the hooks are stateChange'],
  [['shouldGrantVote', 'stateChange'], 'handler.shouldGrantVote is not a hook: did you mean grantVote?'],
  [['getCurrentState', 'grantVote'], 'handler.getCurrentState is not a hook: did you mean currentState?'],
  [['handleStateChange'], 'handler.handleStateChange is not a hook: did you mean stateChange?'],
])('the methods %j are refused in an object literal, and accepted in a class', async (names, text) => {
  await expect(new Sim().start('a', { handler: methodsNamed(...names) })).rejects.toEqual(refusal(text));
  await new Sim(['a']).elect(() => ({ handler: FORMS['a class'](methodsNamed(...names)) }));
});

test('an object literal may have a listener that one of its hooks calls', async () => {
  await new Sim(['a']).elect(() => ({ handler: methodsNamed('asyncError', 'onError') }));
});

test.each(['grantVote', 'currentState'])('an async %s, with which nobody is elected, is refused', async (name) => {
  const handler = { [name]: async () => true };
  await expect(new Sim().start('a', { handler })).rejects.toEqual(refusal(`handler.${name} is async`));
  expect(() => new ChanHandler(handler)).toThrow(refusal(`options.${name} is async`));
});

test('the getters of a handler are not called', async () => {
  const handler = Object.defineProperty({}, 'leader', { get: expect.unreachable, enumerable: true });
  await new Sim(['a']).elect(() => ({ handler }));
});

test('a threaded node and a world refuse a misspelled hook', async () => {
  const handler = new (classWith({ grantVotes: hook }))();
  const rpc = { module: new URL('./no-such-driver.js', import.meta.url) };
  const options = { cluster: { name: 'x', voters: ['a'] }, id: 'b', observer: true, rpc, handler };
  await expect(ThreadedNode.start(options)).rejects.toEqual(refusal('did you mean grantVote?'));
  await expect(World.start({ service: () => ({ handler }) })).rejects.toEqual(refusal('did you mean grantVote?'));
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
  ])('%s throws', (create, text) => {
    expect(create).toThrow(refusal(text));
  });

  test.each([
    ['other members beside a hook', () => new ChanHandler({ ...UNRELATED, grantVote: hook, version: 3 })],
    ['a service', () => new ChanHandler(new (classWith({ ...UNRELATED, onStateChange: hook, grantVote: hook }))())],
    ["a subclass's own options", () => new (classWith({}, ChanHandler))({ stateChange: hook }, {})],
  ])('takes %s', async (_, create) => {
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
  ])('refuses the handler %o, before its log is opened', async (handler, text) => {
    const { open, started } = start(handler);
    await expect(started).rejects.toEqual(refusal(text));
    expect(open).not.toHaveBeenCalled();
  });

  test('takes a service with a currentState() of its own, and never calls that', async () => {
    const [stateChange, currentState] = [vi.fn(), vi.fn()];
    const { clock, started } = start(new (classWith({ ...UNRELATED, stateChange, currentState }))());
    const map = await started;
    expect(() => map.on('demoted', hook)).toThrow(refusal('"demoted" is not an event'));
    await clock.settled(map.close());
    expect(stateChange).toHaveBeenCalled();
    expect(currentState).not.toHaveBeenCalled();
  });
});

/** Input that has no effect, and that release d0ad369 accepted, gets a process warning instead of an error. */
import { describe, expect, test } from 'vitest';
import { ClusterClient } from '../../src/client/index.js';
import { ChanHandler } from '../../src/index.js';
import { MemoryNetwork, MockRpcDriver, World } from '../../src/testing/index.js';
import { NatsInquirer, NatsLink, NatsRpcDriver } from '../../src/transport/nats/index.js';
import { tolerantOptions } from '../../src/transport/nats/options.js';
import { recordWarnings } from '../support/warnings.js';
import { Sim } from './sim.js';

const hook = () => undefined;
const warningOf = (text) => ({ name: 'GraftWarning', code: 'INVALID_OPTION', message: expect.stringContaining(text) });

describe('Node.start', () => {
  test.each([
    ['onStateChange', 'handler.onStateChange is not a hook: did you mean stateChange? (ignored)'],
    ['stopJobs', 'handler.stopJobs is not a hook: there are stateChange'],
  ])('warns about the method %s of a handler, and still calls the hooks', async (name, text) => {
    const warnings = recordWarnings();
    const states = [];
    await new Sim(['a']).elect(() => ({ handler: { [name]: hook, stateChange: ({ to }) => states.push(to) } }));
    expect(await warnings()).toMatchObject([warningOf(text)]);
    expect(states).toContain('LEADER');
  });

  test.each([null, false])('takes a hook that is %o as absent', async (absent) => {
    const hooks = { stateChange: absent, asyncError: absent, currentState: absent, grantVote: absent };
    const { leader } = await new Sim().elect((id) => ({ handler: id === 'a' ? new ChanHandler(hooks) : hooks }));
    expect(leader.node.status().errors).toEqual({});
  });

  test('takes a priority or an rng that is null as absent', async () => {
    const { leader } = await new Sim(['a']).elect(() => ({ priority: null, rng: null }));
    expect(leader.node.status().priority).toBe(1);
  });
});

describe('a method of a node', () => {
  test.each([
    ['stepDown', 'SIGUSR2', 'stepDown() was given "SIGUSR2": give it an object, { signal }'],
    ['stepDown', { signal: null }, 'signal is null'],
    ['transfer', 'b', 'transfer() was given "b": give it an object, { to, signal }'],
    ['transfer', { id: 'b' }, 'id is not an option: the options are to, signal'],
  ])('%s(%o) warns, and hands over', async (name, argument, text) => {
    const warnings = recordWarnings();
    const sim = new Sim();
    const { leader } = await sim.elect();
    await sim.clock.advance(300);
    await sim.run(leader.node[name](argument));
    expect(sim.elected.leader).not.toBe(leader);
    expect(await warnings()).toMatchObject([warningOf(text)]);
    expect(leader.told.errors).toEqual([]);
  });

  test.each([
    [{ name: 'report' }, 'name is not an option: the options are signal, retry'],
    [{ longestPauseMs: 5 }, 'longestPauseMs is not an option: did you mean retry.longestPauseMs?'],
    [AbortSignal.abort(), 'lead() was given an object of the class AbortSignal'],
  ])('lead(work, %o) warns, and runs the work', async (options, text) => {
    const warnings = recordWarnings();
    const sim = new Sim(['a']);
    const { node } = (await sim.elect()).leader;
    const terms = [];
    void node.lead(({ term }) => void terms.push(term), options);
    await sim.clock.advance(0);
    expect(terms).toEqual([node.term]);
    expect(await warnings()).toMatchObject([warningOf(text)]);
  });

  test('warns about a listener of an unknown event', async () => {
    const warnings = recordWarnings();
    const { node } = await new Sim(['a']).start('a');
    node.on('leader', hook).off('leader', hook);
    expect(await warnings()).toMatchObject([warningOf('"leader" is not an event: did you mean leaderChange?')]);
  });

  test('gives each warning once, and 16 different ones at most', async () => {
    const warnings = recordWarnings();
    const { node } = (await new Sim(['a']).elect()).leader;
    for (let call = 0; call < 100; call++) expect(await node.untilLeader(500)).toBe('a');
    expect(await warnings()).toMatchObject([warningOf('untilLeader() was given 500')]);
    for (let call = 0; call < 100; call++) await node.untilLeader(call);
    expect(await warnings()).toHaveLength(16);
  });
});

test('a driver that cannot encode `presence` gets one warning, and its node reports no error', async () => {
  const warnings = recordWarnings();
  const sim = new Sim(['a']);
  class SixKinds extends MockRpcDriver {
    send(to, message) {
      if (message.kind === 'presence') throw new Error('unknown kind');
      super.send(to, message);
    }
  }
  const { leader } = await sim.elect(() => ({ rpc: new SixKinds(sim.network) }));
  await sim.clock.advance(30_000);
  expect(leader.told.errors).toEqual([]);
  expect(await warnings()).toMatchObject([{ code: 'DRIVER_FAILED', message: expect.stringContaining('presence') }]);
});

test.each([
  [
    () => new NatsRpcDriver({ servers: 'n1', url: 'n1' }),
    'url is not an option of a NATS connection: did you mean servers',
  ],
  [
    () => new NatsRpcDriver({ connection: {} }),
    'connection is not an option of a NATS connection: pass the connection itself',
  ],
  [() => new NatsRpcDriver({ nc: {} }), 'nc is not an option of a NATS connection: pass the connection itself'],
  [
    () => new NatsRpcDriver({ nats: new Proxy({}, { has: () => true, get: () => hook }) }),
    'nats is not an option of a NATS connection: pass the connection itself',
  ],
  [() => new NatsInquirer({ nc: {} }), 'nc is not an option of a NATS connection: pass the connection itself'],
  [
    () => new NatsLink({ servers: 'n1', nc: {} }),
    'nc is not an option of a NATS connection: pass the connection itself',
  ],
  [() => new NatsInquirer({ password: 'x' }), 'password is not an option of a NATS connection: did you mean pass'],
  [() => new NatsRpcDriver({ servers: 'tcp://n1:4222' }), 'has the unsupported scheme tcp://: give nats://'],
  [() => new ClusterClient({ cluster: 'x', inquirer: new NatsInquirer({}), voter: [] }), 'did you mean voters?'],
  [() => new MemoryNetwork({ delay: 5 }), 'delay is not an option: did you mean delayMs?'],
  [() => new World({ colour: 'red' }), 'colour is not an option'],
])('%s warns', async (make, text) => {
  const warnings = recordWarnings();
  make();
  expect(await warnings()).toMatchObject([warningOf(text)]);
});

describe('NATS addresses', () => {
  test.each([
    ['tcp://me:secret@n1:1', ['nats://me:secret@n1:1']],
    ['wss://n1:1', ['tls://n1:1']],
    ['nats://n1:1/orders?token=secret', ['nats://n1:1']],
    ['nats://me:secret%@n1', ['nats://n1']],
    ['n1,\ntcp://me:secret@n2', ['n1', 'nats://me:secret@n2']],
    ['n1,tls://n2,', ['n1', 'tls://n2']],
    ['', []],
  ])('%o becomes %o, with a warning that shows no secret', (servers, repaired) => {
    const messages = [];
    expect(tolerantOptions({ servers }, ({ message }) => messages.push(message))).toEqual({ servers: repaired });
    expect(messages).toEqual([expect.not.stringContaining('secret')]);
  });

  test.each(['nats://me:secret,x@n1', 'nats://me:secret/,x@n1', 'nats://me:se,tcp://secret,x@n1'])(
    'a password with a comma is in no warning or error: %s',
    async (servers) => {
      const warnings = recordWarnings();
      const messages = [];
      try {
        new NatsRpcDriver({ servers });
      } catch ({ message }) {
        messages.push(message);
      }
      messages.push(...(await warnings()).map(({ message }) => message));
      expect(messages).not.toEqual([]);
      expect(messages.join()).not.toContain('secret');
    },
  );

  test('options without a mistake stay the same object, so that a getter is read for every connection', () => {
    const options = { servers: ['n1, [::1]:4222', '::1', 'TLS://u:p%25@n2/'], token: 'x' };
    expect(tolerantOptions(options, expect.unreachable)).toBe(options);
  });
});

/** Mistakes that JavaScript does not catch. Each error message starts with the option and what is wrong with it. */
import { describe, expect, test } from 'vitest';
import { ClusterClient } from '../../../src/client/cluster-client.ts';
import { ChanHandler } from '../../../src/election/node/chan-handler.ts';
import { Node } from '../../../src/election/node/node.ts';
import { FileLog } from '../../../src/election/storage/file-log.ts';
import { NodeMetrics } from '../../../src/metrics/node-metrics.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { World } from '../../../src/testing/nodes/world.ts';
import { HttpRpcDriver } from '../../../src/transport/http/http-rpc-driver.ts';
import { NatsLink } from '../../../src/transport/nats/nats-link.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/nats-rpc-driver.ts';
import { Sim } from './sim.ts';

/** Calls a method as JavaScript would, without type checks. */
function call(of: object, name: string, ...args: readonly unknown[]): unknown {
  return Reflect.apply(Reflect.get(of, name), of, args);
}

async function errorMessageOf(what: () => unknown): Promise<string> {
  try {
    await what();
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
  return 'it was accepted';
}

const hook = (): undefined => undefined;

describe('Node.start', () => {
  test.each<[object, string]>([
    [{ cluster: { name: 'x', voters: 'a,b,c' } }, `cluster.voters is "a,b,c", not a list: give ['a', 'b', 'c']`],
    [{ cluster: { name: 'x', voters: ['a,b,c'] } }, 'cluster.voters[0] is several ids in one string, "a,b,c"'],
    [{ cluster: ['a', 'b'] }, 'cluster is a list: give an object'],
    [{ cluster: { name: 'x', Voters: ['a'] } }, 'cluster.Voters is not an option: did you mean cluster.voters?'],
    [{ id: 1 }, 'id is 1: an id is a string'],
    [{ id: 'é' }, 'id is "é": an id is a string of 1 to 128 ASCII letters'],
    [{ cluster: { name: 'é', size: 1 } }, 'cluster.name is "é": a cluster name is ASCII letters'],
    [
      { rpc: { init: hook, close: hook, requestVote: hook, heartBeat: hook } },
      'rpc is an object: give an RpcDriver, for example new NatsRpcDriver({ servers }). It lacks broadcast(), send()',
    ],
    [{ rpc: NatsRpcDriver }, 'rpc is the class NatsRpcDriver: give an RpcDriver'],
    [{ handler: { asyncError: 'log' } }, 'handler.asyncError is "log": give a function'],
    [{ log: new URL('file:///x') }, 'log is an object of the class URL: give the path'],
    [{ logger: console.log }, 'logger is the function '],
    [{ logger: { info: hook } }, 'logger has no method debug'],
    [{ signal: new AbortController() }, 'signal is an object of the class AbortController: give its signal'],
    [{ signal: 5000 }, 'signal is 5000: give an AbortSignal'],
    [{ clock: Date }, 'clock is the function Date: give a Clock'],
    [{ rng: Math.random }, 'rng is the function random: give an Rng'],
    [{ priority: '1' }, 'priority is "1": it is a string, and needs a number'],
    [{ drainTimeoutMs: '5000' }, 'drainTimeoutMs is "5000": it is a string, and needs a number'],
    [{ drainTimeoutMs: '' }, 'drainTimeoutMs is "": milliseconds, from 0'],
    [{ cluster: { name: 'x', size: '3' } }, 'cluster.size is "3": it is a string, and needs a number'],
    [{ timings: { maxClockDrift: '0.1' } }, 'timings.maxClockDrift is "0.1": it is a string, and needs a number'],
    [{ drainTimeout: 5 }, 'drainTimeout is not an option: did you mean drainTimeoutMs?'],
    [{ electionTimeoutMs: 5 }, 'electionTimeoutMs is not an option: did you mean timings.electionTimeoutMinMs?'],
    [{ colour: 'red' }, 'colour is not an option: the options are cluster, '],
  ])('Node.start() rejects %o, and names the mistake', async (change, message) => {
    const sim = new Sim(['a']);
    const options = { ...sim.options('a'), ...change };
    expect(await errorMessageOf(() => call(Node, 'start', options))).toMatch(startingWith(message));
  });

  test('Node.start() accepts a class instance, or a plain object with its own data, as a handler', async () => {
    class Service {
      stateChange = hook;
      elected(): void {}
    }
    const sim = new Sim(['a', 'b']);
    await sim.start('a', { handler: new Service() });
    const handler = { stateChange: hook, seen: [] };
    await sim.start('b', { handler });
  });
});

test.each<[string, readonly unknown[], string]>([
  ['lead', [], 'work is undefined: give lead() the function'],
  ['transfer', [null], 'transfer() was given null: give it an object, { to, signal }'],
  ['stepDown', [{ signal: 5 }], 'signal is 5: give an AbortSignal'],
  ['once', ['elected'], "the listener of 'elected' is undefined: give a function"],
])('node.%s(%o) fails, and names the mistake', async (name, args, message) => {
  const { node } = await new Sim(['a']).start('a');
  expect(await errorMessageOf(() => call(node, name, ...args))).toMatch(startingWith(message));
});

const construct = (maker: object, ...args: readonly unknown[]) => Reflect.construct(Object(maker), [...args]);
test.each<[string, () => unknown, string]>([
  ['a NATS link', () => construct(NatsLink, { server: 'x' }), 'server is not an option: did you mean servers'],
  ['a NATS driver', () => construct(NatsRpcDriver, { servers: 4222 }), 'the NATS server 4222 cannot be used'],
  [
    'an HTTP driver',
    () => construct(HttpRpcDriver, { peers: ['http://127.0.0.1:1'] }),
    'peers is a list: give { peers:',
  ],
  ['a client', () => construct(ClusterClient, 'reports'), 'the options are "reports": give an object with cluster'],
  ['a client', () => construct(ClusterClient, { cluster: 'x' }), 'inquirer is undefined: give a NatsInquirer'],
  ['metrics', () => construct(NodeMetrics, {}), 'prom is not the module prom-client'],
  ['a handler', () => construct(ChanHandler, { grantVote: true }), 'options.grantVote is true: give a function'],
  ['a log', () => construct(FileLog, 5), 'the path of the log is 5'],
  ['an in-memory driver', () => construct(MockRpcDriver), 'network is undefined: give a MemoryNetwork'],
  ['a world', () => call(World, 'start', { voters: 'a,b' }), 'voters is "a,b", not a list'],
  ['a world', () => call(World, 'start', { service: { run: hook } }), 'service is an object: give a function'],
])('creating %s with invalid arguments fails, and names the mistake', async (_what, make, message) => {
  expect(await errorMessageOf(make)).toMatch(startingWith(message));
});

function startingWith(text: string): RegExp {
  return new RegExp(`^${text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')}`);
}

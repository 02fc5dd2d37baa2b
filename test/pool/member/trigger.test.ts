// Pool.trigger on simulated voters, with lost messages. test/cli/live/trigger.live.full.test.ts has the real servers.
import { expect, test } from 'vitest';
import { decodePoolMessage, encodePoolMessage } from '../../../src/pool/wire/codec.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import type { ChannelDriver } from '../../../src/transport/channel-driver.ts';
import { every, MemoryStore } from '../../schedule/stage.ts';
import { Job, PoolSim } from '../pool-sim.ts';

type Message = ReturnType<typeof decodePoolMessage>;
/** Changes a member's outgoing message, or drops it. */
type Tap = (message: Message, member: string) => Message | undefined;

/** `a` leads the schedule, `b` stands by, and `caller` has no schedule. */
async function start(tap: Tap = (message) => message) {
  const sim = new PoolSim();
  await sim.startVoters();
  const join = async (member: string) => {
    const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
    const rpc: ChannelDriver = {
      async openChannel(context, signal) {
        const channel = await driver.openChannel(context, signal);
        const publish = (subject: string, payload: Uint8Array) => {
          const message = tap(decodePoolMessage(payload), member);
          if (message !== undefined) channel.publish(subject, encodePoolMessage(message));
        };
        return { publish, close: () => channel.close() };
      },
    };
    return (await sim.join(member, { rpc })).pool;
  };
  const [a, b, caller] = [await join('a'), await join('b'), await join('caller')];
  const [store, runs] = [new MemoryStore(), [] as Date[]];
  for (const pool of [a, b]) {
    void pool.schedule('report', every(86_400), ({ scheduledAt }) => runs.push(scheduledAt), { store });
    await sim.clock.advanceUntil(() => store.record !== undefined, 10_000);
  }
  return { sim, a, b, caller, store, runs };
}

const isConfirmation = (message: Message) =>
  message.kind === 'question' && message.triggerResponse?.scheduledAtMs !== undefined;

async function loseConfirmationAndLeader(mutate: (message: Message) => Message) {
  const { sim, a, caller, store, runs } = await start((message, member) =>
    member === 'a' && isConfirmation(message) ? undefined : mutate(message),
  );
  const call = caller.trigger('report');
  await sim.clock.advanceUntil(() => store.record?.last?.state === 'finished', 10_000);
  void a.close();
  const scheduledAt = await sim.run(call);
  await sim.clock.advance(5_000);
  return { runs, scheduledAt };
}

test('a request whose confirmation is lost with its leader is confirmed by the successor, and runs once', async () => {
  const { runs, scheduledAt } = await loseConfirmationAndLeader((message) => message);
  expect(runs).toEqual([scheduledAt]);
});

test('mutant: with a new id for each attempt, the same request runs twice', async () => {
  const { runs } = await loseConfirmationAndLeader((message) => {
    if (message.kind === 'leaders' && message.trigger) {
      return { ...message, trigger: { ...message.trigger, id: `${message.trigger.id}_${message.trigger.number}` } };
    }
    if (message.kind !== 'question' || !message.triggerResponse) return message;
    const id = message.triggerResponse.id.replace(/_\d+$/, '');
    return { ...message, triggerResponse: { ...message.triggerResponse, id } };
  });
  expect(runs).toHaveLength(2);
});

test('if every confirmation is lost, the outcome is unknown, and the job has run once', async () => {
  const { sim, caller, runs } = await start((message) => (isConfirmation(message) ? undefined : message));
  await expect(sim.run(caller.trigger('report'))).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  expect(runs).toHaveLength(1);
});

test('a request with the token of another leadership records nothing', async () => {
  const { sim, caller, runs } = await start((message) =>
    message.kind === 'leaders' && message.trigger
      ? { ...message, trigger: { ...message.trigger, term: message.trigger.term + 1 } }
      : message,
  );
  await expect(sim.run(caller.trigger('report'))).rejects.toMatchObject({ code: 'NOT_LEADER' });
  expect(runs).toEqual([]);
});

test('a leader that has just been cut off is not taken for an old release, and its successor runs the job', async () => {
  let isCut = false;
  const { sim, caller, runs } = await start((message, member) => (isCut && member === 'a' ? undefined : message));
  isCut = true;
  const scheduledAt = await sim.run(caller.trigger('report'));
  await sim.clock.advance(5_000);
  expect(runs).toEqual([scheduledAt]);
});

test('a request that the store cannot record is never reported as a success', async () => {
  const { sim, caller, store, runs } = await start();
  store.replace = () => Promise.reject(new Error('disk full'));
  await expect(sim.run(caller.trigger('report'))).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  expect(runs).toEqual([]);
});

test('an invalid name, an unused one, and an election that is no schedule are rejected', async () => {
  const { sim, a, caller } = await start();
  void a.lead('plain', new Job().work);
  await expect(caller.trigger('a b')).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  await expect(sim.run(caller.trigger('reprot'))).rejects.toThrow(/nobody leads schedule reprot: check its name/);
  await expect(sim.run(caller.trigger('plain'))).rejects.toMatchObject({ code: 'INVALID_OPTION' });
});

test('an abort and a close end pending calls, and leave no timer', async () => {
  const { sim, caller } = await start((message) => (isConfirmation(message) ? undefined : message));
  const abort = new AbortController();
  const calls = Promise.allSettled([caller.trigger('report', { signal: abort.signal }), caller.trigger('report')]);
  await sim.clock.advance(100);
  abort.abort('enough');
  await sim.end();
  expect(await calls).toMatchObject([{ reason: 'enough' }, { reason: { code: 'OUTCOME_UNKNOWN' } }]);
  await sim.clock.advance(10);
  expect(sim.clock.pendingTimers).toBe(0);
  await expect(caller.trigger('report')).rejects.toMatchObject({ code: 'POOL_CLOSED' });
});

import assert from 'node:assert';
import type { Bench, DriverCase, RecordingPeer } from './bench.ts';
import { heartbeat, PLAIN_SAMPLES, voteResponse } from './samples.ts';

/**
 * The number of drivers that are started one after the other. If a driver resolves `init` a moment too early, one of
 * them will show it.
 */
const NEWCOMERS = 20;

/** The contract of `init`. */
export const START_CASES: readonly DriverCase[] = [
  {
    title: 'init resolves only once messages sent from then on arrive: 20 newcomers, each addressed at once',
    claimedBy: ({ reliable }) => reliable,
    async run(bench) {
      const greeter = await bench.join({ id: 'greeter' });
      for (let round = 1; round <= NEWCOMERS; round += 1) {
        const newcomer = await bench.newcomer({ id: `newcomer-${round}` });
        await bench.within(newcomer.driver.init(newcomer.context), `init of ${newcomer.id}`);
        greeter.driver.send(newcomer.id, voteResponse(round));
        greeter.driver.broadcast(heartbeat(round));
        await bench.until(
          () => newcomer.hasReceived(voteResponse(round)) && newcomer.hasReceived(heartbeat(round)),
          `the first messages after init of ${newcomer.id}`,
        );
      }
    },
  },
  {
    title: 'a second init rejects with DRIVER_IN_USE and the first node goes on hearing',
    async run(bench) {
      const [first, other] = [await bench.join({ id: 'first' }), await bench.join({ id: 'other' })];
      const second = await bench.newcomer({ id: 'second' });
      await assert.rejects(bench.within(first.driver.init(second.context), 'the second init'), {
        code: 'DRIVER_IN_USE',
      });
      await bench.deliver(voteResponse(1), { from: other, to: [first] });
      assert.deepEqual(second.received, []);
    },
  },
  {
    title: 'init with a signal that has been aborted rejects and leaves nothing listening',
    async run(bench) {
      const [witness, sender] = [await bench.join({ id: 'witness' }), await bench.join({ id: 'sender' })];
      const aborted = await bench.newcomer({ id: 'aborted' });
      await assert.rejects(bench.within(aborted.driver.init(aborted.context, AbortSignal.abort()), 'the aborted init'));
      await receivesNothing(bench, { aborted, witness, sender });
    },
  },
  {
    title: 'a signal aborted during init: it rejects and nothing listens, or it had won and the driver works',
    async run(bench) {
      const [witness, sender] = [await bench.join({ id: 'witness' }), await bench.join({ id: 'sender' })];
      const aborted = await bench.newcomer({ id: 'aborted' });
      const abort = new AbortController();
      const starting = aborted.driver.init(aborted.context, abort.signal);
      abort.abort();
      const [outcome] = await bench.within(Promise.allSettled([starting]), 'the init that was aborted');
      if (outcome?.status === 'rejected') await receivesNothing(bench, { aborted, witness, sender });
      else await bench.deliver(voteResponse(1), { from: sender, to: [aborted] });
    },
  },
  {
    title: 'broadcast and send before init do not throw',
    async run(bench) {
      const early = await bench.newcomer({ id: 'early' });
      early.driver.broadcast(heartbeat(1));
      early.driver.send(early.id, voteResponse(1));
    },
  },
  {
    title: 'in interop mode everything that plain graft says arrives',
    claimedBy: ({ interop }) => interop,
    async run(bench) {
      const from = await bench.join({ id: 'sender', interop: true });
      const to = await bench.join({ id: 'receiver', interop: true });
      for (const message of Object.values(PLAIN_SAMPLES)) await bench.deliver(message, { from, to: [to] });
    },
  },
  {
    title: 'init in interop mode rejects, since the driver does not claim to speak plain graft',
    claimedBy: ({ interop }) => !interop,
    async run(bench) {
      const plain = await bench.newcomer({ id: 'plain', interop: true });
      await assert.rejects(bench.within(plain.driver.init(plain.context), 'init in interop mode'));
    },
  },
];

async function receivesNothing(
  bench: Bench,
  {
    aborted,
    witness,
    sender,
  }: { readonly aborted: RecordingPeer; readonly witness: RecordingPeer; readonly sender: RecordingPeer },
): Promise<void> {
  sender.driver.send(aborted.id, voteResponse(1));
  await bench.deliver(heartbeat(1), { from: sender, to: [witness] });
  await bench.quiet();
  assert.deepEqual(aborted.received, [], 'a driver whose init rejected still listens');
}

const FINAL_MESSAGES = 100;

/** The contract of `close`. */
export const CLOSE_CASES: readonly DriverCase[] = [
  {
    title: 'closing twice resolves twice, one after the other and both at once',
    async run(bench) {
      const [early, late] = [await bench.join({ id: 'early' }), await bench.join({ id: 'late' })];
      await bench.within(early.driver.close(), 'the first close');
      await bench.within(early.driver.close(), 'the second close');
      await bench.within(Promise.all([late.driver.close(), late.driver.close()]), 'two closes at once');
    },
  },
  {
    title: 'close before init resolves',
    async run(bench) {
      const idle = await bench.newcomer({ id: 'idle' });
      await bench.within(idle.driver.close(), 'close before init');
    },
  },
  {
    title: 'close during init ends both and leaves nothing listening',
    async run(bench) {
      const [witness, sender] = [await bench.join({ id: 'witness' }), await bench.join({ id: 'sender' })];
      const closed = await bench.newcomer({ id: 'closed' });
      const starting = closed.driver.init(closed.context);
      const ended = Promise.allSettled([starting]);
      await bench.within(closed.driver.close(), 'close during init');
      await bench.within(ended, 'the init during which the driver was closed');
      sender.driver.send(closed.id, voteResponse(1));
      await bench.deliver(heartbeat(1), { from: sender, to: [witness] });
      await bench.quiet();
      assert.deepEqual(closed.received, [], 'a driver that was closed during init still listens');
    },
  },
  {
    title: 'what was sent before close still leaves: 100 messages and a close in one go',
    claimedBy: ({ reliable }) => reliable,
    async run(bench) {
      const [leaving, staying] = [await bench.join({ id: 'leaving' }), await bench.join({ id: 'staying' })];
      for (let round = 1; round <= FINAL_MESSAGES; round += 1) leaving.driver.send(staying.id, voteResponse(round));
      await bench.within(leaving.driver.close(), 'close');
      await bench.until(
        () => staying.roundsReceived('voteResponse').size === FINAL_MESSAGES,
        'what was sent before close',
      );
    },
  },
  {
    title: 'nothing is received once close has resolved, though messages are under way',
    async run(bench) {
      const [closing, witness] = [await bench.join({ id: 'closing' }), await bench.join({ id: 'witness' })];
      const sender = await bench.join({ id: 'sender' });
      for (let round = 1; round <= FINAL_MESSAGES; round += 1) sender.driver.send(closing.id, voteResponse(round));
      await bench.within(closing.driver.close(), 'close');
      const receivedBefore = closing.received.length;
      sender.driver.send(closing.id, voteResponse(FINAL_MESSAGES + 1));
      await bench.deliver(heartbeat(1), { from: sender, to: [witness] });
      await bench.quiet();
      assert.equal(closing.received.length, receivedBefore, 'a closed driver still receives');
    },
  },
  {
    title: 'broadcast and send after close do not throw and say nothing',
    async run(bench) {
      const [closed, other] = [await bench.join({ id: 'closed' }), await bench.join({ id: 'other' })];
      await bench.within(closed.driver.close(), 'close');
      closed.driver.broadcast(heartbeat(1));
      closed.driver.send(other.id, voteResponse(1));
      await bench.quiet();
      assert.deepEqual(other.received, [], 'a closed driver still speaks');
    },
  },
  {
    title: 'closing one driver leaves the others of the same network working, and a new one may take its id',
    async run(bench) {
      const [b, c] = [await bench.join({ id: 'b' }), await bench.join({ id: 'c' })];
      const a = await bench.join({ id: 'a' });
      await bench.within(a.driver.close(), 'close');
      await bench.deliver(heartbeat(1), { from: b, to: [c] });
      await bench.deliver(voteResponse(2), { from: c, to: [b] });
      const successor = await bench.join({ id: 'a' });
      await bench.deliver(voteResponse(3), { from: b, to: [successor] });
      assert.ok(!a.hasReceived(voteResponse(3)), 'a closed driver hears what is sent to its successor');
    },
  },
];

// Runs one node. The parent process is its network.
//
// Usage: node blocking-node.mjs <id> <priority> <clock>
// The clock `patient` is the system clock, `hasty` acts on an overdue timer before pending input, and `tickless` does
// not watch the event loop's delay.
//
// To the parent: { frame, to? }, { kind: 'change', from, to }, { kind: 'started', leader },
// { kind: 'blocked', wasLeader, isLeader, state }, { kind: 'error', code, text },
// { kind: 'measured', blockedMs, reports, delayMs }.
// From the parent: { frame }, { block: milliseconds }, { measure: milliseconds }.
import { Node } from '../../../src/election/node/node.ts';
import { MemoryLog } from '../../../src/election/storage/term-log.ts';
import { decodeFrame, encodeFrame } from '../../../src/election/wire/codec.ts';
import { systemClock } from '../../../src/runtime/clock.ts';

const [id, priority, clock] = process.argv.slice(2);

const sendToParent = (message) => process.connected && process.send(message);
const wrap = (message) => Buffer.from(encodeFrame(message)).toString('base64');

let receive = () => undefined;
const rpc = {
  async init(context) {
    receive = context.receive;
  },
  broadcast: (message) => sendToParent({ frame: wrap(message) }),
  send: (to, message) => sendToParent({ frame: wrap(message), to }),
  close: async () => undefined,
};
const hastyClock = {
  ...systemClock,
  afterPendingInput(callback) {
    let isWanted = true;
    queueMicrotask(() => isWanted && callback());
    return {
      cancel() {
        isWanted = false;
      },
    };
  },
};

const clocks = { patient: systemClock, hasty: hastyClock, tickless: { ...systemClock, watchDelay: undefined } };

function block(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

const reports = () => node.status().errors.EVENT_LOOP_BLOCKED ?? 0;

/** Waits until earlier delays are reported, blocks the event loop, and sends the reports of this block alone. */
function measure(ms) {
  setImmediate(() => {
    const before = reports();
    const beganMs = performance.now();
    block(ms);
    const blockedMs = performance.now() - beganMs;
    // Overdue callbacks run before this timer. Those that they defer run before the immediate.
    setTimeout(() => {
      setImmediate(() => {
        const { eventLoopDelayMs: delayMs } = node.status();
        sendToParent({ kind: 'measured', blockedMs, reports: reports() - before, delayMs });
      });
    });
  });
}

process.on('disconnect', () => process.exit());
process.on('message', ({ frame, block: blockMs, measure: measureMs }) => {
  if (frame !== undefined) receive(decodeFrame(Buffer.from(frame, 'base64')));
  if (measureMs !== undefined) measure(measureMs);
  if (blockMs !== undefined) {
    const wasLeader = node.isLeader();
    block(blockMs);
    // Read the state before any timer or message is handled.
    sendToParent({ kind: 'blocked', wasLeader, isLeader: node.isLeader(), state: node.state });
  }
});

const node = await Node.start({
  cluster: { name: 'blocking', voters: ['lead', 'follow', 'witness'] },
  id,
  priority: Number(priority),
  rpc,
  handler: {
    stateChange: ({ from, to }) => sendToParent({ kind: 'change', from, to }),
    asyncError: ({ code, message: text }) => sendToParent({ kind: 'error', code, text }),
  },
  log: new MemoryLog(),
  clock: clocks[clock],
});
node.on('leaderChange', ({ leader }) => leader !== undefined && sendToParent({ kind: 'started', leader }));

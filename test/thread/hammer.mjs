// A worker that shows as fast as it can: node:worker_threads data { memory, style }. Every showing has one
// number in all its parts. Style `in place`: the mutant, which writes into the page that is up.
import { parentPort, workerData } from 'node:worker_threads';
import { SharedStatus } from '../../src/thread/between/shared-status.ts';

const { memory, style } = workerData;
const sharedStatus = new SharedStatus(memory);
const versionWord = new Int32Array(memory, 0, 1);

const stop = new Int32Array(workerData.stop);
for (let number = 1; Atomics.load(stop, 0) === 0; number++) {
  const lease = { endMs: number, endWallMs: number };
  const text = String(number);
  const delay = { latestMs: number, longestMs: number };
  const comparison = { stepsMs: number, wallAheadMs: number, sleptMs: number };
  sharedStatus.publish({
    term: number,
    state: 'LEADER',
    lease,
    leader: text,
    heir: text,
    votedFor: text,
    delay,
    comparison,
  });
  // The page that was just filled, and that the mutant's reader holds on to, is filled again.
  if (style === 'in place') Atomics.store(versionWord, 0, 0);
}
parentPort.postMessage('stopped');

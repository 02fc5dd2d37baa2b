/** The entry point of a `ThreadedNode`'s worker thread. */
import { parentPort, workerData } from 'node:worker_threads';
import { GraftError } from '../../base/errors.ts';
import type { WorkerStart } from '../between/messages.ts';
import { SharedStatus } from '../between/shared-status.ts';
import { WorkerOutbox } from './main-thread-link.ts';
import { WorkerSide } from './worker-side.ts';

if (parentPort === null) throw new GraftError('INTERNAL', 'this module is for ThreadedNode.start to run in a thread');
const port = parentPort;
const start: WorkerStart = workerData;
const workerSide = new WorkerSide(start, {
  outbox: new WorkerOutbox(port, new SharedStatus(start.memory)),
  end: () => port.close(),
});
port.on('message', (message) => workerSide.receive(message));
void workerSide.run();

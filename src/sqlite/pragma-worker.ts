// The thread that checks or checkpoints a large database.
import { createRequire } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { runPragmas } from './pragma-job.ts';

parentPort?.postMessage(runPragmas(createRequire(import.meta.url)(workerData.driver), workerData.job));

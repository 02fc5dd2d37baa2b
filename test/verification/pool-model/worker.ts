import { parentPort, workerData } from 'node:worker_threads';
import type { Job } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkPool } from './check.js';
import { poolConfigurationNamed } from './configurations.js';

/** Explores one configuration of a pool in a thread of its own, and posts the result. */
const { name, mostStates }: Job = workerData;
const options = { onProgress: progressOf(name), ...(mostStates === undefined ? {} : { mostStates }) };
parentPort?.postMessage(checkPool(poolConfigurationNamed(name), options));

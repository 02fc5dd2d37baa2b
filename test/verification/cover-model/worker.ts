import { parentPort, workerData } from 'node:worker_threads';
import type { Job } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkCovers } from './check.js';
import { coverConfigurationNamed } from './configurations.js';

/** Explores one configuration of hosts in a thread of its own, and posts the result. */
const { name, mostStates }: Job = workerData;
parentPort?.postMessage(checkCovers(coverConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }));

import { parentPort, workerData } from 'node:worker_threads';
import type { Job } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkHosts } from './check.js';
import { hostConfigurationNamed } from './configurations.js';

/** Explores one configuration of hosts in a thread of its own, and posts the result. */
const { name, mostStates }: Job = workerData;
parentPort?.postMessage(checkHosts(hostConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }));

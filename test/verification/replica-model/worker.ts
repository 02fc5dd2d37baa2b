import { parentPort, workerData } from 'node:worker_threads';
import type { Job } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkReplicas } from './check.js';
import { replicaConfigurationNamed } from './configurations.js';

/** Explores one configuration of replicators in a thread of its own, and posts the result. */
const { name, mostStates }: Job = workerData;
parentPort?.postMessage(checkReplicas(replicaConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }));

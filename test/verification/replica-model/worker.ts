import { serveJobs } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkReplicas } from './check.js';
import { replicaConfigurationNamed } from './configurations.js';

serveJobs(({ name, mostStates }) =>
  checkReplicas(replicaConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

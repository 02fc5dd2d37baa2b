import { serveJobs } from '../model/jobs.ts';
import { progressOf } from '../model/report.ts';
import { checkReplicas } from './check.ts';
import { replicaConfigurationNamed } from './configurations.ts';

serveJobs(({ name, mostStates }) =>
  checkReplicas(replicaConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

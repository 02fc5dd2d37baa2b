import { serveJobs } from '../model/jobs.ts';
import { progressOf } from '../model/report.ts';
import { checkPool } from './check.ts';
import { poolConfigurationNamed } from './configurations.ts';

serveJobs(({ name, mostStates }) =>
  checkPool(poolConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

import { serveJobs } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkPool } from './check.js';
import { poolConfigurationNamed } from './configurations.js';

serveJobs(({ name, mostStates }) =>
  checkPool(poolConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

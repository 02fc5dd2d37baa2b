import { serveJobs } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkHosts } from './check.js';
import { hostConfigurationNamed } from './configurations.js';

serveJobs(({ name, mostStates }) =>
  checkHosts(hostConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

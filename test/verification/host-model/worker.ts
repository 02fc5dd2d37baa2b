import { serveJobs } from '../model/jobs.ts';
import { progressOf } from '../model/report.ts';
import { checkHosts } from './check.ts';
import { hostConfigurationNamed } from './configurations.ts';

serveJobs(({ name, mostStates }) =>
  checkHosts(hostConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

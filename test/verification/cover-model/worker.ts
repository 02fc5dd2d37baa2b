import { serveJobs } from '../model/jobs.ts';
import { progressOf } from '../model/report.ts';
import { checkCovers } from './check.ts';
import { coverConfigurationNamed } from './configurations.ts';

serveJobs(({ name, mostStates }) =>
  checkCovers(coverConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

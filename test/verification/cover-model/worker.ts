import { serveJobs } from '../model/jobs.js';
import { progressOf } from '../model/report.js';
import { checkCovers } from './check.js';
import { coverConfigurationNamed } from './configurations.js';

serveJobs(({ name, mostStates }) =>
  checkCovers(coverConfigurationNamed(name), { mostStates, onProgress: progressOf(name) }),
);

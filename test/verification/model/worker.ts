import { check } from './check.js';
import { configurationNamed } from './configurations.js';
import { serveJobs } from './jobs.js';
import { progressOf } from './report.js';

serveJobs(({ name, mostStates }) => check(configurationNamed(name), { mostStates, onProgress: progressOf(name) }));

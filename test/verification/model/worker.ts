import { check } from './check.ts';
import { configurationNamed } from './configurations.ts';
import { serveJobs } from './jobs.ts';
import { progressOf } from './report.ts';

serveJobs(({ name, mostStates }) => check(configurationNamed(name), { mostStates, onProgress: progressOf(name) }));

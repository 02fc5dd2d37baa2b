// Runs before each test file (vitest.config.ts). A test that has timed out never reaches its cleanup, and its servers and
// nodes would slow down or disturb those of later tests.
import { stopAllSubprocesses } from '../../scripts/harness/subprocess.mjs';

stopAllSubprocesses();

// After its last file, vitest ends a worker with SIGTERM, at which Node.js by itself runs no 'exit' listener.
if (process.listenerCount('SIGTERM') === 0) process.once('SIGTERM', () => process.exit(143));

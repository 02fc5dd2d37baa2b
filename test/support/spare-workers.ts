// Runs once, in vitest's own process (vitest.config.ts). When that exits, as at SIGTERM, its watchdog kills the workers
// with SIGKILL, so their servers would keep running. Without the watchdog, each worker notices the exit and stops them.
import { subscribe } from 'node:diagnostics_channel';

export function setup() {
  subscribe('child_process', ({ process: child }) => {
    child.once('spawn', () => {
      if (child.spawnargs.at(-1).endsWith('watchdog.js')) process.once('exit', () => child.kill('SIGKILL'));
    });
  });
}

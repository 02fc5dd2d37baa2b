// Is preloaded into every process, and reports its size on request.
import { readdirSync } from 'node:fs';
import { getHeapSpaceStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

if (isMainThread && process.channel !== undefined) {
  process.on('message', () => {
    globalThis.gc();
    // Machine code grows for as long as V8 optimizes further functions.
    const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('code'));
    const bytes = spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
    const buffersKib = process.memoryUsage().arrayBuffers / 1_024;
    process.send({ heapKib: bytes / 1_024, buffersKib, descriptors: readdirSync('/dev/fd').length });
  });
  // The process has to end by itself after SIGTERM.
  process.channel.unref();
}

// Preloaded into a server. It answers each message of its parent with what the process has used since the previous one.
import { GCProfiler, getHeapStatistics } from 'node:v8';

function beginInterval() {
  const profiler = new GCProfiler();
  profiler.start();
  return { profiler, heapBytes: getHeapStatistics().used_heap_size, cpu: process.cpuUsage() };
}

/** The bytes that were allocated are either still on the heap, or a garbage collection has freed them. */
function endInterval({ profiler, heapBytes, cpu }) {
  const { user, system } = process.cpuUsage(cpu);
  let bytes = getHeapStatistics().used_heap_size - heapBytes;
  for (const { beforeGC, afterGC } of profiler.stop().statistics) {
    bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  return { userUs: user, kernelUs: system, bytes };
}

let interval = beginInterval();
process.on('message', () => {
  const usage = endInterval(interval);
  interval = beginInterval();
  process.send(usage);
});
process.on('disconnect', () => process.exit());

// The part of a process of the benchmark `shards` that measures the process itself.

/** Answers the order `{ measureMs }` with the processor time and the memory that this process uses. */
export function measureOnOrder() {
  process.on('message', ({ measureMs }) => {
    if (measureMs === undefined) return;
    const [before, beganMs] = [process.cpuUsage(), performance.now()];
    setTimeout(() => {
      const { user, system } = process.cpuUsage(before);
      const cpuSecondsPerMinute = ((user + system) / 1_000 / (performance.now() - beganMs)) * 60;
      process.send({ measured: process.pid, cpuSecondsPerMinute, rssMb: process.memoryUsage().rss / 2 ** 20 });
    }, measureMs);
  });
}

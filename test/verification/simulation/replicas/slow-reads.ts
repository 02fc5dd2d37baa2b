import type { LogStorage } from '../../../../src/replica/index.js';

/** Has each read wait for `pause` before it returns what it has found, as a busy disk does. */
export function withSlowReads(storage: LogStorage, pause: () => Promise<void>): LogStorage {
  return {
    open: async (ports) => {
      const log = await storage.open(ports);
      const read = log.read.bind(log);
      log.read = async (range) => {
        const found = await read(range);
        await pause();
        return found;
      };
      return log;
    },
  };
}

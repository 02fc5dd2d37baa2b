import { pause } from '../runtime/timeouts.js';

/** The names that Node gives to the work of its thread pool: reading files and resolving host names. */
const POOLED = /^(?:FSReq|GetAddrInfo|GetNameInfo)/;
/** The longest wait for a disk or a name server once everything else is done, in milliseconds. */
const MAX_WAIT_MS = 5_000;
const LOOK_EVERY_MS = 50;

/**
 * Ends this process with `code`, whatever sockets are open. `process.exit()` waits for the thread pool, where reading
 * from a disk that hangs never ends. In that case the process kills itself, so that its supervisor notices the end.
 */
export async function endProcess(code: number): Promise<never> {
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += LOOK_EVERY_MS) {
    if (!process.getActiveResourcesInfo().some((name) => POOLED.test(name))) process.exit(code);
    await pause(LOOK_EVERY_MS);
  }
  process.kill(process.pid, 'SIGKILL');
  return await new Promise(() => undefined);
}

/** Ends this process at once, whatever it waits for, as Ctrl-C does by default. */
export function endAtOnce(): void {
  process.removeAllListeners('SIGINT');
  process.kill(process.pid, 'SIGINT');
}

// A service whose handler of uncaught errors calls close(). That must not pass a bad job on as a planned handover does.
import { execFile } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { DIST } from '../support/built.ts';

const REJECT = "Promise.reject(new Error('no mail'))";
const THROW = "setImmediate(() => { throw new Error('no mail'); })";
/** More than the ten listeners at which Node.js warns of a leak. */
const SCHEDULES = 12;

/** Runs `trigger` while all jobs are running. Prints the crashes that each record has counted, and the listeners left. */
async function runService(setUp: string, trigger: string) {
  const dist = pathToFileURL(DIST);
  const program = `
    import { once } from 'node:events';
    import { MemoryLog, Node } from '${dist}/index.js';
    import { MemoryNetwork, MockRpcDriver } from '${dist}/testing/index.js';
    const parts = { rpc: new MockRpcDriver(new MemoryNetwork()), log: new MemoryLog(), drainTimeoutMs: 500 };
    const node = await Node.start({ id: 'a', cluster: { name: 'c', voters: ['a'] }, ...parts });
    const close = () => void node.close();
    ${setUp};
    const listeners = () => ['uncaughtExceptionMonitor', 'unhandledRejection'].map((name) => process.listenerCount(name));
    const [records, before] = [new Map(), listeners()];
    const store = {
      read: async (name) => records.get(name),
      replace: async (name, expected, record) => records.get(name) === expected && !!records.set(name, record),
    };
    let running = 0;
    const job = async ({ signal }) => {
      if (++running === ${SCHEDULES}) { ${trigger}; }
      await once(signal, 'abort');
    };
    await Promise.all(Array.from({ length: ${SCHEDULES} }, (_, n) => node.schedule('s' + n, '* * * * * *', job, { store })));
    const crashes = [...new Set(records.values().map((text) => JSON.parse(text).crashes ?? 0))];
    console.log(JSON.stringify({ crashes, leaked: listeners().filter((count, at) => count > before[at]) }));`;
  return await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
}

test.concurrent.each([
  ['an exception', "process.on('uncaughtException', close)", THROW, 1],
  ['a rejection that becomes an exception', "process.on('uncaughtException', close)", REJECT, 1],
  ['a rejection with a handler of its own', "process.on('unhandledRejection', close)", REJECT, 1],
  ['a rejection with a handler for one call', "process.once('unhandledRejection', close)", REJECT, 1],
  ['no error', "process.on('uncaughtException', close).on('unhandledRejection', close)", 'close()', 0],
])(
  'close() after %s counts as a crash only if there was an error',
  { timeout: 60_000 },
  async (_what, setUp, trigger, crashes) => {
    const { stdout, stderr } = await runService(setUp, trigger);
    expect(JSON.parse(stdout)).toEqual({ crashes: [crashes], leaked: [] });
    expect(stderr).not.toMatch(/MaxListeners/);
  },
);

test.concurrent.each([
  ['never had a handler', '', REJECT],
  [
    'has removed its handler',
    "process.on('unhandledRejection', close)",
    `process.off('unhandledRejection', close); ${REJECT}`,
  ],
])('a rejection during a run still ends a process that %s', { timeout: 60_000 }, async (_what, setUp, trigger) => {
  await expect(runService(setUp, trigger)).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/Error: no mail/),
  });
});

// What other processes can read of the error of a job, of leader work or of a schedule's store.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { GraftError, publishedText } from '../../src/base/errors.js';
import { VoterClient } from '../../src/pool/client/pool-client.js';
import { parsePoolName } from '../../src/pool/core/ids.js';
import { NodeClock } from '../../src/testing/clock/node-clock.js';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.js';
import { PoolSim } from '../pool/pool-sim.js';
import { Stage } from '../schedule/stage.js';

const PASSWORD = 'made-up-123';
const failure = await promisify(execFile)('false', [`--password=${PASSWORD}`]).catch((error: Error) => error);
const PUBLISHED = 'Command failed: ... (code 1)';
const refused = Object.assign(new Error('connect ECONNREFUSED 10.0.0.7:80'), { code: 'ECONNREFUSED' });

test.each([
  [PUBLISHED, failure],
  ['smtp is down', new Error('smtp is down')],
  ['fetch failed: ECONNREFUSED', new TypeError('fetch failed', { cause: refused })],
  ['cannot reach ... (RangeError, ECONNREFUSED)', new RangeError('cannot reach db-7', { cause: refused })],
  ['wrong password ...', `wrong password ${PASSWORD}`],
  ['it has timed out after 2000 ms', new GraftError('WORK_FAILED', 'it has timed out after 2000 ms')],
  [`job-7 threw: ${PUBLISHED}`, new GraftError('WORK_FAILED', `job-7 threw: ${failure.message}`, { cause: failure })],
  [
    'it threw: ... (GraftError, CALL_FAILED)',
    new GraftError('CALL_FAILED', `it threw: ${PASSWORD}`, { cause: failure }),
  ],
  ['something that cannot be shown', new Proxy({}, { get: () => expect.unreachable() })],
])('an error is published as %j', (text, thrown) => {
  expect(publishedText(thrown)).toBe(text);
});

test("a job's command line is reported locally, and is neither in the record nor in the status", async () => {
  const stage = new Stage();
  const one = stage.start({ job: () => Promise.reject(failure) }).elect();
  await stage.until(1.5);
  expect([stage.store.record.error, one.status.error]).toEqual([PUBLISHED, PUBLISHED]);
  expect(String(one.errors.map(({ message }) => message))).toContain(PASSWORD);
});

test("a store's command line is reported locally, and is not in the status", async () => {
  const stage = new Stage();
  stage.store.read = () => Promise.reject(failure);
  const one = stage.start({ job: () => undefined }).elect();
  await stage.until(1.5);
  expect(one.status.problem).toContain(`its store has failed: ${PUBLISHED}`);
  expect(String(one.errors.map(({ message }) => message))).toContain(PASSWORD);
});

test('the command line of leader work is reported locally, and does not reach the voters', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool, errors } = await sim.join('a');
  void pool.lead('backup', () => Promise.reject(failure), { retry: { firstPauseMs: 30_000 } });
  await sim.clock.advanceUntil(() => errors.length > 0, 10_000);
  await sim.clock.advance(1_700);
  const { signal } = new AbortController();
  const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
  await using client = await sim.run(VoterClient.open(driver, parsePoolName('orders'), signal));
  const querying = client.overview(parsePoolName('orders'), { timeoutMs: 30_000, signal });
  await sim.clock.advance(10);
  expect((await querying).problems).toMatchObject([{ lastFailure: { error: PUBLISHED } }]);
  expect(errors[0]?.message).toContain(PASSWORD);
});

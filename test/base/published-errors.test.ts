// What other processes can read of the error of a job, of leader work or of a schedule's store.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { GraftError, publishedText } from '../../src/base/errors.ts';
import { VoterClient } from '../../src/pool/client/pool-client.ts';
import { parsePoolName } from '../../src/pool/core/ids.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { Stage } from '../schedule/stage.ts';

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

test.each([
  'S3 upload failed because the bucket is full',
  "Couldn't reach the mail server",
  'The report can’t be sent, since EC2 isn’t available.',
  "PostgreSQL doesn't accept connections",
  'MongoDB is read-only, try again later',
  'RabbitMQ has closed the channel',
  'We were rate-limited by GitHub',
  'OAuth login failed with a non-retryable error',
  'disk I/O error',
])('the ordinary words of %j are published', (message) => {
  expect(publishedText(new Error(message))).toBe(message);
});

test.each([
  ['S3 upload of invoices/ann-smith.pdf failed', 'S3 upload of ...'],
  ['Login failed; swordfish', 'Login ...'],
  ['Wrong answer? Fluffy', 'Wrong ...'],
  ['S3 rejected AKIAIOSFODNN7EXAMPLE', 'S3 rejected ...'],
  ['S3 secret swordfish was rejected', 'S3 secret ...'],
  ["Couldn't connect to postgres://app:swordfish@db/orders", "Couldn't connect to ..."],
  ["Couldn't log in with password swordfish", "Couldn't log in with password ..."],
  ["Couldn't run: mysql -p swordfish", "Couldn't run: ..."],
  ["Can't charge 4242424242424242", "Can't charge ..."],
  ["Can't find 'swordfish'", "Can't find ..."],
  ["Can't call +1 555 010 012", "Can't call ..."],
  ["Can't mail ann@example.com for Ann Smith", "Can't mail ..."],
  ["O'Brien has no account", '...'],
  ["Ann's order is late", '...'],
  ['MySQL refused hunter2', 'MySQL refused ...'],
  ['MySQL refused Hunter2', 'MySQL refused ...'],
  ['MySQL refused SwordFish', 'MySQL refused ...'],
  ['MySQL refused Swordfish!', 'MySQL refused ...'],
  ['MySQL refused correct-horse', 'MySQL refused ...'],
  ['OAuth token abcdef has expired', 'OAuth token ...'],
  ['GitHub refused ghp_madeup123', 'GitHub refused ...'],
  ['OpenAI refused sk-madeup', 'OpenAI refused ...'],
  ['order AB123 is unpaid', 'order ...'],
  ['TypeError: swordfish is not a function', 'TypeError: ...'],
  ['/usr/bin/login swordfish has failed', '...'],
])('%j is published only up to its first value', (message, text) => {
  expect(publishedText(new Error(message))).toBe(text);
});

/** Pools over a real nats-server, with the one permission that a service needs (rule P11, limits). */
import { join } from 'node:path';
import { connect as connectWithSuccessor } from '@nats-io/transport-node';
import { connect } from 'nats';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { Pool, Voter } from '../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { graftHere } from '../../cli/graft-here.ts';
import { codeBlocks } from '../../docs/code-blocks.ts';
import { readPage } from '../../docs/pages.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

/** Each user has the permissions in docs/reference/nats.md, and no others. */
const { path, text } = await readPage('docs/reference/nats.md');
const shown = codeBlocks(path, text).find(({ mark }) => mark === 'tested: permissions')?.code ?? '';
const CONFIG = shown.replaceAll(/\$\w+_PASSWORD/g, 'x');

const LIMIT = { timeout: 30_000 };
const VOTERS = ['v1', 'v2', 'v3'];

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start({ config: CONFIG });
});
afterAll(() => server.stop());

const driver = (user: string) => new NatsRpcDriver({ servers: server.url, user, pass: 'x' });

async function startVoters(): Promise<readonly Voter[]> {
  const directory = scratchDirectory();
  // A busy machine must not depose a leader.
  const start = (id: string) =>
    Voter.start({
      id,
      voters: VOTERS,
      initialClusterState: 'new',
      directory: join(directory, id),
      rpc: driver('voters'),
      promiseMs: 2_000,
    });
  const voters = await Promise.all(VOTERS.map(start));
  onTestFinished(async () => void (await Promise.all(voters.map((voter) => voter.close()))));
  return voters;
}

async function join3(): Promise<readonly Pool[]> {
  const pools = await Promise.all(
    ['m1', 'm2', 'm3'].map((member) => Pool.join({ name: 'orders', member, rpc: driver('orders') })),
  );
  onTestFinished(async () => void (await Promise.all(pools.map((pool) => pool.close()))));
  return pools;
}

test('three members elect with one permission for their service, and hand over when the leader closes', async () => {
  await startVoters();
  const pools = await join3();
  const errors: unknown[] = [];
  const ended: Promise<void>[] = [];
  for (const pool of pools) {
    // A busy machine may block the event loop.
    pool.on('asyncError', (error) => error.code !== 'EVENT_LOOP_BLOCKED' && errors.push(error));
    ended.push(
      pool.lead('nightly', ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', () => resolve()))),
    );
  }
  const leaders = () => pools.filter((pool) => pool.isLeader('nightly'));
  await vi.waitFor(() => expect(leaders()).toHaveLength(1), LIMIT);
  const asks = ['--pool', 'orders', '--server', server.url, '--user', 'orders', '--password', 'x'];
  // Two voters are enough to elect. The third one may not vote yet.
  await vi.waitFor(async () => {
    expect(await graftHere(['status', ...asks])).toMatchObject({ code: 0, stderr: '' });
  }, LIMIT);
  const [first] = leaders();
  const refused = await graftHere(['step-down', '--member', first?.member ?? '', ...asks]);
  expect(refused).toMatchObject({
    code: 6,
    stderr: expect.stringMatching(/does not let this user publish to graft-pool\.orders\.member\./),
  });
  const token = first?.fencingToken('nightly') ?? Number.NaN;
  await first?.close();
  await vi.waitFor(() => expect(leaders()).toHaveLength(1), LIMIT);
  expect(leaders()[0]?.fencingToken('nightly')).toBeGreaterThan(token);
  expect(errors).toEqual([]);
  await Promise.all(pools.map((pool) => pool.close()));
  await Promise.all(ended);
});

test('a leader whose wall clock is set forward by an hour keeps leading if the machine can tell that it was not suspended', async () => {
  await startVoters();
  const [pool] = await join3();
  void pool?.lead(
    'nightly',
    ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', () => resolve())),
  );
  await vi.waitFor(() => expect(pool?.isLeader('nightly')).toBe(true), LIMIT);
  const { now } = Date;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 3_600_000);
  onTestFinished(() => clock.mockRestore());
  expect(pool?.isLeader('nightly')).toBe(process.platform === 'linux');
});

test('a service cannot join the pool of another one, and the missing permission is named', async () => {
  await expect(Pool.join({ name: 'billing', rpc: driver('orders') })).rejects.toMatchObject({
    code: 'DRIVER_FAILED',
    message: expect.stringMatching(
      /^the server does not let this user subscribe to graft-pool\.billing\.member\.\d+; /,
    ),
  });
});

test('a pool whose connection is closed for good reports it, and closes: lead() rejects', async () => {
  await startVoters();
  const connection = await connect({ servers: server.url, user: 'orders', pass: 'x' });
  const pool = await Pool.join({ name: 'orders', rpc: new NatsRpcDriver(connection) });
  const codes: string[] = [];
  pool.on('asyncError', ({ code }) => code !== 'EVENT_LOOP_BLOCKED' && codes.push(code));
  const leading = pool.lead(
    'nightly',
    ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', () => resolve())),
  );
  await vi.waitFor(() => expect(pool.isLeader('nightly')).toBe(true), LIMIT);
  const ended = expect(leading).rejects.toMatchObject({ code: 'DRIVER_CLOSED' });
  await connection.close();
  await ended;
  expect(codes).toEqual(['DRIVER_CLOSED']);
});

test('a voter refuses a connection with noEcho, on which a member beside it would get no responses', async () => {
  const options = { servers: server.url, user: 'voters', pass: 'x', noEcho: true };
  const connections = [await connect(options), await connectWithSuccessor(options)];
  onTestFinished(async () => void (await Promise.all(connections.map((connection) => connection.close()))));
  for (const source of [...connections, options, () => options]) {
    const rpc = new NatsRpcDriver(source);
    const starting = Voter.start({ id: 'v1', voters: ['v1'], directory: scratchDirectory(), rpc });
    await expect(starting.then((voter) => voter.close())).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining('noEcho'),
    });
  }
  const rpc = new NatsRpcDriver({ ...options, user: 'orders' });
  await using member = await Pool.join({ name: 'orders', member: 'm1', rpc });
  expect(member.member).toBe('m1');
});

/** A connection that is lent to the library may outlive any number of its users. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { MemoryLog, Node } from '../../../src/index.ts';
import { MemoryJournal, Pool, Voter } from '../../../src/pool/index.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { NatsInquirer, NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { CLIENTS } from './clients.ts';

const cluster = { name: 'job', voters: ['a'] };

/** Each starts and closes one user, and returns an object that only this user refers to. */
const USERS = {
  async node(source) {
    const handler = {};
    await (
      await Node.start({ id: 'a', cluster, handler, rpc: new NatsRpcDriver(source), log: new MemoryLog() })
    ).close();
    return handler;
  },
  async map(source) {
    const [handler, directory] = [{}, scratchDirectory()];
    await (
      await ReplicatedMap.start({
        id: 'a',
        cluster,
        handler,
        rpc: new NatsRpcDriver(source),
        initialClusterState: 'new',
        directory,
      })
    ).close();
    return handler;
  },
  async 'pool member'(source) {
    const pool = await Pool.join({ name: 'jobs', rpc: new NatsRpcDriver(source) });
    await pool.close();
    return pool;
  },
  async voter(source) {
    const voter = await Voter.start({
      id: 'a',
      voters: ['a'],
      rpc: new NatsRpcDriver(source),
      directory: new MemoryJournal(),
    });
    await voter.close();
    return voter;
  },
};

async function inquirer(connection) {
  const opened = new NatsInquirer(connection);
  await opened.open();
  await opened.close();
  return opened;
}

async function expectCollected(use: () => Promise<object>): Promise<void> {
  const first = new WeakRef(await use());
  // The engine or a client may still refer to the latest user.
  await use();
  setFlagsFromString('--expose-gc');
  await vi.waitFor(
    () => {
      runInNewContext('gc')();
      expect(first.deref() === undefined, 'the first user is collected').toBe(true);
    },
    { timeout: 10_000, interval: 100 },
  );
}

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server.stop());

describe.each(CLIENTS)('an open connection of $name', ({ connect }) => {
  async function lend() {
    const connection = await connect({ servers: server.url });
    onTestFinished(() => connection.close());
    return connection;
  }

  test.each([...Object.entries(USERS), ['inquirer', inquirer]])(
    'does not keep a closed %s in memory',
    async (_what, use) => {
      const connection = await lend();
      await expectCollected(() => use(connection));
    },
  );

  test('does not keep the first node of a link in memory', async () => {
    const link = new NatsLink(await lend());
    await expectCollected(() => USERS.node(link));
  });

  test('gets no further listeners from further nodes, and looks unchanged', async () => {
    const connection = await lend();
    const spies = [vi.spyOn(connection, 'status'), vi.spyOn(connection.closed(), 'then')];
    const keys = Reflect.ownKeys({ ...connection });
    for (let job = 0; job < 3; job++) await USERS.node(connection);
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
    expect(Reflect.ownKeys({ ...connection })).toEqual(keys);
  });

  test('still serves nodes if it accepts no new properties', async () => {
    const connection = Object.preventExtensions(await lend());
    await expectCollected(() => USERS.node(connection));
  });
});

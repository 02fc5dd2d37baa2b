/** Rule 28, snapshots: which NATS connections may carry more than one part's bytes. */
import { connect } from 'nats';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { decodeReplicaMessage } from '../../../src/replica/wire/codec.ts';
import { NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { Replicas } from './replicas.ts';

const LIMIT = { timeout: 60_000 };

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server.stop());

test.each(['dedicated', 'shared'])(
  'a voter answers barriers while a follower on a %s connection catches up',
  async (kind) => {
    const replicas = await Replicas.prepare(kind);
    const [a, b, away] = await replicas.startAll(server.url);
    await vi.waitUntil(() => [a, b, away].every(({ replica }) => replica.election.status().replica?.counts), LIMIT);
    await away.replica.close();
    for (let round = 0; round < 2; round++) {
      for (let at = 0; at < 4; at++) await a.replica.propose(new Uint8Array(200_000).fill(at));
      await Promise.all([a.replica.takeSnapshot(), b.replica.takeSnapshot()]);
    }
    const observer = await connect({ servers: server.url });
    onTestFinished(() => observer.close());
    const responses = new Set<string>();
    observer.subscribe(`graft.${kind}.*.replica`, {
      callback(_error, { data }) {
        const message = decodeReplicaMessage(new Uint8Array(data));
        if (message.kind !== 'snapshotProgress') return;
        responses.add(`${message.lastIndex === 0 ? 'barrier' : 'part'} ${message.serial ? 'with' : 'without'} serial`);
      },
    });
    await observer.flush();
    const c = await replicas.start('c', kind === 'shared' ? new NatsLink({ servers: server.url }) : server.url);
    await vi.waitFor(() => expect(c.machine.digests).toEqual(a.machine.digests), LIMIT);
    await observer.flush();
    expect(responses).toContain('barrier with serial');
    expect(responses.has('part with serial')).toBe(kind === 'dedicated');
    expect([...a.errors, ...b.errors, ...c.errors]).toEqual([]);
  },
);

test("neither the caller's connection nor one with a third user is dedicated", async () => {
  const connection = await connect({ servers: server.url });
  onTestFinished(() => connection.close());
  expect(new NatsRpcDriver(connection).hasDedicatedConnection).toBe(false);
  const driver = new NatsRpcDriver({ servers: server.url });
  for (const isDedicated of [true, true, false]) {
    const channel = await driver.openChannel({ id: 'a', subjects: [], receive: vi.fn(), report: vi.fn() });
    onTestFinished(() => channel.close());
    expect(driver.hasDedicatedConnection).toBe(isDedicated);
  }
});

/** The bytes that a command costs on the connection of the leader. */
import { connect } from 'nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { NatsLink } from '../../../src/transport/nats/index.ts';
import { Replicas } from './replicas.ts';

const COMMAND_BYTES = 500_000;

test('a leader sends an entry once for both followers, and the wildcards of its link do not bring it back', async () => {
  const server = await NatsServer.start();
  onTestFinished(() => server.stop());
  const replicas = await Replicas.prepare('traffic');
  const start = async (id: string) => {
    const connection = await connect({ servers: server.url });
    onTestFinished(() => connection.close());
    return { connection, ...(await replicas.start(id, new NatsLink(connection))) };
  };
  const all = await Promise.all(['a', 'b', 'c'].map(start));
  // On a busy machine an entry may be repeated, or another replica may take over. Then the next command shows it.
  await vi.waitFor(async () => {
    const leader = all.find(({ replica }) => replica.election.isLeader());
    if (leader === undefined) throw new Error('nobody leads');
    const before = leader.connection.stats();
    await leader.replica.propose(new Uint8Array(COMMAND_BYTES));
    await Promise.all(all.map(({ replica }) => replica.read(() => undefined)));
    const after = leader.connection.stats();
    const copies = (kind: 'outBytes' | 'inBytes') => Math.round((after[kind] - before[kind]) / COMMAND_BYTES);
    expect({ sent: copies('outBytes'), received: copies('inBytes') }).toEqual({ sent: 1, received: 0 });
  }, 90_000);
}, 120_000);

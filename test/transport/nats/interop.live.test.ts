import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { type NatsConnectionLike, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { CLIENTS } from './clients.ts';
import { a, grant, heartbeat, ONE_OF_EACH, type Recorder, recorder } from './recorder.ts';
import { sniff } from './sniff.ts';

/** A message that nats-io/graft (Go) has really published. */
interface GoMessage {
  readonly subject: string;
  readonly reply: string;
  readonly fields: { readonly Term: string };
  readonly hex: string;
}

const goMessages: readonly GoMessage[] = JSON.parse(
  readFileSync(new URL('../../fixtures/go-graft/wire.json', import.meta.url), 'utf8'),
);
const replay = (connection: NatsConnectionLike, messages: readonly GoMessage[]) => {
  for (const { subject, reply, hex } of messages) connection.publish(subject, Buffer.from(hex, 'hex'), { reply });
};
/** Returns the messages that a node has received, with the field names of Go graft. */
const heardBy = ({ received, errors }: Recorder) => [
  ...received.map(({ kind, term }) => `${kind} of term ${term}`),
  ...errors.map(({ code }) => code),
];

describe.each(CLIENTS)('NatsRpcDriver and plain graft, over $name (rule 15)', ({ connect }) => {
  let server: NatsServer;
  const opened: NatsConnectionLike[] = [];
  const open = async () => {
    const connection = await connect({ servers: server.url });
    opened.push(connection);
    return connection;
  };
  beforeAll(async () => {
    server = await NatsServer.start();
  });
  afterEach(async () => {
    await Promise.all(opened.splice(0).map((connection) => connection.close()));
  });
  afterAll(() => server.stop());

  it('receives the messages of Go graft nodes in an election in interop mode, including their answers', async () => {
    const id = '64fa41e8a60928e055e66e4ee7';
    const node = recorder({ cluster: 'orders', id, interop: true });
    const driver = new NatsRpcDriver(await open());
    await driver.init(node);
    replay(await open(), goMessages);
    const ofOrders = goMessages.filter(({ subject }) => /^graft\.orders\./.test(subject) || subject.includes(id));
    await vi.waitUntil(() => node.received.length === ofOrders.length, 10_000);
    expect(ofOrders).toHaveLength(9);
    expect(node.received).toContainEqual({
      ...{ kind: 'voteResponse', preVote: false, term: 1, granted: true, standsBy: false },
      ...{ voter: undefined, incarnation: 0, round: 0, retryAfterMs: 0, leastTerm: 0 },
    });
    expect(node.errors).toEqual([]);
    await driver.close();
  });

  it('refuses a term that is not a safe integer as malformed: 2^53 + 1, 2^63 and 2^64 - 1', async () => {
    const stranger = await open();
    for (const cluster of ['big1', 'big2', 'big3']) {
      const node = recorder({ cluster, id: '0b908f458de2c1e26ef5b2a4df', interop: true });
      const driver = new NatsRpcDriver(await open());
      await driver.init(node);
      const said = goMessages.filter(({ subject, fields }) => subject.includes(cluster) && fields.Term !== '0');
      expect(said).toHaveLength(2);
      replay(stranger, said);
      await vi.waitUntil(() => node.errors.length === 2, 10_000);
      expect(heardBy(node)).toEqual(['MALFORMED_MESSAGE', 'MALFORMED_MESSAGE']);
      await driver.close();
    }
  });

  it('sends messages that Go graft receives in interop mode: same subjects, same reply subject', async () => {
    const said = await sniff(await open(), 'graft.>');
    const driver = new NatsRpcDriver(await open());
    await driver.init(recorder({ cluster: 'orders', id: 'a', interop: true }));
    driver.broadcast(ONE_OF_EACH.voteRequest);
    driver.broadcast(heartbeat(0));
    driver.send(recorder({ id: 'b' }).id, { ...grant, voter: undefined });
    await vi.waitUntil(() => said.length === 3, 10_000);
    expect(said).toEqual([
      { subject: 'graft.orders.vote_request', reply: `graft.${a}.vote_response` },
      { subject: 'graft.orders.heartbeat', reply: '' },
      { subject: 'graft.b.vote_response', reply: '' },
    ]);
    await driver.close();
  });

  it('recognises plain graft without interop mode too, by its missing incarnation and round, so that it can be reported', async () => {
    const node = recorder({ cluster: 'orders' });
    const driver = new NatsRpcDriver(await open());
    await driver.init(node);
    const said = goMessages.filter(({ subject }) => subject.startsWith('graft.orders.'));
    replay(await open(), said);
    await vi.waitUntil(() => node.received.length === said.length, 10_000);
    for (const message of node.received) expect(message).toMatchObject({ incarnation: 0, round: 0 });
    expect(node.errors).toEqual([]);
    await driver.close();
  });
});

/** Commands have to fit into a message of the NATS server, whatever its limit is. Only snapshots travel in parts. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { parseNodeId } from '../../../src/base/names.ts';
import type { AppendRequest, Proposal } from '../../../src/replica/core/replication/messages.ts';
import { bytesOf, encodeCommandBatches, encodeReplicaMessage } from '../../../src/replica/wire/codec.ts';
import { Replicas, type StartedReplica } from './replicas.ts';

const LIMIT = { timeout: 60_000 };
/** The bytes of a message that are left for what goes around a command. */
const ENVELOPE = 1_024;

async function server(config: string): Promise<string> {
  const started = await NatsServer.start({ config });
  onTestFinished(() => started.stop());
  return started.url;
}

/** A founder that has missed the first election counts only later. Until then, the cluster cannot spare another one. */
async function untilVoting(replicas: readonly StartedReplica[]): Promise<void> {
  for (const { replica } of replicas) {
    await replica.election.untilLeader();
    await vi.waitUntil(() => replica.election.status().replica?.counts, LIMIT);
  }
}

test('a command fits exactly up to the limit of a server that takes 64 KiB', async () => {
  const url = await server('max_payload: 65536');
  const replicas = await Replicas.prepare('sizes');
  const [a, b, away] = await replicas.startAll(url);
  const longest = 65_536 - ENVELOPE;
  await untilVoting([a, b, away]);
  await away.replica.close();
  for (const { replica } of [a, b]) {
    expect(await replica.propose(new Uint8Array(longest))).toBe(longest);
    await expect(replica.propose(new Uint8Array(longest + 1))).rejects.toMatchObject({
      code: 'COMMAND_TOO_LARGE',
      message: `the command of ${longest + 1} bytes does not fit into a message, which has room for ${longest} bytes: split it, or over NATS raise max_payload on all servers`,
    });
  }
  // Together these do not fit into a message. They reach a follower that was away, all of them.
  await Promise.all(Array.from({ length: 20 }, (_, at) => a.replica.propose(new Uint8Array(30_000).fill(at))));
  const c = await replicas.start('c', url);
  await vi.waitFor(() => expect(c.machine.digests).toEqual(a.machine.digests), LIMIT);
  expect([...a.errors, ...b.errors, ...c.errors]).toEqual([]);
});

test('a state that does not fit into a message reaches a new follower in parts', async () => {
  const url = await server('max_payload: 65536');
  const replicas = await Replicas.prepare('parts');
  const [a, b, away] = await replicas.startAll(url);
  await untilVoting([a, b, away]);
  await away.replica.close();
  for (let round = 0; round < 2; round++) {
    for (let at = 0; at < 4; at++) await a.replica.propose(new Uint8Array(50_000).fill(at));
    await Promise.all([a.replica.takeSnapshot(), b.replica.takeSnapshot()]);
  }
  const c = await replicas.start('c', url);
  await vi.waitFor(() => expect(c.machine.digests).toEqual(a.machine.digests), LIMIT);
  expect([...a.errors, ...b.errors, ...c.errors]).toEqual([]);
});

test('a leader refuses what its own server cannot carry, though the server of the proposer can', async () => {
  const [small, large] = [await freePort(), await freePort()];
  const routes = `routes: ["nats://127.0.0.1:${small}", "nats://127.0.0.1:${large}"]`;
  const cluster = (port: number) => `cluster { name: sizes, listen: "127.0.0.1:${port}", ${routes} }`;
  const urls = await Promise.all([
    server(`server_name: small\nmax_payload: 16384\n${cluster(small)}`),
    server(`server_name: large\nmax_payload: 65536\n${cluster(large)}`),
  ]);
  const replicas = await Replicas.prepare('unequal');
  const started = await Promise.all([
    replicas.start('a', urls[0]),
    replicas.start('b', urls[1]),
    replicas.start('c', urls[1]),
  ]);
  const [a, b] = started;
  await vi.waitFor(async () => {
    const leader = started.find(({ replica }) => replica.election.isLeader());
    if (leader !== a) await leader?.replica.election.transfer({ to: 'a' });
    expect(b.replica.election.leader).toBe('a');
  }, LIMIT);
  await expect(b.replica.propose(new Uint8Array(20_000))).rejects.toMatchObject({
    code: 'COMMAND_TOO_LARGE',
    message: expect.stringContaining(`room for ${16_384 - ENVELOPE} bytes`),
  });
  // The log of the leader has nothing that it cannot send.
  expect(await b.replica.propose(new Uint8Array(10_000))).toBe(10_000);
});

test.each([
  ['a command', [new Uint8Array(8_000_000)]],
  ['a batch', new Array<Uint8Array>(8_192).fill(new Uint8Array())],
])('what goes around %s never takes more than the room that is kept for it', (_what, commands) => {
  const most = Number.MAX_SAFE_INTEGER;
  const id = parseNodeId('x'.repeat(128));
  const batch = { origin: most, serial: most, appliedIndex: most, timeMs: most, commands };
  const proposal: Proposal = { kind: 'proposal', from: id, batch };
  const request: AppendRequest = {
    kind: 'appendRequest',
    term: most,
    leader: id,
    previous: { term: most, index: most - 1 },
    entries: [{ term: most, index: most, payload: Buffer.concat(encodeCommandBatches([batch], batch.timeMs)) }],
    commitIndex: most,
  };
  for (const message of [proposal, request]) {
    expect(encodeReplicaMessage(message).length - bytesOf(commands)).toBeLessThan(ENVELOPE);
  }
});

test('a command that is too long is refused alone, also right behind one that fits', async () => {
  const url = await server('max_payload: 8192');
  const replicas = await Replicas.prepare('behind');
  const [{ replica }] = await replicas.startAll(url);
  const ends = await Promise.allSettled([1, 8_192, 2].map((length) => replica.propose(new Uint8Array(length))));
  expect(ends).toMatchObject([{ value: 1 }, { reason: { code: 'COMMAND_TOO_LARGE' } }, { value: 2 }]);
});

test.each(['replica', 'to.followers'])(
  'a missing permission for %s is reported with the page about it',
  async (kind) => {
    const url = await server(`authorization { users = [
    { user: mute, password: x, permissions: { publish: { deny: ["graft.*.*.${kind}"] } } }
  ] }`);
    const replicas = await Replicas.prepare('mute');
    const muted = url.replace('//', '//mute:x@');
    const started = await replicas.startAll(muted);
    const messages = () => started.flatMap(({ errors }) => errors.map(({ message }) => message));
    await vi.waitFor(() => expect(messages()).not.toEqual([]), LIMIT);
    expect(messages()[0]).toMatch(
      new RegExp(
        `^the server does not let this user publish to graft\\.mute\\.\\w\\.${kind}; .*docs/reference/nats\\.md`,
      ),
    );
  },
);

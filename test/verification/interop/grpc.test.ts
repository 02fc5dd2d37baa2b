// Clients that are not ours call the gRPC service: grpcurl, and a Go program with code generated from proto/ (grpc/client).
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ChanHandler, MemoryLog, Node } from '../../../src/index.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { type GrpcDriverOptions, GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority } from '../../transport/http/certificates.ts';

const PROTO = fileURLToPath(new URL('../../../proto', import.meta.url));
const SECRET = 'the-secret-of-the-cluster';
const LIMIT = { timeout: 60_000, interval: 50 };
/** A busy machine must not depose a leader between two calls. */
const TIMINGS = { electionTimeoutMinMs: 2_000, electionTimeoutMaxMs: 2_500 };

function program(variable: string): string {
  return (
    process.env[variable] ?? expect.unreachable(`${variable} is not set: run these tests by \`npm run test:interop\``)
  );
}

/** Reserves an address for each id. One that no node takes refuses connections. */
async function addresses(ids: readonly string[], scheme = 'grpc') {
  await using ports = await ReservedPorts.reserve(ids.length);
  const targetOf = (id: string) => `127.0.0.1:${ports.all[ids.indexOf(id)]}`;
  return { targetOf, peers: Object.fromEntries(ids.map((id) => [id, `${scheme}://${targetOf(id)}`])) };
}

async function startNode(id: string, voters: readonly string[], options: GrpcDriverOptions): Promise<Node> {
  const node = await Node.start({
    ...{ id, cluster: { name: 'orders', voters }, timings: TIMINGS, log: new MemoryLog(), handler: new ChanHandler() },
    rpc: new GrpcRpcDriver(options),
  });
  onTestFinished(() => node.close());
  return node;
}

/** Three voters with a secret. The peer `go` is an observer, for a client that listens. */
async function startCluster() {
  const voters = ['a', 'b', 'c'];
  const { targetOf, peers } = await addresses([...voters, 'go']);
  const nodes = await Promise.all(
    voters.map((id) => startNode(id, voters, { peers, secret: SECRET, allowStepDown: true })),
  );
  const leader = await vi.waitUntil(() => nodes.find((node) => node.isLeader()), LIMIT);
  const follower = voters.find((id) => id !== leader.id) ?? '';
  return { targetOf, leader, follower };
}

describe('a generated Go client', () => {
  const go = async (target: string, secret: string, ...call: readonly string[]) =>
    JSON.parse((await promisify(execFile)(program('GRAFT_GO_GRPC_CLIENT'), [target, secret, ...call])).stdout);
  const refusal = (code: string, reason: string) => ({ code, message: expect.stringContaining(`"error":"${reason}"`) });

  test('reads the status, receives heartbeats, and transfers the leadership', async () => {
    const { targetOf, leader, follower } = await startCluster();
    const [target, { id, term }] = [targetOf(leader.id), leader];
    expect(await go(target, SECRET, 'status')).toMatchObject({ v: 1, cluster: 'orders', id, term, isLeader: true });
    expect(await go(target, SECRET, 'listen', 'go')).toMatchObject({ Term: String(term), Leader: id });
    expect(await go(targetOf(follower), SECRET, 'stepdown')).toEqual(refusal('FailedPrecondition', 'notLeader'));
    expect(await go(target, SECRET, 'stepdown', follower)).toMatchObject({ isLeader: false, leader: follower });
  });

  test('is refused with the documented status codes', async () => {
    const { targetOf, peers } = await addresses(['a']);
    await (await startNode('a', ['a'], { peers, secret: SECRET })).untilLeader();
    const target = targetOf('a');
    expect(await go(target, '', 'status')).toEqual(refusal('Unauthenticated', 'wrongSecret'));
    expect(await go(target, `${SECRET}?`, 'listen', 'a')).toEqual(refusal('Unauthenticated', 'wrongSecret'));
    expect(await go(target, SECRET, 'listen', 'stranger')).toEqual(refusal('PermissionDenied', 'forgedId'));
    expect(await go(target, SECRET, 'stepdown')).toEqual(refusal('PermissionDenied', 'stepDownOff'));
    expect(await go(target, SECRET, 'admin', '{}')).toEqual(refusal('PermissionDenied', 'adminOff'));
  });

  test('checks and watches the health without the secret, and its open stream does not hold up close()', async () => {
    const { targetOf, peers } = await addresses(['a']);
    const node = await startNode('a', ['a'], { peers, secret: SECRET });
    const target = targetOf('a');
    expect(await go(target, '', 'health', '')).toEqual({ status: 'SERVING' });
    expect(await go(target, '', 'health', 'graft.peer.Peer')).toEqual({ status: 'SERVING' });
    expect(await go(target, '', 'health', 'another.Service')).toMatchObject({ code: 'NotFound' });

    await using watcher = new Subprocess(program('GRAFT_GO_GRPC_CLIENT'), [target, '', 'watch']);
    await vi.waitUntil(() => watcher.stdout.includes('"SERVING"'), LIMIT);
    await node.close();
    await watcher.ended;
    expect(watcher.stdout).toContain('"code":"Unavailable"');
  });

  test('changes the members of replicas', async () => {
    const { targetOf, peers } = await addresses(['a']);
    await using map = await ReplicatedMap.start({
      ...{ id: 'a', cluster: { name: 'flags', voters: ['a'] }, handler: new ChanHandler() },
      initialClusterState: 'new',
      directory: join(dirname(await (await temporaryFiles())('empty', '')), 'a'),
      rpc: new GrpcRpcDriver({ address: peers['a'], allowAdmin: true }),
    });
    await map.set('colour', 'blue');
    const request = { v: 1, op: 'members.add', args: { id: 'b', role: 'learner' } };
    expect(await go(targetOf('a'), '', 'admin', JSON.stringify(request))).toEqual({ v: 1, id: 'a', cluster: 'flags' });
    expect((await map.replica.members.list()).map(({ id }) => id)).toEqual(['a', 'b']);
  });
});

describe('grpcurl', () => {
  const grpcurl = async (...args: readonly string[]) => {
    const schema = ['-import-path', PROTO, '-proto', 'peer.proto'];
    const { stdout } = await promisify(execFile)(program('GRAFT_GRPCURL'), [...schema, ...args]);
    return JSON.parse(JSON.parse(stdout).Json);
  };

  test('reads the status and transfers the leadership, with the secret alone', async () => {
    const { targetOf, leader, follower } = await startCluster();
    const [target, secret] = [targetOf(leader.id), ['-plaintext', '-H', `authorization: Bearer ${SECRET}`]];
    expect(await grpcurl(...secret, target, 'graft.peer.Peer/Status')).toMatchObject({ id: leader.id, isLeader: true });
    await expect(grpcurl('-plaintext', target, 'graft.peer.Peer/Status')).rejects.toThrow('Unauthenticated');
    const stepDown = ['-d', JSON.stringify({ To: follower }), target, 'graft.peer.Peer/StepDown'];
    expect(await grpcurl(...secret, ...stepDown)).toMatchObject({ leader: follower });
  });

  test("reads the status over mutual TLS with an operator's certificate, and not without one", async () => {
    await using authority = await Authority.create();
    const { targetOf, peers } = await addresses(['a'], 'grpcs');
    await startNode('a', ['a'], { peers, tls: await authority.issue(['a']) });
    const write = await temporaryFiles();
    const { cert, key, ca } = await authority.issue(['operator']);
    const server = ['-cacert', await write('ca', ca), '-servername', 'a', '-connect-timeout', '5'];
    const own = ['-cert', await write('cert', cert), '-key', await write('key', key)];
    const call = [targetOf('a'), 'graft.peer.Peer/Status'];
    expect(await grpcurl(...server, ...own, ...call)).toMatchObject({ id: 'a', cluster: 'orders' });
    await expect(grpcurl(...server, ...call)).rejects.toThrow(/Failed to dial|Unauthenticated|Unavailable/);
  });
});
